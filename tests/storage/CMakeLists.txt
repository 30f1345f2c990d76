# These cases use only one thread, so the thread sanitizer's default run skips them.
if(TENURE_SANITIZE STREQUAL "thread")
  set(files SqliteDamageTest.* SqliteTest.TornLastTransactionIsDropped SqliteTest.FileSizesStayBoundedWhileLogIsTrimmed
    SqliteTest.Large* ReadAheadTest.* VirtualFile*)
endif()
tenure_test(storage_test SOURCES contract_test.cc flawed_storage.cc storage_image_test.cc
  DEPS tenure_schema tenure_storage tenure_storage_contract tenure_testing tenure_transport
  SHARDS 2 HEAVY All/FlawedStorageTest.* ${files})
if(TENURE_BUILD_SQLITE)
  target_link_libraries(storage_test PRIVATE tenure_storage_sqlite)
  target_compile_definitions(storage_test PRIVATE TENURE_WITH_SQLITE=1)

  # An in-memory file system for the SQLite storage. The simulator uses it too.
  add_library(tenure_virtual_files STATIC EXCLUDE_FROM_ALL sqlite/virtual_file.cc sqlite/virtual_files.cc sqlite/virtual_vfs.cc)
  target_include_directories(tenure_virtual_files PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(tenure_virtual_files PUBLIC tenure_storage_sqlite tenure_raft tenure_testing
    PRIVATE tenure_build_flags)
  set_target_properties(tenure_virtual_files PROPERTIES CXX_EXTENSIONS OFF
    ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/layers)

  target_sources(storage_test PRIVATE sqlite/format_test.cc sqlite/sqlite_test.cc sqlite/damage_test.cc
    sqlite/host_test.cc sqlite/large_data_test.cc sqlite/read_ahead_test.cc sqlite/virtual_files_test.cc)
  target_link_libraries(storage_test PRIVATE tenure_virtual_files)
endif()
