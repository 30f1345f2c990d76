# Writes the C++ of docs/use/groups.md into a header.
set(page ${PROJECT_SOURCE_DIR}/docs/use/groups.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
file(READ ${page} text)
set(code "")
while(text MATCHES "```cpp\n([^`]*)```(.*)")
  string(APPEND code "${CMAKE_MATCH_1}")
  set(text "${CMAKE_MATCH_2}")
endwhile()
file(CONFIGURE OUTPUT code_of_the_page.h CONTENT "@code@" @ONLY)

tenure_test(groups_test
  SOURCES faults_test.cc group_observer_test.cc properties_test.cc rebalance_test.cc failures_test.cc shares_test.cc threads_test.cc
    hold_limit_test.cc work_test.cc
  DEPS tenure_groups tenure_local tenure_member tenure_testing MAIN TIMEOUT 900 SHARDS 4 HEAVY Seeds/* SLOW MoreSeeds/*)
target_include_directories(groups_test PRIVATE ${PROJECT_SOURCE_DIR}/tests ${CMAKE_CURRENT_BINARY_DIR})
