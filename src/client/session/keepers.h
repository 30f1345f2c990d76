// The KeptLocks of a coordinator. They release a kept lock when the same coordinator requests it
// through another handle.
#ifndef TENURE_CLIENT_SESSION_KEEPERS_H_
#define TENURE_CLIENT_SESSION_KEEPERS_H_

#include <atomic>
#include <memory>
#include <vector>

#include "absl/strings/string_view.h"
#include "base/threads/scoped_lock.h"
#include "tenure/command.h"

namespace tenure::client_internal {

class Keeper {
 public:
  // Stops keeping the lock. If it was idle, its release is on the way when this returns.
  virtual void Yield(absl::string_view name) = 0;

 protected:
  ~Keeper() = default;
};

// Thread-safe.
class Keepers {
 public:
  void Add(std::weak_ptr<Keeper> keeper);
  // Makes each keeper release the locks that `request` asks for. Call it before `request` is sent.
  // Costs one load if there has never been a keeper.
  void YieldTo(const Operation& request) {
    if (used_.load(std::memory_order_relaxed)) YieldLocksOf(request);
  }

 private:
  void YieldLocksOf(const Operation& request);
  void Yield(absl::string_view name);

  std::atomic<bool> used_ = false;
  AnnotatedMutex mutex_;
  std::vector<std::weak_ptr<Keeper>> keepers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_KEEPERS_H_
