# The handles (Session, Mutex ...). They work with every implementation of Backend.
tenure_layer(client
  DEPS tenure_base tenure_protocol absl::any_invocable absl::btree absl::cleanup absl::cord absl::flat_hash_map
    absl::function_ref absl::status absl::statusor absl::strings absl::time Threads::Threads)
