# The backend over etcd. tests/conformance and tests/stress run on it too.
if(NOT TENURE_BUILD_ETCD OR NOT TARGET tenure_program OR NOT TARGET count_under_lock_program)
  return()
endif()
add_library(etcd_harness STATIC EXCLUDE_FROM_ALL etcd_cluster.cc)
set_target_properties(etcd_harness PROPERTIES CXX_EXTENSIONS OFF)
target_link_libraries(etcd_harness PRIVATE tenure_build_flags PUBLIC process_harness)
tenure_test_code(etcd_harness)
