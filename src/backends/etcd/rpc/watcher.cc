#include "backends/etcd/rpc/watcher.h"

#include <optional>
#include <utility>

#include "backends/etcd/schema/coding.h"
#include "base/threads/require_thread.h"

namespace tenure::etcd {
namespace {

// A stream that has lasted this long was sound, and the pause before the next one starts anew.
constexpr absl::Duration kSoundAfter = absl::Seconds(1);
constexpr absl::Duration kPauseMax = absl::Seconds(2);

// `etcd grpc-proxy` numbers the watches itself, from 0, as etcd did before 3.4. It also renews
// leases on its own account (proxy/grpcproxy/watch.go and lease.go).
absl::Status IsProxy() {
  return absl::UnimplementedError(
      "this is a gRPC proxy, or older than etcd 3.4: list the members themselves, or use `etcd "
      "gateway`");
}

}  // namespace

Watcher::Watch::Watch(Watcher& watcher, WatchOptions options)
    : watcher_(watcher), id_(++watcher.last_id_) {
  watcher_.watches_.emplace(id_, std::make_shared<WatchOptions>(std::move(options)));
  if (watcher_.stream_ != nullptr) watcher_.stream_->Write(watcher_.CreateRequest(id_));
  if (watcher_.tasks_.empty()) watcher_.tasks_.Spawn(watcher_.Run());
}

Watcher::Watch::~Watch() {
  watcher_.watches_.erase(id_);
  if (watcher_.stream_ != nullptr) watcher_.stream_->Write(Encode(WatchRequest{WatchCancel{id_}}));
}

Watcher::Watcher(Loop& loop, Client& client) : loop_(loop), client_(client) {
  client_.OnSwitch([this] { Break(absl::OkStatus()); });
}

Watcher::~Watcher() {
  Require(watches_.empty(), "no watch outlives its Watcher");
  client_.OnSwitch(nullptr);
}

// A watch starts at `after`, not behind it. Otherwise etcd 3.4.23 would silently leave out a
// deletion at the revision that was just compacted (https://github.com/etcd-io/etcd/issues/18089).
std::string Watcher::CreateRequest(std::int64_t id) const {
  const WatchOptions& watch = *watches_.at(id);
  return Encode(WatchRequest{WatchCreate{watch.keys, watch.after, id}});
}

Task<> Watcher::Run() {
  RetryState retry;
  retry.wanted = [this] { return !watches_.empty(); };
  Backoff pauses = client_.NewBackoff(kPauseMax);
  for (bool first = true; !watches_.empty(); first = false) {
    if (!first) co_await Sleep(loop_, pauses.Next());
    const absl::StatusOr<Client::Access> access = co_await client_.Connect(retry);
    if (!access.ok() || watches_.empty()) continue;
    Require(stream_ == nullptr, "all watches share one stream");
    RpcHandlers handlers;
    handlers.on_response = [this](absl::string_view bytes) { OnResponse(bytes); };
    handlers.on_end = [this](const absl::Status& status) {
      Break(status.ok() ? absl::UnavailableError("the stream of watches has ended") : status);
    };
    stream_ = access->link->channel->Start(
        Method::kWatch, access->token, CreateRequest(watches_.begin()->first), std::move(handlers));
    for (auto it = std::next(watches_.begin()); it != watches_.end(); ++it)
      stream_->Write(CreateRequest(it->first));
    const Instant sound_at = loop_.Now() + kSoundAfter;
    co_await broken_.Next();
    if (loop_.Now().Reached(sound_at)) pauses.Reset();
    if (absl::IsPermissionDenied(broken_by_) || absl::IsUnauthenticated(broken_by_)) {
      client_.Distrust(access->token);
    } else if (broken_by_ == IsProxy()) {
      client_.RuleOut(*access->link, broken_by_);
    } else if (!broken_by_.ok()) {
      client_.GiveUp(*access->link, broken_by_);
    }
  }
}

void Watcher::Break(absl::Status why) {
  if (stream_ == nullptr) return;
  stream_ = nullptr;
  broken_by_ = std::move(why);
  broken_.Set();
}

void Watcher::OnResponse(absl::string_view bytes) {
  RequireOnLoop(loop_);
  std::optional<WatchResponse> response = Parse<WatchResponse>(bytes);
  if (!response.has_value()) return Break(absl::UnavailableError("a watch's answer is malformed"));
  // A stream keeps its token, so it refuses new watches once that has expired (recvLoop in
  // v3rpc/watch.go).
  if (response->created && response->canceled)
    return Break(absl::PermissionDeniedError(response->cancel_reason));
  if (response->created && response->watch_id == 0) return Break(IsProxy());
  const auto place = watches_.find(response->watch_id);
  if (place == watches_.end()) return;
  const std::shared_ptr<WatchOptions> watch = place->second;
  if (response->compact_revision != 0 && watch->after != 0) {
    watches_.erase(place);
    return watch->on_compacted(response->compact_revision);
  }
  if (response->canceled || response->compact_revision != 0) return Break(absl::OkStatus());
  if (response->created && watch->on_start != nullptr) return watch->on_start();
  std::vector<Event>& events = response->events;
  std::erase_if(events,
                [&watch](const Event& event) { return event.kv.mod_revision <= watch->after; });
  if (events.empty()) return;
  if (watch->after != 0) watch->after = events.back().kv.mod_revision;
  watch->on_events(events);
}

}  // namespace tenure::etcd
