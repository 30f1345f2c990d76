// `tenure history`: prints the cluster's history, and changes its settings.
#include "cli/commands/history.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/log/log_format.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/history_cursor.h"
#include "cli/flags/moment.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/list_printer.h"
#include "cli/output/table.h"
#include "config/units.h"
#include "groups/group_names.h"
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

std::vector<Row> RecordRows(const std::vector<HistoryRecord>& records) {
  std::vector<Row> rows = {{"TIME", "WHAT", "EVENT", "HOLDER", "TOKEN", "HELD", "REASON"}};
  for (const HistoryRecord& record : records) {
    rows.push_back({LocalTimeText(record.time_unix_ms), SubjectText(record),
                    HistoryName(record.event),
                    record.session == 0 && record.label.empty() ? "-" : record.label,
                    record.token == 0 ? "-" : absl::StrCat(record.token), HeldText(record),
                    record.reason.empty() ? "-" : record.reason});
  }
  return rows;
}

// Says why records that the reader may expect are missing.
std::string NotesOn(const HistoryPage& found, const HistoryQuery& query, bool none) {
  std::string notes;
  for (const auto& [what, dropped] :
       {std::pair("", found.dropped), {" ordinary", found.dropped_ordinary}}) {
    if (dropped.records == 0 || dropped.through_unix_ms < query.since_unix_ms) continue;
    absl::StrAppend(&notes, "The history has dropped ", dropped.records, what, " records",
                    ", up to ", LocalTimeText(dropped.through_unix_ms),
                    ". `tenure history --bytes=SIZE` keeps more.\n");
  }
  if (none && query.until_unix_ms != 0) {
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
                        absl::Time Moment::* end) -> std::int64_t {
    const absl::StatusOr<Moment> moment = ParseMoment(text, latest, LocalZone());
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

// A name without records may be that of a work group.
absl::StatusOr<HistoryCursor> CursorFor(Coordinator& coordinator, HistoryQuery query,
                                        const HistoryFlags& flags) {
  HistoryCursor own(&coordinator, flags.timeout);
  const absl::Status begun = own.Begin(query, flags.last);
  const groups_internal::GroupNames group(query.name);
  if ((begun.ok() ? own.done() : absl::IsPermissionDenied(begun)) && !query.by_prefix &&
      !query.name.empty() && group.Check().ok()) {
    query.name = group.prefix();
    query.by_prefix = true;
    HistoryCursor of_group(&coordinator, flags.timeout);
    const absl::Status found = of_group.Begin(query, flags.last);
    if (found.ok()) return of_group;
    if (!absl::IsPermissionDenied(found)) return found;
  }
  if (!begun.ok()) return begun;
  return own;
}

absl::StatusOr<int> ShowRecords(Coordinator& coordinator, const HistoryFlags& flags) {
  const absl::StatusOr<HistoryQuery> query = QueryOf(flags);
  if (!query.ok()) return query.status();
  absl::StatusOr<HistoryCursor> cursor = CursorFor(coordinator, *query, flags);
  if (!cursor.ok()) return cursor.status();
  ListPrinter printer("history");
  const bool none = cursor->done();
  if (flags.json) printer.AddJson(RecordsJson({}));
  while (!cursor->done() && printer.open()) {
    const absl::StatusOr<std::vector<HistoryRecord>> records = cursor->Next();
    if (!records.ok()) return records.status();
    if (flags.json) {
      printer.AddJson(RecordsJson(*records));
    } else {
      printer.AddRows(RecordRows(*records));
    }
  }
  if (flags.json) return printer.Finish(HistoryJsonFields(cursor->summary()));
  return printer.Finish((none ? "No record matches.\n" : "") +
                        NotesOn(cursor->summary(), *query, none));
}

absl::StatusOr<HistorySettings> ChangeSettings(Coordinator& coordinator,
                                               const HistoryFlags& flags) {
  const bool changes =
      !flags.record.empty() || !flags.stop_recording.empty() || flags.bytes_max.has_value();
  if (changes) {
    absl::StatusOr<HistorySettings> changed = coordinator.ChangeHistory(
        {flags.record, flags.stop_recording, flags.bytes_max}, flags.timeout);
    if (!absl::IsUnimplemented(changed.status())) return changed;
  }
  const absl::StatusOr<HistoryPage> page = coordinator.ReadHistory({.limit = 1}, flags.timeout);
  if (!page.ok()) return page.status();
  HistorySettings settings = page->settings;
  if (!changes) return settings;
  // Machine version 3 can only replace all settings.
  for (const std::string& prefix : flags.stop_recording) std::erase(settings.prefixes, prefix);
  settings.prefixes.insert(settings.prefixes.end(), flags.record.begin(), flags.record.end());
  settings.bytes_max = flags.bytes_max.value_or(settings.bytes_max);
  return coordinator.SetHistory(std::move(settings), flags.timeout);
}

absl::StatusOr<int> ShowSettings(Coordinator& coordinator, const HistoryFlags& flags) {
  const absl::StatusOr<HistorySettings> settings = ChangeSettings(coordinator, flags);
  if (!settings.ok()) return settings.status();
  if (flags.json) return ExitStatusFor(Print("history", HistorySettingsJson(*settings) + "\n"));
  std::vector<Row> rows = {{"bytes", settings->bytes_max == 0
                                         ? "0: nothing is recorded"
                                         : config::FormatSize(settings->bytes_max)}};
  for (const std::string& prefix : settings->prefixes) rows.push_back({"record", prefix + "*"});
  return ExitStatusFor(Print("history", Table(rows)));
}

// Returns the exit status.
absl::StatusOr<int> ShowHistory(const HistoryFlags& flags) {
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) return coordinator.status();
  absl::StatusOr<int> shown =
      flags.settings ? ShowSettings(*coordinator, flags) : ShowRecords(*coordinator, flags);
  if (absl::IsUnavailable(shown.status()) && !flags.settings) {
    return absl::UnavailableError(absl::StrCat(
        shown.status().message(), "; without a leader, a member's status page shows the history"));
  }
  if (absl::IsPermissionDenied(shown.status()) && flags.settings) {
    return absl::PermissionDeniedError(absl::StrCat(
        shown.status().message(), "; a change of the settings needs the role operate"));
  }
  if (!absl::IsUnimplemented(shown.status()) || SchemeOf(flags.endpoints) != nullptr) return shown;
  return absl::UnimplementedError(
      absl::StrCat("upgrade every member first; the leader says: ", shown.status().message()));
}

}  // namespace

