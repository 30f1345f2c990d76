// Actions of idempotency.h.
#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/stress/action.h"
#include "tests/stress/ask.h"

namespace tenure::stress {
namespace {

using Result = absl::StatusOr<std::string>;

constexpr char kScope[] = "stress";
constexpr Codes kStoreCodes = {Code::kAlreadyExists,      Code::kCancelled,
                               Code::kUnavailable,        Code::kResourceExhausted,
                               Code::kFailedPrecondition, Code::kInvalidArgument};
constexpr Codes kAttemptCodes = kHolderCodes | Codes{Code::kAborted, Code::kInvalidArgument};
// The errors that the test's operations return. Tenure itself returns neither.
constexpr Code kPermanentError = Code::kOutOfRange;
constexpr Code kTransientError = Code::kUnauthenticated;
constexpr Codes kExecuteCodes =
    kStoreCodes | Codes{Code::kAborted,  Code::kDeadlineExceeded, Code::kUnknown,
                        Code::kInternal, kPermanentError,         kTransientError};

struct Operation {
  IdempotencyStore store;
  std::string key;
  std::string lock;  // empty: none
  absl::Duration deadline;
};

std::string KeyOf(const Actor& actor, std::uint64_t number) {
  return actor.Name(absl::StrCat("key", number));
}

// A random key among those that this round has used so far, including keys from before a
// disturbance.
std::string EarlierKey(Actor& actor) {
  return KeyOf(actor, actor.Below(1 + actor.round().operations / 4));
}

// Picks one of the three newest keys, so that callers contend for them. A new key follows after
// every four calls.
Operation AnyOperation(Actor& actor) {
  const std::uint64_t number = actor.round().operations++ / 4 + actor.Below(3);
  return {actor.From([](const auto& from) { return from.idempotency(kScope); }),
          KeyOf(actor, number), number % 4 == 0 ? actor.Name("lock3") : "",
          actor.OneIn(8) ? absl::Milliseconds(2) : absl::InfiniteDuration()};
}

std::string TooLong() { return std::string(70'000, 'x'); }

// Reports `result` to the Outcomes check, if it is a stored outcome.
void NoteResult(Actor& actor, const std::string& key, const Result& result) {
  if (result.ok()) actor.round().outcomes.Stored(key, *result);
  if (result.status().code() == kPermanentError)
    actor.round().outcomes.Stored(key, result.status().message());
}

// Reports a started attempt to the checks. Returns the names that it holds: its key, and its lock
// if it has one.
std::vector<std::string> NoteStart(Actor& actor, const Operation& operation, Revision token) {
  if (operation.deadline != absl::InfiniteDuration()) actor.round().holders.Excuse(token);
  actor.round().outcomes.Started(operation.key, token);
  if (operation.lock.empty()) return {operation.key};
  return {operation.key, operation.lock};
}

// Returns `operation` without its store, so that a callback that captures it does not keep the
// client alive. Only Actor::ForCallback decides that.
Operation WithoutHandle(Operation operation) {
  operation.store = {};
  return operation;
}

void Begin(Actor& actor) {
  Operation operation = AnyOperation(actor);
  if (actor.OneIn(2)) {
    operation.key = actor.QuietName("key");
    operation.lock.clear();
  }
  const auto [wait, cancel] = actor.Wait();
  const BeginOptions options{
      .wait = wait, .cancel = cancel, .deadline = operation.deadline, .lock = operation.lock};
  const char* const fingerprint = actor.OneIn(50) ? "another" : "print";
  Ask(
      actor, kStoreCodes,
      [&](auto... done) {
        return operation.store.Begin(operation.key, fingerprint, options, std::move(done)...);
      },
      [asked = WithoutHandle(operation)](Actor& after, absl::StatusOr<Begun>& begun) {
        if (!begun.ok() || begun->state == Begun::State::kInProgress) return;
        if (begun->state == Begun::State::kDone)
          return NoteResult(after, asked.key, begun->outcome.result);
        auto held = after.Hold(std::move(begun->attempt), asked.key);
        for (const std::string& name : NoteStart(after, asked, held->token)) {
          after.Follow(held, {.name = name});
        }
        after.Shelve(after.round().attempts, std::move(held));
      },
      [&] { return co::Begin(operation.store, operation.key, fingerprint, options); });
}

// Calls `step(attempt, timeout, done...)` for an attempt that is under way.
template <typename Step>
void StepAttempt(Actor& actor, Step step) {
  const auto held = actor.Pick(actor.round().attempts);
  if (held == nullptr) return;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kAttemptCodes | Codes{Code::kUnavailable},
      [&](auto... done) { return step(held->handle, timeout, std::move(done)...); });
}

void Checkpoint(Actor& actor) {
  StepAttempt(actor, [](Attempt& attempt, absl::Duration timeout, auto... done) {
    return attempt.Checkpoint("point", timeout, std::move(done)...);
  });
}

void Extend(Actor& actor) {
  StepAttempt(actor, [&](Attempt& attempt, absl::Duration timeout, auto... done) {
    const bool soon = actor.OneIn(4);
    if (soon) actor.round().holders.Excuse(attempt.token());
    return attempt.Extend(soon ? absl::Milliseconds(2) : absl::Hours(1), timeout,
                          std::move(done)...);
  });
}

// Calls `end(attempt, text, timeout, done...)` for an attempt that is under way.
template <typename End>
void EndAttempt(Actor& actor, bool stores, End end) {
  const auto held = actor.Pick(actor.round().attempts);
  if (held == nullptr) return;
  const absl::Duration timeout = actor.Timeout();
  const std::string text = actor.OneIn(8) ? TooLong() : absl::StrCat(held->token);
  Ask(
      actor, kAttemptCodes,
      [&](auto... done) { return end(held->handle, text, timeout, std::move(done)...); },
      [weak = std::weak_ptr(held), key = held->name, text, stores](Actor& after,
                                                                   absl::Status& status) {
        if (!status.ok()) return;
        if (stores) after.round().outcomes.Stored(key, text);
        const auto ended = weak.lock();
        after.Expect(ended == nullptr || !ended->handle.Valid(), "Valid() after the attempt's end");
      });
}

void Complete(Actor& actor) {
  EndAttempt(actor, /*stores=*/true,
             [](Attempt& attempt, const std::string& text, absl::Duration timeout, auto... done) {
               return attempt.Complete(text, timeout, std::move(done)...);
             });
}

void Fail(Actor& actor) {
  EndAttempt(actor, /*stores=*/true,
             [](Attempt& attempt, const std::string& text, absl::Duration timeout, auto... done) {
               return attempt.Fail(absl::Status(kPermanentError, text), timeout,
                                   std::move(done)...);
             });
}

void Abandon(Actor& actor) {
  EndAttempt(actor, /*stores=*/false,
             [](Attempt& attempt, const std::string& /*text*/, absl::Duration timeout,
                auto... done) { return attempt.Abandon(timeout, std::move(done)...); });
}

// The function that Execute runs. Sometimes it throws.
Result RunOperation(Actor& actor, const Operation& operation, Attempt& attempt) {
  for (const std::string& name : NoteStart(actor, operation, attempt.token())) {
    actor.round().holders.Granted({name, attempt.token(), [&] { return attempt.Valid(); }});
  }
  actor.Interfere();
  switch (actor.Below(8)) {
    case 0:
      throw std::runtime_error("thrown by the operation");
    case 1:
      return TooLong();
    case 2:
      return absl::Status(kTransientError, "try again");
    case 3:
      return absl::Status(kPermanentError, absl::StrCat(attempt.token()));
    default:
      return absl::StrCat(attempt.token());
  }
}

ExecuteOptions AnyExecuteOptions(Actor& actor, const Operation& operation) {
  const auto [wait, cancel] = actor.Wait();
  ExecuteOptions options{
      .wait = wait, .cancel = cancel, .deadline = operation.deadline, .lock = operation.lock};
  if (actor.OneIn(8)) {
    options.stores = [](const absl::Status&) -> bool {
      throw std::runtime_error("thrown by stores");
    };
  }
  return options;
}

void ExecuteBlocking(Actor& actor) {
  actor.BlockOnly();
  Operation operation = AnyOperation(actor);
  const ExecuteOptions options = AnyExecuteOptions(actor, operation);
  Calls::Call call(actor.round().stage.calls, actor.name(), actor.Detail(), kExecuteCodes);
  int runs = 0;
  const auto function = [&](Attempt& attempt) {
    actor.Expect(++runs == 1, "Execute runs its function twice");
    return RunOperation(actor, operation, attempt);
  };
  try {
    const Result result = operation.store.Execute(operation.key, "print", function, options);
    call.Answer(result.status());
    NoteResult(actor, operation.key, result);
  } catch (const std::runtime_error& thrown) {
    call.Answer(absl::Status(kTransientError, thrown.what()));
  }
}

void ExecuteWithCallbacks(Actor& actor) {
  using Finish = IdempotencyStore::ResultCallback;
  Operation operation = AnyOperation(actor);
  ExecuteOptions options = AnyExecuteOptions(actor, operation);
  operation.store.Execute(
      operation.key, "print",
      [asked = WithoutHandle(operation), after = actor.ForCallback(), runs = 0](
          Attempt& attempt, Finish finish) mutable {
        after.Expect(++runs == 1, "Execute runs its function twice");
        Result result = RunOperation(after, asked, attempt);
        if (after.OneIn(8)) return;  // destroys `finish` without calling it
        if (after.OneIn(2)) return std::move(finish)(std::move(result));
        after.Later([shared = std::make_shared<Finish>(std::move(finish)), result] {
          std::move (*shared)(result);
        });
      },
      std::move(options),
      Answer<Result>(actor, kExecuteCodes, [key = operation.key](Actor& after, Result& result) {
        NoteResult(after, key, result);
      }));
}

void WaitForOutcome(Actor& actor) {
  Operation operation = AnyOperation(actor);
  if (actor.OneIn(2)) operation.key = EarlierKey(actor);
  const auto [wait, cancel] = actor.Wait();
  const WaitOptions options{.wait = wait, .cancel = cancel};
  Ask(
      actor, kStoreCodes | Codes{Code::kNotFound, Code::kAborted},
      [&](auto... done) {
        return operation.store.Wait(operation.key, options, std::move(done)...);
      },
      [key = operation.key](Actor& after, absl::StatusOr<StoredOutcome>& outcome) {
        if (outcome.ok()) NoteResult(after, key, outcome->result);
      });
}

void Get(Actor& actor) {
  Operation operation = AnyOperation(actor);
  const std::string key = EarlierKey(actor);
  const absl::Duration timeout = actor.Timeout();
  Ask(
      actor, kRequestCodes,
      [&](auto... done) { return operation.store.Get(key, timeout, std::move(done)...); },
      [key](Actor& after, absl::StatusOr<OperationDescription>& record) {
        if (record.ok()) NoteResult(after, key, OutcomeOf(*record));
      });
}

// Uses a separate key, because Forget lets its outcome change.
void Forget(Actor& actor) {
  IdempotencyStore store = AnyOperation(actor).store;
  const std::string key = actor.Name("forgotten");
  if (actor.OneIn(2)) {
    Actor filling = actor.Fork("Execute before Forget");
    store.Execute(
        key, "print",
        [](Attempt& /*attempt*/, IdempotencyStore::ResultCallback finish) {
          std::move(finish)("x");
        },
        {.wait = absl::ZeroDuration()}, Answer<Result>(filling, kExecuteCodes, {}));
  }
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kRequestCodes,
      [&](auto... done) { return store.Forget(key, timeout, std::move(done)...); });
}

void List(Actor& actor) {
  IdempotencyStore store = AnyOperation(actor).store;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kRequestCodes,
      [&](auto... done) { return store.List(actor.Name(""), 5, timeout, std::move(done)...); });
}

void BreakAttempt(Actor& actor) {
  const auto held = actor.Pick(actor.round().attempts);
  if (held == nullptr) return;
  Coordinator coordinator = actor.client().coordinator;
  const absl::Duration timeout = actor.Timeout();
  actor.round().holders.Excuse(held->token);
  Ask(actor, kRequestCodes | Codes{Code::kNotFound}, [&](auto... done) {
    return coordinator.BreakAttempt(kScope, held->name, held->token, "stress", timeout,
                                    std::move(done)...);
  });
}

}  // namespace

std::vector<Action> OperationActions() {
  return {
      {"IdempotencyStore::Begin", 24, Begin},
      {"IdempotencyStore::Execute, blocking", 6, ExecuteBlocking, /*blocks=*/true},
      {"IdempotencyStore::Execute, with callbacks", 6, ExecuteWithCallbacks},
      {"IdempotencyStore::Wait", 8, WaitForOutcome},
      {"IdempotencyStore::Get", 2, Get},
      {"IdempotencyStore::Forget", 1, Forget},
      {"IdempotencyStore::List", 1, List},
      {"Attempt::Checkpoint", 4, Checkpoint},
      {"Attempt::Extend", 4, Extend},
      {"Attempt::Complete", 5, Complete},
      {"Attempt::Fail", 4, Fail},
      {"Attempt::Abandon", 4, Abandon},
      {"Coordinator::BreakAttempt", 4, BreakAttempt},
  };
}

}  // namespace tenure::stress
