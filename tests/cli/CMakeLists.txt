# Tests of the program's parts that need no cluster.
if(NOT TARGET tenure_cli)
  return()
endif()
tenure_test(cli_test APART SOURCES flags/flags_test.cc commands/json_test.cc supervisor/kept_output_test.cc
  commands/table_test.cc flags/serve_options_test.cc
  DEPS tenure_cli nlohmann_json::nlohmann_json SHARDS 1)
tenure_test(cli_runner_test SOURCES supervisor/runner_test.cc supervisor/terminal_test.cc DEPS tenure_cli LABEL process
  SLOW GracefulTerminationTest.LostLeaseKillsChildOfCommandThatIsStillCleaningUpAfterSigterm* GracefulTerminationTest.LostLeaseSendsSigtermToDescendantOutsideProcessGroup*)

# This test compiles line_queue.cc itself, so that the thread sanitizer's build can skip the rest of the program.
set(TENURE_TESTS_WITHOUT_THREADS OFF)
tenure_test(line_queue_test SOURCES io/line_queue_test.cc ${PROJECT_SOURCE_DIR}/src/cli/io/line_queue.cc
  DEPS tenure_loop SHARDS 1 APART)
