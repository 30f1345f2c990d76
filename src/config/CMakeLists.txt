# The settings of a replica and of `tenure serve`, and the places that they come from.
tenure_layer(config
  DEPS tenure_base tenure_machine absl::span absl::status absl::statusor absl::str_format absl::strings absl::time)
