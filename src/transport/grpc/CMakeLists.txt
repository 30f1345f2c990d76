set(log)
if(TARGET absl::log_globals)  # gRPC 1.65 and later log through Abseil
  set(log absl::log_globals)
endif()
if(TARGET nghttp2::nghttp2)
  set(link_after_fork forked/http2_call.cc forked/socket.cc forked/socket_call.cc forked/socket_link.cc)
  set(http2 nghttp2::nghttp2)
else()
  set(link_after_fork forked/no_socket_link.cc)
  set(http2)
endif()
tenure_layer(transport_grpc PART grpc
  SOURCES ../net/acceptor.cc admission.cc ../tls/bearer_token.cc ../tls/certificate.cc client_link.cc client_stream.cc
    ../net/first_bytes.cc fork.cc frame_queue.cc grpc_threads.cc ../net/handshake_queue.cc grpc_loop.cc new_transport.cc
    pacing.cc peer_link.cc ../net/peer_name.cc ../tls/pem.cc process.cc ../net/resolver.cc server_stream.cc
    ../tls/tls.cc ../tls/tls13_only.cc ../tls/tls_dial.cc ../tls/tls_files.cc ../tls/tls_listener.cc ../tls/tls_watch.cc
    grpc_transport.cc transport_options.cc ../tls/trust.cc ${link_after_fork}
  DEPS tenure_transport tenure_loop tenure_base gRPC::grpc++ absl::strings ${log} ${http2} OpenSSL::Crypto
    OpenSSL::SSL Threads::Threads)
if(TENURE_PACING_SWITCHES)
  target_compile_definitions(tenure_transport_grpc PRIVATE TENURE_PACING_SWITCHES)
endif()
