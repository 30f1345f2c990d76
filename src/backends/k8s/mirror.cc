#include "backends/k8s/mirror.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace tenure::k8s {
namespace {

constexpr std::size_t kChangesKept = 32;
constexpr int kWatchS = 3600;
constexpr absl::Duration kRequestTimeout = absl::Seconds(4);
constexpr absl::Duration kRefusalLasts = absl::Seconds(10);
constexpr const char* kVerbs[] = {"get", "watch", "update", "create"};

// Also in release builds: a write that breaks an invariant could give a Lease two holders.
void Require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "tenure: a bug has broken this rule: %s\n", what);
  std::abort();
}

std::string LeasesPath(const Context& context) {
  return absl::StrCat("/apis/coordination.k8s.io/v1/namespaces/", context.options.name_space,
                      "/leases");
}

}  // namespace

LockHolder Mirror::holder() const {
  if (tenant() == nullptr) return {};
  LockHolder holder = tenant()->holder;
  holder.held_ns = absl::ToInt64Nanoseconds(
      std::max(context_.options.wall_clock() - lease_.acquired, absl::ZeroDuration()));
  return holder;
}

// Rule 3: only this machine's clocks count, from the arrival of the record.
bool Mirror::HasRunOut() const {
  return lease_.tenant.has_value() &&
         absl::Nanoseconds(context_.loop.Now().LeaderElapsedNs(seen_)) >=
             absl::Seconds(lease_.tenant->ttl_s);
}

// ---- Reads and writes

void Mirror::Read(absl::Duration held_ttl) { Send(Verb::kGet, "", held_ttl); }

void Mirror::Write(std::string body, absl::Duration held_ttl) {
  Require(!doubtful_, "a write follows a read");
  Send(lease_.exists() ? Verb::kUpdate : Verb::kCreate, std::move(body), held_ttl);
}

void Mirror::Send(Verb verb, std::string body, absl::Duration held_ttl) {
  Require(!std::exchange(busy_, true), "a Lease has one request at a time");
  writing_ = verb != Verb::kGet;
  sent_ = {context_.NextTick(),
           lease_.version,
           HasRunOut(),
           context_.loop.Now(),
           held_ttl,
           verb == Verb::kUpdate ? Lease::Parse(body).value_or(Lease()).token : 0};
  // A renewal has two thirds of the TTL. That must do for a dead connection and a second try.
  const absl::Duration timeout =
      held_ttl == absl::InfiniteDuration() ? kRequestTimeout : 0.4 * held_ttl;
  request_ = context_.options.http->Send(
      {.path = absl::StrCat(LeasesPath(context_), "/", name_),
       .body = std::move(body),
       .timeout = std::max(timeout, std::min(1.5 * write_took_, 0.6 * held_ttl)),
       .on_end = [this, verb](const auto& answer) { OnAnswer(verb, answer); }});
}

void Mirror::OnAnswer(Verb verb, const absl::StatusOr<HttpResponse>& answer) {
  const int code = answer.ok() ? answer->code : 0;
  const bool read = verb == Verb::kGet;
  absl::StatusOr<Lease> lease = absl::UnknownError("");
  if (code == 200 || code == 201) lease = Lease::Parse(answer->body);
  // A proxy's 404 has no Status object.
  if (code == 404 && read && !MessageOf(answer->body).empty()) lease = Lease();
  doubtful_ = !lease.ok();
  writing_ = false;
  std::optional<absl::Duration> pause;
  if (lease.ok()) {
    const bool stripped = verb == Verb::kUpdate && lease->token != sent_.token;
    const bool unchanged =
        lease->version == conflict_version_ || (!lease->exists() && !lease_.exists());
    const auto conflict = std::exchange(conflict_, std::nullopt);
    if (!stripped) failures_[static_cast<int>(verb)] = {};
    OnLease(*std::move(lease), read);
    if (conflict && unchanged) pause = OnFailure(conflict->first, conflict->second);
    if (stripped) pause = OnFailure(verb, *answer);
  } else if (!read && (code == 409 || (code == 422 && verb == Verb::kCreate))) {
    // Rule 8. Of a Lease that exists, a creation lacks the version, and so gets 422. An admission
    // policy refuses with the same code. The next read tells which it was.
    conflict_.emplace(verb, *answer);
    conflict_version_ = sent_.version;
  } else {
    stray_write_ |=
        verb == Verb::kUpdate && lease_.version == sent_.version && (code < 400 || code >= 500);
    pause = OnFailure(verb, answer);
  }
  busy_ = pause.has_value();
  if (pause.has_value()) {
    // A holder tries once more before its deadline, whatever Retry-After says.
    request_ =
        context_.loop.At(context_.loop.Now() + std::min(*pause, 0.4 * sent_.held_ttl), [this] {
          busy_ = false;
          owner_.OnNews();
        });
  }
  OnTimer();
}

void Mirror::OnLease(Lease lease, bool read) {
  const Instant now = context_.loop.Now();
  if (!read) write_took_ = absl::Nanoseconds(now.HolderElapsedNs(sent_.at));
  context_.trouble = absl::OkStatus();
  fresh_tick_ = sent_.tick;
  const bool same_record = known_ && lease.record == lease_.record;
  // The watch may be ahead. Otherwise the answer counts, even after a restore of the server.
  if (lease_.version == sent_.version || lease.version > lease_.version) {
    // Without a watch, a missing Lease may have come and gone.
    if (same_record && !lease.exists() && watch_ == Watch::kNone) MarkGap();
    if (!same_record && read && is_watching())
      watch_ = Watch::kNone;  // it may have died in silence
    Adopt(std::move(lease), /*in_turn=*/!read);
  }
  if (read && sent_.run_out && HasRunOut() && !std::exchange(expired_, true))
    Record(ChangeKind::kLost, lease_.tenant->holder);
  heard_ = now;
  if (!read) owner_.OnWritten(sent_.tick);
}

