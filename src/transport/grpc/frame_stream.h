// The common base of ClientStream and ServerStream: reads and writes frames on a gRPC stream. At
// most one Read and one Write are under way. Messages that are queued during a Write share the next
// frame. All calls come from the loop's thread.
#ifndef TENURE_TRANSPORT_GRPC_FRAME_STREAM_H_
#define TENURE_TRANSPORT_GRPC_FRAME_STREAM_H_

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "transport/grpc/frame_queue.h"
#include "transport/grpc/grpc_loop.h"

namespace tenure::grpc_transport {

// `Rpc` is one of gRPC's generic asynchronous reader-writers. A stream lives as long as it has gRPC
// operations under way or another shared_ptr refers to it.
//
// The stream tries to start a Write before its next Read. In the other order HTTP/2 sends a
// separate window update for every message, which doubles the system calls. But the next Read must
// not wait long, because only a pending Read detects a broken connection.
template <typename Rpc>
class FrameStream : public QueueUser, public std::enable_shared_from_this<FrameStream<Rpc>> {
 public:
  explicit FrameStream(GrpcLoop* loop) : loop_(loop) {}
  FrameStream(const FrameStream&) = delete;
  FrameStream& operator=(const FrameStream&) = delete;
  virtual ~FrameStream() = default;

  GrpcLoop* loop() const { return loop_; }
  FrameQueue& outgoing() {
    loop_->RequireOnLoop();
    return outgoing_;
  }
  bool writing() const { return writing_; }
  bool open() const { return open_ && !broken_; }
  std::uint64_t frames_written() const { return frames_written_; }
  std::uint64_t frames_read() const { return frames_read_; }

  // Whether the other side may still owe an answer. If not, a busy stream can postpone its next
  // Read until the next Write (Pacing::ReadAfter).
  enum class AnswerExpected : bool { kNo, kMaybe };
  void set_answer_expected(AnswerExpected expected) { answer_expected_ = expected; }

  // While reading is paused, incoming data fills the buffers and then backs up at the sender.
  void PauseReading() { paused_ = true; }
  void ResumeReading() {
    paused_ = false;
    Read();
  }

  // Sends an empty frame, unless another frame is queued or being written.
  void KeepAlive() {
    if (!open() || writing_ || !outgoing_.empty()) return;
    outgoing_.AppendKeepAlive();
    FlushSoon();
  }

  // Writes the next queued frame at the end of this turn of the loop, or at once if Pacing says so.
  // An early write lets the receiver work on the frame while this turn continues.
  void FlushSoon() {
    if (loop_->pacing().ShouldWriteNow(outgoing_.elements())) Flush();
    if (flush_pending_ || outgoing_.empty()) return;
    flush_pending_ = true;
    loop_->Defer([self = this->shared_from_this()] {
      self->flush_pending_ = false;
      self->Flush();
    });
  }

 protected:
  // Called for each received frame. The override takes the bytes out of `frame`.
  virtual void OnFrame(::grpc::ByteBuffer* frame) = 0;
  // Called once when the stream has failed and neither Read nor Write is under way.
  virtual void OnBroken() = 0;
  // Called when a Write ends that was still under way when Break() was called.
  virtual void OnLastWritten() {}

  // Starts to read and write on `rpc`.
  void Open(Rpc* rpc) {
    rpc_ = rpc;
    open_ = true;
    Read();
    FlushSoon();
  }
  // Marks the stream as broken: drops the queued frames, and starts no further Read or Write. A
  // pending Read or Write ends when the gRPC call is cancelled.
  void Break() {
    loop_->RequireOnLoop();
    broken_ = true;
    outgoing_.Clear();
  }
  bool idle() const { return !reading_ && !writing_; }

 private:
  void Flush() {
    if (!open() || writing_ || outgoing_.empty()) return;
    writing_ = true;
    ++frames_written_;
    rpc_->Write(outgoing_.PopFrame(), &written_);
    if (read_pending_) Read();
  }

  void Read() {
    loop_->RequireOnLoop();
    read_pending_ = false;
    if (!open() || reading_ || paused_) return;
    reading_ = true;
    rpc_->Read(&incoming_, &read_);
  }

  void OnRead(bool ok) {
    reading_ = false;
    if (!ok || broken_) return OnFailure();
    const std::size_t bytes = incoming_.Length();
    ++frames_read_;
    // Set before OnFrame, so that a Write from inside OnFrame also starts the next Read.
    read_pending_ = true;
    OnFrame(&incoming_);
    if (read_pending_ && open()) ReadSoon(bytes);
  }

  // Schedules the next Read for the time that Pacing chooses after a frame of `bytes`. If a Write
  // comes sooner, that Write starts the Read.
  void ReadSoon(std::size_t bytes) {
    switch (loop_->pacing().ReadAfter(bytes, answer_expected_ == AnswerExpected::kMaybe)) {
      case Pacing::NextRead::kAtOnce:
        return Read();
      case Pacing::NextRead::kAfterTurn:
        return loop_->Defer([self = this->shared_from_this()] {
          if (self->read_pending_) self->Read();
        });
      case Pacing::NextRead::kBeforeSleep:
        return ReadLater(&GrpcLoop::DeferBriefly);
      case Pacing::NextRead::kLater:
        return ReadLater(&GrpcLoop::DeferForLong);
    }
  }

  // Schedules the Read that follows the current frame. The callback does nothing if a Write has
  // started that Read meanwhile, because the next frame schedules its own Read.
  void ReadLater(void (GrpcLoop::*defer)(GrpcLoop::Work)) {
    (loop_->*defer)([frame = frames_read_, self = this->shared_from_this()] {
      if (self->read_pending_ && self->frames_read_ == frame) self->Read();
    });
  }

  void OnWritten(bool ok) {
    writing_ = false;
    if (broken_) OnLastWritten();
    if (!ok || broken_) return OnFailure();
    if (!outgoing_.empty()) FlushSoon();
  }

  void OnFailure() {
    Break();
    if (idle()) OnBroken();
  }

  GrpcLoop* const loop_;
  Rpc* rpc_ = nullptr;
  FrameQueue outgoing_;
  ::grpc::ByteBuffer incoming_;
  bool open_ = false;
  bool broken_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool read_pending_ = false;  // a frame was received, and the next Read is postponed
  bool paused_ = false;
  std::uint64_t frames_read_ = 0;
  AnswerExpected answer_expected_ = AnswerExpected::kMaybe;
  bool flush_pending_ = false;
  std::uint64_t frames_written_ = 0;
  Tag read_{[this](bool ok) { OnRead(ok); }};
  Tag written_{[this](bool ok) { OnWritten(ok); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_FRAME_STREAM_H_
