# The handles (Session, Mutex ...). They work with every implementation of Backend.
tenure_layer(client
  SOURCES session/call.cc core/campaigning.cc coordinator.cc core/coordinator_core.cc errors/describe.cc errors/durations.cc
    election.cc errors/fork_check.cc session/grant.cc session/grant_list.cc core/handle_core.cc idempotency.cc session/lease.cc lock_set.cc mutex.cc
    core/observer_core.cc session.cc session/session_core_calls.cc session/session_closer.cc session/session_core.cc session/session_group.cc
    session/session_core_renewal.cc errors/stored_failure.cc session/client_metrics.cc core/campaign_rules.cc
    core/term.cc elector.cc core/idle_lock_cache.cc kept_locks.cc session/name_order.cc session/keepers.cc core/error_log.cc http.cc
    core/wait_watch.cc session/hold_limit.cc session/session_core_journal.cc
  DEPS tenure_base absl::any_invocable absl::btree absl::cleanup absl::cord absl::flat_hash_map absl::function_ref
    absl::status absl::statusor absl::strings absl::time OpenSSL::Crypto Threads::Threads)
