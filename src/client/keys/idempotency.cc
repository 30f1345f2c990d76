#include "tenure/idempotency.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "client/core/handle_core.h"
#include "client/core/ownership.h"
#include "client/errors/describe.h"
#include "client/errors/durations.h"
#include "client/keys/attempt_session.h"
#include "client/session/grant.h"
#include "client/session/lock_scope.h"
#include "client/session/running_work.h"
#include "tenure/errors.h"
#include "tenure/internal/stored_failure.h"
#include "tenure/mutex.h"

namespace tenure {

using client_internal::HandleCore;
using client_internal::RunCallback;

namespace {

// The failure that is stored in place of a result that is too long. Its message fits the lowest
// allowed limit of `response_bytes`.
absl::Status TooLongStatus() {
  return absl::InternalError(
      "the operation ran, but its result is too long to store (the limit response_bytes, by "
      "default 64 KiB). "
      "It does not run again for this key. Let it return a reference, such as an id");
}

}  // namespace

// The state behind an Attempt.
class client_internal::AttemptCore {
 public:
  AttemptCore(const SessionPtr& session, std::string of_scope, std::string key,
              AttemptStarted started, Instant since)
      : grant(session, GrantKind::kOperation, std::move(key), {started.token, 0, 0}, since),
        scope(std::move(of_scope)),
        number(started.attempts),
        point(std::move(started.point)) {}

  // Shared with commands in flight, which may outlive the Attempt.
  struct Progress {
    // The ownership of the attempt. Ownership passes to the FinishAttempt command when the command
    // is sent, and back to the Attempt if the command is refused.
    Ownership attempt;
    // Only one Checkpoint or Extend may be in flight, so that a delayed command cannot undo a newer
    // command.
    std::atomic<bool> stepping{false};
    std::atomic<bool> has_run{false};   // StoreResult() was called
    std::atomic<bool> too_long{false};  // the cluster has refused that result as too long

    // Returns the command that ends an attempt after its Attempt handle has given it up. The
    // command abandons the attempt, or stores a failure if the result was too long.
    CallPtr EndOf(FinishAttempt abandon) const {
      if (too_long) {
        abandon.outcome = Outcome::kFailed;
        abandon.response = EncodeFailure(TooLongStatus());
      }
      return NewChange(std::move(abandon));
    }
  };

  static const std::shared_ptr<AttemptCore>& Of(const Attempt& attempt) { return attempt.core_; }

  // How long Execute() waits at most for the cluster to store the outcome.
  absl::Duration StoreTimeout() const { return grant.core()->PlusRoundTrips(absl::Seconds(5)); }

  // Abandons the attempt in the background. If an outcome is in flight, the attempt is abandoned
  // only if that outcome is refused.
  void Drop() {
    if (progress->attempt.GiveUp()) {
      grant.core()->Start(
          progress->EndOf({scope, grant.name(), grant.token(), Outcome::kAbandoned, ""}));
    }
    EndWork();
  }
  void EndWork() {
    if (work.has_value()) work->End();
  }

