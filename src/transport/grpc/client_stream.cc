#include "transport/grpc/client_stream.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace tenure::grpc_transport {
namespace {

// How long the stream waits for gRPC to end a failed call, before it calls on_closed anyway. This
// can be short, because ending a call does not depend on the network.
constexpr absl::Duration kEndTimeout = absl::Seconds(1);

// Converts `time` to milliseconds for a gRPC channel argument. Caps it at 24 days, so that it fits
// into an int.
int ArgumentMs(absl::Duration time) {
  return static_cast<int>(absl::ToInt64Milliseconds(std::min(time, absl::Hours(24 * 24))));
}

::grpc::ChannelArguments Arguments(const ClientStream::Options& options) {
  const int dead_ms = ArgumentMs(options.dead_after);
  const int connect_ms = ArgumentMs(options.connect_timeout);
  ::grpc::ChannelArguments arguments;
  // Turns off bandwidth probes, because they send pings. Uses a large HTTP/2 flow-control window,
  // because it needs fewer window updates.
  arguments.SetInt("grpc.http2.bdp_probe", 0);
  arguments.SetInt("grpc.http2.lookahead_bytes", 4 << 20);
  arguments.SetInt(GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE, Pacing::kReadBufferBytes);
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

absl::Status FromGrpc(const std::string& address, const ::grpc::Status& status) {
  const std::string message = absl::StrCat(address, ": ", CauseOf(status.error_message()));
  if (status.ok()) return absl::UnavailableError(absl::StrCat(address, ": closed the connection"));
  if (status.error_code() == ::grpc::StatusCode::CANCELLED) return absl::UnavailableError(message);
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), message);
}

}  // namespace

std::shared_ptr<ClientStream> ClientStream::Connect(GrpcLoop* loop, const std::string& address,
                                                    const char* method, Options options,
                                                    Handlers handlers) {
  auto stream = std::make_shared<ClientStream>(loop, address, method, std::move(options),
                                               std::move(handlers));
  stream->Start();
  return stream;
}

ClientStream::ClientStream(GrpcLoop* loop, const std::string& address, const char* method,
                           Options options, Handlers handlers)
    : FrameStream(loop),
      options_(std::move(options)),
      handlers_(std::move(handlers)),
      address_(address),
      method_(method) {}

void ClientStream::Start() {
  self_ = std::static_pointer_cast<ClientStream>(shared_from_this());
  loop()->Add(this);
  // Limits the wait for the DNS lookup. If the lookup finishes after this timeout, the resolver
  // still caches its answer for the next stream.
  watch_ = loop()->At(loop()->Now() + options_.connect_timeout,
                      [this] { TimeOut("no answer from the name server"); });
  loop()->resolver().Resolve(address_,
                             [stream = std::weak_ptr<ClientStream>(self_)](const Addresses& found) {
                               if (const auto self = stream.lock()) self->OnResolved(found);
                             });
}

void ClientStream::OnResolved(const Addresses& found) {
  if (closing_) return;
  if (!found.ok()) return Fail(found.status());
  targets_ = *found;
  Attempt();
}

void ClientStream::Attempt() {
  starting_ = true;
  timed_out_ = finishing_ = false;
  status_ = ::grpc::Status();
  context_ = std::make_unique<::grpc::ClientContext>();
  if (options_.tls != nullptr)
    dial_ = std::make_shared<TlsDial>(options_.tls, HostOf(address_), options_.member);
  stub_ = std::make_unique<::grpc::GenericStub>(::grpc::CreateCustomChannel(
      targets_[target_],
      dial_ == nullptr ? ::grpc::InsecureChannelCredentials() : dial_->Credentials(),
      Arguments(options_)));
  rpc_ = stub_->PrepareCall(context_.get(), method_, loop()->queue());
  rpc_->StartCall(&started_);
  watch_ = loop()->At(loop()->Now() + options_.connect_timeout, [this] {
    timed_out_ = true;
    context_->TryCancel();
    AwaitEnd();
  });
}

bool ClientStream::TryNext() {
  loop()->resolver().Skip(address_);
  if (++target_ >= targets_.size()) return false;
  rpc_.reset();
  Attempt();
  return true;
}

void ClientStream::OnStarted(bool ok) {
  starting_ = false;
  if (!ok || closing_ || timed_out_) return OnBroken();
  opened_ = true;
  Open(rpc_.get());
  Watch();
  handlers_.on_open();
}

