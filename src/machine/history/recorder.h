// Decides what goes into the history, and words it. Also tells the Meter.
#ifndef TENURE_MACHINE_HISTORY_RECORDER_H_
#define TENURE_MACHINE_HISTORY_RECORDER_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "machine/history/history_log.h"
#include "machine/meter.h"
#include "tenure/history.h"
#include "tenure/reply.h"

namespace tenure::machine {

struct Claim;
struct Core;
struct Lock;
struct Session;

// kInvalidArgument says which value is not allowed.
absl::Status CheckHistorySettings(const HistorySettings& settings, std::uint64_t name_bytes_max);

class Recorder {
 public:
  // Whether ordinary grants and releases are recorded, whatever the settings' prefixes.
  static bool RecordsAlways(ObjectKind kind, const std::string& name) {
    return kind == ObjectKind::kElection ||
           (name.starts_with(kGroupPrefix) && kind == ObjectKind::kLock);
  }

  explicit Recorder(const Core* core) : core_(*core) {}

  HistoryLog& log() { return log_; }
  const HistoryLog& log() const { return log_; }
  Meter* meter() const { return meter_; }
  void SetMeter(Meter* meter);
  void SetSettings(HistorySettings settings);

  // True if nobody cares for an ordinary grant or release of a lock or an attempt. Callers then
  // skip OnGranted() and OnEnded() for those.
  bool ignores_ordinary() const { return ignores_ordinary_; }

  void OnGranted(const Claim& hold, std::int64_t waited_ns);
  // `why` and `by` are as in Locks::End().
  void OnEnded(const Claim& hold, ChangeKind why, absl::string_view by);
  void OnDelayEnded(const Lock& lock, Revision token, absl::string_view by);
  void OnReserved(const Claim& hold, std::int64_t lasts_ns);
  void OnReservationBroken(const Lock& lock, absl::string_view by);  // before it ends
  void OnSessionEnded(const Session& session);
  void OnClusterEvent(HistoryEvent event, std::string reason);

  // The hashes of the lost names that nobody has got since, oldest first, for a snapshot.
  std::vector<std::uint64_t> Awaited() const;
  // Call after HistoryLog::Restore().
  void RestoreAwaited(const std::vector<std::uint64_t>& hashes);

 private:
  bool records() const;
  bool RecordsOrdinary(const Lock& lock) const;
  void Await(std::uint64_t hash);
  bool StopAwaiting(const Lock& lock);
  void UpdateIgnoresOrdinary();

  const Core& core_;
  HistoryLog log_;
  Meter* meter_ = nullptr;  // not replicated
  bool ignores_ordinary_ = true;
  // One item for each lost hold whose successor is still to be recorded: the hash of its name, and
  // a position that gives the order. Two names with one hash only misplace a record.
  absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> by_hash_;
  absl::btree_map<std::uint64_t, std::uint64_t> hash_by_position_;
  std::uint64_t last_position_ = 0;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_HISTORY_RECORDER_H_
