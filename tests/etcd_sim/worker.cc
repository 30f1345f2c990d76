#include "tests/etcd_sim/worker.h"

#include <list>
#include <optional>

#include "absl/strings/str_cat.h"
#include "backends/etcd/rpc/signal.h"
#include "tests/etcd_sim/pending.h"

namespace tenure::etcd {
namespace {

constexpr char kScope[] = "s";
constexpr char kKeyWithLock[] = "locked";
constexpr char kKeyToForget[] = "forgotten";
constexpr std::uint64_t kSeats = 3;

Name OperationNamed(const std::string& key) { return {ObjectKind::kOperation, key, kScope}; }

}  // namespace

Worker::Worker(Scene& scene, Workload& workload, Loop& loop, Coordinator coordinator,
               std::string owner)
    : scene_(scene),
      auditor_(scene.auditor),
      workload_(workload),
      loop_(loop),
      coordinator_(std::move(coordinator)),
      owner_(std::move(owner)) {
  ++workload_.busy;
}

Task<> Worker::Run() {
  while (workload_.running) {
    const Chore chore = workload_.chores[scene_.world.RandomBelow(workload_.chores.size())];
    scene_.Trace(absl::StrCat(owner_, " begins chore ", static_cast<int>(chore)));
    co_await Do(chore);
    co_await Linger();
  }
  scene_.Trace(owner_ + " ends");
}

Task<> Worker::Do(Chore chore) {
  if (chore == Chore::kLock) return Lock();
  if (chore == Chore::kPermits) return TakePermits();
  if (chore == Chore::kSet) return LockSet();
  if (chore == Chore::kLead) return Lead();
  if (chore == Chore::kAttempt) return BeginAttempt();
  return chore == Chore::kAwait ? AwaitOutcome() : Break();
}

// ---- Locks

Task<> Worker::Lock() {
  SharedMutex mutex = coordinator_.shared_mutex(SomeLock());
  const bool shared = Chance(0.4);
  LockOptions options{.wait = SomeWait(), .cancel = SomeCancel(), .owner = owner_};
  if (!shared && Chance(0.25)) options.lock_delay = absl::Milliseconds(2500);
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<LockGuard>> locked(loop_);
  shared ? mutex.LockShared(options, locked.Callback()) : mutex.Lock(options, locked.Callback());
  absl::StatusOr<LockGuard> guard = co_await locked.Get();
  if (!Succeeded(guard.status())) co_return;
  Auditor::Scope held(auditor_, Examine(*guard, !shared, since));
  co_await Linger();
  if (!shared && Chance(0.3)) co_await Reenter(mutex, options, guard->token());
  if (!shared && Chance(0.3)) {
    held.belief().exclusive = false;
    Pending<absl::Status> downgraded(loop_);
    mutex.Downgrade(*guard, SomeTimeout(), downgraded.Callback());
    Succeeded(co_await downgraded.Get());
    co_await Linger();
  }
  co_await Unlock(*guard);
}

Task<> Worker::Reenter(SharedMutex mutex, LockOptions options, Revision token) {
  options.reentrant = true;
  options.wait = absl::ZeroDuration();
  options.cancel = SomeCancel();
  Pending<absl::StatusOr<LockGuard>> locked(loop_);
  mutex.Lock(options, locked.Callback());
  absl::StatusOr<LockGuard> again = co_await locked.Get();
  if (!Succeeded(again.status())) co_return;
  const Auditor::Scope held(auditor_, Examine(*again, /*exclusive=*/true, token - 1));
  co_await Linger();
  co_await Unlock(*again);
}

Task<> Worker::TakePermits() {
  const AcquireOptions options{1 + scene_.world.RandomBelow(2), SomeWait(), "", SomeCancel()};
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<LockGuard>> acquired(loop_);
  coordinator_.semaphore(kSemaphoreName, kSeats).Acquire(options, acquired.Callback());
  absl::StatusOr<LockGuard> guard = co_await acquired.Get();
  if (!Succeeded(guard.status())) co_return;
  const Auditor::Scope held(auditor_, Examine(*guard, /*exclusive=*/false, since));
  co_await Linger();
  co_await Unlock(*guard);
}

Task<> Worker::LockSet() {
  std::vector<LockInSet> locks;
  for (const char* name : {kLockNames[0], kLockNames[1]})
    locks.push_back({name, Chance(0.4) ? LockMode::kShared : LockMode::kExclusive});
  if (Chance(0.5)) std::swap(locks[0], locks[1]);
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<LockSetGuard>> locked(loop_);
  coordinator_.AcquireAll(locks, {SomeWait(), "", SomeCancel(), owner_}, locked.Callback());
  absl::StatusOr<LockSetGuard> set = co_await locked.Get();
  if (!Succeeded(set.status())) co_return;
  std::list<Auditor::Scope> held;
  for (std::size_t i = 0; i < locks.size(); ++i)
    held.emplace_back(auditor_, Examine((*set)[i], locks[i].mode == LockMode::kExclusive, since));
  co_await Linger();
  if (Chance(0.5)) co_await Unlock((*set)[0]);
}

Task<> Worker::Unlock(LockGuard& guard) {
  if (Chance(0.3)) co_return;  // the destructor releases
  Pending<absl::Status> unlocked(loop_);
  guard.Unlock(SomeTimeout(), unlocked.Callback());
  Succeeded(co_await unlocked.Get());
}

Auditor::Belief Worker::Examine(const LockGuard& guard, bool exclusive, Revision since) {
  const Name name{ObjectKind::kLock, guard.name()};
  auditor_.Require(guard.token() > since, "the token of ", name.name, " is older than its call");
  if (const Auditor::Granted* const granted = auditor_.FindGrant(name, guard.token())) {
    const Claim& hold = granted->hold;
    auditor_.Require(!guard.Valid() || granted->revoked ||
                         guard.fence() == (hold.fence != 0 ? hold.fence : guard.token()),
                     "the guard of ", name.name, " has another fence than its key");
    auditor_.Require(hold.seats.empty() || guard.seats() == hold.seats, "the guard of ", name.name,
                     " has other seats than its key");
  }
  return {name, guard.token(), [&guard] { return guard.Valid(); }, exclusive};
}

// ---- Elections

Task<> Worker::Lead() {
  Election election = coordinator_.election(kElectionName);
  const auto priority = static_cast<std::uint32_t>(scene_.world.RandomBelow(3));
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<Leadership>> elected(loop_);
  election.Campaign({owner_, SomeWait(), priority, SomeCancel()}, elected.Callback());
  absl::StatusOr<Leadership> leadership = co_await elected.Get();
  if (!Succeeded(leadership.status())) co_return;
  auditor_.Require(leadership->term() > since, "a term is older than its campaign");
  const Auditor::Scope leads(auditor_, {{ObjectKind::kElection, kElectionName},
                                        leadership->term(),
                                        [&leadership] { return leadership->Valid(); }});
  co_await Linger();
  if (Chance(0.4)) {
    Pending<absl::Status> proclaimed(loop_);
    leadership->Proclaim("news", SomeTimeout(), proclaimed.Callback());
    Succeeded(co_await proclaimed.Get());
  }
  if (Chance(0.5)) co_await HandOver(election, *leadership);
}

Task<> Worker::HandOver(Election election, Leadership& leadership) {
  Pending<absl::StatusOr<ElectionDescription>> described(loop_);
  election.Describe(SomeTimeout(), described.Callback());
  const absl::StatusOr<ElectionDescription> description = co_await described.Get();
  if (!Succeeded(description.status()) || description->candidates.empty()) co_return;
  Pending<absl::Status> handed(loop_);
  leadership.HandOver(description->candidates.back(), SomeTimeout(), handed.Callback());
  Succeeded(co_await handed.Get());
  co_await Linger();
}

// ---- Operations

Task<> Worker::BeginAttempt() {
  const std::string key = SomeKey();
  BeginOptions options{.wait = SomeWait(), .cancel = SomeCancel()};
  if (Chance(0.5)) options.deadline = absl::Milliseconds(400);
  options.retention = absl::Seconds(1 + scene_.world.RandomBelow(6));
  if (key == kKeyWithLock) options.lock = kLockNames[0];
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<Begun>> pending(loop_);
  coordinator_.idempotency(kScope).Begin(key, "fingerprint", options, pending.Callback());
  absl::StatusOr<Begun> begun = co_await pending.Get();
  if (!Succeeded(begun.status())) co_return;
  if (begun->state == Begun::State::kDone) {
    auditor_.Require(auditor_.WasOutcome(OperationNamed(key), *begun->outcome.result, since),
                     "Begin returns an outcome that ", key, " did not have");
  } else if (begun->state == Begun::State::kStarted) {
    auditor_.Require(begun->attempt.token() > since, "an attempt is older than its Begin");
    co_await CarryOut(begun->attempt, options.retention);
  }
}

Task<> Worker::CarryOut(Attempt& attempt, absl::Duration retention) {
  const Name name = OperationNamed(attempt.key());
  const Revision token = attempt.token();
  const auto valid = [&attempt] { return attempt.Valid(); };
  const Auditor::Scope held(auditor_, {name, token, valid});
  std::optional<Auditor::Scope> locked;
  if (name.name == kKeyWithLock)
    locked.emplace(auditor_, Auditor::Belief{{ObjectKind::kLock, kLockNames[0]}, token, valid});
  if (const Auditor::Granted* const granted = auditor_.FindGrant(name, token)) {
    auditor_.Require(granted->revoked || (attempt.number() == granted->record.attempts &&
                                          attempt.recovery_point() == granted->record.point),
                     "the attempt at ", name.name, " differs from its record");
  }
  const std::string text = absl::StrCat(token);
  Pending<absl::Status> written(loop_);
  while (Chance(0.4)) {
    co_await Linger();
    Chance(0.7) ? attempt.Checkpoint(text, SomeTimeout(), written.Callback())
                : attempt.Extend(absl::Milliseconds(400), SomeTimeout(), written.Callback());
    Succeeded(co_await written.Get());
  }
  co_await Linger();
  if (Chance(0.6)) co_return;  // the destructor abandons
  if (name.name != kKeyToForget) auditor_.ExpectKept(text, retention);
  attempt.Complete(text, SomeTimeout(), written.Callback());
  const absl::Status completed = co_await written.Get();
  const bool stored = auditor_.WasOutcome(name, text, token);
  if (Succeeded(completed)) auditor_.Require(stored, "Complete succeeds without an outcome");
  if (absl::IsAborted(completed)) auditor_.Require(!stored, "Complete denies its outcome");
}

Task<> Worker::AwaitOutcome() {
  const std::string key = SomeKey();
  IdempotencyStore store = coordinator_.idempotency(kScope);
  if (key == kKeyToForget && Chance(0.7)) {
    Pending<absl::Status> forgotten(loop_);
    store.Forget(key, SomeTimeout(), forgotten.Callback());
    Succeeded(co_await forgotten.Get());
    co_return;
  }
  const Revision since = auditor_.Now();
  Pending<absl::StatusOr<StoredOutcome>> awaited(loop_);
  store.Wait(key, {absl::Seconds(2), SomeCancel()}, awaited.Callback());
  const absl::StatusOr<StoredOutcome> outcome = co_await awaited.Get();
  if (!Succeeded(outcome.status())) co_return;
  auditor_.Require(auditor_.WasOutcome(OperationNamed(key), *outcome->result, since),
                   "Wait returns an outcome that ", key, " did not have");
}

// ---- Breaks

// Takes the newest token from the auditor, to break also grants that are not yet told.
Task<> Worker::Break() {
  if (auditor_.history().empty()) co_return;
  const Auditor::Happened last = auditor_.history().back();
  const std::string& name = last.name.name;
  Pending<absl::Status> broken(loop_);
  if (last.name.kind == ObjectKind::kElection) {
    coordinator_.BreakLeadership(name, last.token, "test", SomeTimeout(), broken.Callback());
  } else if (last.name.kind == ObjectKind::kOperation) {
    coordinator_.BreakAttempt(kScope, name, last.token, "test", SomeTimeout(), broken.Callback());
  } else {
    coordinator_.BreakLock(name, last.token, "test", SomeTimeout(), broken.Callback());
  }
  if (!Succeeded(co_await broken.Get())) co_return;
  auditor_.Require(auditor_.FindGrant(last.name, last.token)->revoked, "a break has no effect");
}

// ---- Random choices

bool Worker::Succeeded(const absl::Status& status) {
  if (!status.ok()) scene_.Trace(absl::StrCat(owner_, " gets ", status.ToString()));
  auditor_.Require(!absl::IsInvalidArgument(status) && !absl::IsInternal(status) &&
                       !absl::IsUnimplemented(status) && !absl::IsAlreadyExists(status) &&
                       !absl::IsPermissionDenied(status) && !absl::IsOutOfRange(status),
                   "a call fails with ", status.ToString());
  return status.ok();
}

Task<> Worker::Linger() {
  const absl::Duration longest = absl::Milliseconds(Chance(0.5) ? 10 : 1000);
  return Sleep(loop_, scene_.world.RandomDuration(absl::ZeroDuration(), longest));
}

absl::Duration Worker::SomeWait() {
  if (Chance(0.2)) return absl::ZeroDuration();
  if (Chance(0.5)) return absl::InfiniteDuration();
  return scene_.world.RandomDuration(absl::Milliseconds(1), absl::Seconds(2));
}

absl::Duration Worker::SomeTimeout() { return absl::Milliseconds(Chance(0.2) ? 20 : 5000); }

std::stop_token Worker::SomeCancel() {
  if (Chance(0.8)) return {};
  std::stop_source source;
  const absl::Duration longest = absl::Milliseconds(Chance(0.5) ? 10 : 2000);
  cancel_ = loop_.At(loop_.Now() + scene_.world.RandomDuration(absl::ZeroDuration(), longest),
                     [source]() mutable { source.request_stop(); });
  return source.get_token();
}

std::string Worker::SomeKey() {
  constexpr const char* kKeys[] = {"plain", kKeyWithLock, kKeyToForget};
  return kKeys[scene_.world.RandomBelow(std::size(kKeys))];
}

}  // namespace tenure::etcd
