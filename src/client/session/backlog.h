// The calls that a session may not send yet, and the order in which they leave
// (src/client/session/README.md, Overload). Not thread-safe.
#ifndef TENURE_CLIENT_SESSION_BACKLOG_H_
#define TENURE_CLIENT_SESSION_BACKLOG_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/status/status.h"
#include "client/session/call.h"
#include "client/session/command_window.h"
#include "client/session/send_limit.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A call waits here for room in the window, for the SendLimit, or for the erasure of the session's
// record. A call that is done meanwhile stays until it reaches an end of its queue.
class Backlog {
 public:
  using Queue = std::deque<CallPtr>;

  // `window` and `limit` must outlive this object.
  Backlog(const CommandWindow& window, const SendLimit& limit) : window_(window), limit_(limit) {}

  // True if nothing forbids sending the call now, apart from the calls that wait here.
  bool MaySend(const CallState& call) const {
    return !AwaitsErasure(call) && window_.HasRoomFor(call) &&
           (call.rank != Rank::kNew || limit_.HasRoom());
  }
  // True if sending the new `call` now would overtake a queued call that must be sent first.
  bool WouldOvertake(const CallState& call) const;
  void Add(const CallPtr& call);
  // Removes and returns the next call that may be sent, or null. Its stage may already be kDone.
  CallPtr PopSendable(Instant now);
  void Clear();

  bool empty() const { return size_ == 0; }
  const Queue& queue(Rank rank) const { return queues_[static_cast<std::size_t>(rank)]; }

  // The caller of a droppable call in this backlog has timed out, or requested a stop.
  void OnGaveUp(const CallState& wait, Instant now);
  // True if overload explains why this wait has timed out. `trouble` is Backend::TroubleOf().
  bool WasCrowdedOut(const CallState& wait, const absl::Status& trouble, Instant now) const;

  // Whether the SessionJournal may have a record of the session. A later process would use that to
  // close the session, which skips a lock_delay. So a request with a lock_delay waits here until
  // the record is erased, and later calls wait behind it.
  bool is_recorded() const { return is_recorded_; }
  void set_is_recorded(bool is_recorded) { is_recorded_ = is_recorded; }
  bool AwaitsErasure(const CallState& call) const {
    return is_recorded_ && call.stage != Stage::kDone && AsksForDelay(call.operation());
  }

 private:
  Queue& MutableQueue(Rank rank) { return queues_[static_cast<std::size_t>(rank)]; }
  CallPtr Pop(Queue& queue, const Queue::iterator& position);
  CallPtr PopCancelOfOldest();
  // Under overload, newer calls overtake the calls that are likely to time out in the backlog.
  // Returns true if `call` is not such a call: if its timeout is over twice the longest time that
  // any caller has waited in the backlog before giving up. Once a stop request has ended a wait in
  // the backlog, returns false for every call with a stop token.
  bool IsPatient(const CallState& call) const;
  Queue::iterator ChooseNewCall(Instant now);

  const CommandWindow& window_;
  const SendLimit& limit_;
  std::array<Queue, 3> queues_;  // by Rank
  std::size_t size_ = 0;
  std::size_t passing_count_ = 0;  // the calls for which MayPassReplays() is true
  bool is_recorded_ = false;
  // The longest wait of a caller that gave up here, since the Rank::kNew queue was last empty.
  std::int64_t gave_up_after_ns_ = 0;
  bool has_seen_stop_ = false;          // a caller gave up here before its deadline
  std::ptrdiff_t impatient_count_ = 0;  // at least so many of the oldest new calls are not patient
  Instant moved_at_;                    // when a Rank::kNew call last left the backlog
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_BACKLOG_H_
