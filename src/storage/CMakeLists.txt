tenure_layer(storage
  DEPS tenure_base absl::any_invocable absl::span absl::status absl::statusor absl::strings)

# The storage on disk.
tenure_layer(storage_sqlite PART sqlite
  DEPS tenure_storage tenure_base absl::any_invocable absl::span absl::status
    absl::statusor absl::strings OpenSSL::Crypto ${tenure_sqlite_target} Threads::Threads)
