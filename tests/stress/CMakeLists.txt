# The stress test of the public API: the program tenure_stress, and a short run on each target.
if(NOT TARGET process_harness OR NOT TENURE_BUILD_SQLITE)
  return()
endif()
set(checks calls.cc holders.cc)
tenure_add_to_test(parts_test SOURCES checks_test.cc ${checks} DEPS tenure_base)

_tenure_executable(tenure_stress TEST
  SOURCES ${checks} actor.cc agenda.cc coordinator_actions.cc election_actions.cc group_actions.cc lock_actions.cc
    main.cc members_target.cc memory_target.cc operation_actions.cc processes_target.cc round.cc
  DEPS process_harness tenure::all tenure_groups absl::failure_signal_handler absl::flags absl::flags_parse
    absl::symbolize)
set(targets memory members processes)
if(TARGET etcd_harness)
  target_sources(tenure_stress PRIVATE etcd_target.cc)
  target_compile_definitions(tenure_stress PRIVATE TENURE_STRESS_ETCD)
  target_link_libraries(tenure_stress PRIVATE etcd_harness)
  list(APPEND targets etcd etcd1)
endif()
if(TARGET tenure_c_interface)
  target_sources(tenure_stress PRIVATE c_actions.cc)
  target_compile_definitions(tenure_stress PRIVATE TENURE_STRESS_C)
  target_link_libraries(tenure_stress PRIVATE tenure_c_interface tenure::all)
endif()
set_target_properties(tenure_stress PROPERTIES EXCLUDE_FROM_ALL ON)

foreach(target IN LISTS targets)
  # Runs alone, because its threads would starve other tests.
  tenure_script_test(tenure_stress.${target} COMMAND tenure_stress --target=${target} --seed=1 --seconds=3
    DEPS tenure_stress CLOCK RUN_SERIAL)
endforeach()
