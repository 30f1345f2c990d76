# These functions define the tests. A test's name begins with the target that builds it, as in `raft_test.main0`.
#
#   tenure_test(<program> [SOURCES ...] [DEPS ...] [<option>...])
#       A GoogleTest program.
#       SHARDS <n>         n processes share the cases. Without it, each case has a process of its own.
#       SLOW <pattern>...  These cases are slow. With `*`, the program is built only for the slow tests.
#       HEAVY <pattern>... These cases are no main tests. With a sanitizer, an emulator or a debug build, they are slow.
#       ALONE <word>       Each case that has this word in its name runs alone. It needs SHARDS.
#       USES_TREE          Defines TENURE_SOURCE_DIR and TENURE_BIN_DIR. Other programs lack these paths, so that ccache can
#                          share their objects between clones.
#       NO_THREADS         The program is slow with the thread sanitizer, which could find nothing.
#   tenure_add_to_test(<program> SOURCES ... [DEPS ...])
#       Adds to a program that several folders share. Most of a small program's build time goes to the common headers.
#   tenure_script_test(<target>.<name> COMMAND ... [DEPS <target>...] [ENVIRONMENT ...] [SLOW] [<option>...])
#       Any other command. The exit status 77 skips it.
#
# Both kinds take these options:
#       MAIN               It is one of the main tests, which README's command runs.
#       CLOCK              It needs the real clock, for example for leases or elections, and mostly waits.
#       PROCESS            Like CLOCK, for a test that starts several processes. It counts as two, and is slow with a sanitizer.
#       RUN_SERIAL         It runs alone. That is for a test that needs the real clock and also computes or compiles.
#       TIMEOUT <seconds>  For each process, if the default of 600 is too short.
#
# Each test has one label, such as `main-cpu`. Its first word is the test's tier: `main`, `slow`, or else `further`. Its second
# word is `clock`, or else `cpu`. tests/run.sh runs those two kinds in turn, so that no lease expires because another test has
# the processor.
include(GoogleTest)

# The cases that ctest does not get. tests/process/released.sh runs those that need the last release.
set(tenure_unregistered_cases "*ReleasedTest.*:*.DISABLED_*")
if(TENURE_SANITIZE)
  string(APPEND tenure_unregistered_cases ":*_NoSanitizer")
endif()

# These build what the tests of each tier need.
add_custom_target(main_tests)
add_custom_target(further_tests)
add_custom_target(slow_tests)

# Reads the options of both kinds from TEST_*. Sets `tier`, `kind` and `properties`.
macro(_tenure_read_test_options)
  if((TENURE_SANITIZE AND TEST_PROCESS) OR (TENURE_SANITIZE STREQUAL "thread" AND TEST_NO_THREADS))
    set(tier slow)
  elseif(TEST_MAIN)
    set(tier main)
  else()
    set(tier further)
  endif()
  if(NOT TEST_TIMEOUT)
    set(TEST_TIMEOUT 600)
  endif()
  if(TENURE_SANITIZE OR CMAKE_CROSSCOMPILING)
    math(EXPR TEST_TIMEOUT "${TEST_TIMEOUT} * 4")
  endif()
  set(properties TIMEOUT ${TEST_TIMEOUT})
  if(TEST_RUN_SERIAL)
    list(APPEND properties RUN_SERIAL ON)
  elseif(TEST_PROCESS)
    list(APPEND properties PROCESSORS 2)
  elseif(TEST_SHARDS)
    # Shards are long, so they start first.
    list(APPEND properties COST 30)
  endif()
  set(kind cpu)
  if(TEST_CLOCK OR TEST_PROCESS)
    set(kind clock)
  endif()
endmacro()

