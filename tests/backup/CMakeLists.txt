# These tests run in virtual time. tests/process/backup_test.cc has those of the program.
set(TENURE_TESTS_WITHOUT_THREADS ON)
tenure_test(backup_test SOURCES backup_file_test.cc restore_backup_test.cc succession_test.cc take_backup_test.cc
    ../member/cluster.cc
  DEPS tenure_backup tenure_local tenure_member tenure_storage tenure_testing tenure_transport
  TIMEOUT 120 SHARDS 2 APART)
