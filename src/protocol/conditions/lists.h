// Collects and compares conditions.
#ifndef TENURE_PROTOCOL_CONDITIONS_LISTS_H_
#define TENURE_PROTOCOL_CONDITIONS_LISTS_H_

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/types/span.h"
#include "tenure/condition.h"
#include "tenure/reply.h"

namespace tenure::conditions {

inline void Append(std::vector<Condition>& list, std::optional<Condition> condition) {
  if (condition.has_value()) list.push_back(*std::move(condition));
}
inline void Append(std::vector<Condition>& list, std::vector<Condition> more) {
  for (Condition& condition : more) list.push_back(std::move(condition));
}

inline bool Has(absl::Span<const Condition> list, ConditionKind kind) {
  return std::ranges::contains(list, kind, &Condition::kind);
}

// Empty if `condition` lacks that detail.
inline std::string DetailOf(const Condition& condition, const std::string& name) {
  const auto found = std::ranges::find(condition.details, name, &ConditionDetail::name);
  return found == condition.details.end() ? "" : found->value;
}

inline bool IsSameCause(const Condition& a, const Condition& b) {
  return a.kind == b.kind && a.member == b.member && a.details == b.details;
}

// Operators alert on ClusterStatus::message, and scripts wait until it is empty. So it leaves out
// what a deployment can cause on purpose.
inline bool IsNotice(ConditionKind kind) {
  using enum ConditionKind;
  return kind == kLeaderChangesOften || kind == kVolunteers || kind == kTooFewVoters ||
         kind == kVotersSharePlace;
}

inline std::string MessageOf(absl::Span<const Condition> list) {
  return absl::StrJoin(list, "; ",
                       [](std::string* text, const Condition& each) { *text += each.message; });
}

// The only way to extend `status.conditions` and `status.message`, so that they agree.
inline void AddTo(ClusterStatus& status, Condition condition) {
  if (!IsNotice(condition.kind))
    absl::StrAppend(&status.message, status.message.empty() ? "" : "; ", condition.message);
  status.conditions.push_back(std::move(condition));
}

}  // namespace tenure::conditions

#endif  // TENURE_PROTOCOL_CONDITIONS_LISTS_H_
