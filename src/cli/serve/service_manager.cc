#include "cli/serve/service_manager.h"

#ifdef TENURE_WITH_SYSTEMD
#include <systemd/sd-daemon.h>
#endif

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace tenure::cli {
namespace {

// systemd drops a message of more than 4,096 bytes (NOTIFY_BUFFER_MAX in its sources).
constexpr std::size_t kSummaryBytesMax = 1000;
// The time that a start gets with each report, and that a stop gets beyond its wait for the others.
constexpr absl::Duration kSpareTime = absl::Seconds(10);

std::string ExtendTimeoutBy(absl::Duration time) {
  return absl::StrCat("EXTEND_TIMEOUT_USEC=",
                      absl::ToInt64Microseconds(std::min(time, absl::Hours(24 * 365))), "\n");
}

}  // namespace

bool ServiceManager::Listens() { return std::getenv("NOTIFY_SOCKET") != nullptr; }

absl::Status ServiceManager::CheckBuilt() {
#ifdef TENURE_WITH_SYSTEMD
  return absl::OkStatus();
#else
  return absl::UnimplementedError(
      "this build cannot notify systemd: build it with libsystemd-dev, or give the unit Type=exec "
      "and no WatchdogSec");
#endif
}

ServiceManager::ServiceManager(absl::Duration leave_timeout) : leave_timeout_(leave_timeout) {
#ifdef TENURE_WITH_SYSTEMD
  if (std::uint64_t us = 0; sd_watchdog_enabled(/*unset_environment=*/0, &us) > 0)
    watchdog_timeout_ = absl::Microseconds(us);
#endif
}

std::string ServiceManager::MessageFor(const HealthReport& report) {
  std::string message;
  if (report.phase == monitoring::Phase::kStarting && !sent_ready_)
    message += ExtendTimeoutBy(kSpareTime);
  // READY needs no leader. Otherwise a cluster's first member could never finish its start.
  if (report.phase == monitoring::Phase::kRunning && !std::exchange(sent_ready_, true))
    message += "READY=1\n";
  if (report.phase == monitoring::Phase::kStopping && !std::exchange(sent_stopping_, true))
    absl::StrAppend(&message, "STOPPING=1\n", ExtendTimeoutBy(leave_timeout_ + kSpareTime));
  if (report.live && watchdog_timeout_ != absl::InfiniteDuration()) message += "WATCHDOG=1\n";
  if (std::exchange(sent_summary_, report.summary) != report.summary) {
    // A line break would begin another assignment.
    absl::StrAppend(
        &message, "STATUS=",
        absl::StrReplaceAll(report.summary.substr(0, kSummaryBytesMax), {{"\n", " "}, {"\r", " "}}),
        "\n");
  }
  return message;
}

void ServiceManager::Send([[maybe_unused]] const std::string& message) {
#ifdef TENURE_WITH_SYSTEMD
  if (!message.empty()) sd_notify(/*unset_environment=*/0, message.c_str());
#endif
}

}  // namespace tenure::cli
