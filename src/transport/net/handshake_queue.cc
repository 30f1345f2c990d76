#include "transport/net/handshake_queue.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdint>

namespace tenure::net {
namespace {

// Once the server has sent this many bytes on a connection, it has signed the handshake. Its other
// possible answer, a request for a second hello (HelloRetryRequest), has about 100 bytes. The
// signed answer with a certificate has far more.
constexpr std::uint64_t kSignedAnswerBytesMin = 256;

// From the kernel's include/net/tcp_states.h.
constexpr int kTcpEstablished = 1;
constexpr int kTcpCloseWait = 8;

tcp_info TcpInfoOf(int socket) {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

// The bytes in one of the socket's kernel queues. `request` is SIOCINQ for bytes received and not
// read, or SIOCOUTQ for bytes written and not acknowledged (tcp(7)).
std::uint64_t QueuedBytes(int socket, unsigned request) {
  int bytes = 0;
  return ioctl(socket, request, &bytes) == 0 ? static_cast<std::uint64_t>(bytes) : 0;
}

}  // namespace

void HandshakeQueue::Add(Sockets sockets, const std::string& host, bool two_hellos) {
  const Key key(two_hellos, host);
  queues_[key].waiting.push_back(sockets);
  keys_[sockets.duplicate] = key;
}

void HandshakeQueue::Remove(int duplicate) {
  std::erase(unsigned_, duplicate);
  const auto key = keys_.extract(duplicate);
  if (key.empty()) return;
  std::deque<Sockets>& waiting = queues_.at(key.mapped()).waiting;
  std::erase_if(waiting, [duplicate](const Sockets& each) { return each.duplicate == duplicate; });
  if (waiting.empty()) queues_.erase(key.mapped());
}

std::optional<int> HandshakeQueue::Next() {
  if (queues_.empty() || CountUnread() >= kUnreadMax) return std::nullopt;
  const auto may_serve = [this](const auto queue) {
    return queue != queues_.end() && (!queue->first.first || unsigned_.size() < kUnsignedMax);
  };
  auto queue = queues_.upper_bound(served_);
  // Wraps around; the queues for two hellos sort last, so if one is blocked, so are all after it.
  if (!may_serve(queue)) queue = queues_.begin();
  if (!may_serve(queue)) return std::nullopt;
  served_ = queue->first;
  auto& [waiting, newest_next] = queue->second;
  const Sockets next = newest_next ? waiting.back() : waiting.front();
  newest_next = !newest_next;
  Remove(next.duplicate);
  unsigned_.push_back(next.duplicate);
  return next.for_server;
}

std::size_t HandshakeQueue::CountUnread() {
  std::erase_if(unsigned_, [](int socket) {
    const tcp_info info = TcpInfoOf(socket);
    // CLOSE_WAIT counts as open, because the server still computes the signature for a client that
    // has closed its side.
    const bool open = info.tcpi_state == kTcpEstablished || info.tcpi_state == kTcpCloseWait;
    return !open || info.tcpi_bytes_acked + QueuedBytes(socket, SIOCOUTQ) >= kSignedAnswerBytesMin;
  });
  return static_cast<std::size_t>(std::ranges::count_if(
      unsigned_, [](int socket) { return QueuedBytes(socket, SIOCINQ) > 0; }));
}

}  // namespace tenure::net
