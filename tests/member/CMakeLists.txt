# On real threads, for the thread sanitizer. All others run in virtual time.
tenure_test(member_threads_test SOURCES threads_test.cc DEPS tenure_member tenure_storage tenure_transport)
set(TENURE_TESTS_WITHOUT_THREADS ON)
tenure_test(member_test
  SOURCES abandoned_snapshot_test.cc agreement_test.cc attestations_test.cc audit_log_test.cc bootstrap_test.cc
    careless_operator_test.cc change_rules_test.cc changes_test.cc cluster.cc cluster_clock_test.cc
    cut_off_client_test.cc damaged_snapshot_test.cc disk_wear_test.cc disks_test.cc foreign_data_test.cc
    forward_test.cc genesis_test.cc greeter_test.cc hand_over_test.cc inbox_test.cc invitations_test.cc
    late_messages_test.cc lead_test.cc leave_test.cc lost_rules_test.cc members_test.cc membership_rules_test.cc
    moved_test.cc node_test.cc option_limits_test.cc options_test.cc paused_machine_test.cc permissions_test.cc
    proposals_test.cc questions_test.cc quotas_test.cc rates_test.cc recover_rules_test.cc recover_test.cc
    reign_test.cc removal_test.cc reporter_test.cc requests_test.cc responder_test.cc restart_check_test.cc
    restart_rules_test.cc roster_test.cc rule_test.cc short_lists_test.cc slow_disks_test.cc slow_links_test.cc
    smoke_test.cc snapshots_test.cc soak_test.cc spare_voters_test.cc start_and_stop_test.cc start_anew_test.cc
    tables_test.cc text_test.cc version_rules_test.cc versions_test.cc
  DEPS tenure_backends tenure_member tenure_machine tenure_storage tenure_testing tenure_transport
  TIMEOUT 120 SHARDS 4
  SLOW Member/SoakTest.* SoakDeterminism.* MoreSeeds/* Bootstrap.RandomRunsNeverSplitAndAlwaysEnd
    AbandonedSnapshotTest.HoldsNobodyOut)