  Grant grant;
  std::optional<RunningWork> work;  // set before a user's function gets the attempt
  const std::string scope;
  const std::uint64_t number;
  const std::string point;
  const std::shared_ptr<Progress> progress = std::make_shared<Progress>();
};

const client_internal::SessionCore& client_internal::SessionOfAttempt(const Attempt& attempt) {
  return *AttemptCore::Of(attempt)->grant.core();
}

bool client_internal::BeginWork(const Attempt& attempt, WorkRuns runs) {
  AttemptCore& core = *AttemptCore::Of(attempt);
  const ThreadNumber thread = runs == WorkRuns::kOnThisThread ? ThisThreadNumber() : 0;
  return core.work.emplace(core.grant, thread).may_begin();
}

void client_internal::BindWorkToThisThread(const Attempt& attempt) {
  std::optional<RunningWork>& work = AttemptCore::Of(attempt)->work;
  if (work.has_value()) work->BindToThisThread();
}

absl::StatusOr<Begun> client_internal::AsWork(absl::StatusOr<Begun> begun, WorkRuns runs) {
  if (begun.ok() && begun->state == Begun::State::kStarted && !BeginWork(begun->attempt, runs))
    return ShutDownStatus();
  return begun;
}

namespace {

using client_internal::DecodeFailure;
using client_internal::EncodeFailure;
using Done = client_internal::StatusDone;

absl::Status FinishedStatus(absl::string_view key) {
  return absl::AbortedError(absl::StrCat("this attempt at '", key, "' already has an outcome"));
}

const client_internal::SessionGroup* GroupOf(const client_internal::AttemptCore* core) {
  return core == nullptr ? nullptr : GroupOf(&core->grant);
}

}  // namespace

bool IsLastingFailure(const absl::Status& failure) {
  if (IsOwnershipLost(failure) || IsMisplacedCall(failure) || IsTransientConflict(failure))
    return false;
  switch (failure.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kUnimplemented:
      return true;
    default:
      return false;
  }
}

bool MayRetry(const absl::Status& failure) {
  return IsOwnershipLost(failure) || KindOf(failure) == ErrorKind::kRetrySafe ||
         absl::IsAborted(failure) || absl::IsCancelled(failure) ||
         absl::IsDeadlineExceeded(failure) || absl::IsUnknown(failure);
}

std::string Fingerprint(TextArg bytes) { return HexSha256Of(bytes); }

std::string UniqueKey(TextArg scope, TextArg key) {
  constexpr std::size_t kDigits = 32;
  return Fingerprint(std::string(scope) + '\0' + std::string(key)).substr(0, kDigits);
}

absl::StatusOr<std::string> OutcomeOf(const OperationDescription& description) {
  if (description.state == OperationState::kDone) return description.response;
  if (description.state == OperationState::kFailed) {
    return DecodeFailure(description.response);
  }
  return absl::NotFoundError(absl::StrCat("'", description.key, "' has no outcome yet"));
}

// ---- Attempt

Attempt::Attempt() noexcept = default;
Attempt::Attempt(std::shared_ptr<client_internal::AttemptCore> core) : core_(std::move(core)) {}
Attempt::Attempt(Attempt&&) noexcept = default;

Attempt& Attempt::operator=(Attempt&& other) noexcept {
  const Attempt former(std::exchange(core_, std::exchange(other.core_, nullptr)));
  return *this;
}

Attempt::~Attempt() {
  if (core_ != nullptr) core_->Drop();
}

const std::string& Attempt::scope() const {
  return core_ == nullptr ? HandleCore::Of(nullptr)->name() : core_->scope;
}
const std::string& Attempt::key() const {
  return core_ == nullptr ? HandleCore::Of(nullptr)->name() : core_->grant.name();
}
std::string Attempt::unique_key() const {
  return core_ == nullptr ? "" : UniqueKey(scope(), key());
}
Revision Attempt::token() const { return core_ == nullptr ? 0 : core_->grant.token(); }
std::uint64_t Attempt::number() const { return core_ == nullptr ? 0 : core_->number; }
const std::string& Attempt::recovery_point() const {
  return core_ == nullptr ? HandleCore::Of(nullptr)->name() : core_->point;
}
bool Attempt::Valid() const {
  return core_ != nullptr && core_->progress->attempt.owned() && core_->grant.Valid();
}
absl::Duration Attempt::remaining() const {
  return Valid() ? core_->grant.remaining() : absl::ZeroDuration();
}
absl::Status Attempt::status() const {
  if (core_ == nullptr) return client_internal::EmptyStatus();
  absl::Status status = core_->grant.status();
  return !status.ok() || core_->progress->attempt.owned() ? status : FinishedStatus(key());
}
std::stop_token Attempt::lost() const {
  return core_ == nullptr ? std::stop_token() : core_->grant.lost();
}

namespace {

std::int64_t DeadlineNs(absl::Duration deadline) {
  return deadline == absl::InfiniteDuration() ? kWaitForever : absl::ToInt64Nanoseconds(deadline);
}

// Calls `start(done)`, blocks until `done` is called, and returns the status that `done` got.
template <typename Start>
absl::Status Block(const std::shared_ptr<client_internal::AttemptCore>& core, Start start) {
  return client_internal::Await<void>(core == nullptr ? nullptr : core->grant.core(), start);
}

// Sends a Checkpoint or an Extend.
void Step(client_internal::AttemptCore& core, Operation step, absl::Duration timeout, Done done) {
  if (absl::Status valid = client_internal::CheckDurations(step); !valid.ok()) {
    return core.grant.core()->callbacks().Refuse(std::move(done), std::move(valid));
  }
  if (core.progress->stepping.exchange(true, std::memory_order_acq_rel)) {
    return core.grant.core()->callbacks().Refuse(
        std::move(done), absl::UnavailableError(absl::StrCat("an earlier Checkpoint or Extend of '",
                                                             core.grant.name(),
                                                             "' is still in progress; try again")));
  }
  core.grant.core()->Start(client_internal::NewChange(
      std::move(step), timeout, std::move(done),
      [progress = core.progress](const client_internal::SessionPtr& /*session*/,
                                 const absl::StatusOr<Reply>& /*answer*/) {
        progress->stepping.store(false, std::memory_order_release);
      }));
}

}  // namespace

absl::Status Attempt::Checkpoint(TextArg point, DurationArg timeout) {
  return Block(core_, [&](auto done) { Checkpoint(point, timeout, std::move(done)); });
}
void Attempt::Checkpoint(TextArg point, DurationArg timeout, Done done) {
  if (Refuses(GroupOf(core_.get()), done)) return;
  Step(*core_, tenure::Checkpoint{scope(), key(), token(), std::string(point)}, timeout,
       std::move(done));
}

absl::Status Attempt::Extend(DurationArg deadline, DurationArg timeout) {
  return Block(core_, [&](auto done) { Extend(deadline, timeout, std::move(done)); });
}
void Attempt::Extend(DurationArg deadline, DurationArg timeout, Done done) {
  if (Refuses(GroupOf(core_.get()), done)) return;
  Step(*core_, tenure::Extend{scope(), key(), token(), DeadlineNs(deadline)}, timeout,
       std::move(done));
}

absl::Status Attempt::Complete(TextArg response, DurationArg timeout) {
  return Block(core_, [&](auto done) { Complete(response, timeout, std::move(done)); });
}
void Attempt::Complete(TextArg response, DurationArg timeout, Done done) {
  Finish(Outcome::kCompleted, std::string(response), timeout, std::move(done));
}

absl::Status Attempt::Fail(const absl::Status& failure, DurationArg timeout) {
  return Block(core_, [&](auto done) { Fail(failure, timeout, std::move(done)); });
}
void Attempt::Fail(const absl::Status& failure, DurationArg timeout, Done done) {
  if (failure.ok()) {
    return RunCallback(
        done, absl::InvalidArgumentError("Fail needs an error status: use Complete for a success"));
  }
  // A failure with IsMisplacedCall(), such as a blocking call inside a callback, is no outcome of
  // the operation, so it is never stored. The check is here because each failure of a user's
  // function is stored through this method, whatever ExecuteOptions::stores has returned.
  if (IsMisplacedCall(failure)) return Abandon(timeout, std::move(done));
  Finish(Outcome::kFailed, EncodeFailure(failure), timeout, std::move(done));
}

absl::Status Attempt::Abandon(DurationArg timeout) {
  return Block(core_, [&](auto done) { Abandon(timeout, std::move(done)); });
}
void Attempt::Abandon(DurationArg timeout, Done done) {
  Finish(Outcome::kAbandoned, "", timeout, std::move(done));
}

void Attempt::Finish(Outcome outcome, std::string response, DurationArg timeout, Done done) {
  if (Refuses(GroupOf(core_.get()), done)) return;
  // Lend() makes Valid() false before the command is sent.
  if (!core_->progress->attempt.Lend()) {
    return core_->grant.core()->callbacks().Refuse(std::move(done), FinishedStatus(key()));
  }
  if (core_->work.has_value()) core_->work->Unbind();
  // If the outcome is refused, the attempt stays open. If the Attempt handle is gone by then, the
  // callback below abandons the attempt.
  FinishAttempt abandon{scope(), key(), token(), Outcome::kAbandoned, ""};
  auto settled = [progress = core_->progress, abandon = std::move(abandon),
                  weak = std::weak_ptr(core_)](const client_internal::SessionPtr& session,
                                               const absl::StatusOr<Reply>& answer) {
    if (answer.ok() && answer->code == ReplyCode::kOk) {
      if (const auto core = weak.lock()) {
        core->grant.MarkReleased();  // so lost() never fires
        core->EndWork();
      }
      return;
    }
    const bool refused = answer.ok() ? answer->code == ReplyCode::kInvalid
                                     : KindOf(answer.status()) != ErrorKind::kUncertain;
    if (refused && progress->has_run && (answer.ok() || absl::IsInvalidArgument(answer.status())))
      progress->too_long = true;
    if (const auto core = weak.lock(); core && core->work && refused && !progress->has_run)
      core->work->Rebind();
    if (!refused || progress->attempt.TakeBack() || session == nullptr) return;
    session->Start(progress->EndOf(abandon));
  };
  core_->grant.core()->Start(client_internal::NewChange(
      FinishAttempt{scope(), key(), token(), outcome, std::move(response)}, timeout,
      std::move(done), std::move(settled)));
}

void client_internal::StoreResult(Attempt& attempt, const absl::StatusOr<std::string>& result,
                                  absl::Duration timeout, Done done) {
  if (const auto& core = AttemptCore::Of(attempt)) core->progress->has_run = true;
  auto then = [&attempt, timeout, done = std::move(done)](absl::Status stored) mutable {
    if (!absl::IsInvalidArgument(stored)) return std::move(done)(std::move(stored));
    attempt.Fail(TooLongStatus(), timeout, [done = std::move(done)](absl::Status failed) mutable {
      std::move(done)(failed.ok() ? TooLongStatus() : std::move(failed));
    });
  };
  if (result.ok()) return attempt.Complete(*result, timeout, std::move(then));
  attempt.Fail(result.status(), timeout, std::move(then));
}

// It is never inlined into Execute, which could then reuse the addresses of thread-local variables
// although the user's function, a fiber, has moved to another thread.
[[gnu::noinline]] absl::Status client_internal::StoreResult(
    Attempt& attempt, const absl::StatusOr<std::string>& result, absl::Duration timeout) {
  return tenure::Block(AttemptCore::Of(attempt),
                       [&](auto done) { StoreResult(attempt, result, timeout, std::move(done)); });
}

// ---- IdempotencyStore

namespace {

using BegunDone = absl::AnyInvocable<void(absl::StatusOr<Begun>) &&>;

absl::Status StatusOfBegun(const absl::StatusOr<Begun>& begun) {
  if (!begun.ok() || begun->state != Begun::State::kInProgress) return begun.status();
  return absl::AbortedError(client_internal::DescribeAttempt(begun->progress));
}

// Converts the answer to a Begin or an AwaitOperation into a Begun, and passes that to `done`.
struct DeliverBegun {
  BegunDone done;
  client_internal::WaitOrigin origin;

