// The checks and refusals of a WriteValue that all backends share.
#ifndef TENURE_PROTOCOL_VALUE_RULES_H_
#define TENURE_PROTOCOL_VALUE_RULES_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tenure/command.h"

namespace tenure {

// Empty if the fields of `write` fit together. It does not check their lengths.
inline absl::string_view WhyMalformed(const WriteValue& write) {
  if (write.erases && !write.bytes.empty()) return "an erase takes no bytes";
  if (write.if_held.kind > ObjectKind::kElection) return "a hold is of a lock or an election";
  if (write.if_held.name.empty() && write.if_held.token != 0) return "the hold has no name";
  if (!write.compares_revision && write.if_revision != 0) return "the revision is not compared";
  return "";
}

inline std::string HoldEndedText(const Hold& hold) {
  const bool is_term = hold.kind == ObjectKind::kElection;
  return absl::StrCat("nothing was written, because nobody ",
                      is_term ? "leads the election '" : "holds the lock '", hold.name,
                      is_term ? "' in term " : "' with token ", hold.token);
}

inline std::string NotExclusiveText(const Hold& hold) {
  return absl::StrCat("nothing was written, because token ", hold.token, " of '", hold.name,
                      "' is a share or a permit: only an exclusive lock guards a value");
}

// `revision` is the value's present one.
inline std::string OtherRevisionText(const WriteValue& write, Revision revision) {
  const auto state = [](Revision of) {
    return of == 0 ? "absent" : absl::StrCat("at revision ", of);
  };
  return absl::StrCat("nothing was written, because the value '", write.name, "' is ",
                      state(revision), ", and not ", state(write.if_revision), ": read it again");
}

}  // namespace tenure

#endif  // TENURE_PROTOCOL_VALUE_RULES_H_
