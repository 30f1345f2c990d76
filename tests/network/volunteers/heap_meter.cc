// A library for LD_PRELOAD. Each second, it prints the heap's bytes in use to standard error. The
// resident set would also have the memory of the busiest moment, which glibc keeps.
#include <malloc.h>
#include <signal.h>

#include <chrono>
#include <cstdio>
#include <thread>

namespace {

[[noreturn]] void PrintForever() {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  while (true) {
    const struct mallinfo2 heap = mallinfo2();
    std::fprintf(stderr, "heap in use: %zu bytes\n", heap.uordblks + heap.hblkhd);
    std::this_thread::sleep_for(std::chrono::seconds(1));  // sleep: between two readings
  }
}

[[gnu::constructor]] void Start() { std::thread(PrintForever).detach(); }

}  // namespace
