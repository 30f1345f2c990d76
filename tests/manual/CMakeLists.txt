# Tests the code in docs/fencing.md, docs/idempotency.md, docs/tutorial.md and the pages about etcd. The code is
# extracted from those pages.
if(NOT TARGET SQLite::SQLite3)
  message(STATUS "No SQLite (libsqlite3-dev): the manual's SQL is not tested")
  return()
endif()

# Writes the class under "In memory" into a header.
set(page ${PROJECT_SOURCE_DIR}/docs/fencing.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
file(READ ${page} text)
string(REGEX MATCH "class Account [^`]*" account "${text}")
file(CONFIGURE OUTPUT account_of_the_page.h CONTENT "@account@" @ONLY)

# One process, so that PostgreSQL starts once.
tenure_test(manual_test
  SOURCES fencing_test.cc idempotency_test.cc page.cc sqlite.cc
  DEPS tenure_local tenure_member SQLite::SQLite3 LABEL process TIMEOUT 180 SHARDS 1 USES_TREE APART)
target_include_directories(manual_test PRIVATE ${CMAKE_CURRENT_BINARY_DIR})

# libpq may be installed later: CMake repeats the search until it succeeds, and tests/build.sh always configures. The
# test looks for the PostgreSQL server at run time.
find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  target_sources(manual_test PRIVATE postgres.cc)
  target_include_directories(manual_test SYSTEM PRIVATE ${libpq_headers})
  target_link_libraries(manual_test PRIVATE ${libpq_library})
else()
  target_sources(manual_test PRIVATE no_postgres.cc)
endif()

if(TARGET etcd_harness)
  # Writes the C++ block of each page into a file.
  foreach(name IN ITEMS etcd choosing)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/${name}.md)
    file(READ ${PROJECT_SOURCE_DIR}/docs/${name}.md text)
    string(REGEX MATCH "```cpp([^`]*)" block "${text}")
    string(REPLACE [["etcd://127.0.0.1:2379/shop"]] uri block "${CMAKE_MATCH_1}")
    file(CONFIGURE OUTPUT code_of_${name}.inc CONTENT "@block@" @ONLY)
  endforeach()
  target_sources(manual_test PRIVATE etcd_test.cc)
  target_link_libraries(manual_test PRIVATE etcd_harness tenure::all)
endif()

# Installs this build, and follows the tutorial. With TENURE_CI_FULL it builds Tenure once more, as the page says.
if(TARGET tenure_program AND TENURE_INSTALL AND NOT TENURE_SANITIZE)
  add_test(NAME manual.tutorial COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tutorial.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(manual.tutorial PROPERTIES LABELS process_slow TIMEOUT 1200 COST 100 SKIP_RETURN_CODE 77)
endif()
