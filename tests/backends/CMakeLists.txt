tenure_test(backends_test SOURCES chains_test.cc cluster_link_test.cc farewell_test.cc known_cluster_test.cc
  overtaking_test.cc remote_test.cc parked_test.cc refusal_rules_test.cc remote_backend_test.cc
  request_table_test.cc resending_test.cc route_test.cc shortcut_test.cc
  DEPS tenure_local tenure_member tenure_testing tenure_transport CLOCK SHARDS 2
  HEAVY *IdempotentServerTest.CallSucceedsEvenIfStoringTheResponseTakesOverFiveSeconds*)
if(TENURE_BUILD_GRPC)
  target_sources(backends_test PRIVATE exit_test.cc idempotent_handler_test.cc idempotent_server_test.cc)
  target_link_libraries(backends_test PRIVATE tenure_remote_grpc gRPC::grpc++ protobuf::libprotobuf)
endif()
if(TENURE_BUILD_HTTP2)
  target_sources(backends_test PRIVATE lent_loop_test.cc)
  target_link_libraries(backends_test PRIVATE tenure_remote_http2)
endif()
if(TENURE_BUILD_GRPC AND TENURE_BUILD_SQLITE)
  target_link_libraries(backends_test PRIVATE tenure_storage_sqlite)
  target_compile_definitions(backends_test PRIVATE TENURE_WITH_SQLITE=1)
endif()
