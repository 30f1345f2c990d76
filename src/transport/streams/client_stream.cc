#include "transport/streams/client_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace tenure::net {
namespace {

// How long the stream waits for the end of a failed call, before it calls on_closed anyway. This
// can be short, because ending a call does not depend on the network.
constexpr absl::Duration kEndTimeout = absl::Seconds(1);
// How often a stream to a stale address looks into the resolver's cache.
constexpr absl::Duration kNameWatchInterval = absl::Milliseconds(250);

// The error for on_closed, from the status with which a call to `address` has ended.
absl::Status ErrorOf(const std::string& address, const absl::Status& end) {
  if (end.ok()) return absl::UnavailableError(absl::StrCat(address, ": closed the connection"));
  // A server of grpc-go says this (handleStream in its server.go).
  const bool other =
      absl::IsUnimplemented(end) && absl::StartsWith(end.message(), "unknown service");
  return {absl::IsCancelled(end) ? absl::StatusCode::kUnavailable : end.code(),
          absl::StrCat(address, ": ", end.message(),
                       other ? "; this is no Tenure member. For an etcd, write "
                               "etcd://host:port,host:port/PREFIX"
                             : "")};
}

}  // namespace

std::shared_ptr<ClientStream> ClientStream::Connect(StreamLoop* loop, const std::string& address,
                                                    const char* method, Options options,
                                                    Handlers handlers) {
  std::shared_ptr<ClientStream> stream =
      loop->NewClientStream({address, method, std::move(options), std::move(handlers)});
  stream->Start();
  return stream;
}

ClientStream::ClientStream(StreamLoop* loop, ClientStreamSettings settings)
    : Stream(loop), settings_(std::move(settings)) {}

void ClientStream::Start() {
  self_ = std::static_pointer_cast<ClientStream>(shared_from_this());
  loop()->Add(this);
  // Limits the wait for the DNS lookup. If the lookup finishes after this timeout, the resolver
  // still caches its answer for the next stream.
  watch_ = loop()->At(loop()->Now() + settings_.options.connect_timeout,
                      [this] { TimeOut("no answer from the name server"); });
  loop()->resolver().Resolve(settings_.address,
                             [stream = std::weak_ptr<ClientStream>(self_)](const Addresses& found) {
                               if (const auto self = stream.lock()) self->OnResolved(found);
                             });
}

void ClientStream::OnResolved(const Addresses& found) {
  if (closing_) return;
  if (!found.ok()) return Fail(found.status());
  targets_ = *found;
  stale_ = !loop()->resolver().IsCurrent(settings_.address);
  if (stale_) WatchName();
  Attempt();
}

// Leaves a stale address if the name turns out to have moved. Otherwise the stream could
// stay for ever with a process that has taken over the address.
void ClientStream::WatchName() {
  name_watch_ = loop()->At(loop()->Now() + kNameWatchInterval, [this] {
    Resolver& resolver = loop()->resolver();
    const std::string& address = settings_.address;
    stale_ = !resolver.IsCurrent(address);
    if (stale_) {
      resolver.Prefetch(address);
      WatchName();
    } else {
      FollowName(resolver.Known(address));
    }
  });
}

void ClientStream::FollowName(const std::vector<std::string>& found) {
  if (closing_ || std::ranges::contains(found, targets_[target_])) return;
  if (opened_) {
    return Fail(
        absl::UnavailableError(absl::StrCat(settings_.address, ": has moved to another address")));
  }
  targets_.resize(target_ + 1);
  targets_.insert(targets_.end(), found.begin(), found.end());
  if (!timed_out_) AbandonAttempt();
}

// OnEnded then tries the next address.
void ClientStream::AbandonAttempt() {
  timed_out_ = true;
  Cancel();
  AwaitEnd();
}

void ClientStream::Attempt() {
  const Options& options = settings_.options;
  timed_out_ = false;
  if (options.tls != nullptr)
    dial_ = std::make_shared<TlsDial>(options.tls, HostOf(settings_.address), options.member);
  watch_ = loop()->At(loop()->Now() + options.connect_timeout, [this] { AbandonAttempt(); });
  Dial(targets_[target_]);
}

void ClientStream::OnOpened() {
  opened_ = true;
  Watch();
  settings_.handlers.on_open();
}

