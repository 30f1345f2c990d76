// When a majority is permanently lost, an operator chooses one of the remaining members. That
// member's data begins a new cluster. The old cluster may have acknowledged commands that this data
// lacks. So all leases end, and the new cluster grants nothing until any lease of an unknown holder
// has expired.
#include "member/membership/recovery.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/require.h"
#include "machine/codec.h"
#include "member/bootstrap/genesis.h"

namespace tenure::member {
namespace {

// For this long after a recovery, another request to recover may be just a retry.
constexpr absl::Duration kRetryWindow = absl::Minutes(2);
// After a recent recovery, a new request waits this many heartbeat intervals for a leader first.
constexpr int kLeaderWaitHeartbeats = 30;
constexpr std::size_t kRecoveriesMax = 64;

}  // namespace

bool Recovery::Abstains(const MemberId& id) const {
  if (id == self()) return core().abstains();
  return peers().HeardIncarnation(id.name) == id.incarnation && peers().Abstains(id.name, Now());
}

// Returns the other voters that are not known to be lost, if the remaining voters may still be able
// to commit. Returns nothing if too few remain for that.
std::vector<std::string> Recovery::MayStillDecide(const std::vector<std::string>& lost) const {
  const raft::Configuration& now = core().configuration();
  for (const auto* half : {&now.voters, &now.voters_outgoing}) {
    std::size_t kept = 0;  // voters that no newer incarnation has reported lost
    std::size_t left = 0;  // those of `kept` that vote, and that --lost does not name
    bool here = false;
    for (const raft::Server& server : *half) {
      if (core().lost(server.id)) continue;
      ++kept;
      here |= server.id == self();
      if (!std::ranges::contains(lost, server.id.name) && !Abstains(server.id)) ++left;
    }
    const std::size_t quorum = half->size() / 2 + 1;
    const bool together = !here && left == kept && core().RestCanDecide(*half);
    if (half->empty() || left >= quorum || together) continue;
    return {};  // too few remain; a joint configuration needs both its old and new voters
  }
  std::vector<std::string> others;
  for (const raft::Server& server : now.voters) {
    if (server.id.name != self().name && !core().lost(server.id) && !Abstains(server.id))
      others.push_back(server.id.name);
  }
  return others;
}

std::string Recovery::WhyNotRecover(const ChangeMembers& change) const {
  if (!has_core() || core().configuration().voters.empty()) {
    return absl::StrCat(self().name,
                        " has nothing to recover from: choose a member that kept its "
                        "data (`tenure status` names one)");
  }
  if (!leader().empty()) {
    return absl::StrCat(leader().name,
                        " leads, so nothing has to be recovered: a member that lost its data "
                        "returns when it is started, and `tenure member add "
                        "--replace` takes another one for a member that is gone");
  }
  if (std::ranges::contains(change.lost, self().name)) {
    return absl::StrCat(self().name,
                        " is the member to recover from, so it cannot be named in --lost");
  }
  if (const std::vector<std::string> others = MayStillDecide(change.lost); !others.empty()) {
    return absl::StrCat("a majority may still be there: start ", absl::StrJoin(others, " and "),
                        " again, or name the members whose data is gone for good (--lost=",
                        absl::StrJoin(others, ","), ")");
  }
  return "";
}

// Whether this member has finished a recovery already. An operator, or a client that got no answer,
// may repeat the request.
bool Recovery::AlreadyRecovered() const {
  if (!recovered_at_.has_value()) return false;
  const raft::Configuration& now = core().configuration();
  return !leader().empty() || (now.voters.size() == 1 && !now.joint());
}

// Soon after a recovery, a retry may arrive during an election. But the majority may also be lost
// again. So Admit() waits kLeaderWaitHeartbeats for a leader before it recovers again.
bool Recovery::RecoveredRecently() const {
  return recovered_at_.has_value() &&
         Now().HolderElapsedNs(*recovered_at_) < absl::ToInt64Nanoseconds(kRetryWindow);
}

void Recovery::Admit(const RequestRef& request, ChangeMembers change) {
  PendingChange pending{request, std::move(change), Now()};
  if (pending.change.name != self().name) {
    changes_.Fail(pending,
                  absl::StrCat("this is ", self().name, ": ask ", pending.change.name, " itself"));
    return;
  }
  if (asking_.has_value()) {
    if (asking_->changes.size() < kRecoveriesMax) {
      asking_->changes.push_back(std::move(pending));
    } else {
      responder_.Refuse(pending.asked, Busy::kOtherLimit, "too many requests to recover at once");
    }
    return;
  }
  if (AlreadyRecovered()) return AnswerRecovered(std::move(pending));
  if (std::string why = WhyNotRecover(pending.change); !why.empty()) {
    changes_.Fail(pending, std::move(why));
    return;
  }
  asking_.emplace();
  asking_->changes.push_back(std::move(pending));
  asking_->since = asking_->ask_at =
      Now() + (RecoveredRecently() ? kLeaderWaitHeartbeats : 0) * heartbeat();
  if (!asking_->since.Reached(CallersHeardAt()))
    asking_->since = asking_->ask_at = CallersHeardAt();
  Advance();
}

void Recovery::AnswerRecovered(PendingChange change) {
  if (!leader().empty() && !leading()) {
    changes_.Done(change);
    return;
  }
  changes_.Add(std::move(change));
}

absl::Status Recovery::Recover(std::vector<raft::Ancestor> ancestors, bool assert_new) {
  Require(leader().empty(), "a cluster with a leader is not recovered");
  Require(!ancestors.empty() && ancestors.back().cluster == host_.cluster(),
          "a recovered cluster names the one that it replaces");
  // The machine adds its own limits and revision when it applies this entry. A member that has just
  // started has not applied its log yet.
  absl::StatusOr<machine::Genesis> genesis =
      GenesisOfSuccessor(host_.options(), assert_new, host_.WallClock());
  if (!genesis.ok()) return genesis.status();

  raft::Recover recover;
  recover.line = std::move(ancestors);
  recover.term = FirstTerm(genesis->first_revision, core().term());
  const ClusterId earlier = host_.cluster();
  recover.cluster = life_.BeginRecoveredCluster();
  recover.payload = std::make_shared<const std::string>(machine::EncodeGenesis(*genesis));
  const raft::Server* const known = core().configuration().Find(self());
  recover.address = known != nullptr ? known->address : host_.address();
  Log(LogLevel::kWarning,
      absl::StrCat("an operator recovers cluster ", earlier.ToString(),
                   ": this member's data begins cluster ", recover.cluster.ToString()),
      {{"event", "recovered"}, {"cluster", recover.cluster.ToString()}});
  recovered_at_ = Now();
  members_.removal().LeaveCluster();
  left_.clear();
  host_.Step(std::move(recover));
  // Sets the configuration before its commit, because probed members learn the ancestors from it.
  members_.directory().SetConfiguration(
      std::make_shared<const raft::Configuration>(core().configuration()));
  members_.UpdatePeers();
  return absl::OkStatus();
}

}  // namespace tenure::member
