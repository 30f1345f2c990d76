tenure_floor(storage SOURCES log_image.cc memory.cc
  DEPS tenure_base absl::any_invocable absl::status absl::statusor absl::strings)

# On disk.
tenure_floor(storage_sqlite PART sqlite
  SOURCES sqlite_connection.cc sqlite_database.cc sqlite_directory.cc sqlite_format.cc sqlite_load.cc
    sqlite_storage.cc
  DEPS tenure_storage tenure_base tenure_proto tenure_schema absl::any_invocable absl::span absl::status
    absl::statusor absl::strings OpenSSL::Crypto SQLite::SQLite3 Threads::Threads)
