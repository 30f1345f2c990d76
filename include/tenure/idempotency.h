// Operations that take effect once. All callers get the same answer, however often they retry.
//
//   absl::StatusOr<std::string> receipt =
//       coordinator.idempotency("payments").Execute(
//           request.key, tenure::Fingerprint(request.body),
//           [&](tenure::Attempt& attempt) { return Charge(request, attempt.key()); });
//
// The cluster keeps one record for each scope and key. The first caller that begins a key attempts
// the operation. All others wait for its outcome. If the first caller dies, the next one takes
// over, with a higher token and the last recovery point. A stored outcome answers every later Begin
// until its retention is over.
//
// `fn` itself can still run twice, because its process can die after its write and before the
// outcome is stored. So record attempt.key() in the same transaction as the write, and write
// nothing if the key is there already (docs/idempotency.md). Give another service the key as its
// own idempotency key. Neither the token nor a recovery point prevents a second write.
#ifndef TENURE_IDEMPOTENCY_H_
#define TENURE_IDEMPOTENCY_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure {

class Backend;

namespace client_internal {
class AttemptCore;  // src/client/idempotency.cc
class HandleCore;   // src/client/handle_core.h
}  // namespace client_internal

// True for failures that a retry would repeat, which are therefore worth storing: kInvalidArgument,
// kNotFound, kAlreadyExists, kPermissionDenied, kFailedPrecondition, kOutOfRange, kUnimplemented.
// False for failures that pass, such as kUnavailable, kAborted and kUnauthenticated.
//
// A Tenure call within the operation can return kFailedPrecondition because its session is over.
// That says nothing about the operation, so return another error, or set ExecuteOptions::stores.
bool IsLastingFailure(const absl::Status& failure);

// The outcome of an operation.
struct StoredOutcome {
  // The response that Complete stored, or the Status that Fail stored.
  absl::StatusOr<std::string> result = absl::UnknownError("none yet");
  // How long the cluster still keeps it, in cluster time.
  absl::Duration expires_in;
};

// The right to carry out an operation, until it is finished. Move-only. Thread-safe except for
// moves and destruction. Destruction without an outcome abandons the attempt in the background, so
// that the next caller may start.
//
// Complete, Fail and Abandon end the attempt. Each of them, and each Checkpoint and Extend, takes
// one round trip to the leader and one round of replication. They return
//   OK                 Stored, or abandoned
//   kAborted           Refused, and nothing was stored: another process took over, an administrator
//                      broke the attempt, or it is finished
//   kInvalidArgument   The response is longer than 64 KiB. Nothing was stored, and the attempt goes
//                      on
//   kDeadlineExceeded  No answer within `timeout`, so it may be stored. The client retries in the
//                      background until the lease is over, even if all handles are destroyed
//   kUnknown           The lease was over before an answer came, so it may be stored
class Attempt {
 public:
  Attempt() noexcept;  // empty: calls answer kFailedPrecondition
  explicit Attempt(std::shared_ptr<client_internal::AttemptCore> core);
  Attempt(Attempt&&) noexcept;
  Attempt& operator=(Attempt&&) noexcept;
  ~Attempt();

  const std::string& scope() const;
  const std::string& key() const;
  // The fencing token of the attempt. It is higher than that of all earlier attempts. A receiver
  // that has seen it can refuse their late writes (fencing.h). It does not recognise a repeat: for
  // that, send key().
  Revision token() const;
  // 1 for the first attempt at this key, 2 for the second, and so on.
  std::uint64_t number() const;
  // What an earlier attempt last gave to Checkpoint. Empty if there is none.
  const std::string& recovery_point() const;
  // True while the session certainly lives and the client knows of no other process that took over.
  // Only the cluster judges the attempt's own deadline. So after the deadline another process may
  // have taken over before Valid() turns false.
  //
  // False from the call of Complete, Fail or Abandon on, because the next attempt may start before
  // the answer arrives. True again if the answer says that the attempt goes on.
  bool Valid() const;
  // Fires when the attempt is lost: its session ended, or it was taken away. Does not fire after
  // Session::Close, or once the cluster has answered Complete, Fail or Abandon with OK.
  std::stop_token lost() const;
  // OK while Valid() is true. Otherwise it says why not. kAborted if the attempt is finished, an
  // administrator broke it or its lock, or another process took over after the deadline; the
  // message says who. kFailedPrecondition if the session is over.
  absl::Status status() const;

