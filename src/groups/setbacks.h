// Counts the failures of a member's work, and decides which partitions the member gives up, and for
// how long.
#ifndef TENURE_GROUPS_SETBACKS_H_
#define TENURE_GROUPS_SETBACKS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::groups_internal {

// Not thread-safe.
class Setbacks {
 public:
  // A run of the work has ended by itself. Returns true if the member gives the partition up.
  bool OnRunEnded(std::uint32_t number, const absl::Status& result, absl::Duration lasted) {
    if (result.ok() || lasted >= kLongRun) failures_.erase(number);
    if (result.ok()) return false;
    int& failures = failures_[number];
    failures = std::min(failures + 1, kFailuresMax);
    if (failures < kFailuresMax && !absl::IsResourceExhausted(result)) return false;
    given_up_.insert(number);
    return true;
  }
  const std::set<std::uint32_t>& given_up() const { return given_up_; }
  bool HasFailed(std::uint32_t number) const { return failures_.contains(number); }

  // During a respite, the member takes fewer partitions. Returns its length, or nullopt if one is
  // under way. The length doubles while respites follow each other closely.
  std::optional<absl::Duration> BeginRespite(Instant now) {
    if (now.Reached(forgiven_at_)) respite_ = absl::ZeroDuration();
    if (in_respite_) return std::nullopt;
    in_respite_ = true;
    respite_ = std::clamp(2 * respite_, kRespiteMin, kRespiteMax);
    forgiven_at_ = now + respite_ + kRespiteMax;
    return respite_;
  }
  void EndRespite() {
    in_respite_ = false;
    given_up_.clear();
  }

 private:
  static constexpr int kFailuresMax = 3;
  static constexpr absl::Duration kLongRun = absl::Minutes(1);  // it ends a series of failures
  static constexpr absl::Duration kRespiteMin = absl::Seconds(30);
  static constexpr absl::Duration kRespiteMax = absl::Minutes(16);

  std::map<std::uint32_t, int> failures_;  // in a row, by partition
  std::set<std::uint32_t> given_up_;
  bool in_respite_ = false;
  absl::Duration respite_;
  Instant forgiven_at_ = Instant::InfiniteFuture();
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_SETBACKS_H_
