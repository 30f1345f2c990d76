tenure_layer(machine PART tenure
  DEPS
    tenure_base tenure_protocol absl::btree absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::status
    absl::statusor absl::inlined_vector absl::strings absl::span absl::compare)
