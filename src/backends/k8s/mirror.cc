#include "backends/k8s/mirror.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::k8s {
namespace {

constexpr std::size_t kChangesKept = 32;
constexpr int kWatchS = 3600;
constexpr const char* kVerbs[] = {"get", "watch", "update", "create"};

std::string LeasesPath(const Context& context) {
  return absl::StrCat("/apis/coordination.k8s.io/v1/namespaces/", context.options.name_space,
                      "/leases");
}

}  // namespace

LockHolder Mirror::holder() const {
  if (tenant() == nullptr) return {};
  LockHolder holder = tenant()->holder;
  holder.held_ns = context_.loop.Now().LeaderElapsedNs(granted_);
  return holder;
}

// Rule 3: only this machine's clocks count, from the arrival of the version.
bool Mirror::HasRunOut() const {
  return lease_.tenant.has_value() &&
         absl::Nanoseconds(context_.loop.Now().LeaderElapsedNs(seen_)) >=
             absl::Seconds(lease_.tenant->ttl_s);
}

// ---- Reads and writes

void Mirror::Read(absl::Duration timeout) { Send(Verb::kGet, "", timeout); }

void Mirror::Write(std::string body, absl::Duration timeout) {
  Require(!doubtful_, "a write follows a read");
  Send(lease_.exists() ? Verb::kUpdate : Verb::kCreate, std::move(body), timeout);
}

void Mirror::Send(Verb verb, std::string body, absl::Duration timeout) {
  Require(!std::exchange(busy_, true), "a Lease has one request at a time");
  writing_ = verb != Verb::kGet;
  sent_ = {context_.NextTick(), lease_.version, HasRunOut()};
  request_ = context_.options.http->Send(
      {.path = absl::StrCat(LeasesPath(context_), "/", name_),
       .body = std::move(body),
       .timeout = timeout,
       .on_end = [this, verb](const auto& answer) { OnAnswer(verb, answer); }});
}

void Mirror::OnAnswer(Verb verb, const absl::StatusOr<HttpResponse>& answer) {
  const int code = answer.ok() ? answer->code : 0;
  const bool reads = verb == Verb::kGet;
  absl::StatusOr<Lease> lease = absl::UnknownError("");
  if (code == 200 || code == 201) lease = Lease::Parse(answer->body);
  if (code == 404 && reads) lease = Lease();
  doubtful_ = !lease.ok();
  writing_ = false;
  // Rule 8. Of a Lease that exists, a creation lacks the version, and so gets 422.
  const bool overtaken = !reads && (code == 409 || (code == 422 && verb == Verb::kCreate));
  if (lease.ok()) {
    failures_ = 0;
    context_.trouble = absl::OkStatus();
    fresh_tick_ = sent_.tick;
    const bool same = known_ && lease->version == lease_.version && lease->uid == lease_.uid;
    // The watch may be ahead. Otherwise the answer counts, even after a restore of the server.
    if (lease_.version == sent_.version || lease->version > lease_.version) {
      if (!same && reads && is_watching()) watch_ = Watch::kNone;  // it may have died in silence
      Adopt(*std::move(lease), /*in_turn=*/!reads);
    }
    if (same && reads && sent_.run_out && lease_.version == sent_.version && !expired_) {
      expired_ = true;
      Record(ChangeKind::kLost, lease_.tenant->holder);
    }
    heard_ = context_.loop.Now();
    if (!reads) owner_.OnWritten(sent_.tick);
  }
  if (lease.ok() || overtaken) {
    busy_ = false;
  } else {
    stray_write_ |=
        verb == Verb::kUpdate && lease_.version == sent_.version && (code < 400 || code >= 500);
    const absl::Duration pause = OnFailure(verb, answer, failures_);
    request_ = context_.loop.At(context_.loop.Now() + pause, [this] {
      busy_ = false;
      owner_.OnNews();
    });
  }
  OnTimer();
}

absl::Duration Mirror::OnFailure(Verb verb, const absl::StatusOr<HttpResponse>& answer,
                                 int& failures) {
  const int code = answer.ok() ? answer->code : 0;
  const std::string what = absl::StrCat(kVerbs[static_cast<int>(verb)], " the Lease ",
                                        context_.options.name_space, "/", name_);
  const std::string why =
      !answer.ok() ? std::string(answer.status().message())
      : code < 300 ? "the answer is no Lease"
                   : absl::StrCat("the API server answers ", code, ": ", MessageOf(answer->body));
  context_.trouble = absl::UnavailableError(absl::StrCat("cannot ", what, ": ", why));
  // A 401 passes, because the kubelet replaces the token.
  if (code == 403) {
    owner_.OnRefused(verb, absl::PermissionDeniedError(
                               absl::StrCat("add the verb `", kVerbs[static_cast<int>(verb)],
                                            "` to the Role; ", context_.trouble.message())));
  } else if (code >= 300 && code < 500 && code != 401 && code != 408 && code != 410 &&
             code != 429) {
    owner_.OnRefused(verb, absl::InvalidArgumentError(context_.trouble.message()));
  }
  // From 0.1 to 1 s, so that a holder has several tries within a TTL.
  const absl::Duration backoff = absl::Milliseconds(100) * std::min(1 << failures, 10);
  failures = std::min(failures + 1, 4);
  const absl::Duration asked =
      answer.ok() ? std::min(answer->retry_after, absl::Seconds(kTtlMaxS)) : absl::ZeroDuration();
  return std::max(asked, backoff / 2) + backoff * (context_.random() % 100) / 200;
}

