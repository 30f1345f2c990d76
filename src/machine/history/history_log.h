// The cluster's history (docs/operate/metrics.md): dates the records, keeps them, and answers
// queries. Recorder decides what is recorded. No command's outcome depends on the records, so the
// state hash leaves them out.
#ifndef TENURE_MACHINE_HISTORY_HISTORY_LOG_H_
#define TENURE_MACHINE_HISTORY_HISTORY_LOG_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "machine/history/history_ring.h"
#include "tenure/history.h"

namespace tenure::machine {

// From this machine version on, the machine keeps a history, and an outcome says who stored it.
inline constexpr std::uint32_t kHistoryVersion = 3;

// The records of one log entry, without ordinary ones, for the member's log.
struct HistoryNews {
  std::vector<HistoryRecord> records;  // the first 64
  std::uint64_t more = 0;
};

// A record gets its number and time at the end of its log entry. The time is cluster time plus an
// offset, which the leader puts into the log. After a change of leader the offset is unknown,
// because cluster time has stood still. Records then wait for the new leader's offset.
class HistoryLog {
 public:
  struct Undated {
    HistoryRecord record;
    bool ordinary = false;
  };
  // Everything besides the rings' blocks. Snapshots copy it.
  struct State {
    HistorySettings settings;
    std::int64_t wall_clock_offset_ns = 0;  // the wall clock minus cluster time; 0: never set
    bool wall_clock_known = false;
    std::uint64_t last_number = 0;
    std::vector<Undated> undated;
    std::int64_t stall_ms = 0;      // the length of the last stall; 0: there was none
    std::int64_t stall_end_ns = 0;  // cluster time
  };

  const State& state() const { return state_; }
  const HistorySettings& settings() const { return state_.settings; }
  void SetSettings(HistorySettings settings);

  void Add(HistoryRecord record, bool ordinary);
  bool has_undated() const { return !state_.undated.empty(); }
  // Whether one of those is about a lease that has run out.
  bool HasUndatedLapse() const;
  // Call at the end of an entry, if has_undated(). `lease_ns_of` gives the length of a session's
  // last lease, or 0.
  void DateRecords(std::int64_t now_ns, absl::FunctionRef<std::int64_t(SessionId)> lease_ns_of);
  bool has_news() const { return !news_.records.empty(); }
  HistoryNews PopNews() { return std::exchange(news_, {}); }

  void SetWallClock(std::int64_t unix_ns, std::int64_t now_ns);
  // Notes that cluster time has just stood still for that long. The losses that follow say so,
  // because a client that may read only its own names does not see the cluster's records.
  void OnStall(std::int64_t stall_ms, std::int64_t now_ns);
  void ForgetWallClock() { state_.wall_clock_known = false; }
  // The wall clock at that cluster time, by the last offset. 0 if there never was one.
  std::int64_t UnixMs(std::int64_t now_ns) const;

  // Decodes a bounded number of blocks.
  HistoryPage Read(const HistoryQuery& query) const;

  const HistoryRing& ring(bool ordinary) const { return ordinary ? ordinary_ : notable_; }
  // These restore a snapshot: the state first, and then the blocks. False: inconsistent data.
  void Restore(State state, const DroppedHistory& dropped, const DroppedHistory& dropped_ordinary);
  bool RestoreBlock(bool ordinary, absl::string_view block);

 private:
  void Trim();
  void MentionStall(HistoryRecord& record, std::int64_t now_ns, std::int64_t lease_ns) const;

  State state_;
  HistoryRing notable_;
  HistoryRing ordinary_;
  HistoryNews news_;  // not replicated
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_HISTORY_HISTORY_LOG_H_
