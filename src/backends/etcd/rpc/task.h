// Coroutines that run on one Loop. Destroying a coroutine cancels all that it awaits.
#ifndef TENURE_BACKENDS_ETCD_RPC_TASK_H_
#define TENURE_BACKENDS_ETCD_RPC_TASK_H_

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

#include "base/require.h"

namespace tenure::etcd {

template <typename T>
struct TaskResult {
  void return_value(T result) { value.emplace(std::move(result)); }
  T Take() {
    Require(value.has_value(), "a Task ends with its result");
    return *std::move(value);
  }
  std::optional<T> value;
};
template <>
struct TaskResult<void> {
  void return_void() {}
  void Take() {}
};

// Starts when it is awaited, or given to Tasks::Spawn.
template <typename T = void>
class [[nodiscard]] Task {
 public:
  struct promise_type;
  using Handle = std::coroutine_handle<promise_type>;
  struct ResumeCaller : std::suspend_always {
    std::coroutine_handle<> await_suspend(Handle own) noexcept { return own.promise().caller; }
  };
  struct promise_type : TaskResult<T> {
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void unhandled_exception() { std::terminate(); }
    std::coroutine_handle<> caller;
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const { return false; }
  Handle await_suspend(std::coroutine_handle<> caller) {
    Require(handle_ && !handle_.promise().caller, "a Task is awaited once");
    handle_.promise().caller = caller;
    return handle_;
  }
  T await_resume() { return handle_.promise().Take(); }

 private:
  explicit Task(Handle handle) : handle_(handle) {}
  Handle handle_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_TASK_H_
