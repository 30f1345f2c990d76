// Owns the listening socket, and enforces limits on accepted connections.
//
// The acceptor passes each socket to an HTTP/2 server (StreamServer), and keeps a duplicate. The
// duplicate lets it ask the kernel how much has arrived, and close the connection. So the limits
// hold for both servers, and while their loop is busy. gRPC's library alone would never close a
// connection that sends nothing, or that sends an endless frame.
#ifndef TENURE_TRANSPORT_NET_ACCEPTOR_H_
#define TENURE_TRANSPORT_NET_ACCEPTOR_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/descriptor.h"
#include "tenure/types.h"
#include "transport/net/connection.h"
#include "transport/net/handshake_queue.h"
#include "transport/net/listening_socket.h"
#include "transport/net/local_users.h"
#include "transport/net/scan_schedule.h"

namespace tenure::net {

class Acceptor {
 public:
  struct Limits {
    std::size_t connections = 4096;
    // A connection is closed after this time without a stream that has sent a valid hello. A TLS
    // handshake gets up to four times as long, provided that it never stalls for this time.
    absl::Duration handshake_timeout = absl::Seconds(5);
    // A connection may have incomplete frames of this size for each of its streams, and 6 MiB more
    // for what HTTP/2's flow control lets wait.
    std::uint64_t frame_bytes = 4 << 20;
    // The limit for the incomplete frames of all connections. Beyond it, the connection with the
    // most such bytes is closed.
    std::uint64_t all_unfinished_bytes = 64 << 20;
    // If true, OnAccepted gets a socket only after its first bytes show whether it uses TLS.
    bool expects_tls = false;
  };
  // Gets each accepted socket, and takes ownership of it. Runs on the acceptor's thread.
  using OnAccepted = std::function<void(int fd, std::shared_ptr<Connection> connection)>;
  // Reports a TLS connection that ended before its first whole frame, or that does not offer TLS
  // 1.3. Runs on the acceptor's thread, and must not call the acceptor.
  using OnRefused = std::function<void(const std::string& remote, const absl::Status& why)>;

  // Binds `address` and listens there. Connections are accepted only after Start.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Listen(const std::string& address, Limits limits,
                                                          OnAccepted on_accepted,
                                                          OnRefused on_refused);
  ~Acceptor();

  // True if the bound address is a loopback address.
  bool loopback() const { return listening_.loopback(); }
  // The address that was bound. If its port was 0, this has the port that the system chose.
  const std::string& bound_address() const { return listening_.address(); }

  // Finds a connection by the `name` that gRPC gives it (peer_name.h). Null if the connection is
  // closed, or the name has an unknown format.
  std::shared_ptr<Connection> Find(absl::string_view name);

  // How often a connection was closed, or accepting was paused, because the limit on connections or
  // on open files was reached.
  std::uint64_t turned_away() const { return turned_away_.load(std::memory_order_relaxed); }

  // Makes Connection::user_refusal() admit only this process's user, root and `further`. False if
  // the kernel cannot tell. Call it before Start.
  bool CheckLocalUsers(std::vector<uid_t> further) {
    local_users_ = LocalUsers::Open(listening_.descriptor(), std::move(further));
    return local_users_ != nullptr;
  }

  // Starts to accept. kResourceExhausted: the process may start no more threads.
  absl::Status Start();
  // Stops accepting, closes all connections, and ends the thread. May be called twice.
  void Stop();

 private:
  Acceptor(ListeningSocket listening, Limits limits, OnAccepted on_accepted, OnRefused on_refused);
  absl::Status OpenEvents();
  void Run();
  int UntilScanMs() const;
  bool ReportActivity(int fd, std::uint32_t events);
  bool TakeActivity();
  int Duplicate(int fd);
  bool AcceptAll();
  Room RoomFor(int fd) const;
  Room RoomNow() const;
  void Accepted(int fd);
  void OnFirstBytesReady();
  void PeekFirstBytes(int fd);
  void BeginHandshakes();
  void Watch(Instant now);
  bool Inspect(Connection& connection, Instant now);
  static void CountBytes(Connection& connection, std::uint64_t received);
  void EndLargest();
  bool EvictStranger(Room room);
  void End(const std::shared_ptr<Connection>& connection);
  // Closes the descriptors that the acceptor owns for this connection. Calls OnRefused if the
  // connection began a TLS handshake but never delivered a frame.
  void Drop(Connection& connection);
  absl::Duration Interval() const;
  void RequireOwnThread() const;

  const Limits limits_;
  const OnAccepted on_accepted_;
  const OnRefused on_refused_;
  ListeningSocket listening_;
  std::unique_ptr<LocalUsers> local_users_;  // null: all are admitted
  int wake_ = -1;                            // an eventfd that Stop writes to
  int undetected_epoll_ = -1;  // an epoll set of the sockets whose protocol is not known yet
  // An edge-triggered epoll set of all duplicates, and of `changed_`.
  Descriptor activity_;
  // An eventfd that the connections write to. They may outlive the acceptor.
  std::shared_ptr<const Descriptor> changed_;
  ScanSchedule schedule_;
  HandshakeQueue handshakes_;
  // Candidates for eviction, oldest first. Each new connection is added. It is removed only later,
  // so some of these have sent their hello or are closed.
  std::deque<std::shared_ptr<Connection>> strangers_;
  std::atomic<std::uint64_t> turned_away_{0};

  // Guards `connections_`. Only the acceptor's thread changes that map, so that thread may read it
  // without the mutex.
  std::mutex mutex_;
  std::unordered_map<int, std::shared_ptr<Connection>> connections_;  // by the descriptor `socket_`
  // Some connection has more than kHurryBytes of an incomplete frame, so scan more often.
  bool hurry_ = false;
  bool peers_only_ = false;  // all connections are from other members, so scan less often
  std::thread::id runner_;   // the id of the thread that executes Run(), for assertions
  std::thread thread_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_ACCEPTOR_H_
