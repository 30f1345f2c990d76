tenure_test(transport_test SOURCES wire_test.cc contract/implementations_test.cc contract/planted_test.cc
  DEPS tenure_transport tenure_transport_contract tenure_schema tenure_testing CLOCK USES_TREE
  HEAVY TlsMemberTest.OpenConnections* HandshakeQueueTest.Trickling* MemberDurationsTest.Idle* IdleConnectionTest.*
    Http2ClientPingTest.*)
if(TENURE_BUILD_GRPC AND TENURE_BUILD_HTTP2)
  target_sources(transport_test PRIVATE grpc/fork_test.cc grpc/grpc_loop_test.cc
    net/exposure_test.cc net/names_test.cc net/peer_name_test.cc net/proxied_test.cc net/resolver_test.cc
    net/forked_child_test.cc net/host_lookup_test.cc net/local_users_test.cc net/scan_schedule_test.cc
    streams/client_test.cc streams/durations_test.cc http2/epoll_loop_test.cc streams/pacing_test.cc
    streams/outage_probe_test.cc streams/stream_loop_test.cc streams/stream_transport_test.cc
    ../support/certificates.cc tls/certificates_test.cc tls/handshakes_test.cc tls/secret_test.cc tls/tls_test.cc)
  target_link_libraries(transport_test PRIVATE tenure_transport_grpc tenure_transport_http2 OpenSSL::Crypto)
endif()
if(TENURE_BUILD_HTTP2)
  target_sources(transport_test PRIVATE http2/client_stream_test.cc http2/grpc_protocol_test.cc http2/server_test.cc
    http2/session_test.cc http2/thread_priority_test.cc)
  target_link_libraries(transport_test PRIVATE tenure_transport_http2 nghttp2::nghttp2)
endif()
if(TENURE_BUILD_GRPC)
  target_link_libraries(transport_test PRIVATE tenure_transport_grpc)
endif()