function(tenure_test name)
  cmake_parse_arguments(PARSE_ARGV 1 TEST "MAIN;CLOCK;PROCESS;RUN_SERIAL;USES_TREE;NO_THREADS" "TIMEOUT;SHARDS;ALONE"
    "SOURCES;DEPS;SLOW;HEAVY")
  _tenure_read_test_options()
  _tenure_executable(${name} TEST SOURCES ${TEST_SOURCES} DEPS ${TEST_DEPS} GTest::gmock_main)
  if(TEST_USES_TREE)
    target_compile_definitions(${name} PRIVATE
      TENURE_SOURCE_DIR="${PROJECT_SOURCE_DIR}" TENURE_BIN_DIR="${PROJECT_BINARY_DIR}/bin")
  endif()
  if(tier STREQUAL "slow" OR "*" IN_LIST TEST_SLOW)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    _tenure_add_cases(${name} slow * "${tenure_unregistered_cases}")
    return()
  endif()
  if(TENURE_SANITIZE OR CMAKE_CROSSCOMPILING OR CMAKE_BUILD_TYPE STREQUAL "Debug")
    list(APPEND TEST_SLOW ${TEST_HEAVY})
    set(TEST_HEAVY)
  endif()
  list(JOIN TEST_SLOW ":" slow)
  list(JOIN TEST_HEAVY ":" heavy)
  if(slow)
    _tenure_add_cases(${name} slow "${slow}" "${tenure_unregistered_cases}")
  endif()
  set(excluded "${tenure_unregistered_cases}:${slow}")
  if(tier STREQUAL "main" AND heavy)
    _tenure_add_cases(${name} further "${heavy}" "${excluded}")
    string(APPEND excluded ":${heavy}")
  endif()
  _tenure_add_cases(${name} ${tier} * "${excluded}")
endfunction()

# Sets `result` to a filter for those names that match `filter` and contain `word`. GoogleTest's filters have no "and".
function(_tenure_narrow_filter result filter word)
  string(REPLACE ":" ";" patterns "${filter}")
  set(narrowed)
  foreach(pattern IN LISTS patterns)
    if(pattern MATCHES ${word})
      list(APPEND narrowed ${pattern})
    endif()
    # The word can also stand in the place of each star.
    set(before "")
    while(pattern MATCHES "^([^*]*[*])(.*)$")
      string(APPEND before "${CMAKE_MATCH_1}")
      set(pattern "${CMAKE_MATCH_2}")
      list(APPEND narrowed "${before}${word}*${pattern}")
    endwhile()
  endforeach()
  list(JOIN narrowed ":" narrowed)
  set(${result} "${narrowed}" PARENT_SCOPE)
endfunction()

# Registers each case that matches `filter` as a test, with the properties in the further arguments.
function(_tenure_add_single_cases name filter)
  gtest_discover_tests(${name} TEST_PREFIX ${name}. TEST_FILTER "${filter}"
    DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} PROPERTIES ${ARGN})
endfunction()

# Registers the cases that match `chosen` but not `excluded` in a tier.
function(_tenure_add_cases name tier chosen excluded)
  add_dependencies(${tier}_tests ${name})
  list(APPEND properties LABELS ${tier}-${kind})
  if(NOT TEST_SHARDS)
    _tenure_add_single_cases(${name} "${chosen}-${excluded}" ${properties})
    return()
  endif()
  if(TEST_ALONE)
    _tenure_narrow_filter(alone "${chosen}" ${TEST_ALONE})
    _tenure_add_single_cases(${name} "${alone}-${excluded}" ${properties} RUN_SERIAL ON)
    string(APPEND excluded ":${alone}")
  endif()
  math(EXPR last "${TEST_SHARDS} - 1")
  foreach(shard RANGE ${last})
    set(test ${name}.${tier}${shard})
    add_test(NAME ${test} COMMAND ${name} --gtest_filter=${chosen}-${excluded} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(${test} PROPERTIES ${properties}
      ENVIRONMENT "GTEST_TOTAL_SHARDS=${TEST_SHARDS};GTEST_SHARD_INDEX=${shard}")
  endforeach()
endfunction()

function(tenure_add_to_test name)
  cmake_parse_arguments(PARSE_ARGV 1 TEST "" "" "SOURCES;DEPS")
  target_sources(${name} PRIVATE ${TEST_SOURCES})
  target_link_libraries(${name} PRIVATE ${TEST_DEPS})
endfunction()

function(tenure_script_test name)
  cmake_parse_arguments(PARSE_ARGV 1 TEST "MAIN;CLOCK;PROCESS;RUN_SERIAL;SLOW" "TIMEOUT" "COMMAND;DEPS;ENVIRONMENT")
  _tenure_read_test_options()
  string(REGEX MATCH "^[^.]+" target ${name})
  if(NOT TARGET ${target})
    add_custom_target(${target})
  endif()
  if(TEST_SLOW)
    set(tier slow)
  endif()
  foreach(needed IN LISTS TEST_DEPS)
    add_dependencies(${tier}_tests ${needed})
    if(NOT needed STREQUAL target)
      add_dependencies(${target} ${needed})
    endif()
  endforeach()
  add_test(NAME ${name} COMMAND ${TEST_COMMAND} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES ${properties} LABELS ${tier}-${kind} SKIP_RETURN_CODE 77
    ENVIRONMENT "${TEST_ENVIRONMENT}")
endfunction()
