#include "member/membership/restored_start.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "machine/codec.h"
#include "member/bootstrap/genesis.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

bool MajorityVotes(const raft::Configuration& configuration) {
  return configuration.voters.size() > configuration.learners.size();
}

absl::StatusOr<machine::Genesis> GenesisOfRestored(Host& host) {
  const MemberOptions& options = host.options();
  // A leader that has just started may have no Hello of another voter yet.
  const std::vector<raft::Server>& voters = host.core()->configuration().voters;
  const bool all_new =
      host.bootstrap().AllAssertNew() &&
      std::all_of(voters.begin(), voters.end(), [&host](const raft::Server& voter) {
        return voter.id == host.self() || host.bootstrap().HeardIncarnation(voter.id.name) != 0;
      });
  return MakeGenesis({options.ttl_max, options.clock_drift_max, all_new, options.revision_floor},
                     host.WallClock());
}

}  // namespace

raft::Configuration RestoredConfiguration(const MemberId& self, absl::Span<const Peer> members) {
  raft::Configuration configuration;
  for (const Peer& peer : members) {
    const bool restored = peer.name == self.name;
    raft::Server& server =
        (restored ? configuration.voters : configuration.learners).emplace_back();
    server.id.name = peer.name;
    server.id.incarnation = restored ? self.incarnation : kNotJoined;
    server.address = peer.address;
  }
  return configuration;
}

bool IsRestoredAndAlone(const raft::Configuration& configuration) {
  return configuration.voters.size() == 1 &&
         std::any_of(configuration.learners.begin(), configuration.learners.end(),
                     [](const raft::Server& each) { return each.id.incarnation == kNotJoined; });
}

std::string WhyRestoredWaits(Host& host) {
  const raft::Configuration& configuration = host.core()->configuration();
  if (MajorityVotes(configuration)) {
    const absl::Status can_begin = GenesisOfRestored(host).status();
    return can_begin.ok() ? "the restored cluster is about to serve"
                          : absl::StrCat("the restored cluster waits: ", can_begin.message());
  }
  std::vector<std::string> absent;
  for (const raft::Server& learner : configuration.learners) {
    if (learner.id.incarnation == kNotJoined) absent.push_back(learner.id.name);
  }
  return absl::StrCat(
      "the restored cluster serves when a majority of its members has the data",
      absent.empty() ? ""
                     : absl::StrCat(": start ", absl::StrJoin(absent, " and "), " without data"));
}

void RestoredStart::ProposeIfReady(std::int64_t stamp_ns) {
  // MayConfigure() is false from this proposal until its entry is applied.
  if (!members_.MayConfigure()) return;
  const absl::StatusOr<machine::Genesis> genesis = GenesisOfRestored(host_);
  if (genesis.ok() && MajorityVotes(core().configuration())) {
    Log(LogLevel::kInfo, "begins the restored cluster", {{"event", "restore_begun"}});
    host_.Step(raft::Propose{std::make_shared<const std::string>(machine::EncodeGenesis(*genesis)),
                             stamp_ns, raft::EntryKind::kConfiguration});
    return;
  }
  // The message about a wrong clock changes all the time, so it is logged without that time.
  const std::string why = MajorityVotes(core().configuration())
                              ? "the restored cluster waits: set this machine's wall clock"
                              : WhyRestoredWaits(host_);
  if (std::exchange(logged_, why) != why)
    Log(LogLevel::kWarning, why, {{"event", "restore_waits"}});
}

}  // namespace tenure::member
