// Turns the state of a backup into the first state of a restored cluster.
#include <algorithm>
#include <string>
#include <utility>

#include "machine/machine_impl.h"

namespace tenure::machine {

absl::Status Machine::PrepareRestored(Revision first_revision, std::int64_t unix_ns,
                                      std::string reason) {
  Core& core = impl_->core;
  if (core.version == 0) return absl::DataLossError("the snapshot has no state");
  if (std::max(first_revision, core.revision) >= kRevisionMax)
    return absl::InvalidArgumentError("no fencing tokens are left below 2^53");
  core.revision = std::max(first_revision, core.revision);
  core.grants_from_ns = kGrantsAwaitStart;
  core.hash.Add(core.revision);
  core.hash.AddSigned(core.grants_from_ns);
  // An older program does not know awaits_start(). This keeps it out of the cluster.
  RaiseVersion(kHistoryVersion);
  core.recorder.log().SetWallClock(unix_ns, core.now_ns);
  RecordEvent(HistoryEvent::kRecovered, std::move(reason));
  if (core.version >= kSuccessionTimesVersion) core.restored_unix_ms = unix_ns / 1'000'000;

  // At version 3, StartRecovered() does this for prefixes alone.
  impl_->locks.ForgetChanges(/*only_prefixes=*/false);

  // The sessions lack their keys. If they stayed, their clients would get kWrongKey, and not
  // kSessionEnded.
  impl_->sessions.EndAll();
  do {
    Apply(core.now_ns, {});
  } while (impl_->sessions.FirstDead() != nullptr);
  impl_->sessions.EraseAll();
  return absl::OkStatus();
}

bool Machine::awaits_start() const { return impl_->core.grants_from_ns == kGrantsAwaitStart; }

}  // namespace tenure::machine
