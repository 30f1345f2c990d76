// A mutex for short sections that many threads enter.
#ifndef TENURE_BASE_ADAPTIVE_MUTEX_H_
#define TENURE_BASE_ADAPTIVE_MUTEX_H_

#include <mutex>

namespace tenure {

// A std::mutex puts a thread to sleep at once if another holds it. That costs two system calls, and
// the threads behind it then fall asleep one after the other. This one first tries for some
// microseconds.
class AdaptiveMutex {
 public:
  void lock() {
    for (int tries = 0; tries < kTries; ++tries) {
      if (mutex_.try_lock()) return;
#if defined(__x86_64__) || defined(__i386__)
      __builtin_ia32_pause();
#endif
    }
    mutex_.lock();
  }
  void unlock() { mutex_.unlock(); }

 private:
  static constexpr int kTries = 200;

  std::mutex mutex_;
};

}  // namespace tenure

#endif  // TENURE_BASE_ADAPTIVE_MUTEX_H_
