#include "machine/keys/key_usage.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "base/require.h"
#include "machine/quotas.h"

namespace tenure::machine {
namespace {

// A range is split when it exceeds both. Visiting its keys then takes about a millisecond.
constexpr std::uint64_t kRangeKeysMax = 32;
constexpr std::uint64_t kRangeBytesMax = 512 << 10;

void AddTo(KeyUsage::Sum& sum, const KeyUsage::Sum& key, std::int64_t sign) {
  const auto factor = static_cast<std::uint64_t>(sign);  // -1 wraps around, and so subtracts
  sum.keys += factor * key.keys;
  sum.outcome_bytes += factor * key.outcome_bytes;
  sum.name_bytes += factor * key.name_bytes;
  sum.client_bytes += factor * key.client_bytes;
}

void AddTo(KeyUsage::Sums& sums, absl::string_view name, const KeyUsage::Sum& key,
           std::int64_t sign) {
  auto sum = sums.find(name);
  if (sum == sums.end()) sum = sums.try_emplace(std::string(name)).first;
  AddTo(sum->second, key, sign);
  if (sum->second.keys == 0) sums.erase(sum);
}

}  // namespace

std::int64_t KeyUsage::Sum::QuotaBytes(std::uint32_t version) const {
  const bool whole = version >= kWholeRecordsVersion;
  return static_cast<std::int64_t>(whole ? memory_bytes() - client_bytes : outcome_bytes);
}

std::uint64_t KeyUsage::Sum::memory_bytes() const {
  return keys * kRecordBytes + outcome_bytes + name_bytes + client_bytes;
}

KeyUsage::Sum KeyUsage::Of(const Lock& key) {
  const KeyRecord& record = *key.key();
  const std::size_t scope_and_key = key.name.size() - 1;  // without the separating NUL
  return {1, record.point.size() + record.response.size(),
          scope_and_key + record.fingerprint.size(),
          record.client.size() + record.finished_by.size()};
}

void KeyUsage::Count(const Lock& key, std::int64_t sign) {
  const Sum sum = Of(key);
  AddTo(total_, sum, sign);
  if (!key.key()->client.empty()) AddTo(by_client_, key.key()->client, sum, sign);
  const auto range = std::prev(ranges_.upper_bound(key.name));
  Sum& in_range = range->second;
  AddTo(in_range, sum, sign);
  if (in_range.keys == 0 && range != ranges_.begin()) {
    ranges_.erase(range);
  } else if (sign > 0 && in_range.keys > kRangeKeysMax &&
             in_range.memory_bytes() > kRangeBytesMax) {
    Split(range, key);
  }
}

void KeyUsage::ForEachFrom(absl::string_view first,
                           absl::FunctionRef<bool(const Lock&)> visit) const {
  const Lock* const key = table_.ViewKey(first);
  if (key == nullptr || visit(*key)) table_.ForEachAfter({ObjectKind::kOperation, first}, visit);
}

void KeyUsage::Split(Sums::iterator range, const Lock& added) {
  const auto next = std::next(range);
  bool is_last = true;
  table_.ForEachAfter({ObjectKind::kOperation, added.name}, [&](const Lock& later) {
    is_last = next != ranges_.end() && later.name >= next->first;
    return false;
  });
  // Keys often come in the order of their names, as in a snapshot. That needs no visits.
  std::string middle = added.name;
  Sum lower;
  if (is_last) {
    lower = range->second;
    AddTo(lower, Of(added), -1);
  } else {
    ForEachFrom(range->first, [&](const Lock& key) {
      const bool more = lower.keys < range->second.keys / 2;
      if (more) {
        AddTo(lower, Of(key), 1);
      } else {
        middle = key.name;
      }
      return more;
    });
  }
  Sum upper = std::exchange(range->second, lower);
  AddTo(upper, lower, -1);
  Require(ranges_.emplace(std::move(middle), upper).second, "a range is split between its keys");
}

void KeyUsage::AddUnder(absl::string_view prefix, Sum& sum) const {
  const auto is_under = [prefix](absl::string_view name) { return absl::StartsWith(name, prefix); };
  for (auto range = std::prev(ranges_.upper_bound(prefix)), next = range; range != ranges_.end();
       range = next) {
    const bool goes_on = ++next != ranges_.end() && is_under(next->first);
    if (goes_on && is_under(range->first)) {
      AddTo(sum, range->second, 1);
      continue;
    }
    ForEachFrom(std::max<absl::string_view>(prefix, range->first), [&](const Lock& key) {
      const bool counts = goes_on ? key.name < next->first : is_under(key.name);
      if (counts) AddTo(sum, Of(key), 1);
      return counts;
    });
    if (!goes_on) return;
  }
}

KeyUsage::Sum KeyUsage::Under(absl::string_view prefix) const {
  if (prefix.empty()) return total_;
  Sum sum;
  AddUnder(KeyName("", prefix), sum);
  // The prefix ends within a scope, or any slash in it ends the scope. No scope has a NUL.
  const absl::string_view scope = prefix.substr(0, prefix.find('\0'));
  if (scope == prefix) AddUnder(scope, sum);
  for (std::size_t end = 1; end < scope.size(); ++end) {
    if (scope[end] == '/') AddUnder(KeyName(scope.substr(0, end), prefix.substr(end + 1)), sum);
  }
  return sum;
}

}  // namespace tenure::machine
