tenure_test(client_test
  SOURCES administration_test.cc api_test.cc arguments_test.cc attempt_end_test.cc awaitable_test.cc blocking_test.cc
    call_table_test.cc call_test.cc callbacks_test.cc campaigning_test.cc describe_test.cc durations_test.cc election_test.cc elector_test.cc
    every_message_test.cc fork_test.cc idempotency_test.cc kept_locks_test.cc last_moment_test.cc lease_test.cc lifetime_test.cc
    lock_test.cc observer_test.cc ownership_lost_test.cc request_test.cc session_test.cc shutdown_test.cc slow_cluster_test.cc user_code_test.cc
    commands_test.cc habits_test.cc hold_limit_test.cc http_test.cc misplaced_call_test.cc overload_test.cc
    goodput_test.cc no_overload_test.cc
    session_journal_test.cc with_members_test.cc jobs/schedule_test.cc jobs/scheduled_job_test.cc jobs/job_faults_test.cc
  DEPS tenure_groups tenure_local tenure_member tenure_testing MAIN SHARDS 4 USES_TREE
  # These cases make thousands of calls, or simulate hours.
  HEAVY ClientTest.CallsBeyondTheSessionsLimitOfUnsent* ClientTest.ThousandsOfUnansweredTryLocks* Seeds/JobFaultsTest.*
    *Goodput*
  SLOW MoreSeeds/JobFaultsTest.*)
target_include_directories(client_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
tenure_manual_blocks(client_test elector_scheduler elector_run_while_leading hold_limit_send_reminders kept_lock_deposit
  http_run_with_callback http_run_in_coroutine jobs_hourly_report jobs_migration)
find_path(asio_headers asio/use_awaitable.hpp)
if(asio_headers)
  target_sources(client_test PRIVATE asio_test.cc)
else()
  message(STATUS "No Asio (libasio-dev): skipping the tests with Asio's coroutines")
endif()
