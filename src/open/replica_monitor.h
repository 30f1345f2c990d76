// What a replica needs of its HTTP server, which is in another library (src/monitoring).
#ifndef TENURE_OPEN_REPLICA_MONITOR_H_
#define TENURE_OPEN_REPLICA_MONITOR_H_

#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "tenure/log_record.h"
#include "tenure/member.h"
#include "tenure/replica.h"

namespace tenure::client_internal {

// Thread-safe. It must outlive the member's Loop, on which its callbacks run.
class ReplicaMonitor {
 public:
  // Must not block, and must not call its argument inside the call.
  using CheckReadiness = std::function<void(absl::AnyInvocable<void(Readiness) &&>)>;

  virtual ~ReplicaMonitor() = default;

  // Until then, the replica is not ready.
  virtual void OnStarted(CheckReadiness check) = 0;
  // Set null before the member is destroyed.
  virtual void SetMember(Member* member) = 0;
  // Closes the port, and drops `check`.
  virtual void Stop() = 0;
};

class MonitorStarter {
 public:
  virtual ~MonitorStarter() = default;

  // Adds its own sink to the metrics of `options`. Null if no address is set.
  virtual absl::StatusOr<std::shared_ptr<ReplicaMonitor>> Start(
      ReplicaOptions& options, const std::function<void(const LogRecord&)>& log) const = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_OPEN_REPLICA_MONITOR_H_
