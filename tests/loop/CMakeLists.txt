tenure_add_to_test(parts_test SOURCES loop_test.cc timer_queue_test.cc DEPS tenure_loop tenure_testing)
