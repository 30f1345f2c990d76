// The names and descriptions of a member's metrics. docs/reference/metrics.md is generated from
// them.
#ifndef TENURE_MEMBER_METRICS_CATALOG_H_
#define TENURE_MEMBER_METRICS_CATALOG_H_

#include "base/tallies.h"
#include "tenure/metrics.h"

namespace tenure::member::metric {

using enum MetricInfo::Type;

inline constexpr MetricInfo kUpdates = {
    kCounter, "tenure_updates_total",
    "How often the member has updated its metrics. It stops rising if the member hangs."};
inline constexpr MetricInfo kLeaderChanges = {kCounter, "tenure_leader_changes_total",
                                              "The elected leaders that the member has seen."};
inline constexpr MetricInfo kSnapshotsTaken = {
    kCounter, "tenure_snapshots_taken_total",
    "The snapshots that the member has taken of its state."};
inline constexpr MetricInfo kSnapshotsInstalled = {
    kCounter, "tenure_snapshots_installed_total",
    "The snapshots that the member has received from a leader."};
inline constexpr MetricInfo kEarlyAnswers = {
    kCounter, "tenure_early_answers_total",
    "The replies and events that the member's own process got from it before the leader's."};
inline constexpr MetricInfo kRequestsRefused = {
    kCounter, "tenure_requests_refused_total",
    "The requests that the member did not pass to the state machine."};
inline constexpr MetricInfo kCommands = {
    kCounter, "tenure_commands_total",
    "The commands that the cluster has run, including renewals and repeats."};
inline constexpr MetricInfo kCommandsRefused = {kCounter, "tenure_commands_refused_total",
                                                "The commands that the state machine has refused."};
inline constexpr MetricInfo kGrantsLost = {
    kCounter, "tenure_grants_lost_total",
    "The locks, leaderships and attempts that their holders have lost."};
inline constexpr MetricInfo kSessionsEnded = {kCounter, "tenure_sessions_ended_total",
                                              "The sessions that have ended."};
inline constexpr MetricInfo kOperationsReplayed = {
    kCounter, "tenure_operations_replayed_total",
    "The requests to begin an operation that got a stored outcome."};
inline constexpr MetricInfo kOperationsRefused = {
    kCounter, "tenure_operations_refused_total",
    "The requests to begin an operation that were refused."};

inline constexpr MetricInfo kCommit = {kHistogram, "tenure_commit_seconds",
                                       "The time from the proposal of an entry to its commit.",
                                       kLatencyBounds};
inline constexpr MetricInfo kSync = {kHistogram, "tenure_sync_seconds",
                                     "The time from the start of a write until it is on the disk.",
                                     kLatencyBounds};
inline constexpr MetricInfo kApply = {kHistogram, "tenure_apply_seconds",
                                      "The time to apply a batch of committed entries.",
                                      kLatencyBounds};
inline constexpr MetricInfo kWait = {kHistogram, "tenure_wait_seconds",
                                     "The time that a granted request spent in a queue, or 0.",
                                     kWaitAndHoldBounds};
inline constexpr MetricInfo kHold = {kHistogram, "tenure_hold_seconds",
                                     "The time from a grant to its release or loss.",
                                     kWaitAndHoldBounds};
inline constexpr MetricInfo kLeaseLeft = {kHistogram, "tenure_lease_left_ratio",
                                          "The part of a session's TTL that was left when a "
                                          "renewal reached the cluster. About 0.66 is normal.",
                                          kLeaseLeftBounds};

inline constexpr MetricInfo kBuildInfo = {
    kGauge, "tenure_build_info", "Always 1. The label has the version of the member's program."};
inline constexpr MetricInfo kClusterInfo = {
    kGauge, "tenure_cluster_info", "Always 1. The label has the id of the member's cluster."};
inline constexpr MetricInfo kMachineVersion = {kGauge, "tenure_machine_version",
                                               "The machine version in force."};
inline constexpr MetricInfo kFailed = {
    kGauge, "tenure_failed",
    "1 if the member has stopped by itself, for example because its storage failed."};
inline constexpr MetricInfo kReady = {
    kGauge, "tenure_ready", "1 if the member knows no reason why a lock could not be granted now."};
inline constexpr MetricInfo kHasLeader = {
    kGauge, "tenure_has_leader", "1 if the member knows a leader, and has loaded its state."};
inline constexpr MetricInfo kIsLeader = {kGauge, "tenure_is_leader", "1 if the member leads."};
inline constexpr MetricInfo kTerm = {kGauge, "tenure_term", "The member's Raft term."};
inline constexpr MetricInfo kMembers = {kGauge, "tenure_members",
                                        "The members of the cluster, by role."};
inline constexpr MetricInfo kVotersWanted = {
    kGauge, "tenure_voters_wanted", "Leader only, under dns://: the voters that it tries to keep."};
inline constexpr MetricInfo kVolunteers = {
    kGauge, "tenure_volunteers",
    "Leader only, under dns://: the replicas that could still become voters."};
inline constexpr MetricInfo kCopyTooSlow = {
    kGauge, "tenure_copy_too_slow",
    "Leader only, under dns://: 1 if a copy of the state would take over half of a shutdown."};
inline constexpr MetricInfo kVoterInfo = {
    kGauge, "tenure_voter_info",
    "Leader only, under dns://: always 1. The labels have a voter and its place."};
inline constexpr MetricInfo kMayStopOne = {
    kGauge, "tenure_may_stop_one",
    "Leader only: 1 if the cluster keeps its majority when one more member stops."};
inline constexpr MetricInfo kStateMismatches = {
    kGauge, "tenure_state_mismatches",
    "Members whose state differs from this one's after the same entry."};
inline constexpr MetricInfo kPeerUp = {kGauge, "tenure_peer_up",
                                       "Leader only: 1 if that member responds."};
inline constexpr MetricInfo kPeerLag = {
    kGauge, "tenure_peer_lag_entries",
    "Leader only: the entries that the peer has not acknowledged."};
inline constexpr MetricInfo kCommitIndex = {
    kGauge, "tenure_commit_index", "The last entry that the member knows to be committed."};
inline constexpr MetricInfo kAppliedIndex = {kGauge, "tenure_applied_index",
                                             "The last entry that the member has applied."};
inline constexpr MetricInfo kLogBytes = {kGauge, "tenure_log_bytes",
                                         "The size of the member's log."};
inline constexpr MetricInfo kLogMaxBytes = {kGauge, "tenure_log_max_bytes",
                                            "The size at which the log is full."};
inline constexpr MetricInfo kSnapshotBytes = {kGauge, "tenure_snapshot_bytes",
                                              "The size of the member's latest snapshot."};
inline constexpr MetricInfo kSyncsPending = {kGauge, "tenure_syncs_pending",
                                             "The writes that the disk has not finished."};
inline constexpr MetricInfo kSyncAge = {
    kGauge, "tenure_sync_pending_seconds",
    "The age of the oldest write that the disk has not finished."};
inline constexpr MetricInfo kDurable = {
    kGauge, "tenure_durable", "1 if the member keeps its data on a disk, 0 if only in memory."};
inline constexpr MetricInfo kDiskBytes = {kGauge, "tenure_disk_bytes",
                                          "The size of the member's disk."};
inline constexpr MetricInfo kDiskFree = {kGauge, "tenure_disk_free_bytes",
                                         "The free space on the member's disk."};
inline constexpr MetricInfo kDiskKeyRoom = {
    kGauge, "tenure_disk_key_room_bytes",
    "The most bytes of idempotency keys that fit on the member's disk."};
inline constexpr MetricInfo kDiskLow = {kGauge, "tenure_disk_low",
                                        "1 if the member's disk is nearly full."};
inline constexpr MetricInfo kFilesMissing = {
    kGauge, "tenure_files_missing",
    "1 if the member's data files were deleted or moved while it ran."};
inline constexpr MetricInfo kNoRoom = {
    kGauge, "tenure_no_room_for_keys",
    "1 if the cluster refuses new idempotency keys, because its disks have no room."};
inline constexpr MetricInfo kConnections = {kGauge, "tenure_connections",
                                            "The clients that are connected to the member."};
inline constexpr MetricInfo kRequestsPending = {
    kGauge, "tenure_requests_pending", "The requests that are queued or wait for their commit."};
inline constexpr MetricInfo kRequestsPendingMax = {
    kGauge, "tenure_requests_pending_max",
    "The number of pending requests at which the member refuses all others."};
inline constexpr MetricInfo kSessions = {kGauge, "tenure_sessions", "The cluster's sessions."};
inline constexpr MetricInfo kObjects = {
    kGauge, "tenure_objects",
    "The cluster's locks in use, its elections, and its idempotency keys."};
inline constexpr MetricInfo kWaiters = {
    kGauge, "tenure_waiters", "The requests in the queues of all locks, elections and keys."};
inline constexpr MetricInfo kLimitUsed = {kGauge, "tenure_limit_used",
                                          "How much of a limit of the cluster is in use."};
inline constexpr MetricInfo kLimitMax = {kGauge, "tenure_limit_max",
                                         "A limit of the cluster, or +Inf for none."};
inline constexpr MetricInfo kQuotaUsed = {kGauge, "tenure_quota_used",
                                          "How much of a quota is in use."};
inline constexpr MetricInfo kQuotaMax = {kGauge, "tenure_quota_max",
                                         "A quota of a client or of a prefix."};
inline constexpr MetricInfo kCertificateExpiry = {
    kGauge, "tenure_certificate_expiry_timestamp_seconds",
    "When the first certificate of a TLS file expires, in Unix time."};

// The gauges that each update sets, and those that take longer to read.
inline constexpr const MetricInfo* kQuickGauges[] = {
    &kBuildInfo,       &kClusterInfo,        &kMachineVersion, &kFailed,
    &kReady,           &kHasLeader,          &kIsLeader,       &kTerm,
    &kMembers,         &kVotersWanted,       &kVolunteers,     &kCopyTooSlow,
    &kVoterInfo,       &kMayStopOne,         &kPeerUp,         &kPeerLag,
    &kCommitIndex,     &kAppliedIndex,       &kLogBytes,       &kLogMaxBytes,
    &kSnapshotBytes,   &kSyncsPending,       &kSyncAge,        &kConnections,
    &kRequestsPending, &kRequestsPendingMax, &kSessions,       &kObjects,
    &kWaiters,         &kLimitUsed,          &kLimitMax,       &kDurable,
    &kDiskBytes,       &kDiskFree,           &kDiskKeyRoom,    &kDiskLow,
    &kNoRoom,          &kStateMismatches,    &kFilesMissing};
inline constexpr const MetricInfo* kSlowGauges[] = {&kQuotaUsed, &kQuotaMax, &kCertificateExpiry};

}  // namespace tenure::member::metric

#endif  // TENURE_MEMBER_METRICS_CATALOG_H_
