# The lowest layer: helpers that know no rule of locks, sessions or members.
tenure_layer(base
  DEPS absl::any_invocable absl::function_ref absl::span absl::status absl::statusor absl::strings absl::time
    absl::str_format OpenSSL::Crypto Threads::Threads)
if(TENURE_PACING_SWITCHES)
  target_compile_definitions(tenure_base PRIVATE TENURE_PACING_SWITCHES)
endif()
