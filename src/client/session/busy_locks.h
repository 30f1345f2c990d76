// Keeps most waits for a busy lock in the client, once they overload the cluster. Each would cost a
// request and a cancel, and each hand-over of the lock would queue behind those.
#ifndef TENURE_CLIENT_SESSION_BUSY_LOCKS_H_
#define TENURE_CLIENT_SESSION_BUSY_LOCKS_H_

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "client/session/call.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A busy lock has a *line*, which admits about as many waits as the lock serves. The others are
// *parked*, and time out as if the cluster had queued them. The session's mutex guards it.
class BusyLocks {
 public:
  using Visit = absl::FunctionRef<void(const CallPtr&)>;

  bool empty() const { return lines_.empty(); }
  std::size_t parked_count() const { return parked_count_; }

  // The cluster has queued this wait, and it has timed out. `is_overloaded` begins a line.
  void OnTimeout(const Call& wait, bool is_overloaded, Instant now);
  // Keeps the unsent call and returns true, if its lock's line is full.
  bool Park(const CallPtr& call, Instant now);
  // Call it when a wait's caller is answered. `admit` gets the parked calls that may now be sent.
  void Advance(const Call& ended, absl::Duration time_needed, Instant now, Visit admit);

  void ForEach(Visit visit) const;  // the parked calls

 private:
  // The index of the operation, whose kind decides that of the reply, and the lock.
  using Key = std::pair<std::size_t, std::string>;
  struct Line {
    std::shared_ptr<const Reply> queued;  // of the latest wait that has timed out
    Instant ends_at;
    int timeouts = 0;  // since `ends_at` was set
    double admitted_max = 1;
    std::deque<CallPtr> admitted;
    std::deque<CallPtr> passed;  // parked for more than half of their wait
    std::deque<CallPtr> parked;  // the later ones
  };

  static std::optional<Key> KeyOf(const Call& call);
  bool HasEnded(Line& line, Instant now);  // also calls DropAnswered()
  void DropAnswered(Line& line);
  CallPtr PopParked(Line& line, absl::Duration time_needed, Instant now);

  std::map<Key, Line> lines_;
  std::size_t parked_count_ = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_BUSY_LOCKS_H_
