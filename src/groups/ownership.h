// What a member and the user's Partition share of one grant of a partition.
#ifndef TENURE_GROUPS_OWNERSHIP_H_
#define TENURE_GROUPS_OWNERSHIP_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tenure/work_group.h"

namespace tenure::client_internal {
class RunningWork;
}  // namespace tenure::client_internal

namespace tenure::groups_internal {

// Thread-safe.
class Ownership {
 public:
  // `on_work_ended` runs in the destructor of the user's Partition.
  Ownership(std::uint32_t number, const Coordinator& coordinator, Session session, LockGuard guard,
            absl::AnyInvocable<void()> on_work_ended)
      : number_(number),
        token_(guard.token()),
        backend_(coordinator.backend()),
        sessions_(client_internal::SessionsOf(coordinator)),
        session_(std::move(session)),
        guard_(std::move(guard)),
        on_work_ended_(std::move(on_work_ended)) {}

  // ---- Defined in work_group.cc, because they need the client's internals
  // Makes a shutdown wait while this object lives. False if one has begun, so the work must not.
  bool BeginWork();
  static void BindWorkToThisThread(const Partition& partition);
  // True while the cluster certainly keeps the lock, also if the partition is no longer valid.
  bool IsHeld() const;

  // ---- For the member
  std::stop_token lock_lost() const { return guard_.lost(); }
  absl::Status lock_status() const { return guard_.status(); }
  void TellLoss() {
    lost_.request_stop();
    stop_.request_stop();
  }
  void Stop() { stop_.request_stop(); }
  // Releases the lock after the work has ended.
  void Release();
  // Makes the partition invalid, and fires both stop tokens. The lock stays held. `why` counts
  // unless the guard has a reason of its own.
  void Invalidate(absl::Status why);
  // What the work has passed to Partition::Fail, or OK.
  absl::Status failure() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return failure_;
  }

 private:
  friend class tenure::Partition;

  const std::uint32_t number_;
  const Revision token_;
  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<const client_internal::SessionGroup> sessions_;
  const Session session_;
  std::shared_ptr<client_internal::RunningWork> work_;  // before guard_, to end after the release
  LockGuard guard_;
  std::atomic<bool> is_invalidated_ = false;
  absl::AnyInvocable<void()> on_work_ended_;
  std::stop_source stop_;
  std::stop_source lost_;
  mutable std::mutex mutex_;
  absl::Status why_lost_;  // guarded by mutex_
  absl::Status failure_;   // guarded by mutex_
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_OWNERSHIP_H_
