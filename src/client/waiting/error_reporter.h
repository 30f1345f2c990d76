// Passes errors from any thread to a user's `on_error`, one at a time.
#ifndef TENURE_CLIENT_WAITING_ERROR_REPORTER_H_
#define TENURE_CLIENT_WAITING_ERROR_REPORTER_H_

#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "base/run_or_terminate.h"
#include "base/threads/scoped_lock.h"

namespace tenure::client_internal {

class ErrorReporter {
 public:
  explicit ErrorReporter(std::function<void(const absl::Status&)> on_error)
      : on_error_(std::move(on_error)) {}

  bool has_recipient() const { return on_error_ != nullptr; }

  // Passes `error` to `on_error`. Ignores an OK status.
  void Report(const absl::Status& error) noexcept {
    if (error.ok() || !on_error_) return;
    const ScopedLock lock(mutex_);
    if (!closed_) RunOrTerminate([&] { on_error_(error); });
  }
  // Waits for an `on_error` call that runs on another thread, and drops all later reports.
  void Close() {
    const ScopedLock lock(mutex_);
    closed_ = true;
  }

 private:
  const std::function<void(const absl::Status&)> on_error_;
  std::recursive_mutex mutex_;  // recursive, because `on_error` may lead to Close()
  bool closed_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_ERROR_REPORTER_H_
