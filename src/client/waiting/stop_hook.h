// StopHook runs a function when a stop token is stopped; the client uses it instead of
// std::stop_callback. EitherStop combines two stop tokens.
#ifndef TENURE_CLIENT_WAITING_STOP_HOOK_H_
#define TENURE_CLIENT_WAITING_STOP_HOOK_H_

#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/functional/any_invocable.h"

namespace tenure::client_internal {

// Like std::stop_callback, but the destructor never waits. ~stop_callback waits for a function that
// runs on another thread ([stopcallback.cons]), and that function may be inside a user's callback.
// So `on_stop` may still run after the hook is destroyed, and must own what it uses. Move-only.
class StopHook {
 public:
  StopHook() = default;
  // Runs `on_stop` at once if `token` is stopped already.
  StopHook(std::stop_token token, absl::AnyInvocable<void()> on_stop) {
    if (!token.stop_possible()) return;
    state_ = std::make_shared<State>();
    state_->on_stop = std::move(on_stop);
    state_->callback.emplace(std::move(token), Run{state_});
  }
  // Stops `to` when `from` is stopped.
  static StopHook Forward(std::stop_token from, std::stop_source to) {
    return {std::move(from), [to = std::move(to)]() mutable { to.request_stop(); }};
  }

  StopHook(StopHook&&) noexcept = default;
  StopHook& operator=(StopHook&&) noexcept = default;

 private:
  struct State;
  // The function of the std::stop_callback. It holds a reference to the State while on_stop runs.
  // If the hook is destroyed meanwhile, the thread that runs on_stop destroys the State.
  struct Run {
    std::weak_ptr<State> state;
    void operator()() const {
      if (const std::shared_ptr<State> running = state.lock()) running->on_stop();
    }
  };
  struct State {
    absl::AnyInvocable<void()> on_stop;
    std::optional<std::stop_callback<Run>> callback;
  };

  std::shared_ptr<State> state_;
};

inline std::stop_token FiredToken() {
  std::stop_source fired;
  fired.request_stop();
  return fired.get_token();
}

// Provides a token that is stopped when either of two tokens is stopped, while this object lives.
class EitherStop {
 public:
  EitherStop(std::stop_token one, std::stop_token other)
      : on_one_(StopHook::Forward(std::move(one), either_)),
        on_other_(StopHook::Forward(std::move(other), either_)) {}
  std::stop_token token() const { return either_.get_token(); }

 private:
  std::stop_source either_;
  StopHook on_one_;
  StopHook on_other_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_STOP_HOOK_H_
