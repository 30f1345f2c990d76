// Tracks what is responsible for releasing a leadership or an attempt: its handle, or a command in
// flight (HandOver, FinishAttempt).
#ifndef TENURE_CLIENT_CORE_OWNERSHIP_H_
#define TENURE_CLIENT_CORE_OWNERSHIP_H_

#include <atomic>
#include <cstdint>

namespace tenure::client_internal {

// The handle and its command in flight share this object, as either may end first. Thread-safe.
class Ownership {
 public:
  bool owned() const { return state_.load(std::memory_order_acquire) == State::kOwned; }
  // Passes ownership to a command that may end the grant. Call Lend() before sending the command.
  // Returns false if another command owns the grant, or after GiveUp().
  bool Lend() { return Move(State::kOwned, State::kLent); }
  // Returns ownership to the handle after a command that had no effect. Returns false if the handle
  // is gone. The caller must then release the grant.
  bool TakeBack() { return Move(State::kLent, State::kOwned); }
  // Marks the grant as gone, when the grant ends or the handle is destroyed. Returns true if the
  // handle still owned the grant, which the caller must then release.
  bool GiveUp() {
    return state_.exchange(State::kGone, std::memory_order_acq_rel) == State::kOwned;
  }

 private:
  enum class State : std::uint8_t { kOwned, kLent, kGone };

  bool Move(State from, State to) {
    return state_.compare_exchange_strong(from, to, std::memory_order_acq_rel);
  }

  std::atomic<State> state_{State::kOwned};
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_OWNERSHIP_H_
