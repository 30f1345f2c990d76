// `tenure inspect`: prints locks, elections, groups, sessions and idempotency keys as tables or
// JSON.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/escape.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/history.h"
#include "cli/commands/inspect_groups.h"
#include "cli/commands/key_store.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/list_printer.h"
#include "cli/output/table.h"
#include "cli/supervisor/kept_output.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"

namespace tenure::cli {
namespace {

std::string Seconds(std::int64_t ns) {
  return absl::StrFormat("%.1f s", static_cast<double>(ns) / 1e9);
}

// Describes the holder. For a shared lock, names the first holder and counts the others.
std::string HeldBy(const LockDescription& lock) {
  std::string text = lock.holder.label;
  if (lock.holder.session == 0) text = lock.delay_left_ns == 0 ? "nobody" : "nobody, held back";
  if (lock.reserved.revision != 0) {
    absl::StrAppend(&text, ", reserved by ", lock.reserved.label, " for ",
                    Seconds(lock.reserved.left_ns));
  }
  if (lock.holder.session == 0) return text;
  if (lock.shares > 1) absl::StrAppend(&text, " and ", lock.shares - 1, " more");
  if (lock.total > 0) absl::StrAppend(&text, ": ", lock.permits, " of ", lock.total, " permits");
  if (lock.total == 0 && lock.shares > 0) absl::StrAppend(&text, ", shared");
  return text;
}

std::vector<Row> LockRows(const std::vector<LockDescription>& locks) {
  std::vector<Row> rows = {{"LOCK", "HELD BY", "SESSION", "TOKEN", "FOR", "WAITING", "VALUE"}};
  for (const LockDescription& lock : locks) {
    const bool held = lock.holder.session != 0;
    rows.push_back({lock.name, HeldBy(lock), held ? absl::StrCat(lock.holder.session) : "-",
                    held ? absl::StrCat(lock.holder.token) : "-",
                    held ? Seconds(lock.holder.held_ns) : "-", absl::StrCat(lock.waiting),
                    held ? lock.holder.value : lock.reserved.value});
  }
  return rows;
}

// Escapes a client's text as in a C string, and whatever else a terminal would act on.
std::string OnOneLine(absl::string_view text) { return Printable(absl::Utf8SafeCEscape(text)); }

// A client chose the name, and an operator may paste it. $'...' takes C's escapes (POSIX.1-2024).
std::string NameForShell(const std::string& name) {
  const bool plain = !name.starts_with('-') && std::ranges::all_of(name, [](char each) {
    return absl::ascii_isalnum(each) || absl::StrContains("/._:-", each);
  });
  if (plain) return name;
  // A shell without $'...' would end the word at \'.
  return absl::StrCat("--name=$'",
                      absl::StrReplaceAll(absl::CEscape(name), {{"\\'", "\\047"}, {"`", "\\140"}}),
                      "'");
}

std::string WantedBy(const LockWaiter& waiter) {
  if (waiter.mode == LockMode::kPermits)
    return absl::StrCat(waiter.permits, waiter.permits == 1 ? " permit" : " permits");
  return waiter.mode == LockMode::kShared ? "a share" : "all of it";
}

// Describes the last break, or the last lock delay that an operator ended. Empty if there was
// neither.
std::string BreakText(const BreakRecord& broken) {
  if (broken.revision == 0) return "";
  if (broken.session == 0) {
    return absl::StrCat("\nDELAY ENDED     ", Seconds(broken.ago_ns),
                        " ago: ", OnOneLine(broken.by), "\n");
  }
  return absl::StrCat("\nTAKEN FROM      ", OnOneLine(broken.label), ", token ", broken.token, ", ",
                      Seconds(broken.ago_ns), " ago: ", OnOneLine(broken.by), "\n");
}

// Says for how long and why the lock is not granted: a lock delay, or the initial delay of a new
// cluster. Empty if there is no delay.
std::string DelayText(const LockDescription& lock) {
  if (lock.delay_left_ns == 0) return "";
  const std::string text =
      absl::StrCat("\nHELD BACK       for another ", Seconds(lock.delay_left_ns));
  if (lock.delay == 0) {
    return absl::StrCat(
        text,
        ", as this cluster is new and waits for the leases of an earlier cluster to expire\n");
  }
  return absl::StrCat(text, ", as its holder was lost (token ", lock.delay,
                      "): `tenure break lock ", NameForShell(lock.name), " --delay` ends that\n");
}

std::string ReservationText(const LockDescription& lock) {
  const ReservationRecord& reserved = lock.reserved;
  if (reserved.revision == 0) return "";
  return absl::StrCat("\nRESERVED        for another ", Seconds(reserved.left_ns), " (token ",
                      reserved.revision, "): `tenure break lock ", NameForShell(lock.name),
                      " --reservation` ends that\n");
}

std::string WaiterTable(const LockDescription& lock) {
  std::vector<Row> rows = {{"WAITING", "SESSION", "FOR", "WANTS", "OWNER", "VALUE"}};
  for (const LockWaiter& waiter : lock.waiters) {
    rows.push_back({waiter.label, absl::StrCat(waiter.session), Seconds(waiter.waited_ns),
                    WantedBy(waiter), waiter.owner.empty() ? "-" : waiter.owner, waiter.value});
  }
  std::string text = absl::StrCat("\n", Table(rows));
  if (lock.waiting > lock.waiters.size()) {
    absl::StrAppend(&text, "and ", lock.waiting - lock.waiters.size(), " more\n");
  }
  return text;
}

std::string SharerTable(const LockDescription& lock) {
  std::vector<Row> rows = {
      {"SHARED BY", "SESSION", "TOKEN", "FOR", lock.total > 0 ? "PERMITS" : "OWNER", "VALUE"}};
  for (const LockHolder& sharer : lock.sharers) {
    const std::string owner = sharer.owner.empty() ? "-" : sharer.owner;
    rows.push_back({sharer.label, absl::StrCat(sharer.session), absl::StrCat(sharer.token),
                    Seconds(sharer.held_ns), lock.total > 0 ? absl::StrCat(sharer.permits) : owner,
                    sharer.value});
  }
  std::string text = absl::StrCat("\n", Table(rows));
  if (lock.shares > lock.sharers.size()) {
    absl::StrAppend(&text, "and ", lock.shares - lock.sharers.size(), " more\n");
  }
  if (lock.total > 0) absl::StrAppend(&text, lock.permits, " of ", lock.total, " permits taken\n");
  return text;
}

std::vector<Row> HolderRows(const std::vector<ListedHolder>& holders) {
  std::vector<Row> rows = {{"LOCK", "HELD BY", "SESSION", "TOKEN", "FOR", "PERMITS", "VALUE"}};
  for (const auto& [lock, holder, seat] : holders) {
    rows.push_back({lock, holder.label, absl::StrCat(holder.session), absl::StrCat(holder.token),
                    Seconds(holder.held_ns),
                    holder.permits == 0 ? "-" : absl::StrCat(holder.permits), holder.value});
  }
  return rows;
}

std::vector<Row> KeyRows(const std::vector<OperationDescription>& keys) {
  std::vector<Row> rows = {
      {"KEY", "STATE", "ATTEMPTS", "BY", "ATTEMPT", "FOR", "EXPIRES IN", "WAITING"}};
  for (const OperationDescription& key : keys) {
    const bool attempted = key.holder.session != 0;
    rows.push_back({key.key, NameOf(key.state), absl::StrCat(key.attempts),
                    attempted                 ? key.holder.label
                    : key.finished_by.empty() ? "-"
                                              : key.finished_by,
                    attempted ? absl::StrCat(key.holder.token) : "-",
                    attempted ? Seconds(key.holder.held_ns) : "-",
                    key.expires_in_ns == kWaitForever ? "-" : Seconds(key.expires_in_ns),
                    absl::StrCat(key.waiting)});
  }
  return rows;
}

// Describes the key and its stored outcome. Escapes unprintable bytes.
std::string KeyText(const OperationDescription& key) {
  std::string text = Table(KeyRows({key}));
  if (key.finished_unix_ms != 0) {
    absl::StrAppend(&text, "\nFINISHED        ", LocalTimeText(key.finished_unix_ms), " by ",
                    OnOneLine(key.finished_by), "\n");
  }
  if (!key.lock.empty()) {
    absl::StrAppend(&text, "\nWITH LOCK       ", OnOneLine(key.lock), "\n");
  }
  if (!key.fingerprint.empty()) {
    absl::StrAppend(&text, "\nFINGERPRINT     ", OnOneLine(key.fingerprint), "\n");
  }
  if (!key.point.empty()) {
    absl::StrAppend(&text, "\nRECOVERY POINT  ", OnOneLine(key.point), "\n");
  }
  // Decoding succeeds only if `tenure once` stored this outcome.
  if (const auto command = DecodeOutcome(key.response); command.ok()) {
    absl::StrAppend(&text, "\nEXIT STATUS     ", command->exit_status, "\nOUTPUT          ",
                    command->written, " bytes", command->output.empty() ? "" : ": ",
                    OnOneLine(command->output), "\n");
  } else if (!key.response.empty()) {
    absl::StrAppend(&text, "\nRESPONSE        ", OnOneLine(key.response), "\n");
  }
  return text + BreakText(key.broken);
}

std::vector<Row> ElectionRows(const std::vector<ElectionDescription>& elections) {
  std::vector<Row> rows = {{"ELECTION", "LED BY", "SESSION", "TERM", "FOR", "CANDIDATES", "VALUE"}};
  for (const ElectionDescription& election : elections) {
    const bool led = election.leader.session != 0;
    rows.push_back({election.name, led ? election.leader.label : "nobody",
                    led ? absl::StrCat(election.leader.session) : "-",
                    led ? absl::StrCat(election.leader.token) : "-",
                    led ? Seconds(election.leader.held_ns) : "-", absl::StrCat(election.waiting),
                    election.leader.value});
  }
  return rows;
}

std::string CandidateTable(const ElectionDescription& election) {
  std::vector<Row> rows = {{"CANDIDATE", "SESSION", "PRIORITY", "FOR", "VALUE"}};
  for (const Candidate& candidate : election.candidates) {
    rows.push_back({candidate.label, absl::StrCat(candidate.session),
                    absl::StrCat(candidate.priority), Seconds(candidate.waited_ns),
                    candidate.value});
  }
  std::string text = absl::StrCat("\n", Table(rows));
  if (election.waiting > election.candidates.size()) {
    absl::StrAppend(&text, "and ", election.waiting - election.candidates.size(), " more\n");
  }
  return text;
}

// The changes that the election itself keeps. They have no wall-clock time.
std::string ChangeTable(const ElectionDescription& election) {
  std::vector<Row> rows = {{"REVISION", "EVENT", "HOLDER", "TERM", "VALUE"}};
  for (const Change& change : election.changes) {
    rows.push_back({absl::StrCat(change.revision), NameOf(change.kind), change.label,
                    absl::StrCat(change.token), change.value});
  }
  return election.changes.empty() ? "" : absl::StrCat("\n", Table(rows));
}

std::vector<Row> SessionRows(const std::vector<SessionDescription>& sessions) {
  std::vector<Row> rows = {{"SESSION", "OWNER", "TTL", "EXPIRES IN", "LOCKS", "WAITS"}};
  for (const SessionDescription& session : sessions) {
    rows.push_back({absl::StrCat(session.session), session.label, Seconds(session.ttl_ns),
                    Seconds(session.expires_in_ns), absl::StrCat(session.locks),
                    absl::StrCat(session.waits)});
  }
  return rows;
}

// Each request gets the whole --timeout.
class Inspection {
 public:
  Inspection(Coordinator coordinator, const InspectFlags& flags)
      : coordinator_(std::move(coordinator)), flags_(flags) {}

