# The lowest layer: helpers, and the definitions for the basic public headers.
tenure_layer(base
  DEPS absl::any_invocable absl::function_ref absl::span absl::status absl::statusor absl::strings absl::time
    absl::str_format Threads::Threads)