  bool AsksAgain(const client_internal::SessionPtr& session, const client_internal::Call& call,
                 const absl::Status& why) {
    if (call.record != nullptr) call.record->EndBefore(done, StatusOfBegun);
    const auto* const begin = std::get_if<Begin>(&call.operation());
    if (session != nullptr && begin != nullptr && IsTransientConflict(why)) {
      if (call.sequence() == 0) {
        // The session has refused the Begin without sending it, because the calling thread holds
        // BeginOptions::lock. Read the key anyway: a stored outcome needs no lock.
        ReadOutcome(session, *begin, client_internal::kTryTimeout, why);
        return true;
      }
      if (client_internal::WaitOrigin::MetOthersShare(*session, call, why)) {
        WaitForShares(session, call);
        return true;
      }
    }
    return client_internal::WaitOrigin::AskAgain(*this, session, call, why);
  }

  // Waits until the session's other callers have released their shared holds of BeginOptions::lock,
  // and then repeats the Begin. A Begin has no LockOptions::owner, so the cluster refuses it while
  // the same session holds the lock in shared mode. An AcquireLock therefore waits instead of the
  // Begin, and holds the lock until the repeated Begin has queued.
  void WaitForShares(const client_internal::SessionPtr& session,
                     const client_internal::Call& call) {
    const Instant now = session->loop().Now();
    const absl::Duration left = call.is_try() ? absl::ZeroDuration() : call.TimeUntilDeadline(now);
    const client_internal::WaitOrigin from = origin;
    auto on_turn = [self = std::move(*this), begin = std::get<Begin>(call.operation()),
                    record = call.record, wait = call.timeout, now, left, &loop = session->loop(),
                    weak = std::weak_ptr(session)](absl::StatusOr<LockGuard> turn) mutable {
      const client_internal::SessionPtr own = weak.lock();
      const bool is_try = wait == absl::ZeroDuration();
      if (absl::IsAborted(turn.status())) {
        if (is_try) return std::move(self.done)(Begun());
        return self.ReadOutcome(own, begin, client_internal::kCancelTimeout, Begun());
      }
      if (!turn.ok()) return std::move(self.done)(turn.status());
      const absl::Duration spent = loop.Now().HolderElapsed(now);
      if (is_try) *turn = LockGuard();
      const client_internal::WaitOrigin again_from = self.origin;
      const auto again = client_internal::NewCall(std::move(begin), wait, std::move(self));
      again->record = std::move(record);
      again->time_left = left - spent;
      again_from.Start(again, own);
    };
    const client_internal::CallPtr lock = client_internal::NewCall(
        AcquireLock{.name = std::get<Begin>(call.operation()).lock}, left,
        client_internal::DeliverGrant<LockGuard>{std::move(on_turn), from});
    lock->Follow(call);
    from.Start(lock, session);
  }

