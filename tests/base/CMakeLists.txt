tenure_add_to_test(parts_test
  SOURCES backoff_test.cc base_test.cc fork_delay_test.cc host_port_test.cc line_queue_test.cc
    standard_error_log_test.cc text_test.cc
  DEPS tenure_base Threads::Threads)
