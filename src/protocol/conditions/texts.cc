#include "protocol/conditions/texts.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"

namespace tenure::conditions {
namespace {

using absl::StrCat;
using Kind = ConditionKind;

constexpr char kStopOldCopyFirst[] =
    "Let the platform stop each old copy before it starts the new one, for example by maxSurge 0 "
    "or the order stop-first (docs/operate/deploying.md)";

ConditionDetail Peers(Names names) { return {"peers", absl::StrJoin(names, ",")}; }
ConditionDetail Silent(Names names) { return {"silent", absl::StrJoin(names, ",")}; }
ConditionDetail Cluster(const ClusterId& id) { return {"cluster", id.ToString()}; }
ConditionDetail Code(const absl::Status& why) {
  return {"code", absl::StatusCodeToString(why.code())};
}

std::string Commas(Names names) { return absl::StrJoin(names, ", "); }
std::string Ands(Names names) { return absl::StrJoin(names, " and "); }
std::string Who(Text member) { return member.empty() ? "" : member + " "; }
std::string Whose(Text member) { return member.empty() ? "its " : member + "'s "; }
std::string StatusCommand(Text address) {
  return StrCat("`tenure status --endpoints=", address, "`");
}
std::string WholeSeconds(absl::Duration time) {
  return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1)));
}
std::string Mebibytes(std::uint64_t bytes) {
  return absl::StrFormat("%.1f MiB", static_cast<double>(bytes) / (1 << 20));
}
std::string LedBy(const ClusterId& cluster, Text leader) {
  return StrCat("cluster ", cluster.ToString(), ", which ", leader, " leads");
}

std::string TwoClustersText() {
  return StrCat(
      "both may grant the same locks. Choose one. Note the revision in the status of the other, "
      "stop its members, move their data aside, and start them with --revision-floor=REVISION ",
      RunbookReference(Kind::kOtherCluster));
}

std::string MajorityText(Text self, Names down, std::size_t voters) {
  return StrCat("a leader needs ", voters / 2 + 1, " of ", voters, " voters, and ", self,
                " cannot reach ", Commas(down));
}

std::string AdviceText(Text self, const RecoveryAdvice& advice) {
  if (!advice.other_cluster.empty()) {
    return StrCat(advice.member, " belongs to cluster ", advice.other_cluster.ToString(),
                  ": if that cluster was recovered from this one, ", self, " joins it by itself");
  }
  if (advice.command.empty())
    return StrCat(advice.member,
                  " has the newest data, and may still hear a leader: wait a moment");
  std::string text = StrCat("an operator must choose whose state goes on (", advice.command, ")");
  if (advice.was_removed) {
    absl::StrAppend(&text, "; ", self,
                    " was removed, so a later backup has more. To recover it, the others need a "
                    "--cluster list that names it");
  }
  if (!advice.silent.empty()) {
    absl::StrAppend(&text, "; ", Ands(advice.silent), advice.silent.size() == 1 ? " does" : " do",
                    " not answer: first start every member that you can, and name those that are "
                    "gone for good (--lost=",
                    absl::StrJoin(advice.silent, ","), ")");
  }
  return text;
}

}  // namespace

std::string RunbookReference(ConditionKind kind) {
  return StrCat("(docs/operate/runbook.md, ", RunbookHeading(kind), ")");
}

// ---- A member without a cluster

Condition MembersMissing(Text self, Names missing, bool nobody_answers) {
  // If no other member answers, this member may be a new one that an operator has yet to add.
  return {Kind::kMembersMissing,
          self,
          {Peers(missing)},
          StrCat("waiting for ", Commas(missing), " to start",
                 nobody_answers ? StrCat(", or to let ", self, " in") : "")};
}

Condition ListsDiffer(Text peer, Text self) {
  return {Kind::kListsDiffer,
          peer,
          {},
          StrCat(peer, " was started with another --cluster list than ", self)};
}

Condition CannotPropose(Text self, const absl::Status& why) {
  return {Kind::kCannotForm, self, {}, std::string(why.message())};
}

Condition ProposalRefused(Text proposer, const absl::Status& why) {
  return {Kind::kCannotForm, proposer, {}, StrCat(proposer, "'s proposal ", why.message())};
}

Condition OnlyJoins(Text self) {
  return {Kind::kOnlyJoins,
          self,
          {},
          StrCat(self,
                 " has no data, and forms no new cluster (--existing-cluster): if no member has a "
                 "cluster, check their volumes, or restore a backup")};
}