  // Returns the exit status.
  absl::StatusOr<int> Run() {
    switch (flags_.what) {
      case InspectFlags::What::kLocks:
        return Locks();
      case InspectFlags::What::kKeys:
        return Keys();
      case InspectFlags::What::kElections:
        return Elections();
      case InspectFlags::What::kHolders:
        return Holders();
      case InspectFlags::What::kSessions:
        return Sessions();
      case InspectFlags::What::kGroups:
        return PrintGroups(coordinator_, flags_);
      case InspectFlags::What::kLock:
        return Show(Lock());
      case InspectFlags::What::kKey:
        return Show(Key());
      case InspectFlags::What::kElection:
        return Show(Election());
      case InspectFlags::What::kGroup:
        return Show(GroupText(coordinator_, flags_));
    }
    return absl::InternalError("no such thing to inspect");
  }

 private:
  static absl::StatusOr<int> Show(const absl::StatusOr<std::string>& text) {
    if (!text.ok()) return text.status();
    return ExitStatusFor(Print("inspect", *text));
  }

  absl::StatusOr<std::string> Lock() {
    absl::StatusOr<LockDescription> lock = coordinator_.mutex(flags_.name).Inspect(flags_.timeout);
    if (!lock.ok()) return lock.status();
    lock->name = flags_.name;
    if (flags_.json) return LockJson(*lock) + "\n";
    return Table(LockRows({*lock})) + (lock->shares > 0 ? SharerTable(*lock) : "") +
           (lock->waiting > 0 ? WaiterTable(*lock) : "") + DelayText(*lock) +
           ReservationText(*lock) + BreakText(lock->broken) +
           RecentHistory(coordinator_, HistorySubject::kLock, flags_.name, flags_.timeout);
  }

