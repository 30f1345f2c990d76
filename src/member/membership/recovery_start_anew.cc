// Detects that a majority has lost its data. If no member holds a client's command, stops this
// member so that it restarts without data and forms a new cluster.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "member/bootstrap/servers.h"
#include "member/membership/recovery.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {

bool Recovery::LostVoterHadDisk() const {
  const auto had_disk = [this](const raft::Server& voter) {
    using Medium = raft::Server::Medium;
    if (!core().lost(voter.id)) return false;
    // This log may lack the voter's move to a disk.
    const MemberId successor{voter.id.name, peers().HeardIncarnation(voter.id.name)};
    if (peers().MediumOf(successor) == Medium::kDisk) return true;
    // Before machine version 5, this member's own medium is the best guess.
    return voter.medium == Medium::kUnknown ? host_.durable() : voter.medium == Medium::kDisk;
  };
  return std::ranges::any_of(core().configuration().voters, had_disk) ||
         std::ranges::any_of(core().configuration().voters_outgoing, had_disk);
}

const std::vector<raft::Server>* Recovery::HalfWithoutMajority() const {
  const raft::Configuration& now = core().configuration();
  for (const auto* half : {&now.voters, &now.voters_outgoing}) {
    if (!half->empty() && !core().RestCanDecide(*half)) return half;
  }
  return nullptr;
}

std::optional<Condition> Recovery::MajorityLost() const {
  const std::vector<raft::Server>* const half = HalfWithoutMajority();
  if (half == nullptr) return std::nullopt;
  const auto left = std::ranges::count_if(
      *half, [this](const raft::Server& each) { return !core().lost(each.id); });
  conditions::Loss loss = {static_cast<std::size_t>(left), half->size(), LostVoterHadDisk()};
  if (left == 1 && !host_.durable() && !loss.had_disk && FindName(*half, self().name) != nullptr)
    loss.last_copy_address = host_.address();
  return conditions::MajorityLost(self().name, loss, Advice());
}

std::optional<Condition> Recovery::WhyNeeded() const {
  const bool stuck = has_core() && leader().empty() && !core().abstains() && host_.HoldsCommands();
  return stuck ? MajorityLost() : std::nullopt;
}

// This member may start over if it holds no client's command and knows no leader. Also, its cluster
// must be unable to elect a leader, or must never have sent it a configuration.
bool Recovery::MayStartOver() const {
  if (!leader().empty() || host_.HoldsCommands()) return false;
  return core().configuration().voters.empty() ||
         (!host_.options().existing_cluster && HasLostMajority());
}

// Each question has a new number, so that old answers do not count.
void Recovery::AskWhoHolds() {
  who_holds_ = 0;
  if (!leader().empty() || asking_.has_value()) return;  // a recovery asks its own questions
  const std::uint64_t question = host_.hellos().NewQuestion();
  host_.hellos().AskAll(question, members_.NamesInLog());
  if (MayStartOver()) who_holds_ = question;
}

// If a cluster lost its majority before it held a client's command, its members start over by
// themselves. This member's log may be old, and the members that it counts as lost may have been
// replaced long ago. So it asks all members that it knows of. If none of them holds a client's
// command, starting over is safe. A command that was committed earlier is already gone everywhere.
// A command that is committed later has a quorum without this member.
void Recovery::MaybeStartOver() {
  using What = PeerTable::What;
  if (who_holds_ == 0 || !MayStartOver()) return;
  const bool has_no_configuration = core().configuration().voters.empty();
  const auto nobody_holds = [this](What what) {
    return peers().NobodyHolds(what, who_holds_, members_.NamesInLog());
  };
  if (!nobody_holds(What::kCommands)) return;
  if (has_no_configuration && !nobody_holds(What::kALog))
    return;  // a member that has a log may still lead
  const absl::string_view why =
      has_no_configuration
          ? "the cluster that it joined disappeared before it sent any data: start this member "
            "again"
          : "a majority lost its data while the cluster was still empty: start this member again";
  if (host_.durable()) return life_.EraseAndStop(why);
  life_.FailAndStop(absl::AbortedError(why));
}

}  // namespace tenure::member
