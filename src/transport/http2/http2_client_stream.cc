#include "transport/http2/http2_client_stream.h"

#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/host_port.h"
#include "base/threads/drop_on_fork.h"
#include "transport/net/resolver.h"
#include "transport/tls/tls_channel.h"

namespace tenure::net {
namespace {

// Begins to connect to an IP address with its port.
absl::StatusOr<Descriptor> BeginConnect(const std::string& target) {
  addrinfo hints = {};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port(HostPort(target).port);
  if (getaddrinfo(HostOf(target).c_str(), port.c_str(), &hints, &found) != 0) {
    return absl::UnavailableError(absl::StrCat("'", target, "' is not an IP address with a port"));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> to(found, freeaddrinfo);
  Descriptor made(DropOnFork(
      AboveStandardStreams(socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0))));
  if (!made.open()) return absl::UnavailableError(std::strerror(errno));
  const int on = 1;
  setsockopt(made.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  if (connect(made.get(), to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) {
    return absl::UnavailableError(std::strerror(errno));
  }
  return made;
}

}  // namespace

void Http2ClientStream::Dial(const std::string& target) {
  auto made = std::make_shared<Http2Connection>(epoll_loop_);
  std::shared_ptr<Http2Call> request =
      made->session().Request(settings().method, settings().address, dial() != nullptr);
  Attach(std::move(made), std::move(request));
  if (const absl::Status started = StartConnection(target); !started.ok())
    connection()->Close(started);
}

absl::Status Http2ClientStream::StartConnection(const std::string& target) {
  absl::StatusOr<std::unique_ptr<TlsChannel>> tls = std::unique_ptr<TlsChannel>();
  if (dial() != nullptr) tls = TlsChannel::ForClient(dial(), HostOf(settings().address));
  if (!tls.ok()) return tls.status();
  absl::StatusOr<Descriptor> socket = BeginConnect(target);
  if (!socket.ok()) return socket.status();
  connection()->Start(*std::move(socket), *std::move(tls));
  return absl::OkStatus();
}

void Http2ClientStream::Cancel() {
  if (connection() != nullptr) connection()->Close(absl::CancelledError("closed"));
}

// Detects a host that has vanished, or a process that is stopped. A client's link sets no limit
// on silence, so it relies on these pings. The times are those that gRPC's library gets.
void Http2ClientStream::OnWatch(absl::Duration interval) {
  if (!open()) return;
  const std::uint64_t bytes = connection()->bytes_received();
  if (std::exchange(bytes_seen_, bytes) != bytes || paused()) {
    idle_for_ = absl::ZeroDuration();
    pinged_ = false;
    return;
  }
  idle_for_ += interval;
  const absl::Duration dead_after = settings().options.dead_after;
  if (idle_for_ < (pinged_ ? dead_after : dead_after * 0.7)) return;
  if (std::exchange(pinged_, true)) return TimeOut("does not answer a ping");
  idle_for_ = absl::ZeroDuration();
  connection()->session().Ping();
  connection()->Flush();
}

void Http2ClientStream::OnInput() {
  if (!opened() && !cancelled() && connection()->session().established()) {
    connection()->SetUserTimeout(settings().options.dead_after);
    Open();
    OnOpened();
    FlushSoon();
  }
  if (const absl::Status valid = DeliverFrames(settings().options.max_frame_bytes); !valid.ok()) {
    Fail({valid.code(), absl::StrCat(settings().address, ": ", valid.message())});
  }
  const std::optional<absl::Status> end = call()->end;
  if (!end.has_value()) return;
  const bool socket_timed_out = connection()->timed_out();
  connection()->Close(*end);
  Detach();
  if (opened()) return OnEnded(*end, end->message(), socket_timed_out);
  OnEnded({end->code(), absl::StrCat("cannot connect: ", end->message())}, end->message(),
          socket_timed_out);
}

}  // namespace tenure::net
