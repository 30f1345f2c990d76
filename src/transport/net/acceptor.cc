#include "transport/net/acceptor.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/require.h"
#include "base/threads/drop_on_fork.h"
#include "base/threads/start_thread.h"
#include "tenure/loop.h"
#include "transport/net/first_bytes.h"
#include "transport/net/peer_name.h"

namespace tenure::net {
namespace {

constexpr unsigned kDeadAfterMs = 10'000;
constexpr std::uint64_t kHurryBytes = 256 << 10;
constexpr std::uint64_t kWaitingBytesMax = 6 << 20;
// More than what gRPC, HTTP/2 and TLS add to a short frame, with the answers to the reply.
constexpr std::int64_t kFrameOverheadBytes = 128;
// How often a connection's first bytes may be peeked at before it is closed. Each peek parses all
// bytes again. Even the longest ClientHello arrives in fewer TCP segments.
constexpr int kPeeksMax = 64;
// How many times Limits::handshake_timeout a TLS handshake may take while it makes progress.
constexpr int kHandshakeStepsMax = 4;

// An eighth of the limits on connections and on open files is reserved for members and for clients
// with a session.
constexpr std::size_t kReserveShare = 8;
// At least kLeastReserve file descriptors are reserved. The last kLeastOwn of them are never used
// for connections, so that the process can still open its own files.
constexpr rlim_t kLeastReserve = 48;
constexpr rlim_t kLeastOwn = 16;
// The last connections are for health checks alone, so that a platform does not restart a member
// for being full. They take at most half of the reserve.
constexpr std::size_t kProbesMax = 4;
// How long a connection in the reserved capacity stays open once it has sent a frame but has no
// stream, as after a refusal. This is short, because the client only has to read the
// reason.
constexpr absl::Duration kRefusedTimeout = absl::Milliseconds(100);
// The longest time between two scans of an open connection. If the server fills a socket's send
// buffer after a scan, epoll may miss bytes that arrive there (see Duplicate).
constexpr absl::Duration kScanPauseMax = absl::Seconds(1);

}  // namespace

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Listen(const std::string& address,
                                                           Limits limits, OnAccepted on_accepted,
                                                           OnRefused on_refused) {
  absl::StatusOr<ListeningSocket> listening = ListeningSocket::Open(address, "--listen");
  if (!listening.ok()) return listening.status();
  std::unique_ptr<Acceptor> acceptor(
      new Acceptor(*std::move(listening), limits, std::move(on_accepted), std::move(on_refused)));
  if (absl::Status opened = acceptor->OpenEvents(); !opened.ok()) return opened;
  return acceptor;
}

Acceptor::Acceptor(ListeningSocket listening, Limits limits, OnAccepted on_accepted,
                   OnRefused on_refused)
    : limits_(limits),
      on_accepted_(std::move(on_accepted)),
      on_refused_(std::move(on_refused)),
      listening_(std::move(listening)) {}

Acceptor::~Acceptor() {
  Stop();
  if (wake_ >= 0) close(wake_);
  if (undetected_epoll_ >= 0) close(undetected_epoll_);
}

absl::Status Acceptor::OpenEvents() {
  wake_ = AboveStandardStreams(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  undetected_epoll_ = AboveStandardStreams(epoll_create1(EPOLL_CLOEXEC));
  activity_ = Descriptor(AboveStandardStreams(epoll_create1(EPOLL_CLOEXEC)));
  changed_ =
      std::make_shared<Descriptor>(AboveStandardStreams(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)));
  if (wake_ < 0 || undetected_epoll_ < 0 || !activity_.open() || !changed_->open() ||
      !ReportActivity(changed_->get(), EPOLLIN)) {
    return CannotListen(bound_address(), errno);
  }
  return absl::OkStatus();
}

absl::Status Acceptor::Start() {
  return StartThread("accept", &thread_, [this] { Run(); });
}

void Acceptor::Stop() {
  if (!thread_.joinable()) return;
  const std::uint64_t one = 1;
  if (write(wake_, &one, sizeof(one)) < 0)
    return;  // cannot happen: the write fails only if the eventfd's counter overflows
  thread_.join();
  // Closes the listening socket, so that new clients are refused instead of waiting in its backlog.
  listening_.Close();
}

std::shared_ptr<Connection> Acceptor::Find(absl::string_view name) {
  const std::optional<int> socket = SocketIn(name);
  const std::string remote = RemoteIn(name);
  std::lock_guard<std::mutex> lock(mutex_);
  if (socket.has_value()) {
    const auto found = connections_.find(*socket);
    return found == connections_.end() ? nullptr : found->second;
  }
  // Finds the connection by its remote address. Two connections to different addresses of this host
  // may share that remote address. The wanted connection has just opened its first stream, so a
  // match that has not sent a hello yet is preferred.
  std::shared_ptr<Connection> found;
  for (const auto& [fd, connection] : connections_) {
    if (remote.empty() || connection->remote_ != remote) continue;
    found = connection;
    if (found->greeted_.load(std::memory_order_relaxed) == 0) break;
  }
  return found;
}

// ---- The acceptor's thread

void Acceptor::RequireOwnThread() const {
  Require(std::this_thread::get_id() == runner_, "only the acceptor's thread changes connections");
}

void Acceptor::Run() {
  runner_ = std::this_thread::get_id();
  bool full = false;
  while (true) {
    std::array<pollfd, 4> polled = {
        {{wake_, POLLIN, 0},
         {full ? -1 : listening_.descriptor(), POLLIN, 0},
         {undetected_epoll_, POLLIN, 0},
         {schedule_.awaits_activity() ? activity_.get() : -1, POLLIN, 0}}};
    poll(polled.data(), polled.size(), !handshakes_.empty() ? 1 : full ? 100 : UntilScanMs());
    if (polled[0].revents != 0) break;
    if (polled[2].revents != 0) OnFirstBytesReady();
    BeginHandshakes();
    // If the process has no free file descriptor, the next poll leaves out the listening socket.
    // Counting this in `turned_away_` makes the shortage appear in the member's log.
    full = polled[1].revents != 0 && !AcceptAll();
    if (full) turned_away_.fetch_add(1, std::memory_order_relaxed);
    const Instant now = ReadMonotonicClocks();
    if (polled[3].revents != 0 || now.Reached(schedule_.due())) Watch(now);
  }
  while (!connections_.empty()) End(connections_.begin()->second);
}

// The timeout for poll().
int Acceptor::UntilScanMs() const {
  if (connections_.empty()) return -1;
  const absl::Duration left = schedule_.due().LeaderElapsed(ReadMonotonicClocks());
  if (left <= absl::ZeroDuration()) return 0;
  return static_cast<int>(absl::ToInt64Milliseconds(left)) + 1;
}

bool Acceptor::ReportActivity(int fd, std::uint32_t events) {
  epoll_event event = {.events = events | EPOLLET, .data = {.fd = fd}};
  return epoll_ctl(activity_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
}

// Empties `activity_`. True if it had a report.
bool Acceptor::TakeActivity() {
  constexpr int kBatch = 256;
  std::array<epoll_event, kBatch> events;
  bool active = false;
  // Bounded, because busy sockets are reported again and again.
  for (std::size_t taken = 0; taken <= connections_.size(); taken += kBatch) {
    const int count = epoll_wait(activity_.get(), events.data(), kBatch, 0);
    active |= count > 0;
    if (count < kBatch) break;
  }
  eventfd_t changes = 0;
  eventfd_read(changed_->get(), &changes);
  return active;
}

// Returns the acceptor's duplicate of the socket `fd`, or -1.
int Acceptor::Duplicate(int fd) {
  Descriptor duplicate(DropOnFork(fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)));
  // epoll reports an edge only if the socket is still ready (ep_send_events in Linux's
  // fs/eventpoll.c), and the server may read the bytes first. EPOLLOUT keeps the socket ready.
  if (!duplicate.open() || !ReportActivity(duplicate.get(), EPOLLIN | EPOLLOUT)) return -1;
  return duplicate.Release();
}

// Accepts the waiting connections. False if accept fails, usually for lack of a file descriptor.
bool Acceptor::AcceptAll() {
  for (int i = 0; i < ListeningSocket::kBacklog; ++i) {
    const int fd = DropOnFork(AboveStandardStreams(
        accept4(listening_.descriptor(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)));
    if (fd >= 0) {
      Accepted(fd);
    } else if (errno != EINTR && errno != ECONNABORTED) {
      return errno == EAGAIN;
    }
  }
  return true;
}

// The room for the new connection `fd`. `fd` serves as the number of open files, because the kernel
// always assigns the lowest free descriptor (open(2)).
Room Acceptor::RoomFor(int fd) const {
  rlimit files = {};
  getrlimit(RLIMIT_NOFILE, &files);
  const auto used = static_cast<rlim_t>(fd);
  const rlim_t reserve = std::max(files.rlim_cur / kReserveShare, kLeastReserve);
  const std::size_t connections = connections_.size();
  if (used + kLeastOwn >= files.rlim_cur || connections >= limits_.connections) return Room::kNone;
  const std::size_t probes = std::min(kProbesMax, limits_.connections / kReserveShare / 2);
  // Each connection has two descriptors.
  if (used + kLeastOwn + 2 * kProbesMax >= files.rlim_cur ||
      connections + probes >= limits_.connections) {
    return Room::kProbes;
  }
  if (used + reserve >= files.rlim_cur ||
      connections >= limits_.connections - limits_.connections / kReserveShare) {
    return Room::kReserve;
  }
  return Room::kForAll;
}

Room Acceptor::RoomNow() const {
  const Descriptor lowest(fcntl(wake_, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  return lowest.open() ? RoomFor(lowest.get()) : Room::kNone;
}

void Acceptor::Accepted(int fd) {
  RequireOwnThread();
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &kDeadAfterMs, sizeof(kDeadAfterMs));
  auto connection = std::make_shared<Connection>();
  Room room = RoomFor(fd);
  // If the normal capacity is used up, evicts connections that have not sent a hello: up to two for
  // each new connection, so that their number falls. The bound of two is needed because the server
  // closes an evicted socket only later, and RoomFor may not improve until then.
  for (int ended = 0; ended < 2 && room != Room::kForAll && EvictStranger(room); ++ended) {
    room = RoomFor(fd);
  }
  connection->room_ = room;
  connection->duplicate_ = room == Room::kNone ? -1 : Duplicate(fd);
  connection->changed_ = changed_;
  if (connection->duplicate_ < 0) {
    close(fd);
    turned_away_.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  connection->socket_ = fd;
  connection->undetected_ = limits_.expects_tls;
  connection->remote_ = RemoteOf(fd);
  if (local_users_ != nullptr) connection->user_refusal_ = local_users_->Check(fd);
  connection->no_hello_since_ = ReadMonotonicClocks();
  {
    std::lock_guard<std::mutex> lock(mutex_);
    std::shared_ptr<Connection>& slot = connections_[fd];
    // If the map still has an older connection with this descriptor number, the server has closed
    // that socket and the kernel has reused the number. So the older connection is dropped.
    if (slot != nullptr) Drop(*slot);
    slot = connection;
  }
  strangers_.push_back(connection);
  if (!connection->undetected_) return on_accepted_(fd, connection);
  // Edge-triggered, because the acceptor only peeks at the first bytes. They stay in the socket for
  // the server, so a level-triggered epoll would report them again and again.
  epoll_event event = {.events = EPOLLIN | EPOLLET, .data = {.fd = fd}};
  epoll_ctl(undetected_epoll_, EPOLL_CTL_ADD, fd, &event);
}

void Acceptor::OnFirstBytesReady() {
  std::array<epoll_event, 256> events;
  const int count = epoll_wait(undetected_epoll_, events.data(), events.size(), 0);
  for (int i = 0; i < count; ++i) PeekFirstBytes(events[i].data.fd);
}

void Acceptor::PeekFirstBytes(int fd) {
  std::array<char, kFirstBytesMax> bytes;
  const ssize_t peeked = recv(fd, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  if (peeked < 0 && errno == EAGAIN) return;
  const std::shared_ptr<Connection> connection = connections_.at(fd);
  if (peeked <= 0 || ++connection->peeks_ > kPeeksMax) return End(connection);
  const Protocol protocol = DetectProtocol({bytes.data(), static_cast<std::size_t>(peeked)});
  connection->tls_ = protocol != Protocol::kPlainText && protocol != Protocol::kOlderTls;
  switch (protocol) {
    case Protocol::kUnknownYet:
      return;
    case Protocol::kOlderTls:
      // Reads the ClientHello before sending the alert and closing. Closing a socket with unread
      // bytes sends a TCP reset, and the client might then lose the alert.
      recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT);
      send(fd, kVersionAlert.data(), kVersionAlert.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      on_refused_(connection->remote_, absl::PermissionDeniedError("it does not offer TLS 1.3"));
      [[fallthrough]];
    case Protocol::kInvalidTls:
      return End(connection);
    case Protocol::kPlainText:
    case Protocol::kTls13:
    case Protocol::kTls13TwoHellos:
      break;
  }
  epoll_ctl(undetected_epoll_, EPOLL_CTL_DEL, fd, nullptr);
  connection->undetected_ = false;
  if (!connection->tls()) return on_accepted_(fd, connection);
  connection->queued_ = true;
  const std::string& remote = connection->remote_;
  handshakes_.Add({.for_server = fd, .duplicate = connection->duplicate_},
                  remote.substr(0, remote.find(' ')), protocol == Protocol::kTls13TwoHellos);
}

void Acceptor::BeginHandshakes() {
  // Passes only a few queued sockets to the server per call. Otherwise, if it kept up, this loop
  // could keep the thread from accepting and scanning connections.
  for (std::size_t begun = 0; begun < HandshakeQueue::kUnreadMax; ++begun) {
    const std::optional<int> fd = handshakes_.Next();
    if (!fd.has_value()) return;
    const std::shared_ptr<Connection>& connection = connections_.at(*fd);
    connection->queued_ = false;
    // The wait in the queue does not count toward the timeout.
    connection->no_hello_since_ = ReadMonotonicClocks();
    on_accepted_(*fd, connection);
  }
}

// The time between two scans of busy connections (Watch). Only the loop's thread reads the sockets,
// at a limited rate, so this time bounds how much data arrives between two checks of the size
// limits. The interval is shorter while a connection has much data of an incomplete frame. It is
// longer with many connections, and also if all are from other members.
absl::Duration Acceptor::Interval() const {
  if (hurry_) return absl::Milliseconds(5);
  return std::max(absl::Milliseconds(peers_only_ ? 50 : 20),
                  absl::Milliseconds(static_cast<std::int64_t>(connections_.size() / 10)));
}

void Acceptor::Watch(Instant now) {
  const bool active = TakeActivity();  // first, so that activity during the scan causes another
  absl::Duration pause = kScanPauseMax;
  std::uint64_t unfinished = 0;
  hurry_ = false;
  peers_only_ = true;
  std::optional<Room> room;
  for (auto at = connections_.begin(); at != connections_.end();) {
    const std::shared_ptr<Connection> connection = (at++)->second;
    // A proxy keeps its connection for later clients.
    if (connection->room() != Room::kForAll) {
      if (!room.has_value()) room = RoomNow();
      connection->room_ = std::min(connection->room(), *room);
    }
    if (!Inspect(*connection, now)) {
      End(connection);
      continue;
    }
    pause = std::min(pause, connection->scan_after_);
    unfinished += connection->unfinished_;
    hurry_ |= connection->unfinished_ > kHurryBytes;
    peers_only_ &= connection->peer_.load(std::memory_order_relaxed);
  }
  if (unfinished > limits_.all_unfinished_bytes) {
    EndLargest();
    pause = absl::ZeroDuration();  // the others may still have too much
  }
  while (!strangers_.empty() && !strangers_.front()->AwaitsHello()) strangers_.pop_front();
  schedule_.NoteScan(now, {.active = active, .interval = Interval(), .pause = pause});
}

// Updates the connection's counters from the kernel. False if the connection must be closed: TCP
// has ended, the hello is overdue, or an incomplete frame is too large.
bool Acceptor::Inspect(Connection& connection, Instant now) {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(connection.duplicate_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  if (info.tcpi_state != 1 /* TCP_ESTABLISHED */) return false;

  const std::int64_t progress_before = connection.progress_bytes();
  CountBytes(connection, info.tcpi_bytes_received);
  const std::uint64_t frames = connection.frames_.load(std::memory_order_relaxed);
  const int streams = connection.streams_.load(std::memory_order_relaxed);

  const bool has_hello = connection.greeted_.load(std::memory_order_relaxed) > 0;
  if (has_hello || connection.had_hello_) connection.no_hello_since_ = now;
  connection.had_hello_ = has_hello;

  const bool in_handshake = connection.tls() && frames == 0;
  const std::uint64_t moved = info.tcpi_bytes_received + info.tcpi_bytes_acked;
  if (in_handshake && moved != std::exchange(connection.bytes_moved_, moved))
    connection.moved_at_ = now;
  const auto over = [now](Instant since, absl::Duration timeout) {
    return now.LeaderElapsedNs(since) > absl::ToInt64Nanoseconds(timeout);
  };
  const bool refused = connection.room() != Room::kForAll && frames > 0 && streams == 0;
  const absl::Duration timeout = refused ? kRefusedTimeout : limits_.handshake_timeout;
  const bool makes_progress =
      in_handshake && (connection.queued_ || !over(connection.moved_at_, timeout));
  const bool too_late =
      over(connection.no_hello_since_, makes_progress ? kHandshakeStepsMax * timeout : timeout);

  // Nothing reports that the server has delivered a frame, that bytes were acknowledged, or that
  // the process has closed files. A connection that depends on those needs regular scans.
  const bool in_frame = connection.unfinished_ > kHurryBytes ||
                        connection.progress_bytes() > progress_before + kFrameOverheadBytes;
  if (in_frame || in_handshake || info.tcpi_notsent_bytes > 0 ||
      connection.room() != Room::kForAll) {
    connection.scan_after_ = absl::ZeroDuration();
  } else if (has_hello) {
    connection.scan_after_ = absl::InfiniteDuration();
  } else {
    connection.scan_after_ = timeout - now.LeaderElapsed(connection.no_hello_since_);
  }

  // Divides, because the limit may be the largest number.
  const std::uint64_t beyond =
      std::max(connection.unfinished_, kWaitingBytesMax) - kWaitingBytesMax;
  return !too_late &&
         beyond / static_cast<std::uint64_t>(std::max(streams, 1)) <= limits_.frame_bytes;
}

// `received` is the kernel's count for the connection.
void Acceptor::CountBytes(Connection& connection, std::uint64_t received) {
  const auto undelivered =
      static_cast<std::int64_t>(received - connection.delivered_.load(std::memory_order_relaxed));
  const Connection::Round round = connection.rounds_.load(std::memory_order_relaxed);
  if (std::exchange(connection.round_seen_, round) != round ||
      undelivered < connection.undelivered_before_) {
    connection.undelivered_before_ = undelivered;
  }
  connection.unfinished_ = static_cast<std::uint64_t>(undelivered - connection.undelivered_before_);
  const auto frames = static_cast<std::int64_t>(connection.frames_.load(std::memory_order_relaxed));
  connection.progress_bytes_.store(undelivered - frames * kFrameOverheadBytes,
                                   std::memory_order_relaxed);
}

void Acceptor::EndLargest() {
  const auto largest = std::ranges::max_element(connections_, [](const auto& a, const auto& b) {
    return a.second->unfinished_ < b.second->unfinished_;
  });
  End(largest->second);
}

// Evicts a connection without a valid hello, so that such connections cannot lock out members and
// clients. It must have more room than the new connection's `room`, or two health checks would
// evict each other. Prefers the oldest connection whose protocol is still unknown, and otherwise
// evicts the oldest. Returns false if there is none.
bool Acceptor::EvictStranger(Room room) {
  const auto awaits_hello = [room](const auto& connection) {
    return connection->AwaitsHello() && connection->room() < room;
  };
  const auto undetected = [&](const auto& connection) {
    return awaits_hello(connection) && connection->undetected_;
  };
  auto chosen = std::ranges::find_if(strangers_, undetected);
  if (chosen == strangers_.end()) {
    chosen = std::ranges::find_if(strangers_, awaits_hello);
  }
  if (chosen == strangers_.end()) return false;
  const std::shared_ptr<Connection> ended = std::move(*chosen);
  strangers_.erase(chosen);
  turned_away_.fetch_add(1, std::memory_order_relaxed);
  End(ended);
  return true;
}

void Acceptor::End(const std::shared_ptr<Connection>& connection) {
  RequireOwnThread();
  shutdown(connection->duplicate_,
           SHUT_RDWR);  // the server notices this and releases the connection
  Drop(*connection);
  const int socket = connection->socket_;
  std::lock_guard<std::mutex> lock(mutex_);
  connections_.erase(socket);
}

void Acceptor::Drop(Connection& connection) {
  handshakes_.Remove(connection.duplicate_);
  epoll_ctl(activity_.get(), EPOLL_CTL_DEL, connection.duplicate_, nullptr);
  close(std::exchange(connection.duplicate_, -1));
  if (connection.undetected_ || connection.queued_) {
    // close() alone leaves the socket in the epoll set if a forked process also holds it.
    epoll_ctl(undetected_epoll_, EPOLL_CTL_DEL, connection.socket_, nullptr);
    close(connection.socket_);
  }
  if (connection.tls() && !connection.queued_ &&
      connection.frames_.load(std::memory_order_relaxed) == 0) {
    on_refused_(
        connection.remote_,
        absl::UnavailableError("the connection ended before it said who it is; perhaps the other "
                               "side does not trust this member's certificate"));
  }
}

}  // namespace tenure::net
