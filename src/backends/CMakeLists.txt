# The backends. Each is one way to send commands to a state machine.
# They are separate layers, so that a program links only those that it opens.
tenure_layer(local
  DEPS tenure_client tenure_base tenure_loop tenure_machine absl::any_invocable absl::status absl::statusor absl::strings
    absl::time Threads::Threads)
tenure_layer(remote
  DEPS tenure_client tenure_base tenure_loop tenure_machine absl::any_invocable absl::btree absl::flat_hash_map
    absl::status absl::statusor absl::strings absl::time Threads::Threads)
# What a backend over another store builds on.
tenure_layer(engine_backend
  DEPS tenure_base tenure_loop tenure_protocol absl::any_invocable absl::status absl::statusor absl::time
    Threads::Threads)

if(TENURE_BUILD_K8S)
  add_subdirectory(k8s)
endif()
if(TENURE_BUILD_HTTP2)
  add_subdirectory(http2)
endif()
if(TENURE_BUILD_GRPC)
  add_subdirectory(grpc)
endif()
add_subdirectory(etcd)