std::string LocalTimeText(std::int64_t unix_ms) {
  const absl::Time time = absl::FromUnixMillis(unix_ms);
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S %Ez", time, LocalZone());
}

std::string RecentHistory(Coordinator& coordinator, HistorySubject subject, const std::string& name,
                          absl::Duration timeout, bool by_prefix) {
  const Instant start = ReadMonotonicClocks();
  HistoryQuery query{.name = name, .by_prefix = by_prefix, .newest_first = true, .limit = 100};
  std::vector<HistoryRecord> records;
  for (int pages = 0; pages < kRecentPagesMax && records.size() < kRecentRecords; ++pages) {
    const absl::Duration passed = ReadMonotonicClocks().HolderElapsed(start);
    absl::StatusOr<HistoryPage> page = coordinator.ReadHistory(query, timeout - passed);
    if (!page.ok()) break;
    for (HistoryRecord& record : page->records) {
      if (record.subject == subject && records.size() < kRecentRecords)
        records.push_back(std::move(record));
    }
    query.after = page->next;
    if (page->next == 0) break;
  }
  std::ranges::reverse(records);
  return records.empty() ? "" : "\n" + Table(RecordRows(records));
}

int RunHistory(const HistoryFlags& flags) {
  const absl::StatusOr<int> shown = ShowHistory(flags);
  if (shown.ok()) return ExitStatusOfList("history", *shown);
  Complain("history", shown.status().message());
  return ExitStatusFor(shown.status());
}

}  // namespace tenure::cli
