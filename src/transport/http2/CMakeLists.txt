tenure_layer(transport_http2 PART http2
  DEPS tenure_transport_streams absl::strings nghttp2::nghttp2 OpenSSL::Crypto OpenSSL::SSL Threads::Threads)
