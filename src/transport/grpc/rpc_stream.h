// Reads and writes a stream's frames with gRPC's library. At most one Read and one Write are under
// way. Messages that are queued during a Write share the next frame.
#ifndef TENURE_TRANSPORT_GRPC_RPC_STREAM_H_
#define TENURE_TRANSPORT_GRPC_RPC_STREAM_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/version_info.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "transport/grpc/byte_buffers.h"
#include "transport/grpc/grpc_loop.h"

namespace tenure::net {

// gRPC reads into buffers of at least this size (GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE). They are large
// because a frame that crosses the end of a buffer costs a second read and a window update.
inline constexpr int kReadChunkBytes = 32 << 10;

// Later versions update a window only when it is half used (StreamFlowControl::UpdateAction, after
// https://github.com/grpc/grpc/pull/34265). On gRPC 1.83, late Reads cost a tenth more CPU time.
inline constexpr bool kReadUpdatesWindow =
    GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65;

// `Base` is ClientStream or ServerStream. `Rpc` is one of gRPC's generic asynchronous
// reader-writers.
//
// With an older gRPC, the stream tries to start a Write before its next Read. In the other order
// gRPC sends a separate window update for every message, which doubles the system calls. But the
// next Read must not wait long, because only a pending Read receives further frames and detects a
// broken connection. A late Read also yields only one frame in a turn. So a stream that has more
// frames waiting reads at once, or else a member would not see that it is overloaded.
template <typename Base, typename Rpc>
class RpcStream : public Base {
 public:
  bool writing() const final { return writing_; }

 protected:
  template <typename... Arguments>
  explicit RpcStream(GrpcLoop* loop, Arguments&&... arguments)
      : Base(loop, std::forward<Arguments>(arguments)...), grpc_loop_(loop) {}

  // Called when the stream has failed and neither Read nor Write is under way.
  virtual void OnBroken() = 0;
  // Called when a Write ends that was still under way when Break() was called.
  virtual void OnLastWritten() {}

  GrpcLoop* grpc_loop() const { return grpc_loop_; }
  // Starts to read and write on `rpc`.
  void Open(Rpc* rpc) {
    rpc_ = rpc;
    this->MarkOpen();
    ReadOn();
    this->FlushSoon();
  }
  bool idle() const { return !reading_ && !writing_; }

 private:
  static constexpr std::size_t kLongFrameBytes = 8192;
  // The bounds of the time for which a Read waits for the next Write.
  static constexpr std::int64_t kReadDelayMinNs = 1'000'000;
  static constexpr std::int64_t kReadDelayMaxNs = 10'000'000;
  // A stream is busy while its frames are at most this far apart. Heartbeats are further apart.
  static constexpr std::int64_t kBusyGapNs = 50'000'000;
  static constexpr std::uint64_t kFramesInTurn = 4;
  static constexpr std::uint64_t kFramesPerProbe = 16;  // see MayHaveMoreFrames()

  void Flush() final {
    if (!this->open() || writing_ || this->outgoing().empty()) return;
    writing_ = answered_ = true;
    rpc_->Write(PopByteBuffer(this->outgoing()), &written_);
    written_in_turn_ = grpc_loop_->turns();
    if (read_pending_) ReadOn();
    if (std::exchange(awaits_write_, false)) {
      late_read_.Cancel();
      write_after_ns_ = grpc_loop_->Now().LeaderElapsedNs(read_at_);
    }
  }

  void ReadOn() final {
    grpc_loop_->RequireOnLoop();
    read_pending_ = false;
    if (!this->open() || reading_ || this->paused()) return;
    reading_ = true;
    rpc_->Read(&incoming_, &read_);
  }

