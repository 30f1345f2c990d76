#include "transport/grpc/frame_queue.h"

#include <grpcpp/support/slice.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "base/require.h"

namespace tenure::grpc_transport {
namespace {

// Frames below this size are copied for gRPC, so that their string can be reused. That is cheaper
// than giving the string to gRPC and allocating a new one.
constexpr std::size_t kCopyBelow = 2 << 10;

// Holds a large frame while gRPC sends it without copying. The last gRPC thread to use the bytes
// calls Delete. gRPC's reference count synchronizes these threads. The atomic `lent` only shows
// that ordering to the thread sanitizer, which does not see into gRPC.
struct LentBytes {
  std::string bytes;
  std::atomic<bool> lent = false;

  static void Delete(void* self) {
    auto* const lent_bytes = static_cast<LentBytes*>(self);
    (void)lent_bytes->lent.load(std::memory_order_acquire);
    delete lent_bytes;
  }
};

}  // namespace

void FrameQueue::BeginFrame() {
  spare_.reserve(last_bytes_ + last_bytes_ / 8);
  frames_.push_back({std::exchange(spare_, {}), 0});
}

void FrameQueue::Split(std::size_t at) {
  Require(!frames_.empty() && frames_.back().elements > 0, "the frame to split has an element");
  Frame& last = frames_.back();
  Frame next{last.bytes.substr(at), 1};
  last.bytes = last.bytes.substr(0, at);  // unlike resize(), this also frees the excess memory
  --last.elements;
  frames_.push_back(std::move(next));
}

void FrameQueue::RemoveLast(std::size_t size) {
  Require(!frames_.empty() && frames_.back().elements > 0 && frames_.back().bytes.size() >= size &&
              bytes_ >= size && elements_ > 0,
          "RemoveLast removes an element that was appended");
  Frame& last = frames_.back();
  last.bytes.resize(last.bytes.size() - size);
  bytes_ -= size;
  --elements_;
  if (--last.elements == 0) frames_.pop_back();
}

void FrameQueue::AppendAll(FrameQueue other) {
  for (Frame& frame : other.frames_) frames_.push_back(std::move(frame));
  bytes_ += other.bytes_;
  elements_ += other.elements_;
}

::grpc::ByteBuffer FrameQueue::PopFrame() {
  Require(!frames_.empty(), "PopFrame is called only on a non-empty queue");
  Frame frame = std::move(frames_.front());
  frames_.pop_front();
  Require(bytes_ >= frame.bytes.size() && elements_ >= frame.elements,
          "each queued frame is counted");
  bytes_ -= frame.bytes.size();
  elements_ -= frame.elements;
  last_bytes_ = std::min(frame.bytes.size(), kFrameBytes);
  if (frame.bytes.size() < kCopyBelow) {
    const ::grpc::Slice slice(frame.bytes.data(), frame.bytes.size());
    frame.bytes.clear();
    if (frame.bytes.capacity() <= 2 * kCopyBelow) spare_ = std::move(frame.bytes);
    return ::grpc::ByteBuffer(&slice, 1);
  }
  auto* const owned = new LentBytes{std::move(frame.bytes)};
  const ::grpc::Slice slice(owned->bytes.data(), owned->bytes.size(), &LentBytes::Delete, owned);
  owned->lent.store(true, std::memory_order_release);
  return ::grpc::ByteBuffer(&slice, 1);
}

void FrameQueue::Clear() {
  frames_.clear();
  bytes_ = 0;
  elements_ = 0;
}

ReceivedFrame::ReceivedFrame(::grpc::ByteBuffer* buffer) {
  ok_ = buffer->TrySingleSlice(&slice_).ok() || buffer->DumpToSingleSlice(&slice_).ok();
  buffer->Clear();
}

}  // namespace tenure::grpc_transport
