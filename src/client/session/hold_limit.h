// Ends the grants of a holder that makes no progress (LockOptions::hold_limit).
// src/client/session/README.md (The hold limit) explains why that is safe.
#ifndef TENURE_CLIENT_SESSION_HOLD_LIMIT_H_
#define TENURE_CLIENT_SESSION_HOLD_LIMIT_H_

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/session/call.h"
#include "tenure/command.h"
#include "tenure/log_record.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

class Grant;

// The hold limit that all grants of one request share. Thread-safe: the session's mutex guards it.
class HoldLimit : public std::enable_shared_from_this<HoldLimit> {
 public:
  enum class State : std::uint8_t {
    kHeld,
    kPassed,    // the grant is invalid, and still needs its release
    kReleased,  // the limit has released the grant
  };

  // OK, or why `request` cannot have the finite `limit`.
  static absl::Status Check(absl::Duration limit, const Operation& request);
  // Gives `grants` the finite `limit`, from now on. No other thread may have them yet.
  static void Start(absl::Span<const std::unique_ptr<Grant>> grants, absl::Duration limit);

  HoldLimit(SessionPtr session, absl::Duration limit);

  // The time until the limit passes. Once it is zero, it stays zero.
  absl::Duration remaining() const;
  bool passed() const { return remaining() == absl::ZeroDuration(); }
  // Restarts the limit, for at least `at_least`. Does nothing after the limit has passed.
  void Extend(absl::Duration at_least);
  // Stops watching `grant`, because its holder is done with it. Returns the state that the grant
  // had.
  State Remove(Grant& grant);
  // The words that follow "NAME was " in the status of a grant after the limit.
  std::string Describe() const;
  bool InForkedChild() const;

 private:
  // The work that remains after grants were marked as lost, and that must run without the mutex.
  struct Losses {
    std::vector<std::stop_source> to_fire;
    std::vector<LogRecord> to_log;
  };

  void OnTimer();
  void Log(const Losses& losses) const;
  // The next three methods need the session's mutex.
  absl::Duration TimeLeft() const;
  void ArmTimer();
  void Lose(Grant& grant, Losses& losses) const;

  const SessionPtr session_;  // first, because it keeps the timer's Loop alive
  const absl::Duration limit_;
  Instant extended_at_;
  absl::Duration extended_by_;  // at least limit_
  std::vector<Grant*> grants_;
  TimerHandle timer_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_HOLD_LIMIT_H_
