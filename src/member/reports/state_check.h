// Compares this member's state with those of the others (docs/internals/raft.md, Members compare
// their states).
//
// Each member tells all others the hash of its state and its last applied entry. The receiver
// compares that with its own hash after the same entry.
#ifndef TENURE_MEMBER_REPORTS_STATE_CHECK_H_
#define TENURE_MEMBER_REPORTS_STATE_CHECK_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "machine/machine.h"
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
  }
  // Forgets all comparisons. Call it when the state or the cluster is replaced.
  void Reset();
  // Takes another member's report. False for other handshakes.
  bool Handle(const Envelope& envelope, const Handshake& handshake);
  // Compares the reports, and sends this member's if it is due. Called once a heartbeat.
  void Advance();
  // Logs that the log of `sender` contradicts the entry that this member has committed at `index`.
  void LogContradiction(const MemberId& sender, Index index);

  // Whether a voter contradicts this member, and no majority confirms it. A copy of its state
  // would then pass for a confirmation.
  bool disputed() const { return disputed_; }
  // The names of the members whose states differ from this one's.
  std::vector<std::string> Differing() const;
  // For the status. Empty if no state differs.
  std::string Advice() const;

 private:
  // A member that lags by more entries is not judged here. It still makes the comparison itself.
  static constexpr std::size_t kHashesKept = 4096;

  struct Comparison {
    Index reported = 0;  // the entry of a report that is not compared yet; 0: none
    std::uint64_t hash = 0;
    Index compared = 0;       // the entry of the last comparison; 0: none
    Index differs_since = 0;  // the entry at which a difference first showed; 0: the states agree
  };

  void Compare(const MemberId& peer, Comparison& comparison);
  void Judge();
  void Report();

  std::array<std::uint64_t, kHashesKept> hashes_ = {};  // by index, modulo the size
  Index first_ = 0;                       // the first entry whose hash can be compared; 0: none yet
  std::map<MemberId, Comparison> peers_;  // only members of the configuration
  bool disputed_ = false;
  Instant report_at_;
  Instant log_contradiction_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_STATE_CHECK_H_
