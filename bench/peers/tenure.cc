// The benchmark's Locker for Tenure. All threads of the process share one coordinator.
#include "tenure/tenure.h"

#include <absl/synchronization/mutex.h>

#include <utility>

#include "bench/peers/locker.h"
#include "tenure/grpc/process.h"

namespace tenure::bench {
namespace {

class TenureLocker final : public Locker {
 public:
  explicit TenureLocker(Mutex mutex) : mutex_(std::move(mutex)) {}
  void Lock() override {
    absl::StatusOr<LockGuard> guard = mutex_.Lock();
    if (!guard.ok()) Fail(guard.status().ToString());
    guard_ = *std::move(guard);
  }
  void Unlock() override {
    if (absl::Status status = guard_.Unlock(); !status.ok()) Fail(status.ToString());
  }

 private:
  Mutex mutex_;
  LockGuard guard_;
};

}  // namespace

LockerFactory TenureLocks(const std::string& addresses) {
  // Abseil's deadlock detection costs 6 to 12 % of an operation. The setting is process-wide, so
  // the library leaves it to the program.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  grpc::SilenceGrpc();
  absl::StatusOr<Coordinator> coordinator = Open("tenure://" + addresses);
  if (!coordinator.ok()) Fail(coordinator.status().ToString());
  return [coordinator = *std::move(coordinator)](int, const std::string& name) {
    return std::make_unique<TenureLocker>(coordinator.mutex(name));
  };
}

}  // namespace tenure::bench
