// The state that all copies of a handle (Mutex, Election ...) share: a name, and a session or a
// coordinator. Also the helpers for blocking calls (Await) and for calls without a session (Read).
#ifndef TENURE_CLIENT_CORE_HANDLE_CORE_H_
#define TENURE_CLIENT_CORE_HANDLE_CORE_H_

#include <memory>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/core/coordinator_core.h"
#include "client/core/wait_origin.h"
#include "client/errors/describe.h"
#include "client/session/call.h"
#include "client/session/grant.h"
#include "client/session/session_core.h"
#include "client/tracing/call_record.h"
#include "client/tracing/call_watch.h"
#include "client/waiting/blocking.h"
#include "client/waiting/blocking_caller.h"
#include "client/waiting/user_code.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

// Converts the answer to a request for a grant into a Guard, and passes that to `done`.
template <typename Guard>
struct DeliverGrant {
  absl::AnyInvocable<void(absl::StatusOr<Guard>) &&> done;
  WaitOrigin origin;

  bool AsksAgain(const SessionPtr& session, const Call& call, const absl::Status& why) {
    return WaitOrigin::AskAgain(*this, session, call, why);
  }
  void operator()(const SessionPtr& session, const Call& call,
                  const absl::StatusOr<Reply>& answer) {
    if (call.record != nullptr) call.record->EndBefore(done);
    absl::Status why_not = WhyNotGranted(call, answer);
    if (!why_not.ok()) return std::move(done)(std::move(why_not));
    if constexpr (std::is_constructible_v<Guard, std::unique_ptr<Grant>>) {
      std::move(done)(Guard(MakeGrant(session, call, *answer)));
    } else {
      std::move(done)(Guard(MakeGrants(session, call, *answer)));
    }
  }
};

// A handle uses an explicit session or its coordinator's implicit session. The handle refuses every
// call if it has neither a session nor a coordinator, and also in a forked child.
class HandleCore {
 public:
  HandleCore() = default;
  HandleCore(absl::string_view name, SessionPtr session)
      : name_(name), session_(std::move(session)) {}
  HandleCore(absl::string_view name, std::shared_ptr<CoordinatorCore> coordinator,
             bool has_lasting_calls = false)
      : name_(name), coordinator_(std::move(coordinator)), has_lasting_calls_(has_lasting_calls) {}

  // Returns `core`. If that is null (an empty handle), returns a core that refuses every call.
  static const std::shared_ptr<HandleCore>& Of(const std::shared_ptr<HandleCore>& core);

  const std::string& name() const { return name_; }
  // True if its waits are meant to last, and so stay out of the log of slow calls.
  bool has_lasting_calls() const { return has_lasting_calls_; }
  // Null for an empty handle.
  const SessionGroup* group() const {
    if (session_ != nullptr) return session_->group();
    return coordinator_ == nullptr ? nullptr : coordinator_->sessions().get();
  }
  // OK, or the reason why the handle refuses every call. backend(), callbacks() and loop() may be
  // used only if this is OK.
  absl::Status Refusal() const { return HandleRefusal(group()); }
  // If Refusal() is an error, passes it to `done` and returns true.
  template <typename Done>
  bool Refuses(Done& done) const {
    return client_internal::Refuses(group(), done);
  }
  // Like Refuses(), and also if the backend has no shared values. A user's backend may not know
  // their commands, and could take the Observe of a value for that of a lock.
  template <typename Done>
  bool RefusesValues(Done& done) const {
    if (Refuses(done)) return true;
    if (backend().features().shared_values) return false;
    callbacks().Refuse(std::move(done),
                       absl::UnimplementedError(
                           "this backend has no shared values: use a Tenure cluster or etcd"));
    return true;
  }
  // The same for reservations. A user's backend would ignore their fields.
  template <typename Done>
  bool RefusesReservations(Done& done) const {
    if (Refuses(done)) return true;
    if (backend().features().reservations) return false;
    callbacks().Refuse(
        std::move(done),
        absl::UnimplementedError("this backend has no reservations: use a Tenure cluster"));
    return true;
  }
  Backend& backend() const {
    return session_ != nullptr ? session_->backend() : coordinator_->backend();
  }
  CallbackRunner& callbacks() const {
    return session_ != nullptr ? session_->callbacks() : coordinator_->callbacks();
  }
  CallWatch& watch() const {
    return session_ != nullptr ? session_->watch() : coordinator_->watch();
  }
  Loop& loop() const { return backend().loop(); }
  // Null for an empty handle.
  std::shared_ptr<Backend> shared_backend() const {
    if (session_ != nullptr) return session_->shared_backend();
    return coordinator_ == nullptr ? nullptr : coordinator_->shared_backend();
  }
  // True if the handle uses an explicit session. False if it uses the coordinator's implicit
  // session, which is reopened after a loss.
  bool HasOwnSession() const { return session_ != nullptr; }
  // The session that a call would use now. Null if it would have to open one.
  SessionPtr SessionIfOpen() const {
    Instant now;
    return session_ != nullptr ? session_ : coordinator_->UsableSession(now);
  }
  // Returns a handle of the same name, with a separate implicit session whose TTL is `ttl`.
  // Requires that HasOwnSession() is false.
  std::shared_ptr<HandleCore> WithTtl(absl::Duration ttl) const {
    return std::make_shared<HandleCore>(name_, coordinator_->WithTtl(ttl));
  }
  // A handle of another name, on the same session.
  std::shared_ptr<HandleCore> WithName(absl::string_view name) const {
    if (session_ != nullptr) return std::make_shared<HandleCore>(name, session_);
    return std::make_shared<HandleCore>(name, coordinator_);
  }