// ---- The watch

void Mirror::Follow(absl::Duration ttl) {
  const Instant now = context_.loop.Now();
  poll_ = ttl;
  followed_until_ = now + 2 * ttl;
  if (watch_ == Watch::kNone && known_) StartWatch();
}

// It names no version, so it begins with the present one. That of an idle Lease would be too old
// (https://kubernetes.io/docs/reference/using-api/api-concepts/#semantics-for-watch).
void Mirror::StartWatch() {
  watch_ = Watch::kOpening;
  in_turn_ = false;
  stream_ = context_.options.http->Send(
      {.path = absl::StrCat(LeasesPath(context_), "?watch=1&fieldSelector=metadata.name%3D", name_,
                            "&timeoutSeconds=", kWatchS),
       .timeout = absl::Seconds(kWatchS + 10),
       .on_line = [this](const std::string& line) { OnLine(line); },
       .on_end = [this](const auto& answer) { EndWatch(answer); }});
}

void Mirror::OnLine(const std::string& line) {
  watch_ = Watch::kOpen;
  if (!line.empty()) {
    absl::StatusOr<WatchEvent> event = WatchEvent::Parse(line);
    if (!event.ok()) return EndWatch(HttpResponse{200});
    const bool in_turn = std::exchange(in_turn_, true) || !lease_.exists();
    if (in_turn) watch_failures_ = 0;
    if (event->lease.version > lease_.version) Adopt(std::move(event->lease), in_turn);
  }
  OnTimer();
}

void Mirror::EndWatch(const absl::StatusOr<HttpResponse>& answer) {
  watch_ = Watch::kPaused;
  const absl::Duration pause = answer.ok() && answer->code == 200
                                   ? absl::Seconds(1)
                                   : OnFailure(Verb::kWatch, answer, watch_failures_);
  stream_ = context_.loop.At(context_.loop.Now() + pause, [this] {
    watch_ = Watch::kNone;
    doubtful_ = true;  // a new watch would not show a deletion
    OnTimer();
  });
  owner_.OnNews();
}

// Asks for a read when the tenant's time has run out, or after a silence.
void Mirror::OnTimer() {
  const Instant now = context_.loop.Now();
  owner_.OnNews();
  timer_.Cancel();
  if (watch_ == Watch::kNone || now.Reached(followed_until_)) {
    watch_ = Watch::kNone;
    return stream_.Cancel();
  }
  absl::Duration left = poll_ - absl::Nanoseconds(now.LeaderElapsedNs(heard_));
  if (tenant() != nullptr) {
    const absl::Duration lasts = absl::Seconds(lease_.tenant->ttl_s);
    left = std::min(std::max(poll_, std::min(lasts, absl::Seconds(kTtlMaxS))) -
                        absl::Nanoseconds(now.LeaderElapsedNs(heard_)),
                    lasts - absl::Nanoseconds(now.LeaderElapsedNs(seen_)));
  }
  if (left <= absl::ZeroDuration() && !busy_ && !std::exchange(doubtful_, true)) owner_.OnNews();
  if (left <= absl::ZeroDuration()) left = poll_;
  timer_ = context_.loop.At(now + std::min(left, poll_), [this] { OnTimer(); });
}

// ---- Changes

void Mirror::Adopt(Lease next, bool in_turn) {
  const Instant now = heard_ = context_.loop.Now();
  const bool first = !std::exchange(known_, true);
  if (!first && next.version == lease_.version && next.uid == lease_.uid) return;
  const std::optional<Tenancy> before =
      tenant() == nullptr ? std::nullopt : std::optional(*tenant());
  const bool same_object = next.uid == lease_.uid;
  const std::int64_t grants = next.transitions - (same_object ? lease_.transitions : 0);
  const bool deleted = !same_object && lease_.exists();
  lease_ = std::move(next);
  seen_ = now;
  expired_ = stray_write_ = false;
  highest_token_ = std::max(highest_token_, lease_.token);

  const Tenancy* const after = tenant();
  const bool stays = before && after && before->id == after->id;
  const bool begins = after != nullptr && !stays;
  if (first || (!in_turn && (grants > begins || (deleted && lease_.exists())))) {
    changes_.clear();
    known_from_ = context_.NextRevision();
  } else if (stays && before->holder.value != after->holder.value) {
    Record(ChangeKind::kValue, after->holder);
  } else if (!stays) {
    if (before) {
      Record(deleted ? ChangeKind::kBroken
             : after ? ChangeKind::kLost
                     : ChangeKind::kReleased,
             before->holder);
    }
    if (after) Record(ChangeKind::kGranted, after->holder);
  }
  if (begins) granted_ = now;
}

void Mirror::Record(ChangeKind kind, const LockHolder& holder) {
  changes_.push_back({.revision = context_.NextRevision(),
                      .kind = kind,
                      .token = holder.token,
                      .session = holder.session,
                      .label = holder.label,
                      .value = kind == ChangeKind::kBroken ? "the Lease was deleted"
                               : kind == ChangeKind::kGranted || kind == ChangeKind::kValue
                                   ? holder.value
                                   : ""});
  if (changes_.size() <= kChangesKept) return;
  known_from_ = changes_.front().revision;
  changes_.pop_front();
}

Observed Mirror::ChangesAfter(Revision after) const {
  Observed observed{.holder = holder(), .gap = after != 0 && after < known_from_};
  for (const Change& change : changes_) {
    if (after != 0 && change.revision > after) observed.changes.push_back(change);
  }
  return observed;
}

}  // namespace tenure::k8s
