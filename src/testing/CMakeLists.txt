tenure_layer(testing PART testing
  DEPS tenure_local tenure_base tenure_loop tenure_member tenure_storage tenure_transport absl::any_invocable
    absl::function_ref absl::span
    absl::status absl::statusor absl::strings absl::time)
if(TARGET tenure_testing)
  # At -O3, GCC falsely reports a read of uninitialised memory when an Envelope's nested variants are copied.
  target_compile_options(tenure_testing PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
add_subdirectory(transport_contract)

tenure_layer(backend_contract PART testing
  DEPS tenure_client tenure_machine absl::function_ref absl::status absl::statusor absl::strings absl::time)
# The speed of the suite does not matter, and -Og compiles it several times faster.
target_compile_options(tenure_backend_contract PRIVATE $<IF:$<BOOL:${TENURE_SANITIZE}>,-O0,-Og>)

# The contract suite for storages.
tenure_layer(storage_contract PART testing
  DEPS tenure_base tenure_storage absl::any_invocable absl::function_ref absl::span absl::status absl::statusor
    absl::strings absl::time Threads::Threads)
