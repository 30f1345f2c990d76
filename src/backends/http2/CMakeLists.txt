tenure_layer(remote_http2 PART http2
  DEPS tenure_remote tenure_transport_http2 absl::status absl::statusor)
