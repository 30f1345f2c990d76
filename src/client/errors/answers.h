// Combines the statuses of parallel calls.
#ifndef TENURE_CLIENT_ERRORS_ANSWERS_H_
#define TENURE_CLIENT_ERRORS_ANSWERS_H_

#include <cstddef>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/require.h"
#include "base/threads/scoped_lock.h"

namespace tenure::client_internal {

// Collects statuses through Add(). When all `count` have arrived, calls `done` with the first error
// among them, or with OK. Thread-safe.
class Answers {
 public:
  // `count` must be above zero.
  Answers(std::size_t count, absl::AnyInvocable<void(absl::Status) &&> done)
      : missing_(count), done_(std::move(done)) {}

  void Add(absl::Status status) {
    {
      const ScopedLock lock(mutex_);
      Require(missing_ > 0, "there are at most `count` answers");
      if (first_.ok()) first_ = std::move(status);
      if (--missing_ > 0) return;
      status = std::move(first_);
    }
    std::move(done_)(std::move(status));
  }

 private:
  AnnotatedMutex mutex_;
  std::size_t missing_ ABSL_GUARDED_BY(mutex_);
  absl::Status first_ ABSL_GUARDED_BY(mutex_);
  absl::AnyInvocable<void(absl::Status) &&> done_;  // only the last Add() uses it
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ERRORS_ANSWERS_H_
