// `tenure history`: prints the cluster's history, and changes its settings.
#include "cli/commands/history.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/flags/moment.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "config/units.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

constexpr std::size_t kRecentRecords = 10;
constexpr int kRecentPagesMax = 64;  // enough for a history of the default size

std::string HeldText(const HistoryRecord& record) {
  if (record.event == HistoryEvent::kGranted || record.token == 0 || record.session == 0)
    return "-";
  const absl::Duration held = absl::Nanoseconds(record.held_ns);
  return absl::FormatDuration(
      absl::Trunc(held, held < absl::Seconds(10) ? absl::Milliseconds(1) : absl::Seconds(1)));
}

std::string SubjectText(const HistoryRecord& record) {
  const char* const subject = HistoryName(record.subject);
  if (record.subject == HistorySubject::kSession) return absl::StrCat(subject, " ", record.session);
  return record.name.empty() ? subject : absl::StrCat(subject, " ", record.name);
}

std::string RecordTable(const std::vector<HistoryRecord>& records) {
  std::vector<std::vector<std::string>> rows = {
      {"TIME", "WHAT", "EVENT", "HOLDER", "TOKEN", "HELD", "REASON"}};
  for (const HistoryRecord& record : records) {
    rows.push_back({LocalTimeText(record.time_unix_ms), SubjectText(record),
                    HistoryName(record.event), record.session == 0 ? "-" : record.label,
                    record.token == 0 ? "-" : absl::StrCat(record.token), HeldText(record),
                    record.reason.empty() ? "-" : record.reason});
  }
  return Table(rows);
}

// Says why records that the reader may expect are missing.
std::string NotesOn(const HistoryPage& found, const HistoryQuery& query) {
  std::string notes;
  for (const auto& [what, dropped] :
       {std::pair("", found.dropped), {" ordinary", found.dropped_ordinary}}) {
    if (dropped.records == 0 || dropped.through_unix_ms < query.since_unix_ms) continue;
    absl::StrAppend(&notes, "The history has dropped ", dropped.records, what, " records",
                    ", up to ", LocalTimeText(dropped.through_unix_ms),
                    ". `tenure history --bytes=SIZE` keeps more.\n");
  }
  if (found.records.empty() && query.until_unix_ms != 0) {
    notes +=
        "The cluster records a loss when it learns of it, which can be after an outage. Try a "
        "later --until.\n";
  }
  if (found.settings.bytes_max == 0) {
    absl::StrAppend(
        &notes, "The history is switched off. `tenure history --bytes=16MiB` switches it on.\n");
  } else if (found.settings.prefixes.empty()) {
    absl::StrAppend(&notes,
                    "Ordinary grants and releases of locks and operations are recorded only after "
                    "`tenure history --record=PREFIX`. Those of work groups always are.\n");
  }
  return notes.empty() ? "" : "\n" + notes;
}

absl::StatusOr<HistoryQuery> QueryOf(const HistoryFlags& flags) {
  HistoryQuery query{.name = flags.name,
                     .by_prefix = flags.by_prefix,
                     .contains = flags.contains,
                     .only_losses = flags.only_losses};
  const absl::Time now = absl::Now();  // wall-clock: the history has wall-clock times
  const auto ms_of = [](const std::string& text, absl::Time latest,
                        absl::Time Moment::*end) -> std::int64_t {
    const absl::StatusOr<Moment> moment = ParseMoment(text, latest, absl::LocalTimeZone());
    return moment.ok() ? std::max<std::int64_t>(absl::ToUnixMillis(*moment.*end), 1) : 0;
  };
  query.since_unix_ms = ms_of(flags.since, now, &Moment::first);
  query.until_unix_ms = ms_of(flags.until, now, &Moment::last);
  if (query.until_unix_ms < query.since_unix_ms && absl::StrContains(flags.until, ':')) {
    // A time of day that has not come yet: the first such time after --since.
    const absl::Time day_later = absl::FromUnixMillis(query.since_unix_ms - 1) + absl::Hours(24);
    query.until_unix_ms = ms_of(flags.until, day_later, &Moment::last);
  }
  if (query.until_unix_ms == 0 || query.since_unix_ms <= query.until_unix_ms) return query;
  return absl::InvalidArgumentError(absl::StrCat(
      "--since means ", LocalTimeText(query.since_unix_ms), ", which is after --until, ",
      LocalTimeText(query.until_unix_ms), ": give both with their dates"));
}

// Joins all pages, with the oldest record first. Ends with the newest record that exists at the
// start, so that a busy cluster cannot keep it going.
absl::StatusOr<HistoryPage> ReadAllPages(Coordinator& coordinator, HistoryQuery query,
                                         const HistoryFlags& flags) {
  query.newest_first = true;
  std::vector<HistoryRecord> records;
  while (true) {
    if (flags.last != 0) query.limit = flags.last - static_cast<std::uint32_t>(records.size());
    absl::StatusOr<HistoryPage> page = coordinator.ReadHistory(query, flags.timeout);
    if (!page.ok()) return page;
    std::move(page->records.begin(), page->records.end(), std::back_inserter(records));
    query.after = page->next;
    if (page->next != 0 && (flags.last == 0 || records.size() < flags.last)) continue;
    std::reverse(records.begin(), records.end());
    page->records = std::move(records);
    return page;
  }
}

