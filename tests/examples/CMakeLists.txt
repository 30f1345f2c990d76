# Runs the examples as the README describes.
if(NOT TARGET tenure_program OR NOT TARGET payments_program)
  return()
endif()
tenure_test(examples_test SOURCES examples_test.cc services_test.cc
  DEPS process_harness gRPC::grpc++ SQLite::SQLite3 LABEL process TIMEOUT 180 USES_TREE APART)
add_dependencies(examples_test
  account_program consumer_program count_under_lock_program payments_program scheduler_program shard_worker_program
  tenure_program twenty_lines_program)

# The unit test of the payments service. It starts no processes.
tenure_test(payments_test SOURCES payments_test.cc DEPS payments_schema tenure_testing tenure::all SQLite::SQLite3
  APART)