Condition AwaitsOrder(Text self) {
  return {Kind::kAwaitsOrder,
          self,
          {},
          "no member has data, so they wait for an order to form a cluster. At a first start, run "
          "`tenure init`. Otherwise mount their volumes, or run `tenure init --form` if their "
          "state was in memory. Give no order while another set of these members runs "
          "(docs/operate/deploying.md)"};
}

Condition NameTaken(Text self) {
  return {Kind::kNameTaken,
          self,
          {},
          StrCat("another process has the name ", self, ", and the cluster still uses that one. ",
                 kStopOldCopyFirst)};
}

Condition Probed(Text self, Text prober, const ClusterId& cluster, bool answers) {
  return {Kind::kNotAdmitted,
          self,
          {Cluster(cluster), {answers ? "peers" : "silent", prober}},
          StrCat(prober, " says that ", self, " is a member of cluster ", cluster.ToString(),
                 ", which has to let it in",
                 answers ? ""
                         : StrCat(". It does not answer now: start ", prober,
                                  ". If that cluster is gone for good, restart ", self))};
}

Condition Rejected(Text self, Text reason_of_peer) {
  return {Kind::kNotAdmitted, self, {{"reason", reason_of_peer}}, reason_of_peer};
}

Condition Ignored(Text self, Text address, Names peers, Text add_command) {
  return {
      Kind::kNotAdmitted,
      self,
      {Peers(peers)},
      StrCat(Commas(peers), peers.size() == 1 ? " runs, but does" : " run, but do", " not answer ",
             self, ", which is unknown there, or cannot be reached at ", address,
             " yet. If an older copy of it still runs, stop that one. If it is a new member of a "
             "running cluster, run `",
             add_command, "`")};
}

Condition RemovedWithoutData(Text self, const ClusterId& cluster, Text add_command) {
  return {Kind::kRemoved,
          self,
          {Cluster(cluster)},
          StrCat(self, " was removed from cluster ", cluster.ToString(),
                 ", and forms no other: stop it. To let it return, start it with a --cluster list "
                 "of that cluster's members, and run `",
                 add_command,
                 "` there. Give a separate cluster another secret or CA, or other addresses")};
}

// ---- The member itself

Condition Removed(Text self, Text add_command) {
  return {Kind::kRemoved,
          self,
          {},
          StrCat(self, " was removed from the cluster, and waits until `", add_command,
                 "` lets it return")};
}

Condition Failed(Text self, const absl::Status& why) {
  return {Kind::kFailed, self, {Code(why)}, StrCat(self, " has stopped: ", why.message())};
}

Condition AddressTaken(Text self, Text address) {
  return {Kind::kAddressTaken,
          self,
          {{"address", address}},
          StrCat("the address of ", self, ", ", address,
                 ", leads to another process. A second set of members can form a second cluster, "
                 "which grants the same locks. ",
                 kStopOldCopyFirst)};
}

Condition AppliesLog(Text self, std::uint64_t entries_left) {
  return {Kind::kLoading,
          self,
          {},
          StrCat(self, " applies its log: ", entries_left, " entries are left")};
}

Condition LoadsSnapshot(Text self, std::uint64_t percent) {
  return {Kind::kLoading, self, {}, StrCat(self, " loads its snapshot: ", percent, " %")};
}

Condition StateUnconfirmed(Text self) {
  return {Kind::kStatesDiffer,
          self,
          {},
          StrCat(self, " does not lead until a majority confirms its state ",
                 RunbookReference(Kind::kStatesDiffer))};
}

Condition StatesDiffer(Text self, Names peers, bool sends_no_state, bool does_not_lead) {
  const char* effect = "";
  if (sends_no_state) effect = ", which sends no snapshot or backup while no majority agrees";
  if (does_not_lead) effect = ", which therefore does not lead";
  return {Kind::kStatesDiffer,
          self,
          {Peers(peers)},
          StrCat("the state of ", Ands(peers), " differs from that of ", self, effect,
                 ": ask each member for its status ", RunbookReference(Kind::kStatesDiffer))};
}

// ---- Elections

Condition NoLeader() { return {Kind::kNoLeader, "", {}, "no leader is known"}; }

Condition NoMajority(Text self, Names down, std::size_t voters) {
  return {Kind::kNoMajority,
          "",
          {Silent(down)},
          StrCat(MajorityText(self, down, voters),
                 ": start them, or if they are gone for good, see `tenure member recover --help`")};
}