absl::StatusOr<std::string> ShowRecords(Coordinator& coordinator, const HistoryFlags& flags) {
  const absl::StatusOr<HistoryQuery> query = QueryOf(flags);
  if (!query.ok()) return query.status();
  const absl::StatusOr<HistoryPage> found = ReadAllPages(coordinator, *query, flags);
  if (!found.ok()) return found.status();
  if (flags.json) return HistoryJson(*found) + "\n";
  return (found->records.empty() ? "No record matches.\n" : RecordTable(found->records)) +
         NotesOn(*found, *query);
}

absl::StatusOr<HistorySettings> ChangeSettings(Coordinator& coordinator,
                                               const HistoryFlags& flags) {
  const absl::StatusOr<HistoryPage> page = coordinator.ReadHistory({.limit = 1}, flags.timeout);
  if (!page.ok()) return page.status();
  HistorySettings settings = page->settings;
  if (flags.record.empty() && flags.stop_recording.empty() && !flags.bytes_max.has_value())
    return settings;
  for (const std::string& prefix : flags.stop_recording) std::erase(settings.prefixes, prefix);
  settings.prefixes.insert(settings.prefixes.end(), flags.record.begin(), flags.record.end());
  settings.bytes_max = flags.bytes_max.value_or(settings.bytes_max);
  return coordinator.SetHistory(std::move(settings), flags.timeout);
}

absl::StatusOr<std::string> ShowSettings(Coordinator& coordinator, const HistoryFlags& flags) {
  const absl::StatusOr<HistorySettings> settings = ChangeSettings(coordinator, flags);
  if (!settings.ok()) return settings.status();
  if (flags.json) return HistorySettingsJson(*settings) + "\n";
  std::vector<std::vector<std::string>> rows = {
      {"bytes", settings->bytes_max == 0 ? "0: nothing is recorded"
                                         : config::FormatSize(settings->bytes_max)}};
  for (const std::string& prefix : settings->prefixes) rows.push_back({"record", prefix + "*"});
  return Table(rows);
}

absl::StatusOr<std::string> HistoryText(const HistoryFlags& flags) {
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) return coordinator.status();
  absl::StatusOr<std::string> text =
      flags.settings ? ShowSettings(*coordinator, flags) : ShowRecords(*coordinator, flags);
  if (absl::IsUnavailable(text.status()) && !flags.settings) {
    return absl::UnavailableError(absl::StrCat(
        text.status().message(), "; without a leader, a member's status page shows the history"));
  }
  if (absl::IsPermissionDenied(text.status()) && flags.settings) {
    return absl::PermissionDeniedError(
        absl::StrCat(text.status().message(), "; a change of the settings needs the role operate"));
  }
  if (!absl::IsUnimplemented(text.status()) || IsEtcd(flags.endpoints)) return text;
  return absl::UnimplementedError(
      absl::StrCat("upgrade every member first; the leader says: ", text.status().message()));
}

}  // namespace

std::string LocalTimeText(std::int64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S %Ez", absl::FromUnixMillis(unix_ms),
                          absl::LocalTimeZone());
}

std::string RecentHistory(Coordinator& coordinator, HistorySubject subject, const std::string& name,
                          absl::Duration timeout, bool by_prefix) {
  const Instant start = ReadMonotonicClocks();
  HistoryQuery query{.name = name, .by_prefix = by_prefix, .newest_first = true, .limit = 100};
  std::vector<HistoryRecord> records;
  for (int pages = 0; pages < kRecentPagesMax && records.size() < kRecentRecords; ++pages) {
    const absl::Duration passed = absl::Nanoseconds(ReadMonotonicClocks().HolderElapsedNs(start));
    absl::StatusOr<HistoryPage> page = coordinator.ReadHistory(query, timeout - passed);
    if (!page.ok()) break;
    for (HistoryRecord& record : page->records) {
      if (record.subject == subject && records.size() < kRecentRecords)
        records.push_back(std::move(record));
    }
    query.after = page->next;
    if (page->next == 0) break;
  }
  std::reverse(records.begin(), records.end());
  return records.empty() ? "" : "\n" + RecordTable(records);
}

int RunHistory(const HistoryFlags& flags) {
  const absl::StatusOr<std::string> text = HistoryText(flags);
  if (text.ok()) return ExitStatusFor(Print("history", *text));
  Complain("history", text.status().message());
  return ExitStatusFor(text.status());
}

}  // namespace tenure::cli
