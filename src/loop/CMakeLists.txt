tenure_layer(loop SOURCES clock.cc thread_loop.cc timer_queue.cc work_queue.cc
  DEPS tenure_base absl::any_invocable Threads::Threads)
