set(log)
if(TARGET absl::log_globals)  # gRPC logs through it, from 1.65 on
  set(log absl::log_globals)
endif()
if(TARGET nghttp2::nghttp2)
  set(link_after_fork http2_call.cc socket.cc socket_call.cc socket_link.cc)
  set(http2 nghttp2::nghttp2)
else()
  set(link_after_fork no_socket_link.cc)
  set(http2)
endif()
tenure_floor(transport_grpc PART grpc
  SOURCES acceptor.cc bearer_token.cc client_link.cc client_stream.cc first_bytes.cc fork.cc frame_queue.cc loop.cc
    new_transport.cc pacing.cc peer_link.cc peer_name.cc process.cc resolver.cc server_stream.cc tls.cc tls_files.cc
    grpc_threads.cc tls_listener.cc transport.cc ${link_after_fork}
  DEPS tenure_transport tenure_loop tenure_base gRPC::grpc++ absl::strings ${log} ${http2} OpenSSL::Crypto
    OpenSSL::SSL Threads::Threads)
