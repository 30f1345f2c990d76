// The base of ClientStream and ServerStream: one gRPC call, which carries frames in both
// directions. All calls come from the loop's thread.
#ifndef TENURE_TRANSPORT_STREAMS_STREAM_H_
#define TENURE_TRANSPORT_STREAMS_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "transport/streams/frame_queue.h"
#include "transport/streams/stream_loop.h"

namespace tenure::net {

// The two gRPC methods of tenure.v1.Tenure.
inline constexpr char kPeerMethod[] = "/tenure.v1.Tenure/Peer";
inline constexpr char kClientMethod[] = "/tenure.v1.Tenure/Client";

// The error with which a stream ends if it receives a frame of more than `max_bytes`.
inline absl::Status FrameTooLarge(std::size_t bytes, std::size_t max_bytes) {
  return absl::ResourceExhaustedError(
      absl::StrCat("a frame of ", bytes, " bytes; at most ", max_bytes));
}

inline absl::Status FrameIsCompressed() {
  return absl::UnimplementedError("Tenure does not accept compressed messages");
}

// A stream keeps itself alive until its call has ended.
class Stream : public LoopUser, public std::enable_shared_from_this<Stream> {
 public:
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  virtual ~Stream() = default;

  StreamLoop* loop() const { return loop_; }
  FrameQueue& outgoing() {
    loop_->RequireOnLoop();
    return outgoing_;
  }
  bool open() const { return open_ && !broken_; }
  // True while a frame has left the queue, and the socket has not taken all of it.
  virtual bool writing() const = 0;

  // Whether the other side may still send something before this side does. If not, a busy stream on
  // gRPC's library postpones its next Read until the next Write.
  enum class AnswerExpected : bool { kNo, kMaybe };
  void set_answer_expected(AnswerExpected expected) { answer_expected_ = expected; }

  // While reading is paused, incoming data fills the buffers and then backs up at the sender.
  void PauseReading() { paused_ = was_paused_ = true; }
  void ResumeReading() {
    paused_ = false;
    ReadOn();
  }

  // Sends an empty frame, unless another frame is queued or being written.
  void KeepAlive() {
    if (!open() || writing() || !outgoing_.empty()) return;
    outgoing_.AppendKeepAlive();
    FlushSoon();
  }

  // Writes the queued frames at the end of this turn of the loop, or at once if Pacing says so. An
  // early write lets the receiver work on the frame while this turn continues.
  void FlushSoon() {
    const std::uint64_t turn = loop_->turns();
    const bool first_in_turn = std::exchange(last_flush_turn_, turn) != turn;
    if (loop_->pacing().ShouldWriteNow(outgoing_.elements(), first_in_turn)) Flush();
    if (flush_pending_ || outgoing_.empty()) return;
    flush_pending_ = true;
    loop_->Defer([self = shared_from_this()] {
      self->flush_pending_ = false;
      self->Flush();
    });
  }

 protected:
  explicit Stream(StreamLoop* loop) : loop_(loop) {}

  // Begins to write queued frames, if the stream is open. Calls no handler.
  virtual void Flush() = 0;
  // Continues to read after a pause.
  virtual void ReadOn() = 0;
  // Gets each received frame. The bytes are valid during the call.
  virtual void OnFrame(absl::string_view frame) = 0;
  // The last frame was received. Returns true if the stream still has something to write.
  virtual bool OnInputEnded() { return false; }
  // All queued frames are written.
  virtual void OnWrittenAll() {}

  void MarkOpen() { open_ = true; }
  // Marks the stream as broken, and drops the queued frames. No further frame is read or written.
  void Break() {
    loop_->RequireOnLoop();
    broken_ = true;
    outgoing_.Clear();
  }
  bool broken() const { return broken_; }
  bool paused() const { return paused_; }
  bool was_paused() const { return was_paused_; }
  bool answer_expected() const { return answer_expected_ == AnswerExpected::kMaybe; }

 private:
  StreamLoop* const loop_;
  FrameQueue outgoing_;
  bool open_ = false;
  bool broken_ = false;
  bool paused_ = false;
  bool was_paused_ = false;
  bool flush_pending_ = false;
  std::optional<std::uint64_t> last_flush_turn_;  // the loop's turns() at the last FlushSoon
  AnswerExpected answer_expected_ = AnswerExpected::kMaybe;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_STREAM_H_
