# A layer of its own, so that the simulator and other tests do not compile it.
tenure_layer(transport_contract PART testing
  DEPS tenure_local tenure_member tenure_base tenure_loop tenure_storage tenure_transport absl::function_ref absl::span
    absl::status absl::statusor absl::strings absl::time)
# The speed of the suite does not matter, and -Og compiles it several times faster.
target_compile_options(tenure_transport_contract PRIVATE $<IF:$<BOOL:${TENURE_SANITIZE}>,-O0,-Og>)
