// A member's part in the history: puts the leader's wall clock into the log, records changes of the
// members, and logs what the history records.
#ifndef TENURE_MEMBER_UPKEEP_HISTORY_REPORTER_H_
#define TENURE_MEMBER_UPKEEP_HISTORY_REPORTER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "machine/machine.h"
#include "member/host.h"
#include "tenure/raft_types.h"

namespace tenure::member {

class HistoryReporter final : private Part {
 public:
  explicit HistoryReporter(Host* host) : Part(host) {}

  // A leader calls this in each turn, before it proposes entries with that stamp. `has_entries`:
  // it has any to propose. Proposes a reading of the wall clock if the term has none yet, or if the
  // last one no longer dates these entries correctly.
  void MaybeProposeWallClock(std::int64_t stamp_ns, bool has_entries) {
    const bool first = reading_term_ != core().term();
    if (first || awaited_ ? state().version() >= machine::kHistoryVersion
                          : has_entries && MayBeWrong(stamp_ns))
      ProposeWallClock(stamp_ns, first);
  }

  // Call when the machine waits for a reading although the term goes on.
  void AwaitWallClock() {
    awaited_ = true;
    if (leading()) host_.ScheduleNext();
  }

  // Call when a leader commits again after a long wait. Its next reading reports that.
  void OnStall(std::int64_t stalled_ns);

  // Call for each committed configuration. Returns how it differs from the one before, as a reason
  // for the history. Empty if it does not.
  std::string OnConfiguration(std::shared_ptr<const raft::Configuration> configuration);

  // Only a leader logs records, because other members also apply old entries again. It logs a
  // limited number in each second.
  void LogNews(const machine::HistoryNews& news);
  // Logs how many records were left out, once their second is over.
  void LogOmitted();

 private:
  bool MayBeWrong(std::int64_t stamp_ns) const;
  void ProposeWallClock(std::int64_t stamp_ns, bool first);

  // The last reading that this member proposed.
  Term reading_term_ = 0;
  bool awaited_ = false;         // the machine waits for a later one
  std::int64_t stalled_ns_ = 0;  // for the next one
  Index stall_index_ = 0;        // of the last reading that reported a stall
  Instant read_at_;
  std::int64_t read_stamp_ns_ = 0;
  std::int64_t read_unix_ns_ = 0;
  Instant check_at_;  // when to compare it with the wall clock again

  std::shared_ptr<const raft::Configuration> configuration_;

  Instant second_ends_;
  std::uint64_t logged_ = 0;  // in this second
  std::uint64_t omitted_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_UPKEEP_HISTORY_REPORTER_H_
