tenure_test(config_test SOURCES config_file_test.cc environment_test.cc host_name_test.cc DEPS tenure_config
  SHARDS 1 APART)
