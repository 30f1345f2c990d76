// Compares this member's state with those of the others (docs/internals/raft.md, Members compare
// their states).
//
// Each member tells all others the hash of its state and its last applied entry. The receiver
// compares that with its own hash after the same entry.
#ifndef TENURE_MEMBER_UPKEEP_STATE_CHECK_H_
#define TENURE_MEMBER_UPKEEP_STATE_CHECK_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "machine/machine.h"
#include "member/bootstrap/handshake.h"
#include "member/host.h"
#include "tenure/transport.h"

namespace tenure::member {

class StateCheck final : private Part {
 public:
  explicit StateCheck(Host* host) : Part(host) {}

  // Call it after each entry.
  void OnApplied(Index index, const machine::Machine& machine) {
    if (first_ == 0 && machine.version() >= machine::kComparableHashVersion) first_ = index;
    hashes_[index % kHashesKept] = machine.StateHash();
    if (index == answer_after_) CompareAll();
  }
  // Forgets all comparisons. Call it when the state or the cluster is replaced.
  void Reset();
  // `cluster` is that of the sender.
  void OnReport(const ClusterId& cluster, const MemberId& from, const StateReport& report);
  // Compares the reports, and sends this member's if it is due. Called once a heartbeat.
  void Advance();
  // Logs that the log of `sender` contradicts the entry that this member has committed at `index`.
  void LogContradiction(const MemberId& sender, Index index);

  // Whether a voter contradicts this member, and no majority has judged either of the two.
  bool Disputed() const;
  // Whether the leader may send its snapshot of entry `index` now. For a backup, `to` is empty. A
  // copy of a wrong state would pass for a confirmation, so it first asks the other voters to
  // compare. If the result is false, call it again after the next report.
  bool MaySendSnapshot(Index index, const MemberId& to);
  // The names of the members whose states differ from this one's.
  std::vector<std::string> Differing() const;
  // Whether the last comparison with `peer` has found a difference.
  bool DiffersFrom(const MemberId& peer) const {
    const auto found = peers_.find(peer);
    return found != peers_.end() && found->second.differs_since != 0;
  }
  // For the status. Absent if no state differs.
  std::optional<Condition> Advice() const;

 private:
  // A member that lags by more entries is not judged here. It still makes the comparison itself.
  static constexpr std::size_t kHashesKept = 4096;

  struct Comparison {
    Index reported = 0;  // the entry of a report that is not compared yet; 0: none
    std::uint64_t hash = 0;
    Index compared = 0;       // the entry of the last comparison; 0: none
    Index differs_since = 0;  // the entry at which a difference first showed; 0: the states agree
    bool diverged = false;    // as StateReport::diverged
    bool outvoted = false;    // since the difference showed, a majority has confirmed this member
    bool answer_wanted = false;  // it waits for this member's report
    Index asked = 0;             // this member has asked it to compare this entry, or a later one
    Instant answer_due;
  };
  // How the voters' states compare with this member's.
  struct Tally {
    Index from = 0;          // an agreement before this entry confirms nothing
    bool confirmed = false;  // by a majority
    bool refuted = false;    // by a majority
    bool opposed = false;    // by a voter that no majority has contradicted
  };

  void Compare(const MemberId& peer, Comparison& comparison);
  void CompareAll();
  Tally CountVoters() const;
  void Judge();
  void ReportTo(const MemberId& peer, bool answer_wanted = false);

  std::array<std::uint64_t, kHashesKept> hashes_ = {};  // by index, modulo the size
  Index first_ = 0;                       // the first entry whose hash can be compared; 0: none yet
  std::map<MemberId, Comparison> peers_;  // only members of the configuration
  Index answer_after_ = 0;                // the entry of a report that waits for an answer
  Instant report_at_;
  Instant log_contradiction_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_UPKEEP_STATE_CHECK_H_
