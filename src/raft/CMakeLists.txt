tenure_layer(raft
  DEPS tenure_base absl::inlined_vector absl::span absl::status absl::strings absl::time)