  // Starts the call. Opens the implicit session if necessary, within the call's timeout.
  void Start(const CallPtr& call, std::stop_token cancel = {}) const;

  // Traces a read without a session from now until `done` runs, and logs it if it is slow.
  // Returns its record, or null.
  template <typename Done>
  std::shared_ptr<CallRecord> WatchRead(const Operation& read, Done& done) const {
    if (!watch().traces() && backend().inline_backend() != nullptr) return nullptr;  // it is quick
    std::shared_ptr<CallRecord> record = watch().Begin(read, Place::kWay, has_lasting_calls_);
    if (record != nullptr) record->EndBefore(done);
    return record;
  }

  WaitOrigin NewOrigin(std::stop_token cancel) const { return {coordinator_, std::move(cancel)}; }

  // Sends the request `wanted`, such as an AcquireLock. `done` gets the grant wrapped in a Guard,
  // or an error.
  template <typename Guard>
  void Ask(Operation&& wanted, absl::Duration wait, absl::Duration hold_limit,
           const std::stop_token& cancel,
           absl::AnyInvocable<void(absl::StatusOr<Guard>) &&>&& done) const {
    const CallPtr request =
        NewCall(std::move(wanted), wait, DeliverGrant<Guard>{std::move(done), NewOrigin(cancel)});
    request->SetCaller(BlockingCaller::Take());
    request->hold_limit = hold_limit;
    Start(request, cancel);
  }

 private:
  const std::string name_;
  const SessionPtr session_;
  const std::shared_ptr<CoordinatorCore> coordinator_;
  const bool has_lasting_calls_ = false;
};

// Logs once if a callback makes a blocking call on the in-process backend `memory:`. That backend
// runs callbacks on the caller's thread, so the call works there, but would fail on a cluster.
void WarnOfBlockingInCallback(Backend& backend, const SessionGroup& group);

// For LockOptions and AcquireAllOptions.
bool NamesReservation(const auto& options) {
  return !options.reservation.empty() || options.must_be_reserved;
}

template <typename T>
using Result = std::conditional_t<std::is_void_v<T>, absl::Status, absl::StatusOr<T>>;

// Calls `start(done)`, blocks until `done` is called, and returns the result that `done` got.
template <typename T, typename Start>
Result<T> Await(const HandleCore& core, Start&& start) {
  if (absl::Status refusal = core.Refusal(); !refusal.ok()) return refusal;
  if (InlineBackend::IsInCallback()) WarnOfBlockingInCallback(core.backend(), *core.group());
  return Block<Result<T>>(core.loop(), std::forward<Start>(start));
}
template <typename T, typename Start>
Result<T> Await(const std::shared_ptr<HandleCore>& core, Start&& start) {
  return Await<T>(*HandleCore::Of(core), std::forward<Start>(start));
}
// Await() for a call on `session`, which stays alive until the answer arrives. A null session
// stands for an empty handle, so the call is refused.
template <typename T, typename Start>
Result<T> Await(SessionPtr session, Start&& start) {  // NOLINT(performance-unnecessary-value-param)
  return Await<T>(HandleCore("", std::move(session)), std::forward<Start>(start));
}

// Sends an operation that needs no session: a read, or a change of the cluster itself. T is the
// expected type of Reply::result. `group` counts the call, and logs its timeout for overload.
template <typename T>
void Read(Backend& backend, const SessionGroup& group, Operation operation, absl::Duration timeout,
          absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
  Command command;
  command.machine_version = VersionFor(operation);
  command.operation = std::move(operation);
  group.OnReadStarted();
  auto on_answer = [weak = group.weak_from_this(), &loop = backend.loop(),
                    done = std::move(done)](absl::StatusOr<Reply> answer) mutable noexcept {
    if (const auto counts = weak.lock()) {
      counts->OnReadEnded();
      if (IsOverload(answer.status())) counts->WarnOfOverload(loop.Now(), loop);
    }
    if (!answer.ok()) return RunCallback(done, answer.status());
    T* result = std::get_if<T>(&answer->result);
    if (result == nullptr) return RunCallback(done, RefusalStatus(*answer));
    RunCallback(done, std::move(*result));
  };
  backend.Call(std::move(command), {.timeout = timeout}, std::move(on_answer));
}
template <typename T>
void Read(const HandleCore& core, Operation operation, absl::Duration timeout,
          absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
  if (core.Refuses(done)) return;
  if (!core.group()->has_room_for_read())
    return core.callbacks().Refuse(std::move(done), TooManyReadsStatus());
  Read(core.backend(), *core.group(), std::move(operation), timeout, std::move(done));
}
// For a read that is a whole call of the application.
template <typename T>
void Query(const std::shared_ptr<HandleCore>& core, Operation operation, absl::Duration timeout,
           absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
  const HandleCore& handle = *HandleCore::Of(core);
  if (handle.Refuses(done)) return;
  handle.WatchRead(operation, done);
  Read(handle, std::move(operation), timeout, std::move(done));
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_HANDLE_CORE_H_
