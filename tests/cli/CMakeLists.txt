# Tests of the program's parts that need no cluster.
if(NOT TARGET tenure_cli)
  return()
endif()
tenure_test(cli_test APART SOURCES flags/flags_test.cc flags/help_test.cc output/json_test.cc supervisor/kept_output_test.cc
  output/table_test.cc flags/serve_options_test.cc flags/moment_test.cc supervisor/inbox_test.cc io/log_format_test.cc
  DEPS tenure_cli_flags nlohmann_json::nlohmann_json SHARDS 1 TIMEOUT 240)
tenure_test(cli_runner_test SOURCES supervisor/runner_test.cc supervisor/terminal_test.cc DEPS tenure_cli LABEL process
  SLOW GracefulTerminationTest.LostLeaseKillsChildOfCommandThatIsStillCleaningUpAfterSigterm* GracefulTerminationTest.LostLeaseSendsSigtermToDescendantOutsideProcessGroup*)

set(TENURE_TESTS_WITHOUT_THREADS OFF)
tenure_test(cli_threads_test SOURCES io/line_queue_test.cc DEPS tenure_cli tenure::tenure SHARDS 1 APART)
if(TARGET tenure_libevent)
  target_sources(cli_threads_test PRIVATE serve/health/health_test.cc serve/http/http_server_test.cc)
endif()

if(TARGET tenure_program AND NOT TENURE_SANITIZE)
  add_dependencies(area_cli tenure_program)
  add_dependencies(main_tests tenure_program)
  foreach(tool IN ITEMS mandoc bash zsh fish)
    add_test(NAME cli.help_in_${tool}
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/flags/help_tools.sh $<TARGET_FILE:tenure_program> ${tool})
    set_tests_properties(cli.help_in_${tool} PROPERTIES LABELS process TIMEOUT 120 SKIP_RETURN_CODE 77)
  endforeach()
endif()

# The status page in headless Chromium. The test is skipped if Chromium is missing.
find_program(TENURE_PYTHON python3)
if(TARGET tenure_program AND TENURE_BUILD_HTTP2 AND TENURE_PYTHON AND NOT TENURE_SANITIZE)
  tenure_program(hold_locks SOURCES serve/page/hold_locks.cc DEPS tenure::http2)
  tenure_test_code(hold_locks_program)
  set_target_properties(hold_locks_program PROPERTIES EXCLUDE_FROM_ALL ON)
  add_dependencies(area_cli hold_locks_program)
  add_dependencies(apart hold_locks_program)
  add_test(NAME cli.status_page
    COMMAND ${TENURE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/serve/page/page_test.py ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(cli.status_page PROPERTIES LABELS process_apart TIMEOUT 300 SKIP_RETURN_CODE 77
    PROCESSORS 3 COST 40)
endif()
