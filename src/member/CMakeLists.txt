tenure_layer(member
  DEPS tenure_base tenure_machine tenure_raft tenure_remote absl::any_invocable absl::flat_hash_map
    absl::function_ref absl::inlined_vector absl::span absl::status absl::statusor absl::strings
    absl::time absl::btree absl::hash absl::cleanup)
