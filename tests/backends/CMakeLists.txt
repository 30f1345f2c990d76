tenure_test(backends_test SOURCES cluster_link_test.cc farewell_test.cc known_cluster_test.cc replicated_test.cc
  resending_test.cc DEPS tenure_backends tenure_testing SHARDS 1 SLOW *.ASlowClusterMayStore*)
if(TENURE_BUILD_GRPC)
  target_sources(backends_test PRIVATE exit_test.cc idempotent_handler_test.cc idempotent_server_test.cc)
  target_link_libraries(backends_test PRIVATE tenure_remote gRPC::grpc++ protobuf::libprotobuf)
endif()
