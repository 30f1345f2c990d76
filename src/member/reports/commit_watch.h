// Notices that a leader commits nothing although its followers answer, as when their disks hang.
#ifndef TENURE_MEMBER_REPORTS_COMMIT_WATCH_H_
#define TENURE_MEMBER_REPORTS_COMMIT_WATCH_H_

#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "member/member_view.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {

class CommitWatch final : private ReadingPart {
 public:
  // Longer than a sync of a slow disk that still works.
  static constexpr absl::Duration kStalledAfter = absl::Seconds(5);

  explicit CommitWatch(const MemberView* host) : ReadingPart(host) {}

  // Call in each turn. Returns the length of a stall that has just ended, and otherwise 0.
  std::int64_t Update() {
    const bool waits = leading() && core().commit_index() < core().last_index();
    if (waits && waiting_ && core().commit_index() == commit_) {
      if (!stalled_ && Now().Reached(since_ + kStalledAfter)) {
        stalled_ = true;
        Log(LogLevel::kWarning, conditions::CommitsStalled().message,
            {{"event", "commits_stalled"}});
      }
      return 0;
    }
    const std::int64_t ended_ns =
        std::exchange(stalled_, false) ? Now().HolderElapsedNs(since_) : 0;
    waiting_ = waits;
    if (waits) {
      commit_ = core().commit_index();
      since_ = Now();
    }
    return ended_ns;
  }
  bool stalled() const { return stalled_; }

 private:
  bool waiting_ = false;  // entries have waited since `since_`, and `commit_` was the commit index
  Index commit_ = 0;
  Instant since_;
  bool stalled_ = false;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_COMMIT_WATCH_H_
