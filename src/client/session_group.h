// All sessions of one coordinator, or of one member, so that they can end together.
#ifndef TENURE_CLIENT_SESSION_GROUP_H_
#define TENURE_CLIENT_SESSION_GROUP_H_

#include <cstddef>
#include <memory>
#include <mutex>
#include <stop_token>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/call.h"
#include "client/describe.h"
#include "client/fork_check.h"
#include "client/session_closer.h"
#include "client/stop_hook.h"
#include "client/user_code.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

// Tracks each session from its creation until the cluster has confirmed its end. Holds only weak
// references to the sessions. Lives as long as the coordinator or one of its sessions. Thread-safe.
class SessionGroup {
 public:
  // Makes this group a part of `parent`. Its sessions then end with those of `parent`, and it
  // belongs to the process that created `parent`. Call it before this group is used.
  void Join(const std::shared_ptr<SessionGroup>& parent);

  bool InForkedChild() const { return fork_check_->InChild(); }
  void Add(const SessionPtr& session);

  // Ends all current and future waits and session openings with kCancelled.
  void EndWaits();
  // Fires when EndWaits() is called.
  std::stop_token ending() const { return ending_.get_token(); }
  bool is_ending() const { return ending_.stop_requested(); }

  // Closes all sessions. `done` gets OK if the cluster confirms every end within `timeout`, and
  // otherwise the first error. Sessions whose backend is gone use `fallback`.
  void Close(const std::shared_ptr<Backend>& fallback, absl::Duration timeout, StatusDone done);

 private:
  struct Entry {
    std::weak_ptr<SessionCore> session;
    std::shared_ptr<SessionCloser> closer;
  };

  std::vector<Entry> Entries();

  std::shared_ptr<const ForkCheck> fork_check_ = std::make_shared<const ForkCheck>();
  std::shared_ptr<SessionGroup> parent_;  // may be null
  std::stop_source ending_;
  StopHook on_parent_ending_;

  std::mutex mutex_;
  std::vector<Entry> entries_;
  std::size_t clean_at_ = 64;  // the size at which Add() drops the sessions that have ended
};

// Every call of a handle passes this check first. Returns an error for an empty handle (`group` is
// null), and in a forked child.
inline absl::Status HandleRefusal(const SessionGroup* group) {
  if (group == nullptr) return EmptyStatus();
  return group->InForkedChild() ? ForkedStatus() : absl::OkStatus();
}

// If HandleRefusal() is an error, passes it to `done` and returns true.
template <typename Done>
bool Refuses(const SessionGroup* group, Done& done) {
  const absl::Status refusal = HandleRefusal(group);
  if (!refusal.ok()) RunCallback(done, refusal);
  return !refusal.ok();
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_GROUP_H_
