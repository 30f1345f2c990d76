# Implements tenure/backup.h.
tenure_layer(backup SOURCES backup_file.cc output_file.cc restore_backup.cc take_backup.cc
  DEPS tenure_base tenure_client tenure_machine tenure_member absl::function_ref absl::status absl::statusor
    absl::strings absl::time OpenSSL::Crypto)
