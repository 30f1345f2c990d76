# Runs the examples as the README describes.
if(NOT TARGET tenure_program OR NOT TARGET payments_program)
  return()
endif()
tenure_test(examples_test SOURCES examples_test.cc services_test.cc
  DEPS process_harness gRPC::grpc++ ${tenure_sqlite_target} LABEL process TIMEOUT 180 USES_TREE APART)
add_dependencies(examples_test
  account_program consumer_program count_under_lock_program payments_program routed_accounts_program scheduler_program
  tenure_program twenty_lines_program)

# The unit test of the payments service. It starts no processes.
tenure_test(payments_test SOURCES payments_test.cc DEPS payments_schema tenure_testing tenure::all ${tenure_sqlite_target}
  APART)

# The event consumer, and its page in the manual.
if(NOT TARGET event_consumer_program)
  message(STATUS "No hiredis (libhiredis-dev): the example event_consumer is neither built nor tested")
  return()
endif()
tenure_test(event_consumer_test
  SOURCES event_consumer_test.cc event_streams_page_test.cc ../manual/page.cc ../manual/sqlite.cc
  DEPS process_harness tenure::all ${tenure_sqlite_target} LABEL process TIMEOUT 300 USES_TREE APART
  SLOW EventConsumerTest.SumsAreExact* EventConsumerTest.ConsumerContinuesAfterRedisRestarts */PostgreSQL)
add_dependencies(event_consumer_test event_consumer_program)
find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  target_sources(event_consumer_test PRIVATE ../manual/postgres.cc)
  target_include_directories(event_consumer_test SYSTEM PRIVATE ${libpq_headers})
  target_link_libraries(event_consumer_test PRIVATE ${libpq_library})
else()
  target_sources(event_consumer_test PRIVATE ../manual/no_postgres.cc)
endif()
