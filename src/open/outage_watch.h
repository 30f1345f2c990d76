// Logs why a replica's calls wait, because a call without a time limit never fails.
#ifndef TENURE_OPEN_OUTAGE_WATCH_H_
#define TENURE_OPEN_OUTAGE_WATCH_H_

#include <memory>
#include <string>

#include "base/log/repeat_filter.h"
#include "client/session/session_group.h"
#include "tenure/backend.h"
#include "tenure/coordinator.h"

namespace tenure {

// Asks the cluster until that can grant, and again only after the backend has reported trouble.
// Runs on the Loop.
class OutageWatch : public std::enable_shared_from_this<OutageWatch> {
 public:
  // Logs to the coordinator's sink while the result lives. `role` begins each line.
  static std::shared_ptr<OutageWatch> Start(const Coordinator& coordinator, std::string role);

 private:
  void LookLater();
  void Look();
  void OnAnswer(const absl::StatusOr<Reply>& answer);

  std::shared_ptr<Backend> backend_;  // first, because it keeps the timer's Loop alive
  std::shared_ptr<const client_internal::SessionGroup> sessions_;
  std::string role_;
  bool in_doubt_ = true;
  bool warned_ = false;
  RepeatFilter repeats_;
  TimerHandle timer_;
};

}  // namespace tenure

#endif  // TENURE_OPEN_OUTAGE_WATCH_H_
