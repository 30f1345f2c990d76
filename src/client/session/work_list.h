// Lists the users' functions that run under grants, so that a shutdown can wait for them
// (src/client/README.md, Work under a grant).
#ifndef TENURE_CLIENT_SESSION_WORK_LIST_H_
#define TENURE_CLIENT_SESSION_WORK_LIST_H_

#include <list>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "base/threads/adaptive_mutex.h"
#include "base/threads/scoped_lock.h"
#include "client/waiting/blocking_caller.h"

namespace tenure::client_internal {

class SessionGroup;

// A member's coordinators share one list. Thread-safe. Do not use it in a forked child.
class WorkList {
 public:
  struct Entry {
    const SessionGroup* group = nullptr;
    ThreadNumber thread = 0;  // 0 if the work is not bound to a thread
    const char* kind = "";    // precedes `name` in a message
    std::string name;
  };
  // The place of an entry. It is empty if there is none, and only this class's methods touch it.
  using Place = std::optional<std::list<Entry>::iterator>;

  struct Selection {
    const SessionGroup* group = nullptr;  // null selects the work of all groups
    ThreadNumber except_thread = 0;

    bool Has(const Entry& entry) const {
      return (group == nullptr || entry.group == group) &&
             (except_thread == 0 || entry.thread != except_thread);
    }
  };

  // Adds the entry if `may_begin` returns true. That function runs under the list's mutex, so no
  // entry can appear after a shutdown has looked at the list.
  Place Add(Entry entry, absl::FunctionRef<bool()> may_begin);
  // These two run the callbacks that have waited for this entry as their last.
  void SetThread(const Place& place, ThreadNumber thread);
  void Remove(Place& place);  // empties `place`

  bool Has(const Selection& selection) const;
  // Names each selected entry, the oldest first.
  std::vector<std::string> Describe(const Selection& selection) const;
  // Runs `then` once no selected entry is left: inside this call, SetThread() or Remove().
  void WhenEnded(const Selection& selection, absl::AnyInvocable<void() &&> then);

 private:
  struct Waiter {
    Selection selection;
    absl::AnyInvocable<void() &&> then;
  };

  bool HasLocked(const Selection& selection) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Runs `change` under the mutex, and then the callbacks whose selections have become empty.
  template <typename Change>
  void Update(Change change);

  mutable AdaptiveMutex mutex_;
  std::list<Entry> entries_ ABSL_GUARDED_BY(mutex_);
  std::list<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_WORK_LIST_H_
