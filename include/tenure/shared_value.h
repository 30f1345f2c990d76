// SPDX-License-Identifier: Apache-2.0
// A few bytes under a name that outlive sessions, such as "paused" or "the last primary". See
// docs/use/values.md.
#ifndef TENURE_SHARED_VALUE_H_
#define TENURE_SHARED_VALUE_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/observer.h"
#include "tenure/reply.h"
#include "tenure/types.h"

namespace tenure {

namespace client_internal {
class HandleCore;  // src/client/core/handle_core.h
}

// The conditions of a write. The cluster checks both and writes in one step.
struct WriteOptions {
  // Writes only if StoredValue::revision is this. 0: only if the value is absent.
  std::optional<Revision> if_revision = {};
  // Writes only while this lock, term or partition is held. Take it from hold() of a LockGuard, a
  // Leadership or a Partition. Keep that object until the write has its answer.
  std::optional<Hold> if_held = {};
  DurationArg timeout = absl::Seconds(5);
};

// Selects shared values, for Coordinator::ListValues.
struct ValueQuery {
  std::string prefix = {};     // a client needs the role `observe` for it
  std::string after = {};      // for the next page: the name of the last value
  std::uint32_t limit = 1000;  // the most values in one page, from 1 to 1,000
};

// A handle for one shared value, from a Coordinator or a Session. Values have names of their own,
// apart from those of locks and elections. Cheap to copy. Thread-safe.
//
// Each call has these errors, besides those of reads in coordinator.h:
//   kInvalidArgument   The name is empty or too long
//   kPermissionDenied  A read needs the role `observe`. A write needs `use`, also for `if_held`
//   kUnimplemented     The backend has no values, or the cluster's machine version is below 6
class SharedValue {
 public:
  SharedValue() = default;  // creates an empty handle, whose calls fail with kFailedPrecondition
  explicit SharedValue(std::shared_ptr<client_internal::HandleCore> core);

  const std::string& name() const;

  // Returns the present value, with revision 0 if it is absent. It shows every write that has
  // returned before this call. If the session has an unanswered write of this value, Get first
  // waits for that answer, within `timeout`. Otherwise it costs as much as Mutex::Inspect.
  absl::StatusOr<StoredValue> Get(DurationArg timeout = absl::Seconds(5)) const;
  void Get(DurationArg timeout,
           absl::AnyInvocable<void(absl::StatusOr<StoredValue>) &&> done) const;

  // Stores `bytes`, which may be empty, and returns the value's new revision. That is above all its
  // earlier ones, also after an Erase. Costs one round trip and one round of replication.
  //   kFailedPrecondition  `if_held` has ended, and IsOwnershipLost is true. Or it is a share, a
  //                        permit or a downgraded lock. `if_held` is checked first
  //   kAborted             The value's revision is not `if_revision`
  //   kInvalidArgument     `bytes` exceed ClusterLimits::value_bytes
  //   kResourceExhausted   The value is new, and the limit `values` or a quota is reached
  //   kUnavailable         The write has timed out behind earlier calls, and is dropped
  //   kDeadlineExceeded    The write goes on in the background. It takes effect at most once, and
  //                        before the session's next write or Get of this value
  //   kUnknown             No answer will come, as after the session's end. The write can still
  //                        take effect, also after a Get
  absl::StatusOr<Revision> Set(TextArg bytes, WriteOptions options = {}) const;
  void Set(TextArg bytes, WriteOptions options,
           absl::AnyInvocable<void(absl::StatusOr<Revision>) &&> done) const;

  // Makes the value absent. OK if it is absent already. Cost and errors are those of Set.
  absl::Status Erase(WriteOptions options = {}) const;
  void Erase(WriteOptions options, absl::AnyInvocable<void(absl::Status) &&> done) const;

  // Reports the present value, and then each change. With `after`, it reports only the changes
  // after that revision. ValueOf gives each result as a StoredValue. The cluster keeps only the
  // last change, so a slower Observer gets the newest value with News::gap.
  Observer Observe(Revision after = 0) const;

 private:
  std::shared_ptr<client_internal::HandleCore> core_;
};

// The value that an Observer of a SharedValue has reported. Its `name` is empty.
inline StoredValue ValueOf(const News& news) {
  return {"", news.holder.value, news.holder.token, news.holder.label};
}

}  // namespace tenure

#endif  // TENURE_SHARED_VALUE_H_
