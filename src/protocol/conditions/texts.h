// Makes each Condition from its facts. texts.cc and texts_volunteers.cc have their sentences.
//
// `self` is the member that reports, and `peer` is another one. `member` can be either, or
// kInOwnLog.
#ifndef TENURE_PROTOCOL_CONDITIONS_TEXTS_H_
#define TENURE_PROTOCOL_CONDITIONS_TEXTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/condition.h"
#include "tenure/reply.h"

namespace tenure::conditions {

using Text = const std::string&;
using Names = const std::vector<std::string>&;

// For a line of a member's own log, which already begins with its name.
inline constexpr char kInOwnLog[] = "";

// How many voters have kept their data.
struct Loss {
  std::size_t kept = 0;
  std::size_t voters = 0;
  bool had_disk = false;               // a lost voter had one
  std::string last_copy_address = {};  // that of `self`, if its memory has the last copy
};

// What to do about that loss.
struct RecoveryAdvice {
  std::string member;            // it has the newest data, or belongs to `other_cluster`
  ClusterId other_cluster = {};  // may have been recovered from this one
  std::string command = {};      // recovers `member`. Empty: it may still hear a leader
  bool was_removed = false;      // `member` is `self`, and was removed
  std::vector<std::string> silent = {};
};

// Such as "(docs/operate/runbook.md, States differ)".
std::string RunbookReference(ConditionKind kind);

// ---- A member without a cluster

Condition MembersMissing(Text self, Names missing, bool nobody_answers);
Condition ListsDiffer(Text peer, Text self);
Condition CannotPropose(Text self, const absl::Status& why);
Condition ProposalRefused(Text proposer, const absl::Status& why);
Condition OnlyJoins(Text self);
Condition AwaitsOrder(Text self);
Condition NameTaken(Text self);
Condition Probed(Text self, Text prober, const ClusterId& cluster, bool answers);
Condition Rejected(Text self, Text reason_of_peer);
Condition Ignored(Text self, Text address, Names peers, Text add_command);
Condition RemovedWithoutData(Text self, const ClusterId& cluster, Text add_command);

// ---- The member itself

Condition Removed(Text self, Text add_command);
Condition Failed(Text self, const absl::Status& why);
Condition AddressTaken(Text self, Text address);
Condition AppliesLog(Text self, std::uint64_t entries_left);
Condition LoadsSnapshot(Text self, std::uint64_t percent);
Condition StateUnconfirmed(Text self);
Condition StatesDiffer(Text self, Names peers, bool sends_no_state, bool does_not_lead);

// ---- Elections

Condition NoLeader();
Condition NoMajority(Text self, Names down, std::size_t voters);
Condition MayHaveLastCopy(Text self, Text address, Names down, std::size_t voters);
Condition VotersSilent(Names silent, std::size_t voters);
Condition MajorityLost(Text self, const Loss& loss, const RecoveryAdvice& advice);
Condition Abstains(Text self, Text newest, Text recover_command);
Condition GivesNoVote(Text self, absl::Duration wait);
Condition SendersIgnored(Text self, Names quoted_senders);
Condition LeaderChangesOften(std::size_t terms, absl::Duration within);

// ---- Other members

Condition OutOfReach(Text peer, const absl::Status& why);
Condition DoesNotAnswer(Text peer, Text address, const absl::Status& why, bool accepts_connections);
Condition AnswersLate(Text peer);
Condition LinkMissing(Text started, Text peer);
Condition PeerLost(const MemberId& peer, bool is_silent);
Condition PeerAbstains(Text peer, Text address);
Condition PeerNotElectable(Text peer, Text address);
Condition SecondProcess(Text peer);
Condition MembersChanging();

// ---- Other clusters

Condition PeerInLivingCluster(Text peer, const ClusterId& other);
Condition PeerHasOtherData(Text peer, const ClusterId& other, Text self);
Condition RecoveredBeside(Text peer, const ClusterId& other, const ClusterId& own);
Condition SameOrigin(Text peer, const ClusterId& other, const ClusterId& own);
Condition RestoredBeside(Text peer, const ClusterId& other);
Condition PeerWasRestored(Text peer, const ClusterId& other);
Condition HasOtherData(Text peer, const ClusterId& other, const ClusterId& own);
Condition ForeignEndpoint(Text endpoint, const ClusterId& other, const ClusterId& own);

// ---- A restored cluster that has not begun

Condition RestoreAwaitsOtherCluster(Text peer, const ClusterId& other);
Condition RestoreAwaitsWrongPeer(Text peer, const absl::Status& why);
Condition RestoreAwaitsMajority(Names absent);
Condition RestoreAwaitsEmptyPeer(Text peer);
Condition RestoreCannotBegin(const absl::Status& why);
Condition RestoreAboutToServe();

// ---- A leader that grants nothing

Condition GrantsDelayed(absl::Duration wait, bool init_ends_it);
Condition CommitsStalled();
Condition ShortHanded();
Condition LogFull(Text self);

// ---- Limits and disks

Condition LimitUsed(const LimitUse& use);
Condition NoRoomForKeys();
Condition DiskLow(Text member, const StorageStatus& storage, std::uint64_t key_bytes, bool full);
Condition DiskHangs(Text member);
Condition FilesMissing(Text member);

// ---- Programs and settings

Condition ProgramTooOld(Text peer, std::uint32_t active);
Condition UpgradeUnfinished(Names older, std::uint32_t active, std::uint32_t newest);
Condition FloorNeedsUpgrade();
Condition MemoryLow(Text member, std::uint64_t memory_bytes, std::uint64_t key_budget_bytes,
                    std::uint64_t log_bytes);
Condition TtlMaxLow(Text member, absl::Duration own, absl::Duration of_cluster);
Condition RulesDoubtful(Text self, Text fault);
Condition RulesDiffer(Text self, Names peers);
Condition PlainText(Text member, Text address, bool has_tls_files);
Condition TlsFiles(Text member, Text fault);
// `behind` has the remote address of each connection that uses another secret than the first.
Condition SecretChanging(Text member, std::size_t secrets, Names behind);
Condition SecretUncounted(Text member);
Condition OfOwnTransport(Text member, Text warning);

// ---- Replicas under dns://. `name` is NAME:PORT

Condition ReplicasAwaitOrder(Text self);
Condition Volunteers(Text self, const ClusterId& cluster, Text leader_address);
Condition VotersGone(Text self, const ClusterId& cluster);
Condition MajorityGone(Text self, Text address, Names down, std::size_t voters);
Condition TooFewVoters(std::size_t voters, int wanted);
Condition VotersSharePlace(Names voters);
Condition VolunteersUnfit(Names unreached, Names too_old);
Condition CopyTooSlow(absl::Duration copy, absl::Duration shutdown_limit);
Condition NameHasNoAddress(Text name, const absl::Status& why);
Condition ReplicaFails(Text name, Text address, const absl::Status& why);
Condition NameLeadsToNoLeader(Text name, const ClusterId& cluster);
Condition NameLeadsToTwoClusters(Text name, const ClusterId& one, const ClusterId& other);

// ---- Clients

Condition RequestsFail(const absl::Status& why);
Condition MemberLacksLeader(Text member, const Condition& why);
Condition ClientCertificateExpires(Text path, Text fault);

}  // namespace tenure::conditions

#endif  // TENURE_PROTOCOL_CONDITIONS_TEXTS_H_
