tenure_test(groups_test
  SOURCES faults_test.cc group_observer_test.cc properties_test.cc rebalance_test.cc failures_test.cc shares_test.cc threads_test.cc
    hold_limit_test.cc work_test.cc
  DEPS tenure_groups tenure_local tenure_member tenure_testing MAIN TIMEOUT 900 SHARDS 4 HEAVY Seeds/* SLOW MoreSeeds/*)
target_include_directories(groups_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
tenure_manual_blocks(groups_test group_serve_orders group_poll_orders group_address_of_key)
