#include "base/threads/adaptive_mutex.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace tenure {

void AdaptiveMutex::Wait() {
  constexpr int kTries = 200;
  for (int tries = 0; tries < kTries; ++tries) {
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    asm volatile("yield");
#endif
    if (state_.load(std::memory_order_relaxed) == kFree && TryLock()) return;
  }
  // futex(2) sleeps only if `state_` is still kAwaited.
  while (state_.exchange(kAwaited, std::memory_order_acquire) != kFree) {
    syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, kAwaited, nullptr);
  }
}

void AdaptiveMutex::WakeOne(const void* state) { syscall(SYS_futex, state, FUTEX_WAKE_PRIVATE, 1); }

}  // namespace tenure
