tenure_test(loop_test APART SOURCES loop_test.cc timer_queue_test.cc
  DEPS tenure_loop tenure_testing)
