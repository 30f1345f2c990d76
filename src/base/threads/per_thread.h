// A thread-local object that is safe to ask for while the process ends.
#ifndef TENURE_BASE_THREADS_PER_THREAD_H_
#define TENURE_BASE_THREADS_PER_THREAD_H_

namespace tenure {

// This thread's T, or null once that is destroyed. exit() destroys thread-local variables before
// static objects, whose destructors may still make calls ([basic.start.term]).
template <typename T>
T* PerThread() {
  thread_local bool destroyed = false;
  struct Slot {
    ~Slot() { destroyed = true; }
    T value;
  };
  if (destroyed) return nullptr;
  thread_local Slot slot;
  return &slot.value;
}

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_PER_THREAD_H_
