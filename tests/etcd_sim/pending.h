// The result of a call that reports through a callback.
#ifndef TENURE_TESTS_ETCD_SIM_PENDING_H_
#define TENURE_TESTS_ETCD_SIM_PENDING_H_

#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/task.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// For a coroutine on `loop`. It may be destroyed before the callback runs.
template <typename T>
class Pending {
 public:
  explicit Pending(Loop& loop) : state_(std::make_shared<State>(loop)) {}

  absl::AnyInvocable<void(T) &&> Callback() {
    return [state = state_](T result) {
      state->result.emplace(std::move(result));
      state->set.Set();
    };
  }
  Task<T> Get() {
    co_await state_->set.Next();
    co_return *std::exchange(state_->result, std::nullopt);
  }

 private:
  struct State {
    explicit State(Loop& loop) : set(loop) {}
    Signal set;
    std::optional<T> result;
  };
  std::shared_ptr<State> state_;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_PENDING_H_