  // Reads the key once more after a Begin with BeginOptions::lock has timed out, because a Begin
  // that waits for its lock is not told when the key gets an outcome. The read may last until
  // kCancelTimeout after the Begin's deadline. Returns false if no read was started.
  bool RereadKey(const client_internal::Call& call, Begun& in_progress) {
    const auto* const begin = std::get_if<Begin>(&call.operation());
    const client_internal::SessionPtr session = call.session();
    if (begin == nullptr || begin->lock.empty() || call.is_try() || call.sequence() == 0 ||
        session == nullptr) {
      return false;
    }
    const absl::Duration left =
        client_internal::kCancelTimeout + call.TimeUntilDeadline(session->loop().Now());
    if (left <= absl::ZeroDuration()) return false;
    ReadOutcome(session, *begin, left, std::move(in_progress));
    return true;
  }

  // Passes the key's outcome to `done`, or `otherwise` if the key has none.
  void ReadOutcome(const client_internal::SessionPtr& session, const Begin& begin,
                   absl::Duration timeout, absl::StatusOr<Begun> otherwise) {
    client_internal::Read<OperationDescription>(
        origin.Handle(session), GetOperation{begin.scope, begin.key}, timeout,
        [done = std::move(done), begun = std::move(otherwise),
         fingerprint = begin.fingerprint](const absl::StatusOr<OperationDescription>& key) mutable {
          if (key.ok() &&
              (key->state == OperationState::kDone || key->state == OperationState::kFailed)) {
            if (key->fingerprint != fingerprint) {
              return std::move(done)(absl::AlreadyExistsError(
                  absl::StrCat("the key '", key->key, "' was begun with another fingerprint")));
            }
            begun.emplace().state = Begun::State::kDone;
            begun->outcome.result = OutcomeOf(*key);
            begun->outcome.expires_in = absl::Nanoseconds(key->expires_in_ns);
          }
          std::move(done)(std::move(begun));
        });
  }

