// Reads a moment as an operator types it.
#ifndef CLI_FLAGS_MOMENT_H_
#define CLI_FLAGS_MOMENT_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure::cli {

// The first and the last millisecond of a moment. For example, "03:10" lasts a minute.
struct Moment {
  absl::Time first;
  absl::Time last;
};

// `text` is one of these, where a time without an offset is in `zone`:
//   2h or 2h ago               that long before `now`
//   03:10 or 03:10:30          the last such time of day, up to `now`
//   2026-03-01                 that whole day
//   2026-03-01 03:10           also with T in place of the space, with seconds, and with an offset
// kInvalidArgument says what to write.
absl::StatusOr<Moment> ParseMoment(absl::string_view text, absl::Time now, absl::TimeZone zone);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_MOMENT_H_
