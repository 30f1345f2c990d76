tenure_add_to_test(parts_test SOURCES config_file_test.cc environment_test.cc host_name_test.cc DEPS tenure_config)