  void operator()(const client_internal::SessionPtr& session, const client_internal::Call& call,
                  absl::StatusOr<Reply>& answer) {
    if (call.record != nullptr) call.record->EndBefore(done, StatusOfBegun);
    if (!answer.ok()) return std::move(done)(answer.status());
    Begun begun;
    if (auto* started = std::get_if<AttemptStarted>(&answer->result)) {
      const auto& begin = std::get<Begin>(call.operation());
      begun.state = Begun::State::kStarted;
      begun.attempt = Attempt(std::make_shared<client_internal::AttemptCore>(
          session, begin.scope, begin.key, std::move(*started), call.answered_at()));
    } else if (auto* outcome = std::get_if<OperationDone>(&answer->result)) {
      begun.state = Begun::State::kDone;
      begun.outcome.expires_in = absl::Nanoseconds(outcome->expires_in_ns);
      begun.outcome.result = std::move(outcome->response);
      if (outcome->failed) begun.outcome.result = DecodeFailure(*begun.outcome.result);
    } else if (auto* progress = std::get_if<AttemptInProgress>(&answer->result)) {
      begun.progress = std::move(*progress);
      if (RereadKey(call, begun)) return;
    } else if (answer->code == ReplyCode::kOk &&
               std::holds_alternative<std::monostate>(answer->result)) {
      // An OperationEndedEvent does not carry the outcome, so repeat the command to fetch it. If
      // the key was forgotten meanwhile, a repeated Begin starts a new attempt.
      const std::stop_token cancel = origin.cancel();
      const client_internal::CallPtr again =
          client_internal::NewCall(Operation(call.operation()), call.timeout, std::move(*this));
      if (session->metrics() != nullptr) again->Measure(session->metrics());
      again->Follow(call);
      again->rank = client_internal::Rank::kFetch;
      again->time_left = call.TimeUntilDeadline(session->loop().Now());
      return session->Start(again, cancel);
    } else {
      return std::move(done)(client_internal::RefusalStatus(*answer));
    }
    std::move(done)(std::move(begun));
  }
};

void Ask(const std::shared_ptr<HandleCore>& core, Operation asked, absl::Duration wait,
         std::stop_token cancel, BegunDone done) {
  const client_internal::CallPtr call = client_internal::NewCall(
      std::move(asked), wait,
      DeliverBegun{std::move(done), HandleCore::Of(core)->NewOrigin(cancel)});
  call->SetCaller(client_internal::BlockingCaller::Take());
  call->is_meant_to_last = HandleCore::Of(core)->has_lasting_calls();
  HandleCore::Of(core)->Start(call, std::move(cancel));
}

void AskToBegin(const std::shared_ptr<HandleCore>& core, TextArg key, TextArg fingerprint,
                BeginOptions options, BegunDone done) {
  Begin begin;
  begin.scope = HandleCore::Of(core)->name();
  begin.key = std::string(key);
  begin.fingerprint = std::string(fingerprint);
  begin.deadline_ns = DeadlineNs(options.deadline);
  begin.retention_ns = DeadlineNs(options.retention);
  begin.lock = std::move(options.lock);
  begin.value = std::move(options.value);
  Ask(core, std::move(begin), options.wait, std::move(options.cancel), std::move(done));
}

absl::Status StillAttempted(absl::string_view key, absl::Duration wait,
                            const AttemptInProgress& progress) {
  return absl::AbortedError(absl::StrCat("'", key, "' has no outcome after ",
                                         absl::FormatDuration(wait), "; ",
                                         client_internal::DescribeAttempt(progress)));
}

// Builds the options for the Begin of an Execute(). Moves cancel, lock and value out of `options`.
BeginOptions BeginOptionsOf(ExecuteOptions& options) {
  return {.wait = options.wait,
          .cancel = std::move(options.cancel),
          .deadline = options.deadline,
          .retention = options.retention,
          .lock = std::move(options.lock),
          .value = std::move(options.value)};
}

bool Stores(const ExecuteOptions& options, const absl::Status& failure) {
  return options.stores ? options.stores(failure) : IsLastingFailure(failure);
}

// Converts a failure to store the result into an uncertain status. The operation has run, so the
// caller must not conclude that nothing happened.
absl::Status RanAndNotStored(const absl::Status& why) {
  if (why.ok() || KindOf(why) == ErrorKind::kUncertain) return why;
  return absl::UnknownError(absl::StrCat(
      "the operation was carried out, and its result was not stored: ", why.message()));
}

// The state of one asynchronous Execute(), owned by the `finish` callback. When the caller gets its
// result, the attempt is abandoned unless an outcome is stored or in flight. Thread-safe.
class Execution : public std::enable_shared_from_this<Execution> {
 public:
  using Function = absl::AnyInvocable<void(Attempt&, IdempotencyStore::ResultCallback) &&>;

