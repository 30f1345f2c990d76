#include "tests/checker/value_history.h"

#include "absl/strings/str_cat.h"

namespace tenure::checker {

ValueHistory::Id ValueHistory::Writing(const std::string& name, std::int64_t number,
                                       std::optional<std::int64_t> expected, absl::Duration now) {
  using enum RegisterOperation::Kind;
  const RegisterOperation write{expected.has_value() ? kSwapped : kWrite, number,
                                expected.value_or(0)};
  entries_.push_back({name, {write, absl::ToInt64Nanoseconds(now), kNeverEnds, /*optional=*/true}});
  return entries_.size() - 1;
}

void ValueHistory::Written(Id write, absl::Duration now) {
  entries_[write].call.end = absl::ToInt64Nanoseconds(now);
  entries_[write].call.optional = false;
}

void ValueHistory::FoundOtherRevision(Id write, absl::Duration now) {
  Written(write, now);
  entries_[write].call.operation.kind = RegisterOperation::Kind::kNotSwapped;
}

void ValueHistory::HadNoEffect(Id write) { entries_[write].name.clear(); }

void ValueHistory::Read(const std::string& name, std::int64_t number, absl::Duration start,
                        absl::Duration end) {
  const RegisterOperation read{RegisterOperation::Kind::kRead, number};
  entries_.push_back(
      {name, {read, absl::ToInt64Nanoseconds(start), absl::ToInt64Nanoseconds(end)}});
}

std::string ValueHistory::Check(std::uint64_t* calls) const {
  for (const auto& [lock, token, revision] : fenced_) {
    const std::set<Revision>& tokens = grants_.at(lock);
    const auto next = tokens.upper_bound(token);
    if (revision > token && (next == tokens.end() || revision < *next)) continue;
    return absl::StrCat("a write under token ", token, " of ", lock, " has revision ", revision,
                        ", which is not between that token and the next grant");
  }
  std::map<std::string, std::vector<Call<RegisterOperation>>> by_name;
  for (const auto& [name, call] : entries_) {
    if (!name.empty() && !excused_.contains(name)) by_name[name].push_back(call);
  }
  constexpr std::uint64_t kConfigurationsMax = 2'000'000;
  for (const auto& [name, history] : by_name) {
    *calls += history.size();
    const Result result = CheckLinearizable(history, RegisterModel(), kConfigurationsMax);
    if (result.verdict == Verdict::kUnknown) return absl::StrCat("the search gives up on ", name);
    if (result.verdict == Verdict::kLinearizable) continue;
    const Call<RegisterOperation>& stuck = history[result.stuck];
    return absl::StrCat("no order of the calls on ", name, " explains the one from ", stuck.start,
                        " to ", stuck.end, " ns, with the number ", stuck.operation.value);
  }
  return "";
}

}  // namespace tenure::checker
