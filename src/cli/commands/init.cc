// `tenure init`: lets members form a cluster, and ends its wait for the holders of an earlier one.
#include <algorithm>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/form_order.h"
#include "cli/commands/replicas.h"
#include "cli/commands/wait_notice.h"
#include "cli/io/print.h"
#include "tenure/coordinator.h"
#include "tenure/loop.h"
#include "tenure/own_backend.h"

namespace tenure::cli {
namespace {

absl::Status Initialize(const InitFlags& flags) {
  const Instant start = ReadMonotonicClocks();
  if (SchemeOf(flags.endpoints) == nullptr) {
    absl::Status formed = OrderToForm(flags.endpoints, flags.timeout, OrderWhen::kAwaited).status();
    if (!formed.ok()) return formed;
  }
  const absl::Duration passed = ReadMonotonicClocks().HolderElapsed(start);
  const absl::Duration left = std::max(flags.timeout - passed, absl::ZeroDuration());
  absl::StatusOr<Coordinator> coordinator =
      ConnectTo(EndpointsOfMembers("init", flags.endpoints, left));
  if (!coordinator.ok()) return coordinator.status();
  const WaitNotice notice(*coordinator, "init", "the cluster to form", left);
  return coordinator->InitCluster(left);
}

int RunForm(const InitFlags& flags) {
  const absl::StatusOr<bool> ordered =
      OrderToForm(flags.endpoints, flags.timeout, OrderWhen::kAlways);
  if (!ordered.ok()) {
    Complain("init", ordered.status().message());
    return ExitStatusFor(ordered.status());
  }
  return ExitStatusFor(
      Print("init", *ordered ? "The members have a cluster now. If it waits for earlier holders, "
                               "and there are none, run `tenure init`.\n"
                             : "The members have a cluster already. Nothing has changed.\n"));
}

}  // namespace

int RunInit(const InitFlags& flags) {
  if (flags.form) return RunForm(flags);
  const absl::Status status = Initialize(flags);
  if (status.ok()) return ExitStatusFor(Print("init", "The cluster grants locks.\n"));
  Complain("init", status.message());
  return ExitStatusFor(status);
}

}  // namespace tenure::cli
