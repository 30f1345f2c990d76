// Spreads a burst of work over the turns of a Loop.
#ifndef TENURE_BASE_WORK_CHAIN_H_
#define TENURE_BASE_WORK_CHAIN_H_

#include <memory>
#include <mutex>

#include "absl/functional/any_invocable.h"
#include "tenure/loop.h"

namespace tenure {

// Runs pieces of work on a Loop in their order, and has only one of them posted at a time. So other
// posted work, such as the sending of a renewal, never waits for more than one piece. The Loop owns
// the pieces: they still run after the chain is destroyed, and are dropped if the Loop stops.
// Thread-safe.
class WorkChain {
 public:
  using Work = absl::AnyInvocable<void() &&>;

  // Queues `work` after the earlier pieces. Every call on one chain must pass the same Loop.
  void Add(Loop& loop, Work work);
  // False while a piece waits or runs.
  bool idle() const;
  // Runs the waiting pieces on this thread, which must be the Loop's.
  void RunAll();

 private:
  class Pieces;

  std::shared_ptr<Pieces> pieces() const;

  mutable std::mutex mutex_;
  std::weak_ptr<Pieces> pieces_;
};

}  // namespace tenure

#endif  // TENURE_BASE_WORK_CHAIN_H_
