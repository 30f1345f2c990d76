set(log)
if(TARGET absl::log_globals)  # gRPC 1.65 and later log through Abseil
  set(log absl::log_globals)
endif()
tenure_layer(transport_grpc PART grpc
  DEPS tenure_transport_streams gRPC::grpc++ absl::strings ${log} OpenSSL::Crypto OpenSSL::SSL Threads::Threads)