Condition MayHaveLastCopy(Text self, Text address, Names down, std::size_t voters) {
  return {Kind::kNoMajority,
          "",
          {Silent(down), {"last_copy", self}},
          StrCat(MajorityText(self, down, voters), ". Do not stop ", self,
                 ": it may have the last copy of the state. Start the others, and if they had "
                 "crashed, then run `tenure member recover ",
                 self, " --endpoints=", address, "`")};
}

Condition VotersSilent(Names silent, std::size_t voters) {
  const std::size_t quorum = voters / 2 + 1;
  const bool too_few = voters - silent.size() < quorum;
  const bool one = silent.size() == 1;
  return {too_few ? Kind::kNoMajority : Kind::kUnreachable,
          one && !too_few ? silent.front() : "",
          {Silent(silent)},
          StrCat(Ands(silent), one ? " does not answer" : " do not answer",
                 too_few ? StrCat(", and a leader needs ", quorum, " of ", voters, " members") : "",
                 ": start ", one ? "it" : "them")};
}

Condition MajorityLost(Text self, const Loss& loss, const RecoveryAdvice& advice) {
  Condition lost = {Kind::kRecoveryNeeded};
  if (!advice.other_cluster.empty()) lost.details.push_back(Cluster(advice.other_cluster));
  if (!advice.command.empty()) lost.details.push_back({"recover", advice.member});
  if (!advice.silent.empty()) lost.details.push_back(Silent(advice.silent));
  lost.message = StrCat(
      "only ", loss.kept, " of ", loss.voters, " voters kept what they held, as far as ", self,
      loss.had_disk ? " knows. If the data of the others still exists, restart them with it. It "
                      "may lie beneath a mount. Otherwise what was acknowledged may be gone: "
                    : " knows, so what was acknowledged may be gone: ",
      AdviceText(self, advice));
  if (!loss.last_copy_address.empty()) {
    absl::StrAppend(&lost.message, ". Do not stop ", self, ", at ", loss.last_copy_address,
                    ": it has the last copy of the state");
  }
  return lost;
}

Condition Abstains(Text self, Text newest, Text recover_command) {
  return {
      Kind::kAbstains,
      self,
      {{"recover", newest}},
      StrCat("its cluster was recovered without what ", self, " still holds: ", self,
             " does not join, and gives no vote. To keep the recovered cluster, move the data of ",
             self,
             " aside, and restart it. To keep the old data, stop all members of the recovered "
             "cluster, start them with their data moved aside, and run `",
             recover_command, "`")};
}

Condition GivesNoVote(Text self, absl::Duration wait) {
  return {Kind::kNotElectable,
          self,
          {},
          StrCat(self, " gives no vote for another ", WholeSeconds(wait),
                 ", because it had a longer election timeout before this start: leave it running, "
                 "because a restart begins this wait again")};
}

Condition SendersIgnored(Text self, Names quoted_senders) {
  return {Kind::kSenderIgnored,
          self,
          {},
          StrCat(self, " ignores ", Ands(quoted_senders),
                 ", for whom no member vouches: if that is a member, restart ", self,
                 " with a --cluster list that has it")};
}

Condition LeaderChangesOften(std::size_t terms, absl::Duration within) {
  return {Kind::kLeaderChangesOften,
          "",
          {},
          StrCat("the leader changes often: ", terms, " terms began within ", WholeSeconds(within),
                 ". Check the members' disks, load and links ",
                 RunbookReference(Kind::kLeaderChangesOften))};
}

// ---- Other members

Condition OutOfReach(Text peer, const absl::Status& why) {
  return {
      Kind::kUnreachable, peer, {Code(why)}, StrCat(peer, " cannot be reached: ", why.message())};
}

Condition DoesNotAnswer(Text peer, Text address, const absl::Status& why,
                        bool accepts_connections) {
  std::string advice = StrCat(
      "start it, or if it is gone for good, run `tenure member add NAME=ADDRESS --replace=", peer,
      "`");
  if (why.ok()) return {Kind::kUnreachable, peer, {}, StrCat(peer, " does not answer: ", advice)};
  if (accepts_connections)
    advice = StrCat("it may be in another cluster, see ", StatusCommand(address));
  if (absl::IsPermissionDenied(why)) advice = "correct the secret or the certificates";
  return {Kind::kUnreachable,
          peer,
          {Code(why)},
          StrCat(peer, " does not answer (", why.message(), "): ", advice)};
}

