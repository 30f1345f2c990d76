// The tag that makes absl::StatusOr construct its value in place.
#ifndef TENURE_BASE_IN_PLACE_H_
#define TENURE_BASE_IN_PLACE_H_

#include <utility>

#include "absl/utility/utility.h"

namespace tenure {

// Debian 12's Abseil has a tag of its own. A current one deprecates its alias of the standard tag.
#if defined(ABSL_OPTION_USE_STD_OPTIONAL) && !defined(ABSL_USES_STD_OPTIONAL)
inline constexpr auto kInPlace = absl::in_place;
#else
inline constexpr auto kInPlace = std::in_place;
#endif

}  // namespace tenure

#endif  // TENURE_BASE_IN_PLACE_H_
