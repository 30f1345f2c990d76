// Passes the first result after each Set to a caller, and drops the others.
#ifndef TENURE_C_RECIPIENT_H_
#define TENURE_C_RECIPIENT_H_

#include <mutex>
#include <utility>

#include "c/call.h"

namespace tenure::c {

// Thread-safe.
class Recipient {
 public:
  void Set(Done done) {
    const std::lock_guard lock(mutex_);
    done_ = std::move(done);
  }
  void Deliver(absl::StatusOr<Result> result) {
    std::unique_lock lock(mutex_);
    Done done = std::exchange(done_, nullptr);
    lock.unlock();
    if (done != nullptr) std::move(done)(std::move(result));
  }

 private:
  std::mutex mutex_;
  Done done_;
};

}  // namespace tenure::c

#endif  // TENURE_C_RECIPIENT_H_
