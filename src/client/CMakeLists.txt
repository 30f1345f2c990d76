# The handles (Session, Mutex ...). They work with every implementation of Backend.
tenure_layer(client
  SOURCES call.cc campaigning.cc coordinator.cc coordinator_core.cc describe.cc durations.cc
    election.cc fork_check.cc grant.cc handle_core.cc idempotency.cc lease.cc lock_set.cc mutex.cc
    observer_core.cc session.cc session_core_calls.cc session_closer.cc session_core.cc session_group.cc
    session_core_renewal.cc stored_failure.cc client_metrics.cc
  DEPS tenure_base absl::any_invocable absl::btree absl::cord absl::flat_hash_map absl::function_ref
    absl::status absl::statusor absl::strings absl::time OpenSSL::Crypto Threads::Threads)