// Runs at intervals while the stream is open. Rechecks the server's certificate, ends a stream
// whose write is stalled, and sends keep-alives.
void ClientStream::Watch() {
  // The stream is broken: a Read or a Write has failed, and the other operation has not returned
  // yet.
  if (!open()) return AwaitEnd();
  const absl::Duration interval = std::min(options_.keep_alive, options_.dead_after) / 4;
  const Instant now = loop()->Now();
  watch_ = loop()->At(now + interval, [this] { Watch(); });
  if (const absl::Status lapsed = dial_ == nullptr ? absl::OkStatus() : dial_->Recheck(now);
      !lapsed.ok()) {
    return Fail(absl::UnavailableError(absl::StrCat(address_, ": ", lapsed.message())));
  }
  const bool wrote = std::exchange(frames_written_seen_, frames_written()) != frames_written();
  const bool read = std::exchange(frames_read_seen_, frames_read()) != frames_read();
  // Writing a long frame on a slow link may take any time. So a write counts as stalled only while
  // no frames arrive either. A member that still sends frames is alive, and ends the stream itself
  // if no bytes reach it (ServerStream::Watch).
  stalled_for_ = writing() && !wrote && !read ? stalled_for_ + interval : absl::ZeroDuration();
  if (stalled_for_ > options_.dead_after) return TimeOut("does not read the data sent to it");
  quiet_for_ = wrote ? absl::ZeroDuration() : quiet_for_ + interval;
  if (quiet_for_ >= options_.keep_alive) KeepAlive();
}

// Called when the gRPC call has failed or was cancelled. If gRPC does not end the call within
// kEndTimeout, the stream calls on_closed anyway.
void ClientStream::AwaitEnd() {
  watch_ = loop()->At(loop()->Now() + kEndTimeout, [this] {
    if (!std::exchange(closing_, true))
      why_ = absl::UnavailableError(absl::StrCat(address_, ": the connection broke"));
    Break();
    if (context_ != nullptr) context_->TryCancel();
    NotifyClosed();
  });
}

void ClientStream::OnFrame(::grpc::ByteBuffer* frame) {
  const ReceivedFrame received(frame);
  if (!received.ok())
    return Fail(absl::InternalError(absl::StrCat(address_, ": unreadable frame")));
  if (!handlers_disabled_) handlers_.on_frame(received);
}

void ClientStream::Close() {
  handlers_disabled_ = true;
  Fail(absl::CancelledError("closed"));
}

void ClientStream::TimeOut(absl::string_view what) {
  timed_out_ = true;
  Fail(absl::UnavailableError(absl::StrCat(address_, ": ", what)));
}

void ClientStream::Fail(absl::Status why) {
  if (closing_ || self_ == nullptr) return;
  closing_ = true;
  why_ = std::move(why);
  AwaitEnd();
  Break();
  if (context_ != nullptr) context_->TryCancel();
  // The stream failed while it was still connecting, so the next stream tries another IP address
  // first.
  if (starting_) loop()->resolver().Skip(address_);
  if (!starting_ && idle()) {
    loop()->Post([self = self_] { self->OnBroken(); });
  }
}

void ClientStream::OnBroken() {
  if (finishing_) return;
  finishing_ = true;
  if (rpc_ == nullptr) return OnFinished();  // the name is not resolved yet
  AwaitEnd();
  if (opened_) return Drain();
  rpc_->Finish(&status_, &finished_);
}

// gRPC delivers a call's final status only after all messages before it were read
// (grpc_chttp2_maybe_complete_recv_trailing_metadata in chttp2_transport.cc). Messages remain
// unread if a Write was the first operation to fail, so this reads and drops them.
void ClientStream::Drain() { rpc_->Read(&dropped_, &drained_); }

void ClientStream::OnFinished() {
  watch_.Cancel();
  // Recognizes timeouts by their error text: gRPC's for connecting and for a ping, and the kernel's
  // for unacknowledged data.
  for (const char* const words : {"Timeout", "timeout", "timed out"})
    timed_out_ |= absl::StrContains(status_.error_message(), words);
  if (!opened_ && !closing_) {
    if (dial_ != nullptr) refusal_.Update(dial_->Refusal(status_.error_message()));
    if (TryNext()) return;
    if (timed_out_) why_ = absl::UnavailableError(absl::StrCat(address_, ": no answer"));
    if (!refusal_.ok())
      why_ = absl::PermissionDeniedError(absl::StrCat(address_, ": ", refusal_.message()));
  }
  const auto self = std::move(self_);
  loop()->Remove(this);
  // Resetting the call, the context and the stub destroys the gRPC channel. Otherwise the channel
  // would reconnect by itself and occupy one of the member's connection slots.
  rpc_.reset();
  context_.reset();
  stub_.reset();
  NotifyClosed();
}

void ClientStream::NotifyClosed() {
  if (std::exchange(handlers_disabled_, true)) return;
  handlers_.on_closed(why_.ok() ? FromGrpc(address_, status_) : why_);
}

}  // namespace tenure::grpc_transport
