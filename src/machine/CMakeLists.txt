tenure_layer(machine PART tenure
  SOURCES
    locks_attempts.cc codec.cc deadlocks.cc free_seats.cc locks_grants.cc locks_history.cc lock_command_keys.cc
    limits.cc lock_command.cc lock_table.cc machine.cc machine_limits.cc key_usage.cc quotas.cc reads.cc reply_hash.cc restore.cc sessions.cc
    lock_command_sets.cc packed_key.cc packed_keys.cc shared_chunk.cc
    history_log.cc history_ring.cc machine_history.cc recorder.cc
    machine_backup.cc snapshot_decoder.cc snapshot_encoder.cc sequence_window.cc
  DEPS
    tenure_base absl::btree absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::status absl::statusor
    absl::strings absl::span absl::compare)
