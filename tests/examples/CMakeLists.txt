# Runs the examples as the README describes.
if(NOT TARGET tenure_program OR NOT COMMAND tenure_service_schema OR NOT TENURE_BUILD_SQLITE)
  return()
endif()

# A gRPC service whose replicas are the cluster, and which needs no database server.
tenure_service_schema(payments)
tenure_program(payments SOURCES payments/payments.cc DEPS payments_schema tenure::all ${tenure_sqlite_target})
tenure_test_code(payments_program)

tenure_test(examples_test SOURCES examples_test.cc first_lock_test.cc seats_test.cc services_test.cc
  DEPS process_harness payments_schema seats_schema gRPC::grpc++ ${tenure_sqlite_target} PROCESS USES_TREE
  SLOW EventConsumerTest.* RedisFailoverTest.* */PostgreSQL IncidentTest.* MonitoringTest.*)
add_dependencies(examples_test
  account_program consumer_program count_under_lock_program payments_program routed_accounts_program scheduler_program
  first_lock_program seats_program tenure_program twenty_lines_program)

# The unit test of the payments service. It starts no processes.
tenure_add_to_test(api_test SOURCES payments_test.cc DEPS payments_schema tenure_testing tenure::all ${tenure_sqlite_target})

# The examples with Redis, and their pages in the manual.
if(NOT TARGET event_consumer_program)
  message(STATUS "No hiredis (libhiredis-dev): the examples with Redis are neither built nor tested")
  return()
endif()
tenure_add_to_test(examples_test
  SOURCES event_consumer_test.cc event_streams_page_test.cc redis_failover_test.cc ../manual/page.cc ../manual/sqlite.cc
  DEPS tenure::all ${TENURE_HIREDIS})
target_include_directories(examples_test SYSTEM PRIVATE ${TENURE_HIREDIS_HEADERS})
add_dependencies(examples_test event_consumer_program redis_failover_program)
find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  target_sources(examples_test PRIVATE ../manual/postgres.cc)
  target_include_directories(examples_test SYSTEM PRIVATE ${libpq_headers})
  target_link_libraries(examples_test PRIVATE ${libpq_library})
else()
  target_sources(examples_test PRIVATE ../manual/no_postgres.cc)
endif()
