// Records which handle of a coordinator has won an election. The cluster cannot tell the handles
// apart, because they share a session.
#ifndef TENURE_CLIENT_SESSION_LOCAL_WINS_H_
#define TENURE_CLIENT_SESSION_LOCAL_WINS_H_

#include <cstddef>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "base/threads/scoped_lock.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Thread-safe.
class LocalWins {
 public:
  struct Win {
    Revision term = 0;
    std::weak_ptr<const void> handle;
    std::weak_ptr<const void> leadership;  // once this expires, the win may be forgotten
  };

  void Add(const std::string& election, Win win) {
    ScopedLock lock(mutex_);
    latest_[election] = std::move(win);
    if (latest_.size() > 2 * alive_) {
      std::erase_if(latest_, [](const auto& each) { return each.second.leadership.expired(); });
      alive_ = latest_.size();
    }
    std::stop_source added = std::exchange(next_, std::stop_source());
    lock.unlock();
    added.request_stop();
  }

  Win LatestOf(const std::string& election) const {
    const ScopedLock lock(mutex_);
    const auto found = latest_.find(election);
    return found == latest_.end() ? Win() : found->second;
  }

  // A token that fires at the next call of Add().
  std::stop_token next() const {
    const ScopedLock lock(mutex_);
    return next_.get_token();
  }

 private:
  mutable AnnotatedMutex mutex_;
  std::map<std::string, Win> latest_ ABSL_GUARDED_BY(mutex_);
  // The size of latest_ after its last clean-up, which erases the elections whose Leadership is
  // gone.
  std::size_t alive_ ABSL_GUARDED_BY(mutex_) = 0;
  std::stop_source next_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_LOCAL_WINS_H_
