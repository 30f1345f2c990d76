#include "transport/net/own_stack.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>

#include "absl/cleanup/cleanup.h"

namespace tenure::net {
namespace {

// The usual default. Only the pages that are used take memory.
constexpr std::size_t kOwnStackBytes = 8 << 20;

void* RunWork(void* work) {
  (*static_cast<absl::FunctionRef<void()>*>(work))();
  return nullptr;
}

bool TryToRunOn(void* stack, absl::FunctionRef<void()> work) {
  pthread_attr_t attributes;
  if (pthread_attr_init(&attributes) != 0) return false;
  pthread_t thread = {};
  const bool started = pthread_attr_setstack(&attributes, stack, kOwnStackBytes) == 0 &&
                       pthread_create(&thread, &attributes, RunWork, &work) == 0;
  pthread_attr_destroy(&attributes);
  if (started) pthread_join(thread, nullptr);
  return started;
}

}  // namespace

void RunOnOwnStack(absl::FunctionRef<void()> work) {
  const auto guard_bytes = static_cast<std::size_t>(getpagesize());
  const std::size_t bytes = guard_bytes + kOwnStackBytes;
  void* const memory =
      mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return work();
  const absl::Cleanup unmap = [&] { munmap(memory, bytes); };
  void* const stack = static_cast<char*>(memory) + guard_bytes;
  if (mprotect(stack, kOwnStackBytes, PROT_READ | PROT_WRITE) != 0 || !TryToRunOn(stack, work))
    work();
}

}  // namespace tenure::net
