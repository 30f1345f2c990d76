// Limits a session's calls in flight by the delay of their first replies. A surplus then waits in
// the client, where it can be refused cheaply (src/client/session/README.md, Overload).
//
// The rule is the gradient controller: limit = calls in flight * target / delay + headroom. FAST
// TCP sets its window so (Wei, Jin, Low and Hegde, IEEE/ACM Transactions on Networking 14(6),
// 2006), and Envoy its concurrency (its manual, "Adaptive Concurrency"). The target lies above the
// base delay, which is the lowest recent one, as in LEDBAT (RFC 6817).
#ifndef TENURE_CLIENT_SESSION_CONCURRENCY_LIMIT_H_
#define TENURE_CLIENT_SESSION_CONCURRENCY_LIMIT_H_

#include <cstdint>
#include <limits>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// All calls count, because they share the members' queue. Only new calls have to wait for room, and
// one of them always has it. Not thread-safe.
class ConcurrencyLimit {
 public:
  // What a call remembers of its sending.
  struct Ticket {
    Instant sent_at;
    std::uint32_t replies_before = 0;
    bool counts = false;
    bool is_new = false;
    bool is_timed = false;  // else it has no `sent_at`
  };
  // Four readings for each lock cycle would cost a busy client a twentieth of its time. So while
  // many calls are in flight without a limit, only a sample is timed.
  using Clock = absl::FunctionRef<Instant()>;

  bool HasRoom() const { return in_flight_ < limit_ || new_in_flight_ == 0; }
  Ticket OnSent(bool is_new, Clock clock);
  // `patience`: how long the call's caller waits in all. `has_backlog`: new calls wait unsent.
  void OnFirstReply(Ticket& ticket, absl::Duration patience, bool has_backlog, Clock clock);
  // Frees the call's place, and leaves its delay unmeasured. Idempotent.
  void Discount(Ticket& ticket);
  // The client has reached a leader anew. Discount() the calls in flight too.
  void OnLeaderReached(Instant now);
  // A member has refused a call for its full queue, so the target lies beyond that queue.
  void OnQueueFull(Instant now);

  // A call has timed out without any reply. True if load explains that, and not an outage or a
  // stall. The session then *sheds*, for as long as it refuses calls.
  bool OnDeadlineMissed(absl::Duration waited, Instant now);
  void OnRefused(Instant now) { shed_at_ = now; }
  bool Sheds(Instant now) const { return IsRecent(shed_at_, now) && IsRecent(heard_at_, now); }
  // The time that a call needs if it is sent now.
  absl::Duration TimeNeeded() const;

 private:
  static constexpr std::uint32_t kNoLimit = std::numeric_limits<std::uint32_t>::max();
  static constexpr Instant kNever = Instant::InfiniteFuture();

  void UpdateBase(Instant now);
  void UpdateLimit(Instant now);
  std::int64_t AllowanceNs(double share, Instant now) const;
  bool IsRecent(Instant event, Instant now) const;

  std::uint32_t limit_ = kNoLimit;
  std::uint32_t in_flight_ = 0;
  std::uint32_t new_in_flight_ = 0;
  std::uint32_t replies_ = 0;  // wraps around
  std::uint32_t untimed_in_a_row_ = 0;

  // The latest measurement. The replies that came during its delay stand for the calls in flight,
  // as in BBR's delivery rate. That leaves out the calls that a member has refused for a full
  // queue.
  std::uint32_t served_ = 0;
  std::int64_t delay_ns_ = 0;

  Instant heard_at_ = kNever;  // of the latest first reply, measured or not
  Instant shed_at_ = kNever;
  absl::Duration patience_ = absl::InfiniteDuration();  // of the latest new call that was measured
  Instant backlog_at_ = kNever;                         // of the latest one that met a backlog
  Instant leader_reached_at_;
  Instant queue_full_at_ = kNever;
  std::int64_t full_queueing_ns_ = 0;  // the delay above the base at that time

  std::int64_t base_ns_ = 0;
  std::int64_t period_min_ns_ = 0;  // the lowest delay since period_began_at_
  Instant period_began_at_ = kNever;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_CONCURRENCY_LIMIT_H_
