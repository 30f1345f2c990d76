// How long a replica whose last run has failed leaves a new tick to the others. Otherwise a sick
// replica could be the first for each tick, because it is the nearest or its clock is ahead.
//
// The time doubles with each tick that fails here, until it outweighs any difference of the clocks.
// It is divided by the age of the failure, in ticks without a success. So if all replicas have
// failed, they take turns until one succeeds.
#ifndef TENURE_CLIENT_JOBS_HEAD_START_H_
#define TENURE_CLIENT_JOBS_HEAD_START_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"

namespace tenure::client_internal {

class HeadStart {
 public:
  // ---- What happens during the current tick
  void OnOwnRun(bool has_succeeded) {
    if (has_succeeded) {
      undivided_ = absl::ZeroDuration();
    } else if (!tick_.has_run_here) {
      undivided_ = std::max(kFirst, 2 * undivided_);
    }
    age_ = 1;
    tick_.has_run_here = true;
  }
  // A run of any replica has succeeded.
  void OnSuccess() { tick_.has_succeeded = true; }
  // The tick had a run before this job started. That run may have crashed this replica.
  void OnRunBeforeStart() { tick_.has_run_before_start = true; }

  void OnNewTick() {
    if (!tick_.has_succeeded && !tick_.has_run_here) {
      if (tick_.has_run_before_start) {
        OnOwnRun(/*has_succeeded=*/false);
      } else {
        ++age_;
      }
    }
    tick_ = {};
  }

  // From the time when the tick is due by the own clock. It is at most `most`.
  absl::Duration Length(absl::Duration clock_skew_max, absl::Duration most) const {
    return std::min({undivided_, clock_skew_max + kFirst, most}) / age_;
  }

 private:
  static constexpr absl::Duration kFirst = absl::Seconds(5);

  struct Tick {
    bool has_run_here = false;
    bool has_run_before_start = false;
    bool has_succeeded = false;
  };

  Tick tick_;
  absl::Duration undivided_;  // zero unless the last own run has failed
  std::int64_t age_ = 1;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_HEAD_START_H_
