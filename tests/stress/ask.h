// Makes one call in the actor's randomly chosen form, and checks the answer.
#ifndef TENURE_TESTS_STRESS_ASK_H_
#define TENURE_TESTS_STRESS_ASK_H_

#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tenure/awaitable.h"
#include "tenure/held.h"
#include "tests/stress/actor.h"
#include "tests/stress/calls.h"

namespace tenure::stress {

using Code = absl::StatusCode;

// The error codes that mutex.h documents for Lock and TryLock, and observer.h for Next.
inline constexpr Codes kLockCodes = {
    Code::kAborted,           Code::kCancelled,          Code::kUnavailable,
    Code::kResourceExhausted, Code::kFailedPrecondition, Code::kInvalidArgument};
// The codes that all calls of guards, leaderships, attempts and sessions may return.
inline constexpr Codes kHolderCodes = {Code::kDeadlineExceeded, Code::kUnknown};
inline constexpr Codes kEmptyCode = {Code::kFailedPrecondition};
// The codes that Session::Close and Shutdown return if the cluster has not confirmed the end.
inline constexpr Codes kUnconfirmedCodes = {Code::kUnavailable, Code::kDeadlineExceeded,
                                            Code::kUnknown};
// The error codes that coordinator.h documents for reads, Forget and the calls for administrators.
inline constexpr Codes kRequestCodes = {Code::kUnavailable,      Code::kResourceExhausted,
                                        Code::kDeadlineExceeded, Code::kUnknown,
                                        Code::kCancelled,        Code::kFailedPrecondition};

inline const absl::Status& StatusOf(const absl::Status& status) { return status; }
template <typename T>
const absl::Status& StatusOf(const absl::StatusOr<T>& result) {
  return result.status();
}

// A coroutine that starts at once and frees itself at its end.
struct Coroutine {
  struct promise_type {
    Coroutine get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  std::coroutine_handle<> frame;
};

template <typename T>
using Done = absl::AnyInvocable<void(T) &&>;

template <typename T>
Coroutine AwaitThen(co::Awaitable<T> awaitable, std::function<void(T)> then) {
  T result = co_await awaitable;
  then(std::move(result));
}

// Gets the result, and an actor that may be used on the callback's thread.
template <typename T>
using Then = std::function<void(Actor&, T&)>;

// The callback of a call: checks the answer, passes it to `then`, and calls Actor::Interfere.
template <typename T>
std::function<void(T)> Answer(Actor& actor, Codes codes, std::type_identity_t<Then<T>> then) {
  const auto call =
      std::make_shared<Calls::Call>(actor.round().stage.calls, actor.name(), actor.Detail(), codes);
  return [call, form = actor.form(), after = actor.ForCallback(),
          then = std::move(then)](T result) mutable {
    call->Answer(StatusOf(result));
    if (result.ok()) after.round().stage.verdict.Succeeded(kFormNames[static_cast<int>(form)]);
    if (then) then(after, result);
    after.Interfere();
  };
}

// The result of a call's callback form, for that of its blocking form.
template <typename T>
struct CallbackResult : std::type_identity<T> {};
template <typename Guard>
struct CallbackResult<tenure::Held<Guard>> : std::type_identity<absl::StatusOr<Guard>> {};

// Makes a call and checks its answer. `call` must forward its arguments to the API function. It
// gets none for the blocking form, and the callback for the other forms:
//
//   Ask(actor, kLockCodes, [&](auto... done) { return mutex.TryLock(std::move(done)...); }, then);
//
// `codes` are the error codes that the header documents. `awaitable` is for calls in awaitable.h.
template <typename Call, typename T = CallbackResult<std::invoke_result_t<Call>>::type>
void Ask(Actor& actor, Codes codes, Call call, std::type_identity_t<Then<T>> then = {},
         const std::type_identity_t<std::function<co::Awaitable<T>()>>& awaitable = {}) {
  std::function<void(T)> answer = Answer<T>(actor, codes, std::move(then));
  if (actor.form() == Form::kBlocking) return answer(call());
  if (actor.form() == Form::kCallback) return call(Done<T>(std::move(answer)));
  // The coroutine makes the call before it suspends, so references are enough.
  const std::function<void(Done<T>)> start = std::ref(call);
  AwaitThen<T>(awaitable ? awaitable() : co::Await<T>(std::cref(start)), std::move(answer));
}

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_ASK_H_
