tenure_layer(remote_grpc PART grpc
  DEPS tenure_remote tenure_client tenure_transport_grpc absl::status absl::statusor absl::strings
    protobuf::libprotobuf)  # for users of tenure/grpc/idempotent_handler.h
tenure_define_parts(tenure_remote_grpc HTTP2)
if(TENURE_BUILD_HTTP2)
  target_link_libraries(tenure_remote_grpc PUBLIC tenure_remote_http2)
endif()
