// The send queue of one stream. It packs elements (encoded messages) into as few frames as
// possible.
#ifndef TENURE_TRANSPORT_STREAMS_FRAME_QUEUE_H_
#define TENURE_TRANSPORT_STREAMS_FRAME_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

namespace tenure::net {

class FrameQueue {
 public:
  // A frame is filled with elements up to this size. A single element may be larger.
  static constexpr std::size_t kFrameBytes = 256 << 10;
  static constexpr std::size_t kFrameElements = 16384;

  bool empty() const { return frames_.empty(); }
  std::size_t bytes() const { return bytes_; }
  std::size_t elements() const { return elements_; }

  // Calls `encode(std::string* frame)`, which appends one element. Returns the element's size.
  template <typename Encode>
  std::size_t Append(Encode&& encode) {
    if (frames_.empty()) BeginFrame();
    if (frames_.back().ended || frames_.back().elements == kFrameElements) frames_.emplace_back();
    Frame& last = frames_.back();
    const std::size_t before = last.bytes.size();
    encode(&last.bytes);
    const std::size_t size = last.bytes.size() - before;
    bytes_ += size;
    ++elements_;
    ++last.elements;
    if (before != 0 && last.bytes.size() > kFrameBytes) Split(before);
    return size;
  }

  // Appends an empty frame, which shows that the sender is alive.
  void AppendKeepAlive() { frames_.push_back({.ended = true}); }

  // Makes the next element begin a new frame. The queue must not be empty.
  void EndFrame() { frames_.back().ended = true; }

  // Appends all frames of `other`.
  void AppendAll(FrameQueue other);

  // Removes the last element. `size` is what Append returned for it.
  void RemoveLast(std::size_t size);

  // Removes the first frame. The queue must not be empty.
  std::string PopFrame();
  // Takes back the string of a frame that was sent, so that the next frame reuses its memory.
  void Recycle(std::string sent);
  // How many frames were popped so far.
  std::uint64_t popped() const { return popped_; }
  void Clear();

 private:
  struct Frame {
    std::string bytes = {};
    std::size_t elements = 0;
    bool ended = false;
  };
  void BeginFrame();
  // Moves the last frame's newest element, which begins at byte offset `at`, to a new frame.
  void Split(std::size_t at);

  std::deque<Frame> frames_;
  std::size_t bytes_ = 0;
  std::size_t elements_ = 0;
  std::uint64_t popped_ = 0;
  // The size of the frame that was popped last; used to reserve memory for the next frame.
  std::size_t last_bytes_ = 0;
  std::string spare_;  // an empty buffer whose memory the next frame reuses
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_FRAME_QUEUE_H_