// Runs at intervals while the stream is open. Rechecks the server's certificate, ends a stream
// whose write is stalled or whose member is silent, and sends keep-alives.
void ClientStream::Watch() {
  // The stream is broken: a Read or a Write has failed, and the other operation has not returned
  // yet.
  if (!open()) return AwaitEnd();
  const Options& options = settings_.options;
  const absl::Duration interval = std::min(options.keep_alive, options.dead_after) / 4;
  const Instant now = loop()->Now();
  watch_ = loop()->At(now + interval, [this] { Watch(); });
  if (const absl::Status lapsed = dial_ == nullptr ? absl::OkStatus() : dial_->Recheck(now);
      !lapsed.ok()) {
    return Fail(absl::UnavailableError(absl::StrCat(settings_.address, ": ", lapsed.message())));
  }
  const std::uint64_t written = outgoing().popped();
  const bool wrote = std::exchange(frames_written_seen_, written) != written;
  const bool read = std::exchange(read_since_watch_, false);
  // Writing a long frame on a slow link may take any time. So a write counts as stalled only while
  // no frames arrive either. A member that still sends frames is alive, and ends the stream itself
  // if no bytes reach it (ServerStream::Watch).
  stalled_for_ = writing() && !wrote && !read ? stalled_for_ + interval : absl::ZeroDuration();
  if (stalled_for_ > options.dead_after) return TimeOut("does not read the data sent to it");
  const bool arrives = std::exchange(bytes_received_seen_, bytes_received()) != bytes_received();
  silent_for_ = read || arrives ? absl::ZeroDuration() : silent_for_ + interval;
  if (silent_for_ > silence_limit_) return TimeOut("has stopped sending");
  quiet_for_ = wrote ? absl::ZeroDuration() : quiet_for_ + interval;
  if (quiet_for_ >= options.keep_alive) KeepAlive();
  OnWatch(interval);
}

void ClientStream::AwaitEnd() {
  watch_ = loop()->At(loop()->Now() + kEndTimeout, [this] {
    if (!std::exchange(closing_, true))
      why_ = absl::UnavailableError(absl::StrCat(settings_.address, ": the connection broke"));
    Break();
    if (!targets_.empty()) Cancel();
    NotifyClosed();
  });
}

void ClientStream::OnFrame(absl::string_view frame) {
  read_since_watch_ = true;
  const std::size_t max_bytes = settings_.options.max_frame_bytes;
  if (frame.size() > max_bytes) return Fail(FrameTooLarge(frame.size(), max_bytes));
  if (!handlers_disabled_) settings_.handlers.on_frame(frame);
}

void ClientStream::Close() {
  handlers_disabled_ = true;
  Fail(absl::CancelledError("closed"));
}

void ClientStream::TimeOut(absl::string_view what) {
  timed_out_ = true;
  Fail(absl::UnavailableError(absl::StrCat(settings_.address, ": ", what)));
}

void ClientStream::Fail(absl::Status why) {
  if (closing_ || self_ == nullptr) return;
  closing_ = true;
  why_ = std::move(why);
  AwaitEnd();
  Break();
  if (targets_.empty()) {  // the name is not resolved yet
    return loop()->Post(
        [self = self_] { self->OnEnded(absl::OkStatus(), "", /*timed_out=*/false); });
  }
  // The stream failed while it was still connecting, so the next stream tries another IP address
  // first.
  if (!opened_) loop()->resolver().Skip(settings_.address, targets_[target_]);
  Cancel();
}

void ClientStream::OnEnded(const absl::Status& why, absl::string_view library_error,
                           bool timed_out) {
  const std::string& address = settings_.address;
  watch_.Cancel();
  timed_out_ |= timed_out;
  if (!opened_ && !closing_) {
    if (dial_ != nullptr && refusal_.why.ok()) refusal_ = dial_->Refusal(library_error);
    loop()->resolver().Skip(address, targets_[target_]);
    if (++target_ < targets_.size()) return Attempt();
    if (timed_out_) why_ = absl::UnavailableError(absl::StrCat(address, ": no answer"));
    if (!refusal_.why.ok())
      why_ = absl::Status(refusal_.why.code(), absl::StrCat(address, ": ", refusal_.why.message()));
  }
  why_.Update(ErrorOf(address, why));
  if (stale_ && !opened_) {
    why_ = {why_.code(),
            absl::StrCat(
                why_.message(),
                " (at its last known address, because the lookup of its name fails or is slow)")};
  }
  name_watch_.Cancel();
  Break();
  const auto self = std::move(self_);
  loop()->Remove(this);
  NotifyClosed();
}

void ClientStream::NotifyClosed() {
  if (!std::exchange(handlers_disabled_, true)) settings_.handlers.on_closed(why_);
}

}  // namespace tenure::net
