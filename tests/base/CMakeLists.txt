tenure_add_to_test(parts_test SOURCES base_test.cc host_port_test.cc text_test.cc DEPS tenure_base Threads::Threads)