Condition AnswersLate(Text peer) {
  return {Kind::kAnswersLate, peer, {}, StrCat(peer, " answers late: check its link and its load")};
}

Condition LinkMissing(Text started, Text peer) {
  return {Kind::kLinkMissing,
          started,
          {{"peer", peer}},
          StrCat(started, " has just started, and its link with ", peer,
                 " does not work in both directions yet: a DNS cache may have an old address. Stop "
                 "no other member now")};
}

Condition PeerLost(const MemberId& peer, bool is_silent) {
  const std::string incarnation = StrCat(absl::Hex(peer.incarnation, absl::kZeroPad16));
  return {
      Kind::kMemberLost,
      peer.name,
      {{"incarnation", incarnation}},
      StrCat(
          peer.name, " restarted without its memory",
          is_silent
              ? ", and does not answer now: read its log, and start it"
              : StrCat(": its incarnation ", incarnation,
                       " is lost, and the new one votes once it has caught up and replaced it"))};
}

Condition PeerAbstains(Text peer, Text address) {
  return {Kind::kAbstains,
          peer,
          {},
          StrCat(peer, " runs with data that the recovery lacks, and does not join: ",
                 StatusCommand(address), " shows your choices")};
}

Condition PeerNotElectable(Text peer, Text address) {
  return {Kind::kNotElectable,
          peer,
          {},
          StrCat(peer, " could not be elected now: ", StatusCommand(address), " says why")};
}

Condition SecondProcess(Text peer) {
  return {
      Kind::kNameTaken,
      peer,
      {},
      StrCat("another process says that it is ", peer,
             ", which still answers: the other process is ignored; stop it if it keeps running")};
}

Condition MembersChanging() {
  return {Kind::kMembersChanging, "", {}, "a change of members is under way: stop none now"};
}

// ---- Other clusters

Condition PeerInLivingCluster(Text peer, const ClusterId& other) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat(peer, " belongs to cluster ", other.ToString(), ", which has a leader too, so ",
                 TwoClustersText())};
}

Condition PeerHasOtherData(Text peer, const ClusterId& other, Text self) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat(peer, " has the data of another cluster, ", other.ToString(),
                 ": correct the directory of whichever member has the wrong one "
                 "(docs/operate/recovering.md). If ",
                 self, " was left out of that cluster, `tenure member add` lets it in")};
}

Condition RecoveredBeside(Text peer, const ClusterId& other, const ClusterId& own) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat("cluster ", other.ToString(), ", of ", peer, ", was recovered from cluster ",
                 own.ToString(), ", which still has a leader: ", TwoClustersText())};
}

Condition SameOrigin(Text peer, const ClusterId& other, const ClusterId& own) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat(LedBy(other, peer), ", runs at the same time as cluster ", own.ToString(),
                 ", and both have the same origin: ", TwoClustersText())};
}

Condition RestoredBeside(Text peer, const ClusterId& other) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat("it was restored from a backup, but the members of its list belong to ",
                 LedBy(other, peer),
                 ". To use the backup, stop them, and start them with their data moved aside")};
}

Condition PeerWasRestored(Text peer, const ClusterId& other) {
  return {Kind::kOtherCluster,
          peer,
          {Cluster(other)},
          StrCat(peer,
                 " waits in a cluster that was restored from a backup, and serves nobody. To keep "
                 "the present data, stop ",
                 peer,
                 ", and start it with its data moved aside. To use the backup, do that with all "
                 "other members instead")};
}

Condition HasOtherData(Text peer, const ClusterId& other, const ClusterId& own) {
  return {
      Kind::kOtherCluster,
      peer,
      {Cluster(other)},
      StrCat(
          "it holds the data of another cluster, ", own.ToString(),
          ": the members of its list belong to ", LedBy(other, peer),
          ". Check the data directory of every member. If clients have used that cluster, "
          "follow docs/operate/runbook.md (All data is lost). Otherwise give each member its "
          "own data. Move this member's data aside only if you choose to keep the other cluster")};
}

Condition ForeignEndpoint(Text endpoint, const ClusterId& other, const ClusterId& own) {
  return {Kind::kOtherCluster,
          "",
          {Cluster(other), {"address", endpoint}},
          StrCat("the endpoint ", endpoint, " is skipped, because it leads to cluster ",
                 other.ToString(), " and not to ", own.ToString(),
                 ". Other clients may get the same locks there: list the members of one cluster")};
}

// ---- A restored cluster that has not begun