  void OnRead(bool ok) {
    reading_ = false;
    if (!ok && !this->broken() && this->OnInputEnded()) return;
    if (!ok || this->broken()) return OnFailure();
    const ReceivedFrame frame(&incoming_);
    if (!frame.ok()) return OnFailure();
    ++reads_;
    if (std::exchange(read_in_turn_, grpc_loop_->turns()) == grpc_loop_->turns())
      backlog_read_ = reads_;
    // If this frame came before the awaited Write, or in the turn right after it, the other side
    // may not wait for answers. Its next frame must not be held up for long.
    const bool follows_write = grpc_loop_->turns() <= written_in_turn_ + 1;
    if (!std::exchange(answered_, false) || follows_write) overlapped_read_ = reads_;
    if (std::exchange(awaits_write_, false) || follows_write) write_after_ns_ = 0;
    // Set before OnFrame, so that a Write from inside OnFrame also starts the next Read.
    read_pending_ = true;
    this->OnFrame(frame.view());
    if (read_pending_ && this->open()) ReadSoon(frame.view().size());
  }

  // True if this frame or the one before it was not the first of its turn. Only an early Read can
  // show that, so some frames of a sender that does not wait for answers serve as probes.
  bool MayHaveMoreFrames() const {
    return (backlog_read_ != 0 && reads_ <= backlog_read_ + 1) ||
           (overlapped_read_ == reads_ && reads_ % kFramesPerProbe == 0);
  }

  // Schedules the Read that follows a frame of `bytes`. If a Write comes sooner, that Write starts
  // the Read.
  void ReadSoon(std::size_t bytes) {
    // The reply to this frame may pause the stream again, which must come before the next Read.
    const bool reads_late = (kReadUpdatesWindow && !MayHaveMoreFrames()) || this->was_paused();
    if (!reads_late || !grpc_loop_->pacing().rules().read_late) return ReadOn();
    auto read = [this, frame = reads_, alive = this->weak_from_this()] {
      if (!alive.expired() && read_pending_ && reads_ == frame) ReadOn();
    };
    // More data is likely to follow a long frame. So reading soon is worth a window update.
    if (bytes >= kLongFrameBytes) return grpc_loop_->Defer(std::move(read));
    if (this->answer_expected()) return grpc_loop_->DeferBriefly(std::move(read));
    const Instant before = std::exchange(read_at_, grpc_loop_->Now());
    // A second thread of the client must not wait for the first one's write to a disk.
    const bool takes_turns =
        reads_ > overlapped_read_ + kFramesInTurn && read_at_.LeaderElapsedNs(before) <= kBusyGapNs;
    if (!takes_turns) return grpc_loop_->DeferBriefly(std::move(read));
    // The next Write probably takes about as long as the last one did, which grows with the load.
    awaits_write_ = true;
    const std::int64_t delay_ns = std::clamp(2 * write_after_ns_, kReadDelayMinNs, kReadDelayMaxNs);
    late_read_ = grpc_loop_->At(read_at_.PlusNs(delay_ns), std::move(read));
  }

  void OnWritten(bool ok) {
    writing_ = false;
    if (this->broken()) OnLastWritten();
    if (!ok || this->broken()) return OnFailure();
    this->outgoing().empty() ? this->OnWrittenAll() : this->FlushSoon();
  }

  void OnFailure() {
    this->Break();
    if (idle()) OnBroken();
  }

  GrpcLoop* const grpc_loop_;
  Rpc* rpc_ = nullptr;
  ::grpc::ByteBuffer incoming_;
  bool reading_ = false;
  bool writing_ = false;
  bool read_pending_ = false;  // a frame was received, and the next Read is postponed
  std::uint64_t reads_ = 0;
  std::uint64_t read_in_turn_ = 0;     // the Loop's turn in which the last frame came
  std::uint64_t backlog_read_ = 0;     // the last frame that was not the first of its turn
  bool answered_ = false;              // a Write has followed the last frame
  std::uint64_t overlapped_read_ = 0;  // the last frame that has not waited for an answer
  // No Write has followed the frame that arrived at `read_at_`.
  bool awaits_write_ = false;
  Instant read_at_;
  std::int64_t write_after_ns_ = 0;    // the last time from such a frame to its Write
  std::uint64_t written_in_turn_ = 0;  // GrpcLoop::turns() at the last Write
  TimerHandle late_read_;
  Tag read_{[this](bool ok) { OnRead(ok); }};
  Tag written_{[this](bool ok) { OnWritten(ok); }};
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_RPC_STREAM_H_
