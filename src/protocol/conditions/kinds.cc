#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "tenure/condition.h"

namespace tenure {
namespace {

struct KindNames {
  ConditionKind kind;
  const char* name;
  const char* runbook_heading;
};

constexpr KindNames kKindNames[] = {
    {ConditionKind::kOther, "other", ""},
    {ConditionKind::kMembersMissing, "members_missing", "There is no leader"},
    {ConditionKind::kListsDiffer, "lists_differ", "There is no leader"},
    {ConditionKind::kCannotForm, "cannot_form", "There is no leader"},
    {ConditionKind::kOnlyJoins, "only_joins", "There is no leader"},
    {ConditionKind::kNotAdmitted, "not_admitted", "A member is down"},
    {ConditionKind::kRemoved, "removed", "A member fails or hangs"},
    {ConditionKind::kFailed, "failed", "A member fails or hangs"},
    {ConditionKind::kLoading, "loading", ""},
    {ConditionKind::kNoLeader, "no_leader", "There is no leader"},
    {ConditionKind::kNoMajority, "no_majority", "There is no leader"},
    {ConditionKind::kRecoveryNeeded, "recovery_needed", "There is no leader"},
    {ConditionKind::kAbstains, "abstains", "There is no leader"},
    {ConditionKind::kNotElectable, "not_electable", "There is no leader"},
    {ConditionKind::kSenderIgnored, "sender_ignored", "There is no leader"},
    {ConditionKind::kLeaderChangesOften, "leader_changes_often", "The cluster is slow"},
    {ConditionKind::kUnreachable, "unreachable", "A member is down"},
    {ConditionKind::kAnswersLate, "answers_late", "The cluster is slow"},
    {ConditionKind::kMemberLost, "member_lost", "A member is down"},
    {ConditionKind::kNameTaken, "name_taken", "A deployment hangs"},
    {ConditionKind::kMembersChanging, "members_changing", ""},
    {ConditionKind::kOtherCluster, "other_cluster", "Two clusters serve"},
    {ConditionKind::kStatesDiffer, "states_differ", "States differ"},
    {ConditionKind::kGrantsDelayed, "grants_delayed", "The leader grants nothing"},
    {ConditionKind::kRestoreWaits, "restore_waits", "The leader grants nothing"},
    {ConditionKind::kCommitsStalled, "commits_stalled", "The leader grants nothing"},
    {ConditionKind::kShortHanded, "short_handed", "The leader grants nothing"},
    {ConditionKind::kLogFull, "log_full", "Requests are refused"},
    {ConditionKind::kLimitNear, "limit_near", "Requests are refused"},
    {ConditionKind::kLimitReached, "limit_reached", "Requests are refused"},
    {ConditionKind::kDiskLow, "disk_low", "A disk is nearly full"},
    {ConditionKind::kDiskFull, "disk_full", "A disk is nearly full"},
    {ConditionKind::kDiskHangs, "disk_hangs", "The cluster is slow"},
    {ConditionKind::kFilesMissing, "files_missing", "Files are missing"},
    {ConditionKind::kOldProgram, "old_program", ""},
    {ConditionKind::kMemoryLow, "memory_low", ""},
    {ConditionKind::kTtlMaxLow, "ttl_max_low", ""},
    {ConditionKind::kPermissions, "permissions", ""},
    {ConditionKind::kPlainText, "plain_text", ""},
    {ConditionKind::kTlsFiles, "tls_files", "A certificate expires"},
    {ConditionKind::kRequestsFail, "requests_fail", "There is no leader"},
    {ConditionKind::kAwaitsOrder, "awaits_order", "A deployment hangs"},
    {ConditionKind::kAddressTaken, "address_taken", "A deployment hangs"},
    {ConditionKind::kLinkMissing, "link_missing", "A deployment hangs"},
    {ConditionKind::kSecretChanging, "secret_changing", ""},
    {ConditionKind::kVolunteers, "volunteers", ""},
    {ConditionKind::kVotersGone, "voters_gone", "The voters are gone"},
    {ConditionKind::kTooFewVoters, "too_few_voters", ""},
    {ConditionKind::kVotersSharePlace, "voters_share_place", ""},
    {ConditionKind::kCopyTooSlow, "copy_too_slow", "A copy takes too long"},
};
static_assert(std::size(kKindNames) == std::to_underlying(kLastConditionKind) + 1);

const KindNames& NamesOfKind(ConditionKind kind) {
  const auto* const found = std::ranges::find(kKindNames, kind, &KindNames::kind);
  return found == std::end(kKindNames) ? kKindNames[0] : *found;
}

}  // namespace

const char* ConditionName(ConditionKind kind) { return NamesOfKind(kind).name; }
const char* RunbookHeading(ConditionKind kind) { return NamesOfKind(kind).runbook_heading; }

}  // namespace tenure
