# StartReplica (src/open), with several replicas in one process.
if(TENURE_BUILD_HTTP2 AND TENURE_BUILD_SQLITE)
  tenure_add_to_test(api_test SOURCES distant_replicas_test.cc replica_plan_test.cc replica_test.cc session_file_test.cc
    volunteers_test.cc ${PROJECT_SOURCE_DIR}/tests/support/relay.cc)
  tenure_manual_blocks(api_test health_check_readiness)
endif()
if(TENURE_BUILD_HTTP2 AND TARGET tenure::monitoring)
  tenure_add_to_test(api_test SOURCES tls_precedence_test.cc ${PROJECT_SOURCE_DIR}/tests/support/certificates.cc
    DEPS OpenSSL::Crypto tenure::monitoring)
endif()
