// The sources of the layer tenure_loop, for CMake and for include/tenure/impl.
#include "clock.cc"
#include "thread_loop.cc"
#include "timer_queue.cc"
#include "work_queue.cc"
