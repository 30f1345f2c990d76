// The client's half of "exactly once": numbers commands, and acknowledges their replies to the
// state machine. Not thread-safe.
#ifndef TENURE_CLIENT_SESSION_SEQUENCES_H_
#define TENURE_CLIENT_SESSION_SEQUENCES_H_

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

#include "base/require.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::client_internal {

class Sequences {
 public:
  Sequence Next() { return ++last_; }

  // Marks a command as finished: its reply has arrived, or it will never be sent again. Later
  // commands acknowledge it. Idempotent.
  void Finish(Sequence sequence) {
    if (sequence <= through_) return;
    Require(sequence <= last(), "only a sequence that was assigned is finished");
    if (sequence > through_ + 1) {
      if (finished_.size() < sequence - through_) finished_.resize(sequence - through_);
      if (!std::exchange(finished_[sequence - through_ - 1], true))
        unsent_acks_.push_back(sequence);
      return;
    }
    do {
      if (!finished_.empty()) finished_.pop_front();
      ++through_;
    } while (!finished_.empty() && finished_.front());
  }

  // Makes every later command acknowledge `sequence`, a finished command that may still be in
  // transit. That command then runs before the later commands, or never.
  void Revoke(Sequence sequence) { revoked_.push_back(sequence); }

  // Writes acknowledgements into `command`. Every command acknowledges all sequences up to
  // through(). A finished sequence above through() goes into one command only, so pass
  // command.acknowledged to ResendAcks() if that command gets no reply.
  void Acknowledge(Command& command) {
    command.acknowledged_through = through_;
    if (unsent_acks_.empty() && revoked_.empty()) return;
    std::erase_if(unsent_acks_, [this](Sequence sequence) { return sequence <= through_; });
    const std::size_t count = std::min(unsent_acks_.size(), kAcksPerCommandMax);
    command.acknowledged.assign(unsent_acks_.begin(),
                                unsent_acks_.begin() + static_cast<std::ptrdiff_t>(count));
    unsent_acks_.erase(unsent_acks_.begin(),
                       unsent_acks_.begin() + static_cast<std::ptrdiff_t>(count));
    std::erase_if(revoked_, [this](Sequence sequence) { return sequence <= through_; });
    command.acknowledged.insert(command.acknowledged.end(), revoked_.begin(), revoked_.end());
  }
  void ResendAcks(const std::vector<Sequence>& acks) {
    // Entries of `acks` beyond kAcksPerCommandMax came from revoked_, which every command repeats.
    std::copy_n(acks.begin(), std::min(acks.size(), kAcksPerCommandMax),
                std::back_inserter(unsent_acks_));
  }

  // All sequences up to this one are finished.
  Sequence through() const { return through_; }
  // The latest result of Next().
  Sequence last() const { return last_; }
  // The number of assigned sequences above through(), finished or not. They fill the session's
  // window.
  std::size_t ahead() const { return last_ - through_; }

 private:
  static constexpr std::size_t kAcksPerCommandMax = 256;

  Sequence through_ = 0;
  Sequence last_ = 0;
  // Index 0 is sequence through_ + 1. The sequences beyond its end are unfinished.
  std::deque<bool> finished_;
  std::vector<Sequence> unsent_acks_;  // finished out of order, and not acknowledged yet
  std::vector<Sequence> revoked_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_SEQUENCES_H_
