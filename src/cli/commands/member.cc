// `tenure member`: lists, adds, removes, promotes and recovers members, and transfers Raft
// leadership.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/backoff.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/replicas.h"
#include "cli/commands/status.h"
#include "cli/commands/wait_notice.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "tenure/coordinator.h"

namespace tenure::cli {
namespace {

constexpr absl::Duration kStatusTimeout = absl::Seconds(2);

// Removing an absent member is no error, because the call may be repeated. But the name may be
// mistyped, so this prints a note.
void NoteIfAbsent(const std::string& name, const MemberFlags& flags) {
  const absl::StatusOr<ClusterStatus> status =
      AskStatus(flags.endpoints, std::min(flags.timeout, kStatusTimeout));
  if (!status.ok() || status->leader.empty()) return;
  std::vector<std::string> names;
  for (const MemberStatus& member : status->members) names.push_back(member.id.name);
  if (std::ranges::contains(names, name)) return;
  Complain("member", absl::StrCat("no member is named ", name,
                                  ", so there is nothing to remove; the members are ",
                                  absl::StrJoin(names, ", ")));
}

// Runs `member recover`. The request must go to the named member itself, which may be missing from
// --endpoints. So this first looks up its address in the cluster's status.
absl::StatusOr<ClusterStatus> Recover(const MemberFlags& flags) {
  std::string address;
  const absl::StatusOr<ClusterStatus> status =
      AskStatus(flags.endpoints, std::min(flags.timeout, kStatusTimeout));
  if (status.ok()) {
    std::vector<std::string> names;
    for (const MemberStatus& member : status->members) {
      if (member.id.name == flags.name) address = member.address;
      names.push_back(member.id.name);
    }
    if (address.empty() && status->answered_by.name == flags.name) {
      return absl::InvalidArgumentError(absl::StrCat(
          flags.name, " was removed, so recover one of ", absl::StrJoin(names, ", "),
          ". Only if none of them has data: start them with a --cluster list that names it, "
          "and run this command again without --lost"));
    }
    if (address.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "no member is named ", flags.name, "; the members are ", absl::StrJoin(names, ", "),
          ". If it was added later, give only its address in --endpoints"));
    }
  }
  if (address.empty()) address = flags.endpoints;
  absl::StatusOr<Coordinator> coordinator = ConnectTo(address);
  if (!coordinator.ok()) return coordinator.status();
  return coordinator->RecoverMember(
      flags.name, {.lost = flags.lost, .assert_new = flags.assert_new, .timeout = flags.timeout});
}

// Builds the error message for a failed `member add`. The leader reports only a timeout, so this
// checks whether the new member answers at its address.
std::string WhyNotAdded(const MemberFlags& flags, const absl::Status& status) {
  const std::string start = "with a --cluster list that names it and the other members";
  if (absl::IsDeadlineExceeded(status) && !AskStatus(flags.address, kStatusTimeout).ok()) {
    return absl::StrCat(flags.name, " does not answer at ", flags.address, ": start it there, ",
                        start, ", and add it again (", status.message(), ")");
  }
  return absl::StrCat(status.message(), "; ", flags.name, " has to run at ", flags.address, ", ",
                      start);
}

// The leader gives a hand-over up after an election timeout, because clients wait meanwhile. So the
// pauses between the tries grow.
absl::StatusOr<ClusterStatus> Transfer(Coordinator& coordinator, const MemberFlags& flags) {
  const Instant start = ReadMonotonicClocks();
  const auto left = [&] { return flags.timeout - ReadMonotonicClocks().HolderElapsed(start); };
  absl::StatusOr<ClusterStatus> status = coordinator.TransferLeadership(flags.name, flags.timeout);
  Backoff backoff(absl::Milliseconds(250), absl::Seconds(2), start.boottime_ns());
  while (absl::IsResourceExhausted(status.status())) {
    const absl::Duration pause = backoff.Next();
    if (left() <= pause + absl::Seconds(1)) break;
    absl::SleepFor(pause);
    status = coordinator.TransferLeadership(flags.name, left());
  }
  return status;
}

absl::StatusOr<ClusterStatus> Execute(Coordinator& coordinator, const MemberFlags& flags) {
  switch (flags.what) {
    case MemberFlags::What::kList:
      break;
    case MemberFlags::What::kAdd:
      if (flags.replaced.empty())
        return coordinator.AddMember(flags.name, flags.address, flags.timeout);
      NoteIfAbsent(flags.replaced, flags);
      return coordinator.ReplaceMember(flags.replaced, flags.name, flags.address, flags.timeout);
    case MemberFlags::What::kRemove:
      NoteIfAbsent(flags.name, flags);
      return coordinator.RemoveMember(flags.name, flags.timeout);
    case MemberFlags::What::kPromote:
      return coordinator.PromoteMember(flags.name, flags.timeout);
    case MemberFlags::What::kTransfer:
      return Transfer(coordinator, flags);
    case MemberFlags::What::kRecover:
      return Recover(flags);
  }
  return AskStatus(flags.endpoints, flags.timeout);
}

}  // namespace

int RunMember(const MemberFlags& flags) {
  if (const absl::Status has = CheckHasMembers(flags.endpoints, "members"); !has.ok()) {
    Complain("member", has.message());
    return kExitUsage;
  }
  absl::StatusOr<Coordinator> coordinator = ConnectTo(
      EndpointsOfMembers("member", flags.endpoints, std::min(flags.timeout, kStatusTimeout)));
  if (!coordinator.ok()) {
    Complain("member", coordinator.status().message());
    return ExitStatusFor(coordinator.status());
  }
  std::optional<WaitNotice> notice(
      std::in_place, *coordinator, "member",
      flags.what == MemberFlags::What::kAdd ? flags.name + " to catch up" : "the cluster's answer",
      flags.timeout);
  const absl::StatusOr<ClusterStatus> status = Execute(*coordinator, flags);
  notice.reset();
  if (!status.ok()) {
    const bool usage =
        absl::IsInvalidArgument(status.status()) || absl::IsPermissionDenied(status.status());
    Complain("member", flags.what == MemberFlags::What::kAdd && !usage
                           ? WhyNotAdded(flags, status.status())
                           : std::string(status.status().message()));
    return usage ? kExitUsage : kExitUnavailable;
  }
  const std::string text = flags.json ? StatusJson(*status) + "\n" : MemberTable(*status);
  return ExitStatusFor(Print("member", text));
}

}  // namespace tenure::cli
