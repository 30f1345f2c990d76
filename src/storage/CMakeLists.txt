tenure_layer(storage SOURCES log_image.cc memory_storage.cc storage_image.cc
  DEPS tenure_base absl::any_invocable absl::span absl::status absl::statusor absl::strings)

# The storage on disk.
tenure_layer(storage_sqlite PART sqlite
  SOURCES sqlite/connection.cc sqlite/database.cc sqlite/directory.cc sqlite/format.cc sqlite/progress.cc sqlite/database_load.cc
    sqlite/piece_reader.cc sqlite/restore_directory.cc sqlite/sqlite_storage.cc
  DEPS tenure_storage tenure_base absl::any_invocable absl::span absl::status
    absl::statusor absl::strings OpenSSL::Crypto ${tenure_sqlite_target} Threads::Threads)
