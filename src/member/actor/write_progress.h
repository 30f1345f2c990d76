// How far a member's writes to its storage are, and the messages that wait for them.
#ifndef TENURE_MEMBER_ACTOR_WRITE_PROGRESS_H_
#define TENURE_MEMBER_ACTOR_WRITE_PROGRESS_H_

#include <algorithm>
#include <deque>
#include <utility>

#include "absl/status/status.h"
#include "raft/core.h"
#include "tenure/raft_types.h"

namespace tenure::member {

class WriteProgress {
 public:
  raft::WriteId last() const { return last_; }
  // The last durable write that the core has heard of.
  raft::WriteId reported() const { return reported_; }
  // The first failure. No later write counts as durable.
  const absl::Status& status() const { return status_; }

  void OnBegun(raft::WriteId id) { last_ = id; }
  void OnDurable(raft::WriteId id) {
    if (status_.ok()) durable_ = std::max(durable_, id);
  }
  void OnFailed(absl::Status why) { status_.Update(std::move(why)); }
  // True if reported() has advanced, which the caller must tell the core.
  bool Report() { return std::exchange(reported_, durable_) != durable_; }

  void Hold(raft::GatedOutgoing message) { held_.push_back(std::move(message)); }
  bool HasReleased() const { return !held_.empty() && held_.front().after <= durable_; }
  raft::Outgoing PopReleased() {
    raft::Outgoing message = std::move(held_.front().outgoing);
    held_.pop_front();
    return message;
  }
  void DropHeld() { held_.clear(); }

  // The next write has the first entry of a cluster that is recovered from this member's data. The
  // member sends nothing to peers until it is durable. Otherwise a restart could lose the write,
  // and followers would wait for a log that no member has.
  void MuteUntilNextIsDurable() { mute_until_ = last_ + 1; }
  bool muted() const { return durable_ < mute_until_; }

 private:
  raft::WriteId last_ = 0;
  raft::WriteId durable_ = 0;
  raft::WriteId reported_ = 0;
  raft::WriteId mute_until_ = 0;
  absl::Status status_;
  std::deque<raft::GatedOutgoing> held_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_WRITE_PROGRESS_H_