  Execution(std::shared_ptr<client_internal::AttemptCore> core, Attempt attempt,
            ExecuteOptions options, IdempotencyStore::ResultCallback done)
      : core_(std::move(core)),
        attempt_(std::move(attempt)),
        options_(std::move(options)),
        done_(std::move(done)) {}
  ~Execution() {
    if (!Claim()) return;
    Return(
        absl::UnknownError("the operation's finish callback was destroyed without being called: "
                           "the attempt is abandoned"));
  }

  void Run(Function fn) {
    absl::Status thrown = client_internal::RunCatching("the operation", [&] {
      std::move(fn)(attempt_, [self = shared_from_this()](absl::StatusOr<std::string> result) {
        // Store() runs on a copy of `self`, because `done_` may destroy this callback and its
        // captures.
        if (self->Claim()) std::shared_ptr(self)->Store(std::move(result));
      });
    });
    if (!thrown.ok() && Claim()) Return(std::move(thrown));
  }

 private:
  // Returns true only the first time. The code that gets true decides the result of Execute().
  bool Claim() { return !claimed_.exchange(true, std::memory_order_acq_rel); }

  void Store(absl::StatusOr<std::string> result) {
    bool stores = result.ok();
    if (!stores) {
      absl::Status thrown = client_internal::RunCatching(
          "ExecuteOptions::stores", [&] { stores = Stores(options_, result.status()); });
      if (!thrown.ok()) return Return(std::move(thrown));
    }
    if (!stores) return Return(std::move(result));
    auto then = [self = shared_from_this(), result](const absl::Status& status) mutable {
      self->Return(status.ok() ? std::move(result) : RanAndNotStored(status));
    };
    client_internal::StoreResult(attempt_, result, core_->StoreTimeout(), std::move(then));
  }

