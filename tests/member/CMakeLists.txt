# This test uses real threads, for the thread sanitizer. All other tests here run in virtual time.
tenure_add_to_test(backends_test SOURCES threads_test.cc DEPS tenure_member tenure_storage tenure_transport)
tenure_test(member_test
  SOURCES snapshots/abandoned_snapshot_test.cc membership/agreement_test.cc membership/attestations_test.cc
    access/audit_log_test.cc bootstrap/bootstrap_test.cc membership/careless_operator_test.cc
    membership/change_rules_test.cc membership/changes_test.cc cluster.cc actor/cluster_clock_test.cc
    cut_off_client_test.cc snapshots/damaged_snapshot_test.cc actor/disk_wear_test.cc actor/disks_test.cc
    membership/foreign_data_test.cc replies/forward_test.cc bootstrap/genesis_test.cc replies/greeter_test.cc
    membership/hand_over_test.cc actor/inbox_test.cc bootstrap/invitations_test.cc membership/late_messages_test.cc
    actor/failover_test.cc actor/lead_test.cc membership/leave_test.cc access/lost_rules_test.cc membership/members_test.cc
    membership/membership_rules_test.cc membership/moved_test.cc node_test.cc option_limits_test.cc options_test.cc
    paused_machine_test.cc access/permissions_test.cc bootstrap/proposals_test.cc bootstrap/questions_test.cc
    access/quotas_test.cc access/rates_test.cc membership/recover_rules_test.cc membership/recover_test.cc
    actor/leader_time_test.cc membership/removal_test.cc reports/reporter_test.cc actor/requests_test.cc
    replies/responder_test.cc membership/restart_check_test.cc membership/restart_rules_test.cc
    membership/mistakes_test.cc membership/roster_test.cc
    membership/recover_moved_test.cc
    membership/interrupted_change_test.cc
    access/rule_test.cc membership/short_lists_test.cc slow_disks_test.cc slow_links_test.cc
    smoke_test.cc snapshots/snapshots_test.cc soak_test.cc actor/spare_voters_test.cc actor/start_and_stop_test.cc
    membership/start_anew_test.cc tables_test.cc membership/version_rules_test.cc
    membership/versions_test.cc reports/limit_warnings_test.cc upkeep/history_reporter_test.cc
    snapshots/diskless_snapshots_test.cc snapshots/loading_test.cc snapshots/snapshot_pace_test.cc scaling_test.cc
    log_sinks_test.cc upkeep/key_room_test.cc usable_memory_test.cc membership/media_test.cc
    upkeep/state_check_test.cc reports/sick_follower_test.cc bootstrap/handshake_test.cc reports/troubles_test.cc
    bootstrap/form_order_test.cc membership/version_hold_test.cc round_trips_test.cc reports/link_check_test.cc
    actor/admission_queue_test.cc actor/search_budget_test.cc replies/early_replies_test.cc
    volunteers/copy_time_test.cc volunteers/policy_test.cc running_attempts_test.cc
  DEPS tenure_local tenure_member tenure_machine tenure_storage tenure_testing tenure_transport
  MAIN NO_THREADS SHARDS 8
  # These cases run for hours of virtual time, try many seeds, or move much data.
  HEAVY Member/SoakTest.* SoakDeterminism.* MoreSeeds/* Bootstrap.RandomFaultsNeverGiveTwoViableClustersAndOneAlwaysForms
    AbandonedSnapshotTest.MemberWithAPartialSnapshotLaterLeads*
    Node.LateMessagesOfALostIncarnation* Seeds/CarelessOperatorTest.* Node.T1_IdleHour* Node.C18_OnlyWellConnected*
    Lead.T13_WithdrawnHandOver* VersionsTest.UpgradeCompletesAlthoughTheLeaderDies* RuleFileTest.StartReadsMore*)
tenure_manual_blocks(member_test log_sink_problems)
