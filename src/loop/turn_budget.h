// Limits how much work of one kind (timers, posted work, callbacks) runs in one turn of a Loop.
#ifndef TENURE_LOOP_TURN_BUDGET_H_
#define TENURE_LOOP_TURN_BUDGET_H_

#include <cstdint>

#include "tenure/loop.h"

namespace tenure {

// Code that runs many pieces of work asks the budget before each one. It leaves the rest for the
// next turn, so that timers and sockets are served in between. The budget ends after a number of
// pieces or after kTimeNs. The first 2 * kPiecesPerClockRead pieces always run.
class TurnBudget {
 public:
  static constexpr int kPiecesMax = 4096;
  static constexpr std::int64_t kTimeNs = 10'000'000;

  explicit TurnBudget(Loop& loop, int pieces_max = kPiecesMax)
      : loop_(loop), pieces_max_(pieces_max) {}

  // True if one more piece may run.
  [[nodiscard]] bool TrySpend() {
    if (taken_ == pieces_max_) return false;
    if (taken_ == kPiecesPerClockRead) {
      end_ = loop_.Now().PlusNs(kTimeNs);
    } else if (taken_ != 0 && taken_ % kPiecesPerClockRead == 0 && loop_.Now().Reached(end_)) {
      return false;
    }
    ++taken_;
    return true;
  }

 private:
  // TrySpend reads the clock only once per this many pieces of work. Most budgets are used for
  // fewer pieces, and so never read it.
  static constexpr int kPiecesPerClockRead = 4;

  Loop& loop_;
  const int pieces_max_;
  int taken_ = 0;
  Instant end_;
};

}  // namespace tenure

#endif  // TENURE_LOOP_TURN_BUDGET_H_
