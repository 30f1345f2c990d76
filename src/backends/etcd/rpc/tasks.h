// Owns coroutines that nobody awaits.
#ifndef TENURE_BACKENDS_ETCD_RPC_TASKS_H_
#define TENURE_BACKENDS_ETCD_RPC_TASKS_H_

#include <coroutine>
#include <exception>
#include <list>
#include <utility>

#include "backends/etcd/rpc/task.h"

namespace tenure::etcd {

// Declare it after all that its coroutines use. Do not destroy it from one of them.
class Tasks {
 public:
  Tasks() = default;
  Tasks(const Tasks&) = delete;
  Tasks& operator=(const Tasks&) = delete;
  ~Tasks() {
    while (!running_.empty()) running_.front().destroy();
  }

  // Runs `task` until it first waits.
  void Spawn(Task<> task) { Run(this, std::move(task)); }
  bool empty() const { return running_.empty(); }

 private:
  using List = std::list<std::coroutine_handle<>>;
  struct Root {
    struct promise_type {
      promise_type(Tasks* tasks, Task<>& /*task*/)
          : list(tasks->running_),
            place(list.insert(list.end(),
                              std::coroutine_handle<promise_type>::from_promise(*this))) {}
      ~promise_type() { list.erase(place); }
      Root get_return_object() { return {}; }
      std::suspend_never initial_suspend() noexcept { return {}; }
      std::suspend_never final_suspend() noexcept { return {}; }
      void return_void() {}
      void unhandled_exception() { std::terminate(); }

      List& list;
      List::iterator place;
    };
  };
  static Root Run(Tasks* /*tasks*/, Task<> task) { co_await task; }

  List running_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_TASKS_H_