  void Return(absl::StatusOr<std::string> result) {
    core_->Drop();
    IdempotencyStore::ResultCallback done = std::exchange(done_, nullptr);
    RunCallback(done, std::move(result));
  }

  const std::shared_ptr<client_internal::AttemptCore> core_;  // the core of attempt_
  Attempt attempt_;
  const ExecuteOptions options_;
  IdempotencyStore::ResultCallback done_;
  std::atomic<bool> claimed_{false};
};

}  // namespace

const std::string& IdempotencyStore::scope() const { return HandleCore::Of(core_)->name(); }

Held<Begun> IdempotencyStore::Begin(TextArg key, TextArg fingerprint, BeginOptions options) const {
  return client_internal::Await<Begun>(
      core_, client_internal::BlockingCaller::Around(
                 [&](auto done) { Begin(key, fingerprint, std::move(options), std::move(done)); }));
}
void IdempotencyStore::Begin(TextArg key, TextArg fingerprint, BeginOptions options,
                             BegunDone done) const {
  AskToBegin(core_, key, fingerprint, std::move(options), std::move(done));
}

absl::StatusOr<std::string> IdempotencyStore::Execute(
    TextArg key, TextArg fingerprint, absl::FunctionRef<absl::StatusOr<std::string>(Attempt&)> fn,
    ExecuteOptions options) const {
  const std::string lock = options.lock;
  absl::StatusOr<Begun> begun = AsWork(Begin(key, fingerprint, BeginOptionsOf(options)),
                                       client_internal::WorkRuns::kOnThisThread);
  if (!begun.ok()) return begun.status();
  if (begun->state == Begun::State::kDone) return std::move(begun->outcome.result);
  if (begun->state == Begun::State::kInProgress) {
    return StillAttempted(key, options.wait, begun->progress);
  }
  const std::shared_ptr<client_internal::AttemptCore> core = begun->attempt.core_;
  std::optional<client_internal::LockScope> under_lock;
  if (!lock.empty())
    under_lock.emplace(client_internal::ScopedGrant{core->grant, lock, LockMode::kExclusive});
  absl::StatusOr<std::string> result = fn(begun->attempt);
  if (!result.ok() && !Stores(options, result.status())) return result;  // abandons the attempt
  const absl::Status stored =
      client_internal::StoreResult(begun->attempt, result, core->StoreTimeout());
  if (!stored.ok()) return RanAndNotStored(stored);
  return result;
}

void IdempotencyStore::Execute(TextArg key, TextArg fingerprint,
                               absl::AnyInvocable<void(Attempt&, ResultCallback finish) &&> fn,
                               ExecuteOptions options, ResultCallback done) const {
  BeginOptions begin = BeginOptionsOf(options);
  AskToBegin(core_, key, fingerprint, std::move(begin),
             [key = std::string(key), fn = std::move(fn), options = std::move(options),
              done = std::move(done)](absl::StatusOr<Begun> answer) mutable {
               absl::StatusOr<Begun> begun =
                   AsWork(std::move(answer), client_internal::WorkRuns::kAnywhere);
               if (!begun.ok()) return std::move(done)(begun.status());
               if (begun->state == Begun::State::kDone) {
                 return std::move(done)(std::move(begun->outcome.result));
               }
               if (begun->state == Begun::State::kInProgress) {
                 return std::move(done)(StillAttempted(key, options.wait, begun->progress));
               }
               auto core = begun->attempt.core_;
               std::make_shared<Execution>(std::move(core), std::move(begun->attempt),
                                           std::move(options), std::move(done))
                   ->Run(std::move(fn));
             });
}

absl::StatusOr<StoredOutcome> IdempotencyStore::Wait(TextArg key, WaitOptions options) const {
  return client_internal::Await<StoredOutcome>(
      core_, [&](auto done) { Wait(key, std::move(options), std::move(done)); });
}
void IdempotencyStore::Wait(TextArg key, WaitOptions options,
                            absl::AnyInvocable<void(absl::StatusOr<StoredOutcome>) &&> done) const {
  Ask(core_, AwaitOperation{scope(), std::string(key)}, options.wait, std::move(options.cancel),
      [key = std::string(key), wait = options.wait,
       done = std::move(done)](absl::StatusOr<Begun> begun) mutable {
        if (!begun.ok()) return std::move(done)(begun.status());
        if (begun->state == Begun::State::kDone) return std::move(done)(std::move(begun->outcome));
        std::move(done)(StillAttempted(key, wait, begun->progress));
      });
}

absl::StatusOr<OperationDescription> IdempotencyStore::Get(TextArg key, DurationArg timeout) const {
  return client_internal::Await<OperationDescription>(
      core_, [&](auto done) { Get(key, timeout, std::move(done)); });
}
void IdempotencyStore::Get(
    TextArg key, DurationArg timeout,
    absl::AnyInvocable<void(absl::StatusOr<OperationDescription>) &&> done) const {
  client_internal::Query(core_, GetOperation{scope(), std::string(key)}, timeout, std::move(done));
}

absl::Status IdempotencyStore::Forget(TextArg key, DurationArg timeout) const {
  return client_internal::Await<void>(core_,
                                      [&](auto done) { Forget(key, timeout, std::move(done)); });
}
void IdempotencyStore::Forget(TextArg key, DurationArg timeout, Done done) const {
  HandleCore::Of(core_)->Start(client_internal::NewChange(tenure::Forget{scope(), std::string(key)},
                                                          timeout, std::move(done)));
}

absl::StatusOr<OperationList> IdempotencyStore::List(TextArg after, std::uint32_t limit,
                                                     DurationArg timeout) const {
  return client_internal::Await<OperationList>(
      core_, [&](auto done) { List(after, limit, timeout, std::move(done)); });
}
void IdempotencyStore::List(TextArg after, std::uint32_t limit, DurationArg timeout,
                            absl::AnyInvocable<void(absl::StatusOr<OperationList>) &&> done) const {
  client_internal::Query(core_, ListOperations{scope(), std::string(after), limit}, timeout,
                         std::move(done));
}

IdempotencyStore IdempotencyStore::ForCaller(TextArg caller) const {
  return IdempotencyStore(HandleCore::Of(core_)->WithName(scope() + "/" + Fingerprint(caller)));
}

std::shared_ptr<Backend> IdempotencyStore::backend() const {
  return HandleCore::Of(core_)->shared_backend();
}

}  // namespace tenure
