// Lets the application that embeds a member check whether that member is the Raft leader. The actor
// writes the leader's lease here, and any thread reads it.
#ifndef TENURE_MEMBER_LEAD_BOARD_H_
#define TENURE_MEMBER_LEAD_BOARD_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "tenure/loop.h"
#include "tenure/types.h"

namespace tenure {

// Thread-safe. Readers compare the clock with the lease themselves. So readers stop seeing a leader
// when the lease expires, even if the actor hangs.
class LeadBoard {
 public:
  // `loop` is used only to read the clock, which works even if the Loop's thread hangs.
  explicit LeadBoard(Loop* loop) : loop_(loop) {}

  // ---- the actor's side, on the Loop

  // False until a reader calls Watch(). Until then the actor need not publish.
  bool watched() const { return watched_.load(std::memory_order_relaxed); }
  // Records that the member leads in `term`, with a lease of `lease_ns` from `since`.
  void Publish(Term term, Instant since, std::int64_t lease_ns) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (term_ != term) lost_ = std::stop_source();
    term_ = term;
    since_ = since;
    lease_ns_ = lease_ns;
  }
  // Records that the member has no lease now, but may get one again in this term.
  void Lapse() {
    const std::lock_guard<std::mutex> lock(mutex_);
    lease_ns_ = 0;
  }
  // Records that the member no longer leads, or is transferring leadership. Stops the token of
  // lost().
  void Withdraw() {
    std::stop_source lost{std::nostopstate};
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (term_ == 0) return;
      term_ = 0;
      std::swap(lost, lost_);
    }
    lost.request_stop();
  }

  // ---- the readers' side, on any thread

  void Watch() { watched_.store(true, std::memory_order_relaxed); }
  // The term in which the member leads at this moment. 0: it does not lead, or has no lease.
  Term Leads() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    // The clock is read under the lock, so the time is never older than the published lease.
    if (term_ == 0 || lease_ns_ == 0 || loop_->Now().HolderElapsedNs(since_) >= lease_ns_) return 0;
    return term_;
  }
  // A token that is stopped when the current leadership is withdrawn. It is already stopped if the
  // member does not lead.
  std::stop_token lost() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (term_ != 0) return lost_.get_token();
    std::stop_source over;
    over.request_stop();
    return over.get_token();
  }

 private:
  Loop* const loop_;
  std::atomic<bool> watched_{false};
  mutable std::mutex mutex_;
  Term term_ = 0;
  Instant since_;
  std::int64_t lease_ns_ = 0;
  std::stop_source lost_{std::nostopstate};
};

}  // namespace tenure

#endif  // TENURE_MEMBER_LEAD_BOARD_H_
