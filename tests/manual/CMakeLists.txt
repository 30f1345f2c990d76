# Runs the code of the manual, which is extracted from its pages. blocks.txt says where each block is tested.
if(NOT TARGET ${tenure_sqlite_target})
  message(STATUS "No SQLite (libsqlite3-dev): the manual's SQL is not tested")
  return()
endif()

# Writes the Nth block of C++ on each page into PAGE_N.inc.
function(write_blocks_of_pages)
  foreach(name IN LISTS ARGN)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/${name}.md)
    file(READ ${PROJECT_SOURCE_DIR}/docs/${name}.md text)
    set(number 0)
    while(text MATCHES "```cpp\n([^`]*)```(.*)")
      math(EXPR number "${number} + 1")
      set(text "${CMAKE_MATCH_2}")
      string(REPLACE [["etcd://127.0.0.1:2379/shop"]] uri block "${CMAKE_MATCH_1}")
      file(CONFIGURE OUTPUT ${name}_${number}.inc CONTENT "@block@" @ONLY)
    endwhile()
  endforeach()
endfunction()
write_blocks_of_pages(operate/health operate/history operate/operating reference/durations start/choosing use/etcd use/fencing
  use/http use/idempotency use/locks use/postgres use/sessions)

# One process, so that PostgreSQL starts once.
tenure_test(manual_test
  SOURCES fencing_test.cc idempotency_test.cc page.cc sqlite.cc
  DEPS tenure_local tenure_member ${tenure_sqlite_target} PROCESS SHARDS 1 USES_TREE)
target_include_directories(manual_test PRIVATE ${CMAKE_CURRENT_BINARY_DIR})

# libpq may be installed later: CMake repeats the search until it succeeds, and tests/build.sh always configures. The
# test looks for the PostgreSQL server at run time.
find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  target_sources(manual_test PRIVATE kit_test.cc postgres.cc)
  target_include_directories(manual_test SYSTEM PRIVATE ${libpq_headers})
  target_link_libraries(manual_test PRIVATE ${libpq_library})
else()
  target_sources(manual_test PRIVATE no_postgres.cc)
endif()

if(TARGET payments_schema)
  tenure_add_to_test(api_test SOURCES fragments_test.cc DEPS payments_schema tenure::all)
  target_include_directories(api_test PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
endif()

if(TARGET etcd_harness)
  target_sources(manual_test PRIVATE etcd_test.cc)
  target_link_libraries(manual_test PRIVATE etcd_harness tenure::all)
endif()

if(TARGET tenure_program AND TENURE_INSTALL AND NOT TENURE_SANITIZE)
  tenure_script_test(manual_scripts.tutorial COMMAND bash tutorial.sh ${PROJECT_BINARY_DIR}
    DEPS installed_targets CLOCK RUN_SERIAL SLOW TIMEOUT 1200)
  tenure_script_test(manual_scripts.commands COMMAND python3 -B commands_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS installed_targets CLOCK SLOW)
endif()

if(TARGET tenure_program AND NOT TENURE_SANITIZE)
  foreach(page backup recovering runbook)
    tenure_script_test(manual_scripts.${page} COMMAND python3 -B procedures/${page}_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_program CLOCK SLOW TIMEOUT 1200)
  endforeach()
  if(TARGET replica_program)
    tenure_script_test(manual_scripts.deploying COMMAND python3 -B procedures/deploying_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_program replica_program CLOCK SLOW TIMEOUT 1200)
  endif()
endif()
