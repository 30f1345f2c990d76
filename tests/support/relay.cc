#include "tests/support/relay.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <deque>
#include <list>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tenure/loop.h"

namespace tenure::process {
namespace {

sockaddr_in Loopback(int port) {
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<std::uint16_t>(port)),
          .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

// On a link with a limited rate, a small receive buffer makes the sender wait. With less,
// Linux 6.18 takes the window for closed all along, and the sender's TCP_USER_TIMEOUT ends the
// connection.
Descriptor NewSocket(const RelayOptions& options, int flags) {
  Descriptor made(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | flags, 0));
  const int bytes = 64 << 10;
  if (options.bytes_per_second != 0)
    setsockopt(made.get(), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
  return made;
}

// One direction of a relayed connection.
class Direction {
 public:
  Direction(const RelayOptions& options, Instant open) : options_(options), free_(open) {}

  // Forwards the packets that are due. Returns false when the end of the stream is due, or if
  // sending fails.
  bool Move(int from, int to) {
    const Instant now = ReadMonotonicClocks();
    // Reads only while the link is free, so the sender has to wait.
    while (now.Reached(free_) && (packets_.empty() || !packets_.back().bytes.empty())) {
      std::array<char, 1400> bytes;
      const ssize_t size = recv(from, bytes.data(), bytes.size(), MSG_DONTWAIT);
      if (size < 0 && errno == EAGAIN) break;
      free_ = now;
      if (size > 0 && options_.bytes_per_second != 0) {
        free_ = free_ + absl::Seconds(size) / static_cast<double>(options_.bytes_per_second);
      }
      packets_.push_back(
          {free_ + options_.round_trip / 2,
           std::string(bytes.data(), size < 0 ? 0 : static_cast<std::size_t>(size))});
    }
    for (; !packets_.empty() && now.Reached(packets_.front().due); packets_.pop_front()) {
      const std::string& bytes = packets_.front().bytes;
      if (bytes.empty() || send(to, bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) return false;
    }
    return true;
  }

 private:
  struct Packet {
    Instant due;
    std::string bytes;  // empty: end of stream
  };
  const RelayOptions& options_;
  Instant free_;  // when the simulated link has finished sending all queued packets
  std::deque<Packet> packets_;
};

struct Relayed {
  Descriptor client;
  Descriptor server;
  Direction up;
  Direction down;
};

}  // namespace

Relay::Relay(RelayOptions options)
    : options_(std::move(options)), listening_(NewSocket(options_, SOCK_NONBLOCK)) {
  sockaddr_in own = Loopback(0);
  socklen_t size = sizeof(own);
  EXPECT_EQ(bind(listening_.get(), reinterpret_cast<sockaddr*>(&own), size), 0);
  EXPECT_EQ(listen(listening_.get(), 64), 0);
  EXPECT_EQ(getsockname(listening_.get(), reinterpret_cast<sockaddr*>(&own), &size), 0);
  address_ = absl::StrCat("127.0.0.1:", ntohs(own.sin_port));
  thread_ = std::thread([this] { Run(); });
}

Relay::~Relay() {
  ending_ = true;
  thread_.join();
}

void Relay::Run() {
  std::list<Relayed> all, dropped;
  while (!ending_) {
    if (drops_.exchange(false) || cut_off_) dropped.splice(dropped.end(), all);
    if (resets_) {
      const linger abort = {1, 0};
      for (const Relayed& each : std::exchange(all, {}))
        setsockopt(each.client.get(), SOL_SOCKET, SO_LINGER, &abort, sizeof(abort));
      resets_ = false;
      resets_.notify_all();
    }
    pollfd waiting = {listening_.get(), POLLIN, 0};
    poll(&waiting, 1, 2);
    Descriptor client(accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (client.open()) {
      const sockaddr_in target = Loopback(options_.port);
      Descriptor server = NewSocket(options_, 0);
      const int on = 1;
      for (const int each : {client.get(), server.get()}) {
        setsockopt(each, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      }
      // Data flows only after one round trip, which imitates the TCP handshake.
      const Instant open = ReadMonotonicClocks() + options_.round_trip;
      if (connect(server.get(), reinterpret_cast<const sockaddr*>(&target), sizeof(target)) == 0) {
        all.push_back({std::move(client), std::move(server), {options_, open}, {options_, open}});
      }
    }
    all.remove_if([](Relayed& each) {
      return !each.up.Move(each.client.get(), each.server.get()) ||
             !each.down.Move(each.server.get(), each.client.get());
    });
  }
}

}  // namespace tenure::process
