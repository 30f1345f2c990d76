# The cluster simulator: a library, the program tenure_sim, and a few seeds as tests.
file(GLOB invariants CONFIGURE_DEPENDS invariants/*.cc)
# The byte-level disk needs SQLite. Without SQLite, no seed uses that disk.
if(TENURE_BUILD_SQLITE)
  set(byte_disk byte_disk.cc)
else()
  set(byte_disk no_byte_disk.cc)
endif()
add_library(tenure_sim_kit STATIC ${byte_disk} clients.cc facts.cc faults.cc faults_members.cc member.cc members.cc
  operator.cc others.cc others_reservations.cc plan.cc process.cc process_operations.cc process_values.cc recoveries.cc
  rough_start.cc run.cc scene.cc stranger.cc ${invariants})
target_include_directories(tenure_sim_kit PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(tenure_sim_kit
  PUBLIC tenure_local tenure_machine tenure_member tenure_raft tenure_testing tenure_checker
  PRIVATE tenure_build_flags)
if(TENURE_BUILD_SQLITE)
  target_link_libraries(tenure_sim_kit PRIVATE tenure_virtual_files)
endif()
set_target_properties(tenure_sim_kit PROPERTIES CXX_EXTENSIONS OFF
  ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/layers)
# Sanitizer builds run few seeds, so optimising would cost more time than it saves.
if(TENURE_SANITIZE)
  tenure_test_code(tenure_sim_kit)
endif()

# The scenarios on the public API. Most of their time is the library's, so they are not optimised.
add_library(tenure_sim_scenarios STATIC EXCLUDE_FROM_ALL succession/client.cc succession/judge.cc
  succession/operator.cc succession/operator_mistakes.cc succession/run.cc succession/server.cc succession/site.cc kept/run.cc
  links/run.cc churn/fleet.cc churn/run.cc)
target_include_directories(tenure_sim_scenarios PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(tenure_sim_scenarios PUBLIC tenure_backup tenure_groups tenure_replica tenure_testing
  PRIVATE tenure_build_flags)
set_target_properties(tenure_sim_scenarios PROPERTIES CXX_EXTENSIONS OFF
  ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/layers)
tenure_test_code(tenure_sim_scenarios)

if(TARGET CLI11::CLI11)
  _tenure_executable(tenure_sim TEST SOURCES main.cc DEPS tenure_sim_kit tenure_sim_scenarios CLI11::CLI11
    absl::failure_signal_handler absl::symbolize)
  set_target_properties(tenure_sim PROPERTIES EXCLUDE_FROM_ALL ON)
  tenure_script_test(tenure_sim.program COMMAND bash program_test.sh $<TARGET_FILE:tenure_sim> DEPS tenure_sim)
endif()
tenure_test(sim_test SOURCES sim_test.cc faults_test.cc churn/volunteers_test.cc succession/judge_test.cc
  DEPS tenure_sim_kit tenure_sim_scenarios NO_THREADS)
set_target_properties(tenure_sim_kit PROPERTIES EXCLUDE_FROM_ALL ON)