  // Stores how far the attempt has come, for the process that may take over (up to 4 KiB). Restarts
  // the attempt's deadline. kAborted: another process took over, so stop. kUnavailable: an earlier
  // Checkpoint or Extend is still under way. A step runs again if its process dies before the
  // step's checkpoint is stored.
  absl::Status Checkpoint(TextArg point, DurationArg timeout = absl::Seconds(5));
  void Checkpoint(TextArg point, DurationArg timeout,
                  absl::AnyInvocable<void(absl::Status) &&> done);
  // Sets a new deadline, counted from now. Errors as for Checkpoint.
  absl::Status Extend(DurationArg deadline, DurationArg timeout = absl::Seconds(5));
  void Extend(DurationArg deadline, DurationArg timeout,
              absl::AnyInvocable<void(absl::Status) &&> done);

  // Stores `response`, which answers every later Begin.
  absl::Status Complete(TextArg response, DurationArg timeout = absl::Seconds(5));
  void Complete(TextArg response, DurationArg timeout,
                absl::AnyInvocable<void(absl::Status) &&> done);
  // Stores a failure that no retry changes. It must not be OK.
  absl::Status Fail(const absl::Status& failure, DurationArg timeout = absl::Seconds(5));
  void Fail(const absl::Status& failure, DurationArg timeout,
            absl::AnyInvocable<void(absl::Status) &&> done);
  // Stores nothing: the next caller may start. The recovery point stays.
  absl::Status Abandon(DurationArg timeout = absl::Seconds(5));
  void Abandon(DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done);

 private:
  friend class IdempotencyStore;
  void Finish(Outcome outcome, std::string response, DurationArg timeout,
              absl::AnyInvocable<void(absl::Status) &&> done);

  std::shared_ptr<client_internal::AttemptCore> core_;
};

struct BeginOptions {
  // How long to wait for another process's attempt. Zero does not wait.
  absl::Duration wait = absl::ZeroDuration();
  // Ends the wait with kCancelled. As with LockOptions, a call whose wait is over has left the
  // queue.
  std::stop_token cancel = {};
  // After this time another process may take over, although the first one is alive. It counts from
  // the start of the attempt, in cluster time. Until another process takes over, the first one can
  // still complete the operation. There is no deadline by default: the session's lease finds a dead
  // process, and only you know how long a live one may take.
  absl::Duration deadline = absl::InfiniteDuration();
  // How long the cluster keeps the outcome, or a recovery point without outcome. At most 100 years,
  // and 30 days until all members have machine version 2 (docs/changing.md, Upgrade).
  // The caller that attempts the operation sets it. A caller that waits can only lengthen it.
  absl::Duration retention = absl::Hours(24);
  // The name of a lock to take together with the attempt, in one command. Both share one token and
  // end at the same moment. So a process that lost the lock cannot complete the operation, and the
  // next holder finds the outcome or may start. The call waits in the lock's queue. All callers of
  // a key must name the same lock: kFailedPrecondition while the key is attempted without it.
  // Empty: no lock.
  std::string lock = {};
  std::string value = {};  // of the lock, as LockOptions::value
};

struct WaitOptions {
  absl::Duration wait = absl::InfiniteDuration();
  std::stop_token cancel = {};
};

struct ExecuteOptions {
  // As in BeginOptions.
  absl::Duration wait = absl::Seconds(30);
  std::stop_token cancel = {};
  absl::Duration deadline = absl::InfiniteDuration();
  absl::Duration retention = absl::Hours(24);
  std::string lock = {};
  std::string value = {};
  // Which failures of `fn` are stored: IsLastingFailure if empty. Other failures abandon the
  // attempt.
  std::function<bool(const absl::Status&)> stores = {};
};

// The result of Begin.
struct Begun {
  enum class State {
    kStarted,     // `attempt` is yours
    kInProgress,  // another process attempts it; see `progress`
    kDone,        // `outcome` is there
  };
  State state = State::kInProgress;
  Attempt attempt;
  AttemptInProgress progress;
  StoredOutcome outcome;
};

// The records of one scope. Cheap to copy, thread-safe. Errors, besides those named at the calls:
//   kAlreadyExists       The key was begun with another fingerprint, so it belongs to another
//                        operation
//   kCancelled           `cancel` was stopped, or the backend was shut down
//   kUnavailable         No cluster answered within the wait, or within 5 s (retry-safe)
//   kResourceExhausted   The cluster is overloaded, or has too many keys (retry-safe)
//   kFailedPrecondition  The session is over: open a new one
//   kInvalidArgument     A key, scope or fingerprint is empty or longer than 512 bytes, or the
//                        scope contains a NUL
class IdempotencyStore {
 public:
  IdempotencyStore() = default;  // empty: every call answers kFailedPrecondition
  explicit IdempotencyStore(std::shared_ptr<client_internal::HandleCore> core)
      : core_(std::move(core)) {}