Condition RestoreAwaitsOtherCluster(Text peer, const ClusterId& other) {
  return {
      Kind::kRestoreWaits,
      peer,
      {Cluster(other)},
      StrCat("the restored cluster waits, because ", peer, " belongs to cluster ", other.ToString(),
             ", which has a leader: to use the backup, stop all of that cluster's members, and "
             "only then start them with their data moved aside")};
}

Condition RestoreAwaitsWrongPeer(Text peer, const absl::Status& why) {
  return {Kind::kRestoreWaits,
          peer,
          {Code(why)},
          StrCat("the restored cluster waits, because another process answers for ", peer, " (",
                 why.message(), "): stop it, as it may be of an old cluster that still serves")};
}

Condition RestoreAwaitsMajority(Names absent) {
  return {
      Kind::kRestoreWaits,
      "",
      {Peers(absent)},
      StrCat("the restored cluster serves when a majority of its members has the data",
             absent.empty() ? ""
                            : StrCat(": start ", Ands(absent), " with any old data moved aside"))};
}

Condition RestoreAwaitsEmptyPeer(Text peer) {
  return {Kind::kRestoreWaits,
          peer,
          {},
          StrCat(peer,
                 " still has other data: to use the backup, start it with that data moved aside")};
}

Condition RestoreCannotBegin(const absl::Status& why) {
  return {
      Kind::kRestoreWaits, "", {Code(why)}, StrCat("the restored cluster waits: ", why.message())};
}

Condition RestoreAboutToServe() {
  return {Kind::kRestoreWaits, "", {}, "the restored cluster is about to serve"};
}

// ---- A leader that grants nothing

Condition GrantsDelayed(absl::Duration wait, bool init_ends_it) {
  return {
      Kind::kGrantsDelayed,
      "",
      {},
      StrCat("a new cluster grants nothing for another ", WholeSeconds(wait),
             ", because processes may still hold locks of an earlier one",
             init_ends_it ? ": if there are no such processes, `tenure init` ends this wait" : "")};
}

Condition CommitsStalled() {
  return {Kind::kCommitsStalled,
          "",
          {},
          "the leader has committed nothing for 5 s or more: check the members' disks"};
}

Condition ShortHanded() {
  return {Kind::kShortHanded, "", {}, "clients wait until a lost member is replaced"};
}

Condition LogFull(Text self) {
  return {Kind::kLogFull, self, {}, "the log is nearly full: new commands are refused"};
}

// ---- Limits and disks

Condition LimitUsed(const LimitUse& use) {
  const bool reached = use.used >= use.limit;
  return {reached ? Kind::kLimitReached : Kind::kLimitNear,
          "",
          {{"limit", use.name}},
          StrCat("the limit ", use.name, " is ",
                 reached ? "reached, so the cluster refuses more"
                         : StrCat(use.used * 100 / use.limit, " % used"),
                 " (", use.used, " of ", use.limit, "): raise it with `tenure limit ", use.name,
                 "=N`")};
}

Condition NoRoomForKeys() {
  return {Kind::kDiskFull, "", {}, "the cluster refuses new keys, because its disks have no room"};
}

Condition DiskLow(Text member, const StorageStatus& storage, std::uint64_t key_bytes, bool full) {
  return {full ? Kind::kDiskFull : Kind::kDiskLow,
          member,
          {},
          StrCat(Whose(member), "disk is ", full ? "too full for new keys" : "nearly full", " (",
                 Mebibytes(storage.disk_free_bytes), " free; keys need ", Mebibytes(key_bytes),
                 ", and ", Mebibytes(storage.key_room_bytes),
                 " fit): delete other files on it, or enlarge it")};
}

Condition DiskHangs(Text member) {
  return {
      Kind::kDiskHangs,
      member,
      {},
      StrCat(
          Whose(member),
          "disk has finished no write for 2 s or more, although the member runs: check that disk")};
}

Condition FilesMissing(Text member) {
  return {Kind::kFilesMissing,
          member,
          {},
          StrCat(Whose(member),
                 "data files were deleted or moved, so they would be missing at its next start: "
                 "before you stop it, run `tenure backup FILE` ",
                 RunbookReference(Kind::kFilesMissing))};
}

// ---- Programs and settings

Condition ProgramTooOld(Text peer, std::uint32_t active) {
  return {Kind::kOldProgram,
          peer,
          {},
          StrCat(peer, " runs a program that is too old for machine version ", active,
                 ": start the newer one")};
}

