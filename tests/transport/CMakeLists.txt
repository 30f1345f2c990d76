tenure_test(transport_test SOURCES wire_test.cc DEPS tenure_transport tenure_published_frames
  SLOW GrpcTlsClient.OpenConnections* GrpcHandshakes.ASlowHandshake* GrpcDurations.*Idle*)
if(TENURE_BUILD_GRPC AND TARGET nghttp2::nghttp2)
  target_sources(transport_test PRIVATE certificates.cc grpc_client_test.cc grpc_exposure_test.cc
    grpc_durations_test.cc grpc_fork_test.cc grpc_loop_test.cc grpc_names_test.cc
    grpc_pacing_test.cc grpc_peer_name_test.cc grpc_tls_test.cc
    grpc_transport_test.cc http2_call_test.cc
    grpc_certificates_test.cc grpc_handshakes_test.cc)
  target_link_libraries(transport_test PRIVATE tenure_transport_grpc OpenSSL::Crypto)
endif()
