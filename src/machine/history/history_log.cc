#include "machine/history/history_log.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/core.h"

namespace tenure::machine {
namespace {

// With more records than this, the last offset dates them, although it may be out of date.
constexpr std::size_t kUndatedMax = 1024;
constexpr std::size_t kNewsMax = 64;
constexpr int kBlocksPerRead = 16;
constexpr absl::Duration kStallMentionedFor = absl::Minutes(1);  // the longest TTL, by default

// Wraps around on overflow, because a damaged snapshot can hold any number.
std::int64_t WrappingAdd(std::int64_t a, std::uint64_t b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) + b);
}

bool EndsLease(const HistoryRecord& record) {
  return record.event == HistoryEvent::kExpired || record.event == HistoryEvent::kLapsed;
}

bool Matches(const HistoryQuery& query, const HistoryRecord& record) {
  const bool named = query.by_prefix || query.name.empty()
                         ? absl::StartsWith(record.name, query.name)
                         : record.name == query.name;
  return named && (!query.only_losses || IsLoss(record.event)) &&
         record.time_unix_ms >= query.since_unix_ms &&
         (query.until_unix_ms == 0 || record.time_unix_ms <= query.until_unix_ms) &&
         (absl::StrContains(record.name, query.contains) ||
          absl::StrContains(record.label, query.contains));
}

// A client that may see only some names must not learn the other prefixes.
HistorySettings SettingsFor(const HistoryQuery& query, HistorySettings settings) {
  const bool covers_more = query.by_prefix || query.name.empty();
  std::erase_if(settings.prefixes, [&](const std::string& prefix) {
    return !absl::StartsWith(query.name, prefix) &&
           !(covers_more && absl::StartsWith(prefix, query.name));
  });
  return settings;
}

}  // namespace

void HistoryLog::SetSettings(HistorySettings settings) {
  state_.settings = std::move(settings);
  if (state_.settings.bytes_max == 0) state_.undated.clear();
  Trim();
}

void HistoryLog::Trim() {
  notable_.Trim(state_.settings.bytes_max / 2);
  ordinary_.Trim(state_.settings.bytes_max / 2);
}

void HistoryLog::Add(HistoryRecord record, bool ordinary) {
  state_.undated.push_back({std::move(record), ordinary});
}

bool HistoryLog::HasUndatedLapse() const {
  return std::ranges::any_of(state_.undated,
                             [](const Undated& each) { return EndsLease(each.record); });
}

void HistoryLog::DateRecords(std::int64_t now_ns,
                             absl::FunctionRef<std::int64_t(SessionId)> lease_ns_of) {
  if (!state_.wall_clock_known && state_.undated.size() <= kUndatedMax) return;
  news_.records.clear();
  news_.more = 0;
  for (auto& [record, ordinary] : state_.undated) {
    record.number = ++state_.last_number;
    record.time_unix_ms = UnixMs(now_ns);
    if (EndsLease(record)) MentionStall(record, now_ns, lease_ns_of(record.session));
    (ordinary ? ordinary_ : notable_).Append(record);
    if (ordinary) continue;
    if (news_.records.size() < kNewsMax) {
      news_.records.push_back(std::move(record));
    } else {
      ++news_.more;
    }
  }
  state_.undated.clear();
  if (state_.undated.capacity() > kUndatedMax) state_.undated.shrink_to_fit();
  Trim();
}

void HistoryLog::OnStall(std::int64_t stall_ms, std::int64_t now_ns) {
  state_.stall_ms = stall_ms;
  state_.stall_end_ns = now_ns;
}

// A session that has outlived a stall by more than a lease was renewed or opened afterwards.
void HistoryLog::MentionStall(HistoryRecord& record, std::int64_t now_ns,
                              std::int64_t lease_ns) const {
  const absl::Duration ago = absl::Nanoseconds(now_ns) - absl::Nanoseconds(state_.stall_end_ns);
  if (state_.stall_ms == 0 ||
      ago > (lease_ns == 0 ? kStallMentionedFor : absl::Nanoseconds(lease_ns)))
    return;
  absl::StrAppend(
      &record.reason, "; the cluster had no working leader for about ",
      absl::FormatDuration(absl::Seconds(state_.stall_ms / 1000)), ", until ",
      absl::FormatDuration(absl::Ceil(std::max(ago, absl::Seconds(1)), absl::Seconds(1))),
      " before");
}

void HistoryLog::SetWallClock(std::int64_t unix_ns, std::int64_t now_ns) {
  state_.wall_clock_offset_ns = WrappingAdd(unix_ns, -static_cast<std::uint64_t>(now_ns));
  state_.wall_clock_known = true;
}

std::int64_t HistoryLog::UnixMs(std::int64_t now_ns) const {
  if (state_.wall_clock_offset_ns == 0) return 0;
  const std::int64_t unix_ns =
      WrappingAdd(state_.wall_clock_offset_ns, static_cast<std::uint64_t>(now_ns));
  return std::max<std::int64_t>(unix_ns, 0) / 1'000'000;
}

HistoryPage HistoryLog::Read(const HistoryQuery& query) const {
  HistoryPage page{.dropped = notable_.dropped(),
                   .dropped_ordinary = ordinary_.dropped(),
                   .settings = SettingsFor(query, state_.settings)};
  const std::size_t limit = std::clamp<std::uint32_t>(query.limit, 1, kPageMax);
  const HistoryRing none;
  HistoryRing::Reader notable(notable_, query),
      ordinary(query.only_losses ? none : ordinary_, query);
  std::uint64_t visited = 0;  // the number of the last record that was looked at
  for (int blocks = 0;;) {
    blocks += int{notable.NeedsBlock()} + int{ordinary.NeedsBlock()};
    if (blocks > kBlocksPerRead) break;
    HistoryRecord *const one = notable.Peek(), *const other = ordinary.Peek();
    if (one == nullptr && other == nullptr) return page;
    const bool first =
        other == nullptr || (one != nullptr && (one->number < other->number) != query.newest_first);
    HistoryRecord& record = first ? *one : *other;
    const bool wanted = Matches(query, record);
    if (wanted && page.records.size() == limit) break;
    visited = record.number;
    if (wanted) page.records.push_back(std::move(record));
    (first ? notable : ordinary).Pop();
  }
  page.next = visited;
  return page;
}

void HistoryLog::Restore(State state, const DroppedHistory& dropped,
                         const DroppedHistory& dropped_ordinary) {
  state_ = std::move(state);
  notable_.Restore(dropped);
  ordinary_.Restore(dropped_ordinary);
}

bool HistoryLog::RestoreBlock(bool ordinary, absl::string_view block) {
  return (ordinary ? ordinary_ : notable_).Restore(block, state_.last_number);
}

}  // namespace tenure::machine
