# The rules and texts that clients, members and backends share.
tenure_layer(protocol
  DEPS tenure_base absl::cord absl::flat_hash_map absl::function_ref absl::status absl::statusor absl::strings absl::time)