  const std::string& scope() const;

  // Begins the operation, or returns its outcome. One round trip to the leader and one round of
  // replication. Waiters take over in the order of their calls.
  absl::StatusOr<Begun> Begin(TextArg key, TextArg fingerprint, BeginOptions options = {});
  void Begin(TextArg key, TextArg fingerprint, BeginOptions options,
             absl::AnyInvocable<void(absl::StatusOr<Begun>) &&> done);

  // Begins the operation and carries it out, or waits for its outcome. Returns what `fn` returned,
  // here or in another process. `fn` runs on the calling thread, at most once in one call. If it or
  // `stores` throws, the attempt is abandoned, and the exception leaves this call.
  //
  //   kAborted                     Another process still attempts the operation, and the wait is
  //                                over
  //   kDeadlineExceeded, kUnknown  `fn` ran, but its result was not stored, or that is not known:
  //                                another process took over, no answer came, or the result is
  //                                longer than 64 KiB. Call again for the outcome. Instead of a
  //                                longer result return a reference, because otherwise the next
  //                                call runs `fn` again
  //   what `fn` returned           A failure is stored if IsLastingFailure or `stores` says so,
  //                                with its code and message but without payloads
  absl::StatusOr<std::string> Execute(TextArg key, TextArg fingerprint,
                                      absl::FunctionRef<absl::StatusOr<std::string>(Attempt&)> fn,
                                      ExecuteOptions options = {});

  // Takes the result of an operation, once, from any thread. Dropping it abandons the attempt, and
  // the call fails with kUnknown.
  using ResultCallback = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;
  // The same without blocking. `fn` starts the operation and passes its result to `finish`. `fn`
  // runs at most once and `done` exactly once, on the backend's Loop, inside this call or inside
  // `finish`. They must not block. If `fn` throws before it has called `finish`, or `stores`
  // throws, the attempt is abandoned, and `done` gets kUnknown with the exception's text.
  void Execute(TextArg key, TextArg fingerprint,
               absl::AnyInvocable<void(Attempt&, ResultCallback finish) &&> fn,
               ExecuteOptions options, ResultCallback done);

  // Waits for the outcome and never starts the operation. kNotFound: nobody has begun it. kAborted:
  // there is no outcome yet, and the wait is over.
  absl::StatusOr<StoredOutcome> Wait(TextArg key, WaitOptions options = {});
  void Wait(TextArg key, WaitOptions options,
            absl::AnyInvocable<void(absl::StatusOr<StoredOutcome>) &&> done);

  // The record of the key: a linearizable read. Its state is kAbsent if there is none.
  absl::StatusOr<OperationDescription> Get(TextArg key, DurationArg timeout = absl::Seconds(5));
  void Get(TextArg key, DurationArg timeout,
           absl::AnyInvocable<void(absl::StatusOr<OperationDescription>) &&> done);

  // Deletes the record, so that the next Begin is the first. Also OK if there was none.
  // kFailedPrecondition while anybody attempts the operation or waits for it.
  absl::Status Forget(TextArg key, DurationArg timeout = absl::Seconds(5));
  void Forget(TextArg key, DurationArg timeout, absl::AnyInvocable<void(absl::Status) &&> done);

  // The records of the scope, sorted by key, from after `after` on, one page at a time.
  // Linearizable.
  absl::StatusOr<OperationList> List(TextArg after = "", std::uint32_t limit = 1000,
                                     DurationArg timeout = absl::Seconds(5));
  void List(TextArg after, std::uint32_t limit, DurationArg timeout,
            absl::AnyInvocable<void(absl::StatusOr<OperationList>) &&> done);

  // As Coordinator::backend.
  std::shared_ptr<Backend> backend() const;

 private:
  std::shared_ptr<client_internal::HandleCore> core_;
};

// The outcome in `description`, or kNotFound if there is none.
absl::StatusOr<std::string> OutcomeOf(const OperationDescription& description);

// The SHA-256 of `bytes`, as 64 hexadecimal digits. Use it as the fingerprint of requests that are
// longer than a fingerprint may be. The bytes must be the same whenever the request is the same,
// which a serialised protobuf does not ensure.
std::string Fingerprint(TextArg bytes);

}  // namespace tenure

#endif  // TENURE_IDEMPOTENCY_H_
