#include "backends/k8s/requests.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

namespace tenure::k8s {
namespace {

// Also in release builds: a write that breaks an invariant could give a Lease two holders.
void Require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "tenure: a bug has broken this rule: %s\n", what);
  std::abort();
}

absl::StatusOr<Lease> LeaseIn(const HttpAnswer& answer, Verb verb) {
  const int code = answer.ok() ? answer->code : 0;
  if (code == 200 || code == 201) return Lease::Parse(answer->body);
  // A proxy's 404 has no Status object.
  if (code == 404 && verb == Verb::kGet && !MessageOf(answer->body).empty()) return Lease();
  return absl::UnknownError("");
}

// Of a Lease that exists, a creation lacks the version, and so gets 422. An admission policy
// refuses with the same code.
bool MayBeLostRace(int code, Verb verb) {
  return (code == 409 && verb != Verb::kGet) || (code == 422 && verb == Verb::kCreate);
}

}  // namespace

void Requests::Read(const Lease& known, TimeBudget budget) {
  Require(may_read(), "a read waits for the current request");
  Send({Verb::kGet, known.version}, "", budget);
}

void Requests::Write(const Lease& known, std::string body, TimeBudget budget) {
  Require(may_write() && fresh_tick_ > 0, "a write follows a read or a write that succeeded");
  const Sent sent{known.exists() ? Verb::kUpdate : Verb::kCreate, known.version,
                  Lease::Parse(body).value_or(Lease()).token};
  Send(sent, std::move(body), budget);
}

void Requests::Send(Sent sent, std::string body, TimeBudget budget) {
  EndCurrent();
  sent.tick = context_.NextTick();
  sent.at = context_.loop.Now();
  current_ = &open_.emplace_back();
  current_->sent = sent;
  current_->budget = budget;
  // A holder has no time to find out whether the idle connections are dead too.
  HttpRequest request{.path = path_,
                      .body = std::move(body),
                      .new_connection = budget.holds() && suspects_connections_};
  current_->copies.emplace(context_, std::move(request), budget,
                           sent.verb == Verb::kGet ? read_took_ : write_took_,
                           [this, open = current_](const HttpAnswer& answer, absl::Duration took) {
                             OnAnswer(*open, answer, took);
                             owner_.OnNews();
                           });
  overdue_ =
      context_.loop.At(sent.at + budget.overdue(), [this, sent] { failures_.OnSlow(sent.verb); });
}

absl::Duration Requests::WriteDelay() const {
  if (!is_writing()) return absl::ZeroDuration();
  return std::max(write_took_, context_.loop.Now().HolderElapsed(current_->sent.at));
}

void Requests::EndCurrent() {
  if (current_ != nullptr) std::exchange(current_, nullptr)->copies->StopCopying();
  overdue_.Cancel();
}

void Requests::OnAnswer(Open& open, const HttpAnswer& answer, absl::Duration took) {
  const Sent sent = open.sent;
  TimeBudget budget = open.budget;
  budget.left -= context_.loop.Now().HolderElapsed(sent.at);
  if (absl::StatusOr<Lease> lease = LeaseIn(answer, sent.verb); lease.ok()) {
    (sent.verb == Verb::kGet ? read_took_ : write_took_) = took;
    failures_.OnSucceeded(sent.verb);
    if (took > budget.overdue()) failures_.OnSlow(sent.verb);
    const bool stripped = sent.verb == Verb::kUpdate && lease->token != sent.token;
    OnSuccess(sent, budget, *std::move(lease));
    if (stripped) Fail(sent.verb, answer, budget);
    return;
  }
  if (&open == current_) {
    EndCurrent();
    const int code = answer.ok() ? answer->code : 0;
    suspects_connections_ = answer.ok() && open.copies->has_open_copies();
    if (sent.verb != Verb::kGet) failed_write_tick_ = sent.tick;
    if (sent.verb == Verb::kUpdate && (code / 100 != 4 || open.copies->has_open_copies()))
      stray_version_ = sent.version;
    if (MayBeLostRace(code, sent.verb)) {
      conflict_.emplace(sent, *answer);
    } else {
      Fail(sent.verb, answer, budget);
    }
  }
  open_.remove_if([](const Open& each) { return !each.copies->has_open_copies(); });
}

void Requests::OnSuccess(Sent sent, TimeBudget budget, Lease lease) {
  // A read cannot stand in for an earlier write, whose answer may still renew a hold.
  const auto is_outdated = [&sent](const Open& each) {
    return each.sent.tick <= sent.tick &&
           (each.sent.verb != Verb::kUpdate || sent.verb == Verb::kUpdate);
  };
  if (current_ != nullptr && is_outdated(*current_)) EndCurrent();
  open_.remove_if(is_outdated);
  fresh_tick_ = std::max(fresh_tick_, sent.tick);
  if (sent.verb != Verb::kGet && !must_read()) {
    pause_.reset();
    suspects_connections_ = false;
  }
  const auto conflict = must_read() ? std::nullopt : std::exchange(conflict_, std::nullopt);
  const bool nobody_came_first = conflict && (conflict->first.verb == Verb::kCreate
                                                  ? !lease.exists()
                                                  : lease.version == conflict->first.version);
  owner_.OnLease(sent, std::move(lease));
  if (nobody_came_first) Fail(conflict->first.verb, conflict->second, budget);
}

void Requests::Fail(Verb verb, const HttpAnswer& answer, TimeBudget budget) {
  const Failure failure = failures_.OnFailed(verb, answer);
  pause_ = context_.loop.At(context_.loop.Now() + budget.Pause(failure.pause), [this] {
    pause_.reset();
    owner_.OnNews();
  });
  owner_.OnFailure(failure);
}

}  // namespace tenure::k8s
