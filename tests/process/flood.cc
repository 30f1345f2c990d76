// Holds many connections to members, and reopens each connection that a member closes:
//
//   flood silent|asking COUNT ADDRESS...
//
// Silent connections never send a byte. Asking connections authenticate with TENURE_TLS_CERT, and
// open sessions as fast as the members answer. Prints a line once every connection was answered or
// closed. Each address is a port of 127.0.0.1.
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/descriptor.h"
#include "base/host_port.h"
#include "machine/codec.h"
#include "tenure/link.h"
#include "transport/http2/epoll_loop.h"
#include "transport/streams/client_link.h"
#include "transport/tls/tls.h"

namespace tenure::process {
namespace {

constexpr std::size_t kAskedAtOnce = 8;
// The most TLS connections that may await their first answer at once. The limit lets each handshake
// finish quickly.
constexpr std::size_t kOpeningAtOnce = 1024;
// Silent connections are opened in batches of this size, with a pause between batches. So the flood
// occupies connections, without also loading the members with rapid reconnects.
constexpr std::size_t kSilentAtOnce = 16;
constexpr absl::Duration kBetweenBatches = absl::Milliseconds(10);
// Longer than a test, so that only the members close connections.
constexpr absl::Duration kTimeout = absl::Hours(1);

std::string GetEnv(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? "" : value;
}

// Returns a socket that is connecting. It is not open if, for example, no local port is free.
Descriptor BeginConnect(const std::string& address) {
  Descriptor made(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  sockaddr_in to = {};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(std::string(HostPort(address).port))));
  const auto* const bytes = reinterpret_cast<const sockaddr*>(&to);
  if (connect(made.get(), bytes, sizeof(to)) != 0 && errno != EINPROGRESS) made.Close();
  return made;
}

class Flood {
 public:
  // Without `tls` the connections send nothing. With it they send requests.
  Flood(std::size_t count, const std::vector<std::string>& addresses, std::shared_ptr<net::Tls> tls)
      : tls_(std::move(tls)) {
    for (std::size_t i = 0; i < count; ++i)
      closed_.push_back(&connections_.emplace_back(this, addresses[i % addresses.size()]));
  }

  [[noreturn]] void Run() {
    loop_.Post([this] { OpenBatch(); });
    while (true) pause();
  }

 private:
  class Connection final : private LinkSink, private net::EpollLoop::Watcher {
   public:
    Connection(Flood* flood, std::string address) : flood_(*flood), address_(std::move(address)) {}

    void OpenSilent() {
      socket_ = BeginConnect(address_);
      if (!socket_.open() || !flood_.loop_.Watch(socket_.get(), EPOLLIN, this).ok())
        flood_.closed_.push_back(this);
    }

    void OpenAsking() {
      opening_ = true;
      ++flood_.opening_;
      link_ = net::ConnectClientLink(
          &flood_.loop_, address_, this,
          {.connect_timeout = kTimeout, .dead_after = kTimeout, .tls = flood_.tls_});
      Ask(kAskedAtOnce);
    }

   private:
    void OnReady(std::uint32_t /*events*/) override {
      std::array<char, 1024> bytes;
      const ssize_t size = read(socket_.get(), bytes.data(), bytes.size());
      if (size > 0 || (size < 0 && errno == EAGAIN)) return;
      flood_.loop_.Unwatch(socket_.get(), this);
      socket_.Close();
      OnClosed(absl::OkStatus());
    }

    void OnConnected(std::string /*member*/) override {}
    void OnMessage(ServerMessage message) override {
      if (message.replies.empty()) return;
      Settle();
      Ask(message.replies.size());
    }
    void OnClosed(absl::Status /*why*/) override {
      Settle();
      flood_.closed_.push_back(this);
    }

    void Ask(std::size_t count) {
      std::vector<ClientRequest> requests;
      while (requests.size() < count) {
        Command command;
        command.key.low = ++flood_.asked_;
        command.operation = OpenSession{.ttl_ns = 1'000'000'000, .label = "flood"};
        requests.push_back({.id = flood_.asked_, .command = machine::EncodeCommand(command)});
      }
      link_->Send(std::move(requests));
    }

    void Settle() {
      if (std::exchange(opening_, false)) --flood_.opening_;
      if (std::exchange(settled_, true) || ++flood_.settled_ < flood_.connections_.size()) return;
      std::puts("each connection was answered or closed");
      std::fflush(stdout);
    }

    Flood& flood_;
    const std::string address_;
    Descriptor socket_;           // of a silent connection
    std::unique_ptr<Link> link_;  // of an asking connection
    bool opening_ = false;        // an asking connection that has had no answer yet
    bool settled_ = false;
  };

  void OpenBatch() {
    const std::size_t room = tls_ == nullptr ? kSilentAtOnce : kOpeningAtOnce - opening_;
    for (std::size_t left = std::min(closed_.size(), room); left > 0; --left) {
      Connection* const next = closed_.front();
      closed_.pop_front();
      tls_ == nullptr ? next->OpenSilent() : next->OpenAsking();
    }
    next_batch_ = loop_.At(loop_.Now() + kBetweenBatches, [this] { OpenBatch(); });
  }

  const std::shared_ptr<net::Tls> tls_;
  net::EpollLoop loop_;
  TimerHandle next_batch_;
  std::deque<Connection> connections_;
  std::deque<Connection*> closed_;
  std::size_t opening_ = 0;
  std::size_t settled_ = 0;
  std::uint64_t asked_ = 0;
};

int Main(const std::vector<std::string>& arguments) {
  std::shared_ptr<net::Tls> tls;
  if (arguments[1] == "asking") {
    const absl::StatusOr<std::shared_ptr<net::Tls>> loaded =
        net::Tls::Load({.cert = GetEnv("TENURE_TLS_CERT"),
                        .key = GetEnv("TENURE_TLS_KEY"),
                        .ca = GetEnv("TENURE_TLS_CA")});
    if (!loaded.ok()) {
      std::fprintf(stderr, "%s\n", loaded.status().ToString().c_str());
      return 64;
    }
    tls = *loaded;
  }
  rlimit files = {};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  Flood(std::stoul(arguments[2]), {arguments.begin() + 3, arguments.end()}, tls).Run();
}

}  // namespace
}  // namespace tenure::process

int main(int argc, char** argv) {
  if (argc < 4) {
    std::fputs("flood silent|asking COUNT ADDRESS...\n", stderr);
    return 64;
  }
  return tenure::process::Main({argv, argv + argc});
}
