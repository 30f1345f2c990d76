set(log)
if(TARGET absl::log_globals)  # gRPC 1.65 and later log through Abseil
  set(log absl::log_globals)
endif()
tenure_layer(transport_grpc PART grpc
  SOURCES byte_buffers.cc credentials.cc fork.cc grpc_client_stream.cc grpc_loop.cc grpc_server.cc grpc_server_stream.cc
    grpc_threads.cc new_transport.cc process.cc socket_mark.cc tls_listener.cc
  DEPS tenure_transport_streams gRPC::grpc++ absl::strings ${log} OpenSSL::Crypto OpenSSL::SSL Threads::Threads)
