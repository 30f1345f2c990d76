// Detects whether this process is a forked child of the process that opened a session.
#ifndef TENURE_CLIENT_ERRORS_FORK_CHECK_H_
#define TENURE_CLIENT_ERRORS_FORK_CHECK_H_

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <utility>

namespace tenure::client_internal {

// Detects a fork with a memory page that the kernel zeroes in a child, so a check costs one load.
// Falls back to getpid() without kernel support. Each coordinator has its own ForkCheck, to avoid
// process-wide state.
//
// A child has no Loop thread, and the sessions belong to the parent. So handles refuse all calls in
// a child, and their destructors do nothing.
class ForkCheck {
 public:
  ForkCheck();
  ~ForkCheck();
  ForkCheck(const ForkCheck&) = delete;
  ForkCheck& operator=(const ForkCheck&) = delete;

  bool InChild() const {
    if (page_ != nullptr) return page_->load(std::memory_order_relaxed) == 0;
    return InChildByPid();
  }

 private:
  bool InChildByPid() const;

  std::atomic<int>* page_ = nullptr;
  const pid_t pid_;
};

// Like std::make_shared, but a forked child never destroys the object. Its threads, timers and
// sockets belong to the parent, and a thread of the parent may have held its mutexes at the fork.
template <typename T, typename... Arguments>
std::shared_ptr<T> MakeForThisProcess(Arguments&&... arguments) {
  return {new T(std::forward<Arguments>(arguments)...), [](T* object) {
            if (!object->InForkedChild()) delete object;
          }};
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ERRORS_FORK_CHECK_H_
