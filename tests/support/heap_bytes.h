// How much memory the process has allocated.
#ifndef TENURE_TESTS_SUPPORT_HEAP_BYTES_H_
#define TENURE_TESTS_SUPPORT_HEAP_BYTES_H_

#include <malloc.h>

#include <cstdint>

namespace tenure::for_testing {

// Includes the allocator's overhead (mallinfo(3)). It does not see a sanitizer's heap.
inline std::int64_t HeapBytes() {
#if __GLIBC_PREREQ(2, 33)
  const auto heap = mallinfo2();
#else
  const auto heap = mallinfo();
#endif
  return static_cast<std::int64_t>(heap.uordblks) + static_cast<std::int64_t>(heap.hblkhd);
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_HEAP_BYTES_H_
