# The backend over etcd under faults, against a fake etcd on virtual time. README.md describes it.
if(NOT TENURE_BUILD_ETCD OR NOT TARGET tenure_testing)
  return()
endif()
tenure_test(etcd_sim_test NO_THREADS SHARDS 4
  SOURCES auditor.cc client_test.cc crowd_test.cc delay_test.cc fake_etcd.cc fake_store.cc fake_watches.cc
    further_leases_test.cc group_test.cc late_write_test.cc lease_test.cc no_space_test.cc promise_test.cc race_test.cc
    retention_test.cc scene.cc simulation.cc simulation_test.cc watch_test.cc witness.cc worker.cc
  DEPS tenure_etcd_core tenure_client tenure_groups tenure_testing)
# In a unity build, GCC takes each source for a header, and objects to a coroutine that has a lambda.
target_compile_options(etcd_sim_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)

if(TARGET etcd_harness)
  tenure_add_to_test(etcd_process_test SOURCES fake_store.cc fake_store_test.cc DEPS tenure_etcd_grpc)
endif()
