# Implements tenure/backup.h.
tenure_layer(backup
  DEPS tenure_base tenure_client tenure_machine tenure_member absl::function_ref absl::status absl::statusor
    absl::strings absl::time)
