// A stop token for C, with a descriptor and a callback on demand.
#ifndef TENURE_C_SIGNAL_H_
#define TENURE_C_SIGNAL_H_

#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/descriptor.h"
#include "client/waiting/stop_hook.h"
#include "tenure/c.h"

namespace tenure::c {

// A new eventfd. If the last owner is a forked child, that leaves the descriptor open.
absl::StatusOr<std::shared_ptr<Descriptor>> OpenEvent();

}  // namespace tenure::c

struct tenure_signal {
 public:
  tenure_signal() : token_(source_.get_token()) {}
  explicit tenure_signal(std::stop_token token)
      : source_(std::nostopstate), token_(std::move(token)) {}
  ~tenure_signal() { EndCallback(); }

  // A token that never fires if `signal` is null.
  static std::stop_token TokenOf(const tenure_signal* signal) {
    return signal == nullptr ? std::stop_token() : signal->token_;
  }

  // Works on a copy, because a callback may free this signal.
  void Fire() { std::stop_source(source_).request_stop(); }
  bool Wait(absl::Duration timeout) const;
  absl::Status GetDescriptor(int* fd) const;
  absl::Status OnFire(std::function<void()> callback) const;
  // Waits for the callback if it runs on another thread, and keeps it from beginning.
  void EndCallback() const;

 private:
  struct Listener;

  std::stop_source source_;
  const std::stop_token token_;

  mutable std::mutex mutex_;  // guards the rest
  mutable std::shared_ptr<tenure::Descriptor> event_;
  mutable pid_t event_pid_ = 0;
  mutable tenure::client_internal::StopHook writes_event_;
  mutable std::shared_ptr<Listener> listener_;
};

#endif  // TENURE_C_SIGNAL_H_
