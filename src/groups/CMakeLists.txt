# Work groups: a recipe over the public handles.
tenure_layer(groups
  DEPS tenure_client tenure_base absl::any_invocable absl::flat_hash_map absl::function_ref absl::span absl::status absl::statusor
    absl::strings absl::time Threads::Threads)
