#include "client/core/observer_core.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "base/threads/scoped_lock.h"
#include "client/errors/describe.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

LockHolder HolderAfter(const Change& change) {
  if (!change.shared_by.empty()) return change.shared_by[0];
  LockHolder holder;
  if (change.kind != ChangeKind::kGranted && change.kind != ChangeKind::kValue) return holder;
  holder.session = change.session;
  holder.token = change.token;
  holder.label = change.label;
  holder.value = change.value;
  holder.owner = change.owner;
  holder.permits = change.permits;
  return holder;
}

}  // namespace

// ---- ObserverCore

Revision ObserverCore::revision() const {
  if (!handle_->Refusal().ok()) return 0;
  const ScopedLock lock(mutex_);
  return returned_revision_;
}

void ObserverCore::Next(absl::Duration wait, const std::stop_token& cancel, Done done) {
  if (kind_ == ObjectKind::kValue ? handle_->RefusesValues(done) : handle_->Refuses(done)) return;
  std::optional<News> news;
  {
    ScopedLock lock(mutex_);
    if (busy_) {
      lock.unlock();
      return handle_->callbacks().Refuse(
          std::move(done), absl::FailedPreconditionError(absl::StrCat(
                               "another Next for ", handle_->name(),
                               " is in progress; call Next again when it has returned")));
    }
    news = Pop();
    busy_ = !news.has_value();
  }
  if (news.has_value()) return RunCallback(done, *std::move(news));
  const Instant deadline = wait >= absl::ZeroDuration() && wait != absl::InfiniteDuration()
                               ? handle_->loop().Now() + wait
                               : Instant::InfiniteFuture();
  Ask(wait, {EitherStop(stop_.get_token(), cancel), deadline, std::move(done)});
}

void ObserverCore::Ask(absl::Duration wait, Request request) {
  Observe observe;
  observe.kind = kind_;
  observe.name = handle_->name();
  observe.by_prefix = by_prefix_;
  {
    const ScopedLock lock(mutex_);
    observe.after = needs_initial_ || was_ahead_ ? 0 : after_;
  }
  const std::stop_token stop = request.ends.token();
  handle_->Start(NewCall(std::move(observe), wait,
                         [self = shared_from_this(), request = std::move(request)](
                             const SessionPtr& /*session*/, const Call& call,
                             absl::StatusOr<Reply>& answer) mutable {
                           self->OnAnswer(call, answer, std::move(request));
                         }),
                 stop);
}

absl::Duration ObserverCore::TimeLeft(const Request& request) const {
  if (request.deadline == Instant::InfiniteFuture()) return absl::InfiniteDuration();
  const Instant now = handle_->loop().Now();
  return absl::Nanoseconds(std::max<std::int64_t>(-now.HolderElapsedNs(request.deadline), 0));
}

void ObserverCore::OnAnswer(const Call& call, absl::StatusOr<Reply>& answer, Request request) {
  absl::Status why = answer.status();
  if (answer.ok()) {
    if (auto* observed = std::get_if<Observed>(&answer->result)) {
      ScopedLock lock(mutex_);
      Enqueue(answer->revision, *observed);
      std::optional<News> news = Pop();
      if (news.has_value()) busy_ = false;
      lock.unlock();
      if (news.has_value()) return std::move(request.done)(*std::move(news));
      // The event announced a change but omitted it, as the cluster does for a large change with
      // many observers. Fetch the change with another Observe. The cluster answers that at once, so
      // this works even if no time is left.
      const absl::Duration left = TimeLeft(request);
      return Ask(left, std::move(request));
    }
    if (NoteIfAhead(answer->revision)) {
      const absl::Duration left = TimeLeft(request);
      return Ask(left, std::move(request));
    }
    why = absl::AbortedError(absl::StrCat(handle_->name(), " did not change within ",
                                          absl::FormatDuration(call.timeout)));
  }
  // If the implicit session was lost, resume on a new session from the same revision. A caller with
  // no time left still gets the changes that have already happened.
  const bool over = why.code() == absl::StatusCode::kFailedPrecondition ||
                    why.code() == absl::StatusCode::kUnknown;
  if (over && !handle_->HasOwnSession() && call.SessionIsOver() &&
      !request.ends.token().stop_requested()) {
    const absl::Duration left = TimeLeft(request);
    return Ask(left, std::move(request));
  }
  {
    const ScopedLock lock(mutex_);
    busy_ = false;
  }
  std::move(request.done)(std::move(why));
}

bool ObserverCore::NoteIfAhead(Revision present) {
  constexpr Revision kNeverReached = Revision{1} << 53;
  const ScopedLock lock(mutex_);
  if (after_ <= present) return false;
  was_ahead_ = after_ < kNeverReached;
  after_ = present;
  return true;
}

std::optional<News> ObserverCore::Pop() {
  if (fetched_.empty()) return std::nullopt;
  News news = std::move(fetched_.front());
  fetched_.pop_front();
  news.more = !fetched_.empty();
  returned_revision_ = news.change.revision;
  return news;
}

void ObserverCore::Enqueue(Revision revision, Observed& observed) {
  const auto current_state = [&] {
    News news;
    news.change.revision = revision;
    news.holder = observed.holder;
    return news;
  };
  if (needs_initial_) {
    needs_initial_ = false;
    fetched_.push_back(current_state());
    fetched_.back().initial = true;
    after_ = revision;
    return;
  }
  if (std::exchange(was_ahead_, false)) {
    observed.gap = true;
    observed.changes.clear();
  }
  const bool had_gap = observed.gap && revision != 0;
  for (Change& change : observed.changes) {
    News news;
    news.gap = std::exchange(observed.gap, false);
    news.holder = HolderAfter(change);
    news.change = std::move(change);
    fetched_.push_back(std::move(news));
  }
  if (observed.gap) {  // the reply has none of the missed changes, so report the current state
    fetched_.push_back(current_state());
    fetched_.back().gap = true;
  }
  // The reply covers all changes up to `revision`. After a gap that can be below `after_`, because
  // a restored etcd counts from an earlier revision.
  after_ = had_gap ? revision : std::max(after_, revision);
}

}  // namespace tenure::client_internal

// ---- Observer

namespace tenure {

Observer::Observer() noexcept = default;
Observer::Observer(std::shared_ptr<client_internal::ObserverCore> core) : core_(std::move(core)) {}
Observer::Observer(Observer&&) noexcept = default;

Observer& Observer::operator=(Observer&& other) noexcept {
  const Observer former(std::exchange(core_, std::exchange(other.core_, nullptr)));
  return *this;
}

Observer::~Observer() {
  if (core_ != nullptr && core_->handle().Refusal().ok()) core_->Stop();
}

absl::StatusOr<News> Observer::Next(DurationArg wait, const std::stop_token& cancel) {
  if (core_ == nullptr) return client_internal::EmptyStatus();
  return client_internal::Await<News>(
      core_->handle(), [&](auto done) { core_->Next(wait, cancel, std::move(done)); });
}
void Observer::Next(DurationArg wait, absl::AnyInvocable<void(absl::StatusOr<News>) &&> done) {
  Next(wait, {}, std::move(done));
}

void Observer::Next(DurationArg wait, const std::stop_token& cancel,
                    absl::AnyInvocable<void(absl::StatusOr<News>) &&> done) {
  if (core_ == nullptr) return client_internal::RunCallback(done, client_internal::EmptyStatus());
  core_->Next(wait, cancel, std::move(done));
}

Revision Observer::revision() const { return core_ == nullptr ? 0 : core_->revision(); }

}  // namespace tenure
