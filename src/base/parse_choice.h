// Reads an enumerator from its name.
#ifndef TENURE_BASE_PARSE_CHOICE_H_
#define TENURE_BASE_PARSE_CHOICE_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/types/span.h"
#include "base/text.h"

namespace tenure {

// `names` has the word for each enumerator, by its value. Case does not matter.
template <typename Enum>
absl::Status ParseChoice(absl::string_view text, absl::Span<const char* const> names,
                         Enum& choice) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!absl::EqualsIgnoreCase(text, names[i])) continue;
    choice = static_cast<Enum>(i);
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", Shown(text), "' is none of ", absl::StrJoin(names, ", ")));
}

}  // namespace tenure

#endif  // TENURE_BASE_PARSE_CHOICE_H_
