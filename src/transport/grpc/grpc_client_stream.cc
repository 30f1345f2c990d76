#include "transport/grpc/grpc_client_stream.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <cstddef>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "transport/grpc/credentials.h"
#include "transport/net/resolver.h"

namespace tenure::net {
namespace {

// Converts `time` to milliseconds for a gRPC channel argument. Caps it at 24 days, so that it fits
// into an int.
int ArgumentMs(absl::Duration time) {
  return static_cast<int>(absl::ToInt64Milliseconds(std::min(time, absl::Hours(24 * 24))));
}

::grpc::ChannelArguments Arguments(const std::string& address,
                                   const ClientStream::Options& options) {
  const int dead_ms = ArgumentMs(options.dead_after);
  const int connect_ms = ArgumentMs(options.connect_timeout);
  ::grpc::ChannelArguments arguments;
  // The channel's target is an IP address, but a proxy may route by the host's name. gRPC sends
  // this as :authority, and its host as TLS's server name (Chttp2SecureClientChannelFactory in
  // chttp2_connector.cc).
  if (const HostPort parts(address); !IsIpAddress(std::string(parts.host)) && !parts.bracketed)
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY,
                        options.tls == nullptr ? address : TlsAuthorityOf(address));
  // A large HTTP/2 flow-control window needs fewer updates. This sets only a stream's window.
  // gRPC's bandwidth probes must stay on, or the connection would carry only 64 KiB in a round
  // trip.
  arguments.SetInt("grpc.http2.lookahead_bytes", 4 << 20);
  arguments.SetInt(GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE, kReadChunkBytes);
  // No gRPC filters for deadlines, compression, message sizes or retries. Tenure checks sizes and
  // timeouts itself.
  arguments.SetInt("grpc.minimal_stack", 1);
  arguments.SetInt("grpc.enable_retries", 0);
  arguments.SetInt("grpc.enable_http_proxy", 0);
  arguments.SetInt("grpc.use_local_subchannel_pool", 1);
  // Despite its name, this is gRPC's timeout for one attempt to connect.
  arguments.SetInt("grpc.min_reconnect_backoff_ms", connect_ms);
  arguments.SetInt("grpc.initial_reconnect_backoff_ms", connect_ms);
  arguments.SetInt("grpc.max_reconnect_backoff_ms", connect_ms);
  // Pings detect a host that has vanished. gRPC also derives TCP_USER_TIMEOUT from these values. On
  // a slow link a ping would wait behind all unsent data and time out. That does not happen with a
  // live member: gRPC pings only after `keepalive_time_ms` without a received byte
  // (read_action_locked in chttp2_transport.cc), and members send more often than that.
  arguments.SetInt("grpc.keepalive_time_ms", dead_ms / 10 * 7);
  arguments.SetInt("grpc.keepalive_timeout_ms", dead_ms);
  arguments.SetInt("grpc.http2.max_pings_without_data", 0);
  return arguments;
}

// gRPC gives a timeout of connecting, of a ping or of the kernel the same code as any broken
// connection. Only its text differs.
bool SaysTimeout(const std::string& message) {
  return absl::StrContains(message, "Timeout") || absl::StrContains(message, "timeout") ||
         absl::StrContains(message, "timed out");
}

// A proxy answers with 404 until it has loaded its routes. gRPC reports that as if the server
// lacked the method (CheckServerMetadata in http_client_filter.cc).
absl::StatusCode CodeOf(const ::grpc::Status& status) {
  return absl::StrContains(status.error_message(), "header with status: 404")
             ? absl::StatusCode::kUnavailable
             : static_cast<absl::StatusCode>(status.error_code());
}

// Shortens gRPC's error message to its cause.
std::string CauseOf(const std::string& message) {
  const char* const what =
      absl::StartsWith(message, "failed to connect to all addresses") ? "cannot connect: "
      : absl::StartsWith(message, "DNS resolution failed") ? "no address is known for this host: "
                                                           : nullptr;
  const std::size_t cause = message.rfind(": ");
  if (what == nullptr || cause == std::string::npos) return message;
  return absl::StrCat(what, message.substr(cause + 2));
}

}  // namespace

void GrpcClientStream::Dial(const std::string& target) {
  starting_ = true;
  finishing_ = false;
  context_ = std::make_unique<::grpc::ClientContext>();
  channel_ = ::grpc::CreateCustomChannel(
      target,
      dial() == nullptr ? ::grpc::InsecureChannelCredentials() : ChannelCredentialsOf(dial()),
      Arguments(settings().address, settings().options));
  call_ = ::grpc::GenericStub(channel_).PrepareCall(context_.get(), settings().method,
                                                    grpc_loop()->queue());
  call_->StartCall(&started_);
}

void GrpcClientStream::OnStarted(bool ok) {
  starting_ = false;
  if (!ok || cancelled()) return OnBroken();
  Open(call_.get());
  OnOpened();
}

void GrpcClientStream::Cancel() {
  context_->TryCancel();
  if (!starting_ && idle()) loop()->Post([this, self = shared_from_this()] { OnBroken(); });
}

void GrpcClientStream::OnBroken() {
  if (std::exchange(finishing_, true)) return;
  AwaitEnd();
  if (opened()) return Drain();
  call_->Finish(&status_, &finished_);
}

// gRPC delivers a call's final status only after all messages before it were read
// (grpc_chttp2_maybe_complete_recv_trailing_metadata in chttp2_transport.cc). Messages remain
// unread if a Write was the first operation to fail, so this reads and drops them.
void GrpcClientStream::Drain() { call_->Read(&dropped_, &drained_); }

void GrpcClientStream::OnFinished() {
  // A channel that lived on would reconnect by itself, and occupy one of the member's connection
  // slots. The call and the context own it too.
  call_.reset();
  context_.reset();
  grpc_loop()->Retire(std::exchange(channel_, nullptr), settings().options.connect_timeout);
  const ::grpc::Status status = std::exchange(status_, {});
  OnEnded({CodeOf(status), CauseOf(status.error_message())}, status.error_message(),
          SaysTimeout(status.error_message()));
}

}  // namespace tenure::net
