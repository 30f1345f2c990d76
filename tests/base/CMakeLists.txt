tenure_add_to_test(parts_test
  SOURCES base_test.cc host_port_test.cc line_queue_test.cc standard_error_log_test.cc text_test.cc
  DEPS tenure_base Threads::Threads)
