// Locking that Clang's -Wthread-safety can follow. libstdc++ annotates neither its mutexes nor its
// guards (https://clang.llvm.org/docs/ThreadSafetyAnalysis.html).
#ifndef TENURE_BASE_THREADS_SCOPED_LOCK_H_
#define TENURE_BASE_THREADS_SCOPED_LOCK_H_

#include <mutex>

#include "absl/base/thread_annotations.h"

namespace tenure {

class ABSL_LOCKABLE AnnotatedMutex : public std::mutex {};

// Like std::unique_lock, for an AnnotatedMutex or an AdaptiveMutex. The analysis cannot follow one
// that is passed to a function, so that function has to declare what it does with the mutex.
template <typename Lockable>
class ABSL_SCOPED_LOCKABLE ScopedLock {
 public:
  explicit ScopedLock(Lockable& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : lock_(mutex) {}
  ~ScopedLock() ABSL_UNLOCK_FUNCTION() {}  // NOLINT(modernize-use-equals-default): annotated

  void lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { lock_.lock(); }
  void unlock() ABSL_UNLOCK_FUNCTION() { lock_.unlock(); }

 private:
  std::unique_lock<Lockable> lock_;
};

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_SCOPED_LOCK_H_
