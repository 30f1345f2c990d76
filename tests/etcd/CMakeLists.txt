# The backend over etcd. tests/conformance and tests/stress run on it too.
if(NOT TENURE_BUILD_ETCD OR NOT TARGET tenure_program OR NOT TARGET count_under_lock_program)
  return()
endif()
add_library(etcd_harness STATIC EXCLUDE_FROM_ALL etcd_cluster.cc)
target_link_libraries(etcd_harness PRIVATE tenure_build_flags PUBLIC process_harness)
target_compile_definitions(etcd_harness PRIVATE TENURE_NEWEST_ETCD_DIR="${PROJECT_SOURCE_DIR}/build/tools/etcd/usr/bin")
tenure_test_code(etcd_harness)

set(certificates ${PROJECT_SOURCE_DIR}/tests/support/certificates.cc)
tenure_add_to_test(api_test SOURCES connect_test.cc ${certificates} DEPS OpenSSL::Crypto)
tenure_test(etcd_process_test
  SOURCES access_test.cc etcd_fixture.cc etcdctl_elect_test.cc etcdctl_lock_test.cc failover_test.cc lacks_test.cc
    program_test.cc released_data_test.cc released_test.cc restore_test.cc space_test.cc ${certificates}
  DEPS etcd_harness tenure::all tenure_backend_contract tenure_etcd_grpc OpenSSL::Crypto PROCESS USES_TREE)
