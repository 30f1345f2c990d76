#include "client/core/coordinator_core.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/threads/scoped_lock.h"
#include "client/core/wait_watch.h"
#include "client/errors/describe.h"
#include "protocol/refusals.h"

namespace tenure::client_internal {
namespace {

std::uint64_t Seed(std::uint64_t wanted) {
  if (wanted != 0) return wanted;
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) ^ device();
}

absl::Status NotOpenedStatus(absl::Duration limit, const absl::Status& trouble) {
  if (IsFullQueue(trouble)) return OverloadStatus();
  return absl::UnavailableError(absl::StrCat(
      "no session was opened within ", absl::FormatDuration(std::max(limit, absl::ZeroDuration())),
      trouble.ok() ? "" : ": ", trouble.message()));
}

}  // namespace

CoordinatorCore::CoordinatorCore(std::shared_ptr<Backend> backend, CoordinatorOptions options)
    : backend_(std::move(backend)),
      callbacks_(std::make_shared<CallbackRunner>(backend_)),
      group_(std::make_shared<SessionGroup>(options.log_record)),
      options_(std::move(options)),
      metrics_(options_.metrics == nullptr
                   ? nullptr
                   : MakeForThisProcess<ClientMetrics>(options_.metrics, backend_)),
      watch_(MakeForThisProcess<CallWatch>(backend_, group_, options_.tracer, options_.slow_call)),
      random_(Seed(options_.seed)) {}

CoordinatorCore::CoordinatorCore(const CoordinatorCore& shared, CoordinatorOptions options)
    : backend_(shared.backend_),
      callbacks_(shared.callbacks_),
      group_(shared.group_),
      options_(std::move(options)),
      metrics_(shared.metrics_),
      watch_(shared.watch_),
      random_(Seed(options_.seed)) {}

std::shared_ptr<CoordinatorCore> CoordinatorCore::WithTtl(absl::Duration ttl) {
  CoordinatorOptions options = options_;
  options.session.ttl = ttl;
  const ScopedLock lock(mutex_);
  if (options.seed != 0) options.seed = random_();  // the same seed would give the same sessions
  return MakeForThisProcess<CoordinatorCore>(*this, std::move(options));
}

CoordinatorCore::~CoordinatorCore() {
  for (const OpeningPtr& opening : std::exchange(openings_, {})) {
    for (const auto& waiter : std::exchange(opening->waiters, {})) {
      std::move(waiter->done)(absl::CancelledError("the coordinator was destroyed"));
    }
  }
}

InstanceKey CoordinatorCore::NewKey() {
  mutex_.RequireHeld();
  // A session's InstanceKey must be unguessable. So, without CoordinatorOptions::seed, all bits
  // come from the system's random source.
  if (options_.seed != 0) return {random_(), random_()};
  return {Seed(0), Seed(0)};
}

SessionPtr CoordinatorCore::NewSession(SessionOptions options) {
  if (options.label.empty()) options.label = options_.session.label;
  if (const double drift = options_.session.clock_drift_max;
      drift > SessionOptions().clock_drift_max)
    options.clock_drift_max = std::max(options.clock_drift_max, drift);
  auto session = MakeForThisProcess<SessionCore>(backend_, callbacks_, group_, metrics_, watch_,
                                                 std::move(options), NewKey());
  group_->Add(session);
  // The in-process backend `memory:` needs no WaitWatch, because it has no outages.
  if (wait_watch_ == nullptr && group_->log() && backend_->inline_backend() == nullptr)
    wait_watch_ = WaitWatch::Of(*group_, backend_);
  return session;
}

SessionPtr CoordinatorCore::UsableSession(Instant& now) const {
  SessionPtr session;
  {
    const ScopedLock lock(mutex_);
    if (!MustQueue()) session = implicit_;
  }
  const std::optional<Instant> valid_at = session == nullptr ? std::nullopt : session->ValidAt();
  if (valid_at.has_value()) {
    now = *valid_at;
  } else {
    session = nullptr;
  }
  return session;
}

SessionPtr CoordinatorCore::NewImplicitSession() {
  SessionOptions options = options_.session;
  options.open_timeout = absl::InfiniteDuration();  // each waiting caller has its own timeout
  if (wait_watch_ != nullptr) wait_watch_->Doubt();
  return NewSession(std::move(options));
}

std::shared_ptr<CoordinatorCore::Waiter> CoordinatorCore::AddWaiter(const OpeningPtr& opening,
                                                                    absl::Duration limit,
                                                                    SessionDone done) {
  mutex_.RequireHeld();
  std::shared_ptr<Waiter> waiter = opening->waiters.emplace_back(std::make_shared<Waiter>());
  waiter->done = std::move(done);
  if (limit == absl::InfiniteDuration()) return waiter;
  Loop& loop = backend_->loop();
  waiter->timer =
      loop.At(loop.Now() + limit, [weak = weak_from_this(), weak_opening = std::weak_ptr(opening),
                                   weak_waiter = std::weak_ptr(waiter), limit] {
        const auto self = weak.lock();
        const OpeningPtr pending = weak_opening.lock();
        if (self == nullptr || pending == nullptr) return;
        self->FailWaiter(pending, weak_waiter.lock(),
                         NotOpenedStatus(limit, self->backend_->Trouble()));
      });
  return waiter;
}

