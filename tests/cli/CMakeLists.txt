# The program's parts that need no cluster.
if(NOT TARGET tenure_cli)
  return()
endif()
tenure_test(cli_test SOURCES flags_test.cc json_test.cc kept_output_test.cc table_test.cc
  DEPS tenure_cli nlohmann_json::nlohmann_json SHARDS 1)
tenure_test(cli_runner_test SOURCES runner_test.cc terminal_test.cc DEPS tenure_cli LABEL process
  SLOW DrainTest.*Lease*)

# With its own copy of the queue, so that the thread sanitizer need not build the rest of the program.
set(TENURE_TESTS_WITHOUT_THREADS OFF)
tenure_test(line_queue_test SOURCES line_queue_test.cc ${PROJECT_SOURCE_DIR}/src/cli/line_queue.cc
  DEPS tenure_loop SHARDS 1 APART)
