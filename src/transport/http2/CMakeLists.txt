tenure_layer(transport_http2 PART http2
  SOURCES control_frame_budget.cc epoll_loop.cc grpc_protocol.cc http2_client_stream.cc http2_connection.cc
    http2_server.cc http2_server_stream.cc http2_session.cc
  DEPS tenure_transport_streams absl::strings nghttp2::nghttp2 OpenSSL::Crypto OpenSSL::SSL Threads::Threads)