  absl::StatusOr<std::string> Key() {
    const absl::StatusOr<OperationDescription> key =
        StoreOf(coordinator_, flags_.keys).Get(flags_.name, flags_.timeout);
    if (!key.ok()) return key.status();
    if (key->state == OperationState::kAbsent)
      PointToCallers("inspect", coordinator_, flags_.keys, flags_.timeout);
    return flags_.json ? KeyJson(*key) + "\n" : KeyText(*key);
  }

  absl::StatusOr<std::string> Election() {
    absl::StatusOr<ElectionDescription> election =
        coordinator_.election(flags_.name).Describe(flags_.timeout);
    if (!election.ok()) return election.status();
    election->name = flags_.name;
    if (flags_.json) return ElectionJson(*election) + "\n";
    const std::string recent =
        RecentHistory(coordinator_, HistorySubject::kElection, flags_.name, flags_.timeout);
    return Table(ElectionRows({*election})) +
           (election->waiting > 0 ? CandidateTable(*election) : "") + BreakText(election->broken) +
           (recent.empty() ? ChangeTable(*election) : recent);
  }

  // `read` gets the last item so far, which is empty at first, and returns the next page.
  template <typename Page, typename Item, typename Read>
  absl::StatusOr<int> List(std::vector<Item> Page::* items, Read read,
                           std::vector<Row> (*rows)(const std::vector<Item>&),
                           std::string (*json)(const std::vector<Item>&)) {
    ListPrinter printer("inspect");
    Item last;
    for (bool more = true; more && printer.open();) {
      absl::StatusOr<Page> page = read(last);
      if (!page.ok()) return page.status();
      const std::vector<Item>& found = *page.*items;
      if (flags_.json) {
        printer.AddJson(json(found));
      } else {
        printer.AddRows(rows(found));
      }
      if (!found.empty()) last = found.back();
      more = page->more;
    }
    return printer.Finish();
  }

