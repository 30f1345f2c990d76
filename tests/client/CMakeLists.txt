tenure_test(client_test
  SOURCES administration_test.cc api_test.cc arguments_test.cc attempt_end_test.cc awaitable_test.cc blocking_test.cc
    call_test.cc callbacks_test.cc campaigning_test.cc describe_test.cc durations_test.cc election_test.cc elector_test.cc
    every_message_test.cc fork_test.cc idempotency_test.cc kept_locks_test.cc lease_test.cc lifetime_test.cc lock_test.cc
    observer_test.cc ownership_lost_test.cc request_test.cc session_test.cc shutdown_test.cc slow_cluster_test.cc user_code_test.cc
    commands_test.cc hold_limit_test.cc http_test.cc misplaced_call_test.cc session_journal_test.cc with_members_test.cc
  DEPS tenure_groups tenure_local tenure_member tenure_testing MAIN SHARDS 4 USES_TREE
  # These cases make thousands of calls.
  HEAVY ClientTest.CallsBeyondTheSessionsLimitOfUnsent* ClientTest.ThousandsOfUnansweredTryLocks*)
target_include_directories(client_test PRIVATE ${PROJECT_SOURCE_DIR}/tests ${CMAKE_CURRENT_BINARY_DIR})
# Writes the code that a page shows, from `start` on, into a header.
function(write_code_of_page page start header)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/use/${page})
  file(READ ${PROJECT_SOURCE_DIR}/docs/use/${page} text)
  string(REGEX MATCH "${start}[^`]*" code "${text}")
  file(CONFIGURE OUTPUT ${header} CONTENT "@code@" @ONLY)
endfunction()
write_code_of_page(elections.md "class Scheduler " scheduler_of_the_page.h)
write_code_of_page(elections.md "std::unique_ptr<tenure::Elector> " poller_of_the_page.h)
write_code_of_page(takeover.md "absl::Status SendReminders" reminders_of_the_page.h)
write_code_of_page(kept_locks.md "absl::Status Deposit" deposit_of_the_page.h)
write_code_of_page(http.md "tenure::http::RunIdempotentAsync" http_callback_of_the_page.h)
write_code_of_page(http.md "const tenure::http::Options" http_coroutine_of_the_page.h)
find_path(asio_headers asio/use_awaitable.hpp)
if(asio_headers)
  target_sources(client_test PRIVATE asio_test.cc)
else()
  message(STATUS "No Asio (libasio-dev): skipping the tests with Asio's coroutines")
endif()
