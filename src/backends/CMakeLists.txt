# The backends. Each is one way to send commands to a state machine.
tenure_layer(backends
  SOURCES applied_options.cc cluster_link.cc known_cluster.cc local_backend.cc majority.cc member.cc
    member_connection.cc
    remote.cc replicated.cc replicated_engine.cc reply_bytes.cc usable_memory.cc
  DEPS tenure_client tenure_base tenure_loop tenure_machine tenure_member absl::any_invocable
    absl::btree absl::flat_hash_map absl::status absl::statusor absl::strings absl::time
    Threads::Threads)

if(TENURE_BUILD_HTTP2)
  add_subdirectory(http2)
endif()
if(TENURE_BUILD_GRPC)
  add_subdirectory(grpc)
endif()
