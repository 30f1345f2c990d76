// Decides whether KeptLocks should keep a lock between uses, from how earlier grants of the same
// name have ended.
#ifndef TENURE_CLIENT_LOCKS_KEEP_POLICY_H_
#define TENURE_CLIENT_LOCKS_KEEP_POLICY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Each lock name has a score, its balance. The lock is kept while the balance is not negative. A
// reuse raises the balance. Another caller's request for the kept lock lowers the balance, because
// that request has cost a contention hint to the holder and a wait. A grant that is not kept raises
// the balance a little, so that keeping is tried again in case requests are now routed to other
// processes.
//
// Most names occur too rarely for their own balance to be informative. So the first kept grants of
// all names also update one shared balance. If the shared balance is negative, a new name starts
// with a fraction of it.
//
// Not thread-safe.
class KeepPolicy {
 public:
  // The policy forgets all names when it knows more than `names_max`.
  explicit KeepPolicy(std::size_t names_max) : names_max_(names_max) {}

  // Decides whether to keep a new grant of `name`. Call it once for each grant that could be kept.
  bool ShouldKeep(absl::string_view name, Instant now) {
    if (const auto pause = pauses_.find(name);
        pause != pauses_.end() && !now.Reached(pause->second.until))
      return false;
    Record& record = RecordOf(name);
    if (record.balance >= 0) return true;
    ++record.balance;
    if (!record.tried && first_grants_ < 0) ++first_grants_;
    return false;
  }

  // Records that a grant is no longer kept. `wanted` is true if the cause is another request for
  // the lock.
  void OnEnded(absl::string_view name, std::uint64_t reuses, bool wanted) {
    const int gain = kReuse * static_cast<int>(std::min<std::uint64_t>(reuses, kBalanceMax)) -
                     (wanted ? kWanted : 0);
    if (gain == 0) return;
    Record& record = RecordOf(name);
    record.balance = Bounded(record.balance + gain);
    if (!record.tried) first_grants_ = Bounded(first_grants_ + gain);
    record.tried = true;
  }

  // Records that another caller's TryLock has failed on the kept lock. The lock is then not kept
  // for a pause, so that the next TryLock calls succeed. The pause is twice the time since the
  // previous such failure, within kPauseMin and kPauseMax. After a very long gap, the pause is
  // kPauseMin.
  void OnTried(absl::string_view name, Instant now) {
    if (pauses_.size() > names_max_) pauses_.clear();
    Pause& pause = pauses_.try_emplace(name, Pause{now, now}).first->second;
    const absl::Duration gap = now.HolderElapsed(pause.since);
    pause = {now,
             now + (gap > 2 * kPauseMax ? kPauseMin : std::clamp(2 * gap, kPauseMin, kPauseMax))};
  }

 private:
  static constexpr absl::Duration kPauseMin = absl::Seconds(3);
  static constexpr absl::Duration kPauseMax = absl::Minutes(10);
  // What a reuse adds to a balance, what another caller's request subtracts, and the balance's
  // limit in both directions. A grant that is not kept adds 1.
  static constexpr int kReuse = 16;
  static constexpr int kWanted = 32;
  static constexpr int kBalanceMax = 128;

  struct Record {
    int balance = 0;
    bool tried = false;
  };

  struct Pause {
    Instant since, until;
  };

  static int Bounded(int balance) { return std::clamp(balance, -kBalanceMax, kBalanceMax); }

  Record& RecordOf(absl::string_view name) {
    if (records_.size() > names_max_) records_.clear();
    const Record fresh{.balance = std::min(0, first_grants_ / kWanted)};
    return records_.try_emplace(absl::Hash<absl::string_view>()(name), fresh).first->second;
  }

  const std::size_t names_max_;
  absl::flat_hash_map<std::size_t, Record> records_;  // by the hash of the name
  absl::flat_hash_map<std::string, Pause> pauses_;
  int first_grants_ = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_LOCKS_KEEP_POLICY_H_
