// Marks the error of a port or a data directory that another process has.
#ifndef TENURE_BASE_IN_USE_H_
#define TENURE_BASE_IN_USE_H_

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace tenure {

inline constexpr char kInUseUrl[] = "tenure/in-use";

inline absl::Status WithInUse(absl::Status status) {
  status.SetPayload(kInUseUrl, absl::Cord());
  return status;
}
inline bool IsInUse(const absl::Status& status) { return status.GetPayload(kInUseUrl).has_value(); }

}  // namespace tenure

#endif  // TENURE_BASE_IN_USE_H_
