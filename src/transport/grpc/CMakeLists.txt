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
  SOURCES acceptor.cc admission.cc bearer_token.cc certificate.cc client_link.cc client_stream.cc first_bytes.cc
    fork.cc frame_queue.cc grpc_threads.cc handshake_queue.cc loop.cc new_transport.cc pacing.cc peer_link.cc
    peer_name.cc pem.cc process.cc resolver.cc server_stream.cc tls.cc tls13_only.cc tls_dial.cc tls_files.cc
    tls_listener.cc tls_watch.cc transport.cc trust.cc ${link_after_fork} ${link_after_fork}
  DEPS tenure_transport tenure_loop tenure_base gRPC::grpc++ absl::strings ${log} ${http2} OpenSSL::Crypto
    OpenSSL::SSL Threads::Threads)
