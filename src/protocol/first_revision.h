// Where the fencing tokens of a new cluster begin, so that they rise above those of earlier ones.
#ifndef TENURE_PROTOCOL_FIRST_REVISION_H_
#define TENURE_PROTOCOL_FIRST_REVISION_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure {

// kFailedPrecondition if `wall_clock` is implausible.
inline absl::StatusOr<Revision> FirstRevisionAt(absl::Time wall_clock) {
  constexpr std::int64_t k2020 = 1'577'836'800;  // 2020-01-01, in Unix seconds
  // 2026-01-01. A wall clock that shows an earlier time must be wrong.
  constexpr std::int64_t kEarliestWallClock = 1'767'225'600;
  // The Unix time (in 2088) from which the first revision would reach 2^53.
  constexpr std::int64_t kTokensEnd = k2020 + (std::int64_t{1} << 31);
  const std::int64_t now = absl::ToUnixSeconds(wall_clock);
  if (now < kEarliestWallClock || now >= kTokensEnd) {
    return absl::FailedPreconditionError(absl::StrCat(
        "this machine's wall clock says ", absl::FormatTime(wall_clock, absl::UTCTimeZone()),
        ", which is implausible: a new cluster's fencing tokens would not rise above an earlier "
        "one's; set the clock"));
  }
  // The first revision grows by 2^22 for each second since 2020. Fractions of a second count, so
  // that a cluster that starts over within the same second still gets higher revisions.
  const absl::Duration age = wall_clock - absl::FromUnixSeconds(k2020);
  return static_cast<Revision>((static_cast<__int128>(absl::ToInt64Nanoseconds(age)) << 22) /
                               1'000'000'000);
}

}  // namespace tenure

#endif  // TENURE_PROTOCOL_FIRST_REVISION_H_
