tenure_layer(machine PART tenure
  SOURCES
    locks/locks_attempts.cc codec.cc locks/deadlocks.cc locks/free_seats.cc locks/locks_grants.cc locks/locks_history.cc locks/lock_command_keys.cc
    limit_rules.cc locks/lock_command.cc locks/lock_table.cc machine.cc machine_limits.cc keys/key_usage.cc quotas.cc locks/reads.cc reply_bytes.cc reply_hash.cc snapshot/restore.cc sessions.cc
    locks/lock_command_sets.cc keys/packed_key.cc keys/packed_keys.cc snapshot/shared_chunk.cc
    history/history_log.cc history/history_ring.cc machine_history.cc history/recorder.cc
    machine_backup.cc machine_hints.cc snapshot/snapshot_decoder.cc snapshot/snapshot_encoder.cc sequence_window.cc
  DEPS
    tenure_base absl::btree absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::status absl::statusor
    absl::strings absl::span absl::compare)
