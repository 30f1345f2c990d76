tenure_add_to_test(parts_test
  SOURCES backend_contract_test.cc disk_test.cc inprocess_test.cc process_test.cc virtual_link_test.cc world_test.cc
  DEPS tenure_backend_contract tenure_testing tenure_transport)