Condition UpgradeUnfinished(Names older, std::uint32_t active, std::uint32_t newest) {
  return {Kind::kOldProgram,
          "",
          {Peers(older)},
          StrCat("machine version ", active, " stays active until the programs of ", Commas(older),
                 " have version ", newest, ", too")};
}

Condition FloorNeedsUpgrade() {
  return {Kind::kOldProgram,
          "",
          {},
          "the revision floor raises tokens only from machine version 5 on: upgrade all members"};
}

Condition MemoryLow(Text member, std::uint64_t memory_bytes, std::uint64_t key_budget_bytes,
                    std::uint64_t log_bytes) {
  const std::uint64_t left_mib = (memory_bytes - std::min(memory_bytes, log_bytes)) >> 20;
  return {
      Kind::kMemoryLow,
      member,
      {{"key_memory_bytes", StrCat(key_budget_bytes)}},
      StrCat(Who(member), "may use ", memory_bytes >> 20, " MiB of memory, too little for ",
             key_budget_bytes == kNoLimit ? "unlimited" : StrCat(key_budget_bytes >> 20, " MiB of"),
             " keys and ", log_bytes >> 20, " MiB of log: give it more, or ",
             left_mib == 0
                 ? "lower --log-bytes-max"
                 : StrCat("lower the budget with `tenure limit key_memory_bytes=N`, to less than ",
                          left_mib, " MiB"))};
}

Condition TtlMaxLow(Text member, absl::Duration own, absl::Duration of_cluster) {
  const std::string longest = absl::FormatDuration(of_cluster);
  return {Kind::kTtlMaxLow,
          member,
          {{"ttl_max", longest}},
          StrCat(Who(member), "has --ttl-max=", absl::FormatDuration(own),
                 ", but the cluster grants leases of ", longest,
                 ". If the cluster loses its data, it may grant a lock that is still held: restart "
                 "this member with --ttl-max=",
                 longest)};
}

Condition RulesDoubtful(Text self, Text fault) {
  return {Kind::kPermissions, self, {}, StrCat(self, ": ", fault)};
}

Condition RulesDiffer(Text self, Names peers) {
  return {Kind::kPermissions,
          self,
          {Peers(peers)},
          StrCat("the permissions of ", Ands(peers), " are not those of ", self,
                 ": give every member the same file")};
}

Condition PlainText(Text member, Text address, bool has_tls_files) {
  return {Kind::kPlainText,
          member,
          {{"address", address}},
          StrCat(Who(member), "speaks plain text on ", address,
                 ", so everybody who reaches it can read and change everything: ",
                 has_tls_files ? "" : "give it --secret-file, and then ",
                 "stop turning --require-tls off")};
}

Condition TlsFiles(Text member, Text fault) {
  return {Kind::kTlsFiles, member, {}, StrCat(Who(member), fault)};
}

Condition SecretChanging(Text member, std::size_t secrets, Names behind) {
  constexpr std::size_t kNamedMax = 5;
  const std::string from = absl::StrJoin(behind | std::views::take(kNamedMax), ", ");
  return {Kind::kSecretChanging,
          member,
          {},
          StrCat(Who(member), "has ", secrets, " secrets, and ", behind.size(),
                 behind.size() == 1 ? " connection uses" : " connections use",
                 " another one than the first",
                 behind.empty() ? ""
                                : StrCat(": copy secret_file to ", from,
                                         behind.size() > kNamedMax ? " and more" : ""))};
}

Condition SecretUncounted(Text member) {
  return {Kind::kSecretChanging,
          member,
          {},
          StrCat(Who(member),
                 "does not count its connections by their secrets: it has only one, or it "
                 "does not answer")};
}

Condition OfOwnTransport(Text member, Text warning) {
  return {Kind::kOther, member, {}, StrCat(Who(member), warning)};
}

// ---- Clients

Condition RequestsFail(const absl::Status& why) {
  return {Kind::kRequestsFail, "", {Code(why)}, std::string(why.message())};
}

Condition MemberLacksLeader(Text member, const Condition& why) {
  return {Kind::kRequestsFail,
          "",
          {{"cause", ConditionName(why.kind)}},
          StrCat(member, " has no leader: ", why.message)};
}

Condition ClientCertificateExpires(Text path, Text fault) {
  return {Kind::kTlsFiles,
          "",
          {{"path", path}},
          StrCat("the client needs a new certificate in '", path, "': ", fault, " ",
                 RunbookReference(Kind::kTlsFiles))};
}

}  // namespace tenure::conditions
