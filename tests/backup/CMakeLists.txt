# These tests run in virtual time. tests/process/backup_test.cc has those of the program.
tenure_add_to_test(parts_test
  SOURCES backup_file_test.cc restore_backup_test.cc succession_test.cc take_backup_test.cc ../member/cluster.cc
  DEPS tenure_backup tenure_local tenure_member tenure_storage tenure_testing tenure_transport)