  absl::StatusOr<int> Locks() {
    const auto read = [this](const LockDescription& last) {
      return coordinator_.ListLocks(last.name, kPageItems, flags_.timeout);
    };
    return List(&LockList::locks, read, LockRows, LocksJson);
  }

  absl::StatusOr<int> Holders() {
    HolderQuery query{.name = flags_.prefix, .by_prefix = true};
    // An entry without a holder only says where the next page begins.
    const auto read = [&](const ListedHolder& /*last*/) {
      absl::StatusOr<HolderList> page = coordinator_.ListHolders(query, flags_.timeout);
      if (!page.ok() || page->holders.empty()) return page;
      query.after_lock = page->holders.back().lock;
      query.after_token = page->holders.back().holder.token;
      std::erase_if(page->holders,
                    [](const ListedHolder& each) { return each.holder.session == 0; });
      return page;
    };
    return List(&HolderList::holders, read, HolderRows, HoldersJson);
  }

  absl::StatusOr<int> Keys() {
    const auto read = [this](const OperationDescription& last) {
      absl::StatusOr<OperationList> page =
          StoreOf(coordinator_, flags_.keys).List(last.key, kPageItems, flags_.timeout);
      if (page.ok() && page->operations.empty() && last.key.empty())
        PointToCallers("inspect", coordinator_, flags_.keys, flags_.timeout);
      return page;
    };
    return List(&OperationList::operations, read, KeyRows, KeysJson);
  }

  absl::StatusOr<int> Elections() {
    const auto read = [this](const ElectionDescription& last) {
      return coordinator_.ListElections(last.name, kPageItems, flags_.timeout);
    };
    return List(&ElectionList::elections, read, ElectionRows, ElectionsJson);
  }

  absl::StatusOr<int> Sessions() {
    const auto read = [this](const SessionDescription& last) {
      return coordinator_.ListSessions(last.session, kPageItems, flags_.timeout);
    };
    return List(&SessionList::sessions, read, SessionRows, SessionsJson);
  }

  static constexpr std::uint32_t kPageItems = 1000;

  Coordinator coordinator_;
  const InspectFlags& flags_;
};

}  // namespace

int RunInspect(const InspectFlags& flags) {
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) {
    Complain("inspect", coordinator.status().message());
    return ExitStatusFor(coordinator.status());
  }
  const bool has_lists = coordinator->backend()->features().lists;
  const absl::StatusOr<int> shown = Inspection(*std::move(coordinator), flags).Run();
  if (shown.ok()) return ExitStatusOfList("inspect", *shown);
  Complain("inspect", shown.status().message());
  const bool usage = absl::IsInvalidArgument(shown.status()) ||
                     absl::IsPermissionDenied(shown.status()) ||
                     (absl::IsUnimplemented(shown.status()) && !has_lists);
  return usage ? kExitUsage : kExitUnavailable;
}

}  // namespace tenure::cli
