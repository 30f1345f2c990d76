tenure_layer(remote PART grpc
  SOURCES connect.cc
  DEPS tenure_backends tenure_client tenure_transport_grpc absl::status absl::statusor absl::strings
    protobuf::libprotobuf)  # for users of tenure/grpc/idempotent_handler.h
