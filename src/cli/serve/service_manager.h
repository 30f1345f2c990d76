// Reports the member's health to systemd, by sd_notify(3).
#ifndef TENURE_CLI_SERVE_SERVICE_MANAGER_H_
#define TENURE_CLI_SERVE_SERVICE_MANAGER_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "monitoring/health/health.h"

namespace tenure::cli {

using monitoring::HealthReport;

// Not thread-safe.
class ServiceManager {
 public:
  // Whether a service manager waits for messages from this process.
  static bool Listens();
  // kUnimplemented if this build has no libsystemd. Send then does nothing.
  static absl::Status CheckBuilt();

  // `leave_timeout` is how long the member may wait for the others when it stops.
  explicit ServiceManager(absl::Duration leave_timeout);

  // The longest time between two calls of MessageFor that the watchdog allows.
  absl::Duration interval_max() const { return watchdog_timeout_ / 4; }
  // The message that the service manager needs after `report`. Empty if it needs none.
  std::string MessageFor(const HealthReport& report);
  // Blocks while the service manager's socket is full. Thread-safe.
  static void Send(const std::string& message);

 private:
  const absl::Duration leave_timeout_;
  absl::Duration watchdog_timeout_ = absl::InfiniteDuration();
  bool sent_ready_ = false;
  bool sent_stopping_ = false;
  std::string sent_summary_;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_SERVE_SERVICE_MANAGER_H_
