// The error of a call that needs an optional part of the library.
#ifndef TENURE_BASE_MISSING_PART_H_
#define TENURE_BASE_MISSING_PART_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace tenure {

// `part` is its name in a sentence, such as "gRPC". Its options and its header have the same
// letters.
inline absl::Status MissingPart(absl::string_view part) {
  const std::string upper = absl::AsciiStrToUpper(part);
  return absl::UnimplementedError(absl::StrCat(
      "this build has no ", part, " part: build Tenure with TENURE_BUILD_", upper,
      "=ON. Without CMake, add tenure/impl/", absl::AsciiStrToLower(part),
      ".h, and compile all parts with -DTENURE_WITH_", upper, " (docs/start/without_cmake.md)"));
}

}  // namespace tenure

#endif  // TENURE_BASE_MISSING_PART_H_
