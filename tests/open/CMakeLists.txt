# StartReplica (src/open), with several replicas in one process.
if(TENURE_BUILD_HTTP2 AND TENURE_BUILD_SQLITE)
  tenure_test(replica_test SOURCES replica_test.cc DEPS tenure_all TIMEOUT 120 APART)
endif()
