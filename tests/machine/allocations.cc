#include "allocations.h"

#include <malloc.h>

#include <atomic>
#include <cstdlib>
#include <new>

#include "tests/support/sanitized.h"

namespace {

std::atomic<std::uint64_t> allocations{0};
std::atomic<std::uint64_t> bytes{0};

}  // namespace

#ifdef TENURE_TEST_THREAD_SANITIZED
// ThreadSanitizer defines operator new itself, and reports each allocation to this hook.
extern "C" void __sanitizer_malloc_hook(const volatile void*, std::size_t size) {
  ++allocations;
  bytes += size;
}
extern "C" std::size_t __sanitizer_get_current_allocated_bytes();

std::int64_t tenure::machine::LiveBytes() {
  return static_cast<std::int64_t>(__sanitizer_get_current_allocated_bytes());
}
#else
namespace {

std::atomic<std::size_t> live_bytes{0};

}  // namespace

std::int64_t tenure::machine::LiveBytes() { return static_cast<std::int64_t>(live_bytes); }

void* operator new(std::size_t size) {
  ++allocations;
  bytes += size;
  void* const memory = std::malloc(size);
  if (memory == nullptr) std::abort();
  live_bytes += malloc_usable_size(memory);
  return memory;
}
void operator delete(void* memory) noexcept {
  live_bytes -= malloc_usable_size(memory);
  std::free(memory);
}
void operator delete(void* memory, std::size_t) noexcept { operator delete(memory); }
#endif

namespace tenure::machine {

std::uint64_t Allocations() { return allocations; }
std::uint64_t AllocatedBytes() { return bytes; }

}  // namespace tenure::machine
