# Checks examples/kubernetes: against a real API server, and on real processes in network namespaces.
if(NOT TARGET tenure_program OR NOT TARGET replica_program OR NOT TENURE_BUILD_SQLITE)
  return()
endif()
tenure_test(platform_test
  SOURCES api_server.cc api_server_test.cc deployment_test.cc job_journal.cc manifests.cc platform.cc pod.cc
    programs.cc replica_test.cc stateful_set.cc
  DEPS process_harness gRPC::grpc++ absl::synchronization PROCESS USES_TREE SLOW *)
add_dependencies(platform_test replica_program)
if(TARGET tenure_k8s_curl)
  tenure_test(leases_test SOURCES api_server.cc curl_http_test.cc leases_test.cc programs.cc
    DEPS process_harness tenure::replica tenure_backend_contract PROCESS USES_TREE SHARDS 1 SLOW *)
  add_executable(lease_holder EXCLUDE_FROM_ALL lease_holder.cc)
  target_link_libraries(lease_holder PRIVATE tenure::k8s)
  add_dependencies(leases_test replica_program lease_holder)
  tenure_script_test(leases_test.libcurl_on_openssl DEPS leases_test PROCESS SLOW
    COMMAND bash with_libcurl.sh /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/libcurl.so.4 $<TARGET_FILE:leases_test>)
  tenure_script_test(leases_test.old_libcurl DEPS leases_test PROCESS SLOW
    COMMAND bash with_libcurl.sh ${PROJECT_SOURCE_DIR}/build/tools/old_curl/lib/libcurl.so.4 $<TARGET_FILE:leases_test>
      --gtest_filter=Curl*:*Host*:*File*)
endif()
tenure_script_test(platform_scripts.containerfile COMMAND bash containerfile_test.sh ${PROJECT_SOURCE_DIR} SLOW)
