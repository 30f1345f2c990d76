// An accepted connection, as the Acceptor and the connection's streams both see it.
#ifndef TENURE_TRANSPORT_NET_CONNECTION_H_
#define TENURE_TRANSPORT_NET_CONNECTION_H_

#include <sys/eventfd.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/descriptor.h"
#include "base/require.h"
#include "tenure/types.h"

namespace tenure::net {

// Whom a connection may serve. It depends on how full the member is.
enum class Room : std::uint8_t {
  kForAll,
  kReserve,  // members, and clients that have a session or do not write
  kProbes,   // health checks
  kNone,
};

// A proxy's connection carries the streams of several clients and members. The kernel counts only
// their sum, and gRPC's library shows no incomplete frame. So the acceptor estimates those frames:
// they are the received bytes that were not delivered in whole frames. HTTP/2's and TLS's own bytes
// would add up in that estimate, so it starts again after each *round*. A round ends when each
// open stream has delivered a frame.
//
// Call the methods from the loop's thread.
class Connection {
 public:
  // The first round in which a stream has not delivered a frame yet.
  using Round = std::uint64_t;

  // A stream has begun. It passes the result to the next two methods.
  [[nodiscard]] Round AddStream() {
    streams_.fetch_add(1, std::memory_order_relaxed);
    ++awaited_;
    return rounds_.load(std::memory_order_relaxed);
  }
  void RemoveStream(Round round) {
    const int before = streams_.fetch_sub(1, std::memory_order_relaxed);
    Require(before > 0, "each stream of a connection is counted");
    StopAwaiting(round);
  }
  // A stream has delivered a whole frame.
  void NoteFrame(std::size_t bytes, Round& round) {
    // Only this thread writes these.
    frames_.store(frames_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    delivered_.store(delivered_.load(std::memory_order_relaxed) + bytes, std::memory_order_relaxed);
    StopAwaiting(round);
  }
  // A stream has sent a valid hello (+1), or such a stream has ended (-1).
  void AddGreeted(int change) {
    const int before = greeted_.fetch_add(change, std::memory_order_relaxed);
    Require(before + change >= 0, "each hello of a connection is counted");
    // The timeout for a hello stops or starts, perhaps while no bytes arrive.
    if (changed_ != nullptr) eventfd_write(changed_->get(), 1);
  }
  // Records that the other side is a member, not a client. Call after its hello.
  void NotePeer() { peer_.store(true, std::memory_order_relaxed); }

  // Grows by the bytes of incomplete frames, and not by other traffic of the streams. It can also
  // fall. It is as old as the acceptor's last scan.
  std::int64_t progress_bytes() const { return progress_bytes_.load(std::memory_order_relaxed); }
  // True if the other side speaks TLS.
  bool tls() const { return tls_.load(std::memory_order_relaxed); }
  // The remote IP address and port, separated by a space.
  const std::string& remote() const { return remote_; }
  // Why the user at the other end is not admitted (local_users.h), or OK.
  const absl::Status& user_refusal() const { return user_refusal_; }
  // The most room that the member has had since it accepted this connection.
  Room room() const { return room_.load(std::memory_order_relaxed); }

 private:
  friend class Acceptor;

  void StopAwaiting(Round& round) {
    const Round current = rounds_.load(std::memory_order_relaxed);
    if (round != current) return;
    ++round;
    if (--awaited_ > 0) return;
    awaited_ = streams_.load(std::memory_order_relaxed);
    rounds_.store(round, std::memory_order_relaxed);
  }

  int awaited_ = 0;  // the streams that have not delivered a frame in this round
  std::atomic<Round> rounds_{0};
  std::atomic<std::uint64_t> frames_{0};
  std::atomic<std::uint64_t> delivered_{0};  // the bytes of those frames
  std::atomic<std::int64_t> progress_bytes_{0};
  std::atomic<int> streams_{0};
  std::atomic<int> greeted_{0};  // the streams that have sent a valid hello
  std::atomic<bool> peer_{false};
  std::atomic<bool> tls_{false};
  std::atomic<Room> room_{Room::kForAll};
  std::string remote_;  // from RemoteOf() in peer_name.h
  absl::Status user_refusal_;
  std::shared_ptr<const Descriptor> changed_;  // an eventfd that asks the acceptor for a scan

  // ---- Used by the acceptor's thread only

  // True for a "stranger": an open connection that has no stream with a valid hello.
  bool AwaitsHello() const {
    return duplicate_ >= 0 && greeted_.load(std::memory_order_relaxed) == 0;
  }

  // Owned by the server, but by the acceptor while `undetected_` or `queued_` is true.
  int socket_ = -1;
  // The member has TLS, and the first bytes have not shown yet whether the client uses it.
  bool undetected_ = false;
  bool queued_ = false;  // the connection is in the HandshakeQueue
  int peeks_ = 0;        // how often the first bytes were peeked at
  int duplicate_ = -1;   // the acceptor's duplicate of `socket_`; -1 once it is closed
  // The start of the timeout for a hello; moves forward while a stream with a valid hello is open.
  Instant no_hello_since_;
  bool had_hello_ = false;
  Instant moved_at_;               // when its TLS handshake last made progress
  std::uint64_t bytes_moved_ = 0;  // total bytes received and acknowledged at `moved_at_`
  absl::Duration scan_after_;      // from the last scan to the next, if nothing happens
  Round round_seen_ = 0;
  std::int64_t undelivered_before_ = 0;  // at the first scan of that round
  std::uint64_t unfinished_ = 0;         // the estimate of the incomplete frames, in bytes
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_CONNECTION_H_
