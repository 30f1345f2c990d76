// A coroutine that starts at once. Its test destroys it.
#ifndef TENURE_TESTS_CLIENT_COROUTINE_H_
#define TENURE_TESTS_CLIENT_COROUTINE_H_

#include <coroutine>
#include <exception>

namespace tenure::client_internal {

struct Coroutine {
  struct promise_type {
    Coroutine get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  std::coroutine_handle<promise_type> handle;
};

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_COROUTINE_H_