void CoordinatorCore::WithSession(absl::Duration limit, std::stop_token cancel, SessionDone done) {
  if (group_->is_ending()) return callbacks_->Refuse(std::move(done), ShutDownStatus());
  // A callback that runs during this call may drop the coordinator's last handle.
  const std::shared_ptr<CoordinatorCore> alive = shared_from_this();
  ScopedLock lock(mutex_);
  // Valid() reads the clock: after a long pause the lease may be over before its timer fires.
  if (implicit_ != nullptr && implicit_->Valid()) {
    if (MustQueue()) return just_opened_->latecomers.push_back(std::move(done));
    const SessionPtr session = implicit_;
    lock.unlock();
    return std::move(done)(session);
  }
  const SessionPtr lost = std::exchange(implicit_, nullptr);  // destroyed after mutex_ is released
  const bool first = next_implicit_ == nullptr;
  if (first) {
    next_implicit_ = openings_.emplace_back(std::make_shared<Opening>());
    next_implicit_->session = NewImplicitSession();
  }
  const OpeningPtr opening = next_implicit_;
  const std::shared_ptr<Waiter> waiter = AddWaiter(opening, limit, std::move(done));
  lock.unlock();
  if (first) Open(opening);
  FailWaiterOnStop(opening, waiter, std::move(cancel));
}

void CoordinatorCore::OpenSession(SessionOptions options, SessionDone done) {
  if (group_->is_ending()) return callbacks_->Refuse(std::move(done), ShutDownStatus());
  std::stop_token cancel = std::exchange(options.cancel, {});  // only for the opening
  if (cancel.stop_requested()) {
    return callbacks_->Refuse(std::move(done),
                              absl::CancelledError("cancelled before the session was requested"));
  }
  const std::shared_ptr<CoordinatorCore> alive = shared_from_this();
  const auto opening = std::make_shared<Opening>();
  ScopedLock lock(mutex_);
  opening->session = NewSession(std::move(options));
  openings_.push_back(opening);
  const auto waiter = AddWaiter(opening, absl::InfiniteDuration(), std::move(done));
  lock.unlock();
  Open(opening);
  FailWaiterOnStop(opening, waiter, std::move(cancel));
}

void CoordinatorCore::Open(const OpeningPtr& opening) {
  const SessionPtr session = opening->session;
  session->Open([weak = weak_from_this(),
                 weak_opening = std::weak_ptr(opening)](absl::StatusOr<SessionPtr> opened) {
    const auto self = weak.lock();
    const OpeningPtr answered = weak_opening.lock();
    if (self != nullptr && answered != nullptr) self->OnOpened(answered, std::move(opened));
  });
}

void CoordinatorCore::OnOpened(const OpeningPtr& opening, absl::StatusOr<SessionPtr> session) {
  std::vector<std::shared_ptr<Waiter>> waiters;
  SessionPtr ended;  // declared here, to be destroyed after mutex_ is released
  {
    const ScopedLock lock(mutex_);
    const bool implicit = opening == next_implicit_;
    if (implicit && absl::IsUnavailable(session.status())) {
      // The session ended while it was being opened, so open another. The waiting callers' own
      // timeouts limit these retries.
      ended = std::exchange(opening->session, NewImplicitSession());
    } else {
      waiters.swap(opening->waiters);
      std::erase(openings_, opening);
      if (implicit) next_implicit_ = nullptr;
      if (implicit && session.ok()) {
        implicit_ = *session;
        just_opened_ = opening;
        opening->handing_out = ThisThreadNumber();
      }
    }
  }
  if (ended != nullptr) return Open(opening);
  for (const std::shared_ptr<Waiter>& waiter : waiters) {
    waiter->timer.Cancel();
    if (session.ok()) {
      std::move(waiter->done)(session);
    } else {
      callbacks_->Refuse(std::move(waiter->done), session.status());
    }
  }
  EndHandingOut(opening);
}

// Latecomers take a turn of their own, so that a flood of calls cannot starve the Loop.
void CoordinatorCore::EndHandingOut(const OpeningPtr& opening) {
  ScopedLock lock(mutex_);
  opening->handing_out = 0;
  if (opening->latecomers.empty()) {
    if (just_opened_ == opening) just_opened_ = nullptr;
    return;
  }
  lock.unlock();
  callbacks_->RunLater([self = shared_from_this(), opening] { self->ServeLatecomers(opening); });
}

void CoordinatorCore::ServeLatecomers(const OpeningPtr& opening) {
  ScopedLock lock(mutex_);
  opening->handing_out = ThisThreadNumber();
  std::vector<SessionDone> latecomers = std::exchange(opening->latecomers, {});
  lock.unlock();
  for (SessionDone& done : latecomers) std::move(done)(opening->session);
  EndHandingOut(opening);
}

void CoordinatorCore::FailWaiterOnStop(const OpeningPtr& opening,
                                       const std::shared_ptr<Waiter>& waiter,
                                       std::stop_token cancel) {
  const auto fail_waiter = [weak = weak_from_this(), weak_opening = std::weak_ptr(opening),
                            weak_waiter = std::weak_ptr(waiter)] {
    const auto self = weak.lock();
    const OpeningPtr pending = weak_opening.lock();
    if (self == nullptr || pending == nullptr || self->InForkedChild()) return;
    self->FailWaiter(pending, weak_waiter.lock(),
                     absl::CancelledError("cancelled while the session was being opened"));
  };
  waiter->on_stop = StopHook(std::move(cancel), fail_waiter);
  waiter->on_ending = StopHook(group_->ending(), fail_waiter);
}

void CoordinatorCore::FailWaiter(const OpeningPtr& opening, const std::shared_ptr<Waiter>& waiter,
                                 absl::Status why) {
  OpeningPtr given_up;  // declared here, to be destroyed after mutex_ is released
  {
    const ScopedLock lock(mutex_);
    if (std::erase(opening->waiters, waiter) == 0) return;
    if (opening->waiters.empty()) {
      std::erase(openings_, opening);
      if (opening == next_implicit_) given_up = std::exchange(next_implicit_, nullptr);
    }
  }
  callbacks_->Refuse(std::move(waiter->done), std::move(why));
}

}  // namespace tenure::client_internal