absl::Duration Mirror::OnFailure(Verb verb, const absl::StatusOr<HttpResponse>& answer) {
  const Instant now = context_.loop.Now();
  const int code = answer.ok() ? answer->code : 0;
  const std::string said = answer.ok() ? MessageOf(answer->body) : "";
  const bool changed = code == 200 && verb == Verb::kUpdate && Lease::Parse(answer->body).ok();
  std::string why = absl::StrCat(
      "cannot ", kVerbs[static_cast<int>(verb)], " the Lease ", context_.options.name_space, "/",
      name_, ": ",
      !answer.ok() ? std::string(answer.status().message())
      : changed    ? "the server drops its annotation tenure/hold: exempt it from your webhooks"
      : code < 300 ? "the answer is no Lease"
                   : absl::StrCat("the API server answers ", code, ": ", said));
  // A creation by PUT needs two verbs, so the server's words decide (forbiddenMessage in
  // k8s.io/apiserver). A quota or a namespace that ends gives a 403 too.
  for (const char* const right : kVerbs) {
    if (code == 403 && absl::StrContains(said, absl::StrCat("cannot ", right, " resource")))
      why = absl::StrCat(
          "allow `", right,
          "` on this Lease: check the Role's verbs and resourceNames, and its RoleBinding; ", why);
  }
  context_.trouble = absl::UnavailableError(why);
  Failures& failures = failures_[static_cast<int>(verb)];
  // A 401 passes, because the kubelet replaces the token.
  constexpr int kPassing[] = {401, 408, 409, 410, 429};
  if (changed ||
      (code >= 300 && code < 500 && std::ranges::count(kPassing, code) == 0 && !said.empty())) {
    // An earlier row of refusals is over if nobody has tried since.
    if (!failures.refused_since || now.Reached(failures.refused_last + 2 * kRefusalLasts))
      failures.refused_since = now;
    failures.refused_last = now;
    owner_.OnRefused(verb, absl::PermissionDeniedError(why),
                     changed || now.Reached(*failures.refused_since + kRefusalLasts));
  }
  // From 0.1 to 1 s, so that a holder has several tries within a TTL.
  const absl::Duration backoff = absl::Milliseconds(100) * std::min(1 << failures.count, 10);
  failures.count = std::min(failures.count + 1, 4);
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
  opening_ = context_.loop.At(context_.loop.Now() + 2 * kRequestTimeout, [this] {
    if (watch_ == Watch::kOpening)
      EndWatch(absl::UnavailableError("the API server does not answer"));
  });
  stream_ = context_.options.http->Send(
      {.path = absl::StrCat(LeasesPath(context_), "?watch=1&fieldSelector=metadata.name%3D", name_,
                            "&timeoutSeconds=", kWatchS),
       .timeout = absl::Seconds(kWatchS + 10),
       .on_line = [this](const std::string& line) { OnLine(line); },
       .on_end = [this](const auto& answer) { EndWatch(answer); }});
}

void Mirror::OnLine(const std::string& line) {
  watch_ = Watch::kOpen;
  failures_[static_cast<int>(Verb::kWatch)] = {};
  if (!line.empty()) {
    absl::StatusOr<WatchEvent> event = WatchEvent::Parse(line);
    if (!event.ok()) return EndWatch(HttpResponse{200});
    const bool in_turn = std::exchange(in_turn_, true) || !lease_.exists();
    if (event->lease.version > lease_.version) Adopt(std::move(event->lease), in_turn);
  }
  OnTimer();
}

void Mirror::EndWatch(const absl::StatusOr<HttpResponse>& answer) {
  watch_ = Watch::kPaused;
  const absl::Duration pause =
      answer.ok() && answer->code == 200 ? absl::Seconds(1) : OnFailure(Verb::kWatch, answer);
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
  const std::optional<Tenancy> before =
      tenant() == nullptr ? std::nullopt : std::optional(*tenant());
  const bool same_object = next.uid == lease_.uid;
  // Like rule 10, for a tool that has replaced the whole Lease by an empty one.
  if (same_object && before && !next.tenant && next.token < before->holder.token)
    next.tenant = before;
  const std::int64_t grants = next.transitions - (same_object ? lease_.transitions : 0);
  const bool deleted = !same_object && lease_.exists();
  const bool went_back = next.exists() && next.version < lease_.version;
  stray_write_ &= next.version == lease_.version;
  const bool same_record = !first && next.record == lease_.record;
  lease_ = std::move(next);
  if (same_record) return;
  seen_ = now;
  expired_ = false;
  highest_token_ = std::max(highest_token_, lease_.token);

  const Tenancy* const after = tenant();
  const bool stays = before && after && before->id == after->id;
  const bool begins = after != nullptr && !stays;
  const bool new_value = stays && before->holder.value != after->holder.value;
  if (first || went_back ||
      (!in_turn && (grants != begins || deleted || new_value || (before && begins)))) {
    MarkGap();
  } else if (new_value) {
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
}

void Mirror::MarkGap() {
  changes_.clear();
  known_from_ = context_.NextRevision();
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
