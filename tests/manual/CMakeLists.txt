# Runs code of the manual, which block.sh extracts. `git grep NAME` finds the test of a block.
tenure_add_to_test(client_test SOURCES recipes_test.cc)
tenure_manual_blocks(client_test confirm_seats finish_booking jobs_migration reserve_seats)

if(NOT TARGET ${tenure_sqlite_target})
  message(STATUS "No SQLite (libsqlite3-dev): the manual's SQL is not tested")
  return()
endif()

# One process, so that PostgreSQL starts once.
tenure_test(manual_test
  SOURCES fencing_test.cc idempotency_test.cc page.cc sqlite.cc
  DEPS tenure_local tenure_member ${tenure_sqlite_target} PROCESS SHARDS 1 USES_TREE)
tenure_manual_blocks(manual_test fencing_account_class)

# libpq may be installed later: CMake repeats the search until it succeeds, and tests/build.sh always configures. The
# test looks for the PostgreSQL server at run time.
find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  target_sources(manual_test PRIVATE kit_test.cc postgres.cc)
  tenure_manual_blocks(manual_test kit_charge_in_cpp http_run_idempotent)
  target_include_directories(manual_test SYSTEM PRIVATE ${libpq_headers})
  target_link_libraries(manual_test PRIVATE ${libpq_library})
else()
  target_sources(manual_test PRIVATE no_postgres.cc)
endif()

if(TARGET payments_schema)
  tenure_add_to_test(api_test SOURCES fragments_test.cc DEPS payments_schema tenure::all)
  tenure_manual_blocks(api_test calls_share_a_deadline fencing_seat_gates history_read_in_pages idempotency_execute
    idempotency_grpc_client idempotency_grpc_service lock_race_timer lock_update_invoice lock_with_function
    readme_charge_once readme_elect_leader readme_hourly_job readme_start_replica readme_take_lock session_open_own
    limit_rate stop_server_then_member values_observe values_set_and_get)
endif()

if(TARGET etcd_harness)
  target_sources(manual_test PRIVATE etcd_test.cc)
  target_link_libraries(manual_test PRIVATE etcd_harness tenure::all)
  tenure_manual_blocks(manual_test etcd_open_and_lock lock_on_both_backends REPLACE [["etcd://127.0.0.1:2379/shop"]] uri)
endif()

if(TARGET tenure_program AND TENURE_INSTALL AND NOT TENURE_SANITIZE)
  tenure_script_test(manual_scripts.tutorial COMMAND bash tutorial.sh ${PROJECT_BINARY_DIR}
    DEPS installed_targets PROCESS RUN_SERIAL SLOW TIMEOUT 1200)
  tenure_script_test(manual_scripts.commands COMMAND python3 -B commands_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS installed_targets PROCESS SLOW)
endif()

if(TARGET tenure_program AND NOT TENURE_SANITIZE)
  foreach(page backup recovering runbook)
    tenure_script_test(manual_scripts.${page} COMMAND python3 -B procedures/${page}_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_program PROCESS SLOW TIMEOUT 1200)
  endforeach()
  if(TENURE_BUILD_HTTP AND TENURE_BUILD_SQLITE)
    foreach(name access defaults)
      tenure_script_test(manual_scripts.${name} COMMAND python3 -B procedures/${name}_test.py ${PROJECT_BINARY_DIR}/bin
        DEPS tenure_program PROCESS)
    endforeach()
  endif()
  if(TARGET replica_program)
    tenure_script_test(manual_scripts.deploying COMMAND python3 -B procedures/deploying_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_program replica_program PROCESS SLOW TIMEOUT 1200)
  endif()
endif()
