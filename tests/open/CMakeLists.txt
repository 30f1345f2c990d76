# StartReplica (src/open), with several replicas in one process.
if(TENURE_BUILD_HTTP2 AND TENURE_BUILD_SQLITE)
  tenure_add_to_test(api_test SOURCES replica_test.cc session_file_test.cc)
  target_include_directories(api_test PRIVATE ${PROJECT_BINARY_DIR}/tests/manual)  # for the code of health.md
endif()
