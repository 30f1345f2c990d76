tenure_layer(member
  SOURCES membership/address_book.cc membership/recovery_agreement.cc membership/attestations.cc access/audit_log.cc
    bootstrap/bootstrap.cc membership/changes.cc actor/cluster_clock.cc bootstrap/cluster_list.cc
    replies/responder_forward.cc access/gate.cc bootstrap/genesis.cc replies/greeter.cc
    bootstrap/bootstrap_invitations.cc membership/changes_leave.cc membership/members.cc actor/actor.cc
    actor/actor_output.cc access/permissions.cc bootstrap/bootstrap_questions.cc access/rates.cc membership/recovery.cc
    reports/reporter.cc replies/requesters.cc actor/requests.cc replies/responder.cc membership/restart_check.cc
    membership/roster.cc access/rule.cc access/rule_file.cc snapshots/snapshots.cc membership/recovery_start_anew.cc
    actor/actor_turn.cc actor/actor_snapshots.cc snapshots/shared_snapshot.cc snapshots/snapshot_loader.cc
    snapshots/backups.cc membership/restored_start.cc membership/term_floor.cc membership/recovery_following.cc
    membership/versions.cc access/wait_review.cc
    reports/disks.cc reports/limit_warnings.cc reports/peer_liveness.cc reports/history_reporter.cc
    reports/state_check.cc metrics/cluster_meter.cc metrics/gauge_set.cc metrics/member_metrics.cc
    applied_options.cc majority.cc member.cc usable_memory.cc
  DEPS tenure_base tenure_machine tenure_raft tenure_remote absl::any_invocable absl::flat_hash_map
    absl::function_ref absl::inlined_vector absl::span absl::status absl::statusor absl::strings
    absl::time absl::btree absl::cleanup)
