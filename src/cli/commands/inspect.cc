// `tenure inspect`: prints locks, elections, groups, sessions and idempotency keys as tables or
// JSON.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/history.h"
#include "cli/commands/inspect_groups.h"
#include "cli/flags/exit_status.h"
#include "cli/io/escape.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/supervisor/kept_output.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/loop.h"
#include "tenure/mutex.h"

namespace tenure::cli {
namespace {

std::string Seconds(std::int64_t ns) {
  return absl::StrFormat("%.1f s", static_cast<double>(ns) / 1e9);
}

// Describes the holder. For a shared lock, names the first holder and counts the others.
std::string HeldBy(const LockDescription& lock) {
  if (lock.holder.session == 0) return lock.delay_left_ns == 0 ? "nobody" : "nobody, held back";
  std::string text = lock.holder.label;
  if (lock.shares > 1) absl::StrAppend(&text, " and ", lock.shares - 1, " more");
  if (lock.total > 0) absl::StrAppend(&text, ": ", lock.permits, " of ", lock.total, " permits");
  if (lock.total == 0 && lock.shares > 0) absl::StrAppend(&text, ", shared");
  return text;
}

std::string LockTable(const std::vector<LockDescription>& locks) {
  std::vector<std::vector<std::string>> rows = {
      {"LOCK", "HELD BY", "SESSION", "TOKEN", "FOR", "WAITING", "VALUE"}};
  for (const LockDescription& lock : locks) {
    const bool held = lock.holder.session != 0;
    rows.push_back({lock.name, HeldBy(lock), held ? absl::StrCat(lock.holder.session) : "-",
                    held ? absl::StrCat(lock.holder.token) : "-",
                    held ? Seconds(lock.holder.held_ns) : "-", absl::StrCat(lock.waiting),
                    lock.holder.value});
  }
  return Table(rows);
}

// Escapes a client's text as in a C string, and whatever else a terminal would act on.
std::string OnOneLine(absl::string_view text) { return Printable(absl::Utf8SafeCEscape(text)); }

std::string WantedBy(const LockWaiter& waiter) {
  if (waiter.mode == LockMode::kPermits) return absl::StrCat(waiter.permits, " permits");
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
                      "): `tenure break lock ", OnOneLine(lock.name), " --delay` ends that\n");
}

std::string WaiterTable(const LockDescription& lock) {
  std::vector<std::vector<std::string>> rows = {{"WAITING", "SESSION", "FOR", "WANTS", "OWNER"}};
  for (const LockWaiter& waiter : lock.waiters) {
    rows.push_back({waiter.label, absl::StrCat(waiter.session), Seconds(waiter.waited_ns),
                    WantedBy(waiter), waiter.owner.empty() ? "-" : waiter.owner});
  }
  std::string text = absl::StrCat("\n", Table(rows));
  if (lock.waiting > lock.waiters.size()) {
    absl::StrAppend(&text, "and ", lock.waiting - lock.waiters.size(), " more\n");
  }
  return text;
}

std::string SharerTable(const LockDescription& lock) {
  std::vector<std::vector<std::string>> rows = {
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

std::string HolderTable(const std::vector<ListedHolder>& holders) {
  std::vector<std::vector<std::string>> rows = {
      {"LOCK", "HELD BY", "SESSION", "TOKEN", "FOR", "PERMITS", "VALUE"}};
  for (const auto& [lock, holder, seat] : holders) {
    rows.push_back({lock, holder.label, absl::StrCat(holder.session), absl::StrCat(holder.token),
                    Seconds(holder.held_ns),
                    holder.permits == 0 ? "-" : absl::StrCat(holder.permits), holder.value});
  }
  return Table(rows);
}

std::string KeyTable(const std::vector<OperationDescription>& keys) {
  std::vector<std::vector<std::string>> rows = {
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
  return Table(rows);
}

// Describes the key and its stored outcome. Escapes unprintable bytes.
std::string KeyText(const OperationDescription& key) {
  std::string text = KeyTable({key});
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

std::string ElectionTable(const std::vector<ElectionDescription>& elections) {
  std::vector<std::vector<std::string>> rows = {
      {"ELECTION", "LED BY", "SESSION", "TERM", "FOR", "CANDIDATES", "VALUE"}};
  for (const ElectionDescription& election : elections) {
    const bool led = election.leader.session != 0;
    rows.push_back({election.name, led ? election.leader.label : "nobody",
                    led ? absl::StrCat(election.leader.session) : "-",
                    led ? absl::StrCat(election.leader.token) : "-",
                    led ? Seconds(election.leader.held_ns) : "-", absl::StrCat(election.waiting),
                    election.leader.value});
  }
  return Table(rows);
}

std::string CandidateTable(const ElectionDescription& election) {
  std::vector<std::vector<std::string>> rows = {
      {"CANDIDATE", "SESSION", "PRIORITY", "FOR", "VALUE"}};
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
  std::vector<std::vector<std::string>> rows = {{"REVISION", "EVENT", "HOLDER", "TERM", "VALUE"}};
  for (const Change& change : election.changes) {
    rows.push_back({absl::StrCat(change.revision), NameOf(change.kind), change.label,
                    absl::StrCat(change.token), change.value});
  }
  return election.changes.empty() ? "" : absl::StrCat("\n", Table(rows));
}

std::string SessionTable(const std::vector<SessionDescription>& sessions) {
  std::vector<std::vector<std::string>> rows = {
      {"SESSION", "OWNER", "TTL", "EXPIRES IN", "LOCKS", "WAITS"}};
  for (const SessionDescription& session : sessions) {
    rows.push_back({absl::StrCat(session.session), session.label, Seconds(session.ttl_ns),
                    Seconds(session.expires_in_ns), absl::StrCat(session.locks),
                    absl::StrCat(session.waits)});
  }
  return Table(rows);
}

class Inspection {
 public:
  Inspection(Coordinator coordinator, const InspectFlags& flags)
      : coordinator_(std::move(coordinator)), flags_(flags) {}

  absl::StatusOr<std::string> Text() {
    switch (flags_.what) {
      case InspectFlags::What::kLocks: {
        absl::StatusOr<std::vector<LockDescription>> locks = Locks();
        if (!locks.ok()) return locks.status();
        return flags_.json ? LocksJson(*locks) + "\n" : LockTable(*locks);
      }
      case InspectFlags::What::kLock: {
        absl::StatusOr<LockDescription> lock = Lock();
        if (!lock.ok()) return lock.status();
        lock->name = flags_.name;
        if (flags_.json) return LockJson(*lock) + "\n";
        return LockTable({*lock}) + (lock->shares > 0 ? SharerTable(*lock) : "") +
               (lock->waiting > 0 ? WaiterTable(*lock) : "") + DelayText(*lock) +
               BreakText(lock->broken) +
               RecentHistory(coordinator_, HistorySubject::kLock, flags_.name, TimeLeft());
      }
      case InspectFlags::What::kKeys: {
        absl::StatusOr<std::vector<OperationDescription>> keys = Keys();
        if (!keys.ok()) return keys.status();
        return flags_.json ? KeysJson(*keys) + "\n" : KeyTable(*keys);
      }
      case InspectFlags::What::kKey: {
        const absl::StatusOr<OperationDescription> key =
            coordinator_.idempotency(flags_.scope).Get(flags_.name, TimeLeft());
        if (!key.ok()) return key.status();
        return flags_.json ? KeyJson(*key) + "\n" : KeyText(*key);
      }
      case InspectFlags::What::kElections: {
        absl::StatusOr<std::vector<ElectionDescription>> elections = Elections();
        if (!elections.ok()) return elections.status();
        return flags_.json ? ElectionsJson(*elections) + "\n" : ElectionTable(*elections);
      }
      case InspectFlags::What::kElection: {
        absl::StatusOr<ElectionDescription> election =
            coordinator_.election(flags_.name).Describe(TimeLeft());
        if (!election.ok()) return election.status();
        election->name = flags_.name;
        if (flags_.json) return ElectionJson(*election) + "\n";
        return ElectionTable({*election}) +
               (election->waiting > 0 ? CandidateTable(*election) : "") +
               BreakText(election->broken) + HistoryOf(*election);
      }
      case InspectFlags::What::kGroups:
        return GroupsText(coordinator_, flags_);
      case InspectFlags::What::kGroup:
        return GroupText(coordinator_, flags_);
      case InspectFlags::What::kHolders: {
        absl::StatusOr<std::vector<ListedHolder>> holders = Holders();
        if (!holders.ok()) return holders.status();
        return flags_.json ? HoldersJson(*holders) + "\n" : HolderTable(*holders);
      }
      case InspectFlags::What::kSessions: {
        absl::StatusOr<std::vector<SessionDescription>> sessions = Sessions();
        if (!sessions.ok()) return sessions.status();
        return flags_.json ? SessionsJson(*sessions) + "\n" : SessionTable(*sessions);
      }
    }
    return absl::InternalError("no such thing to inspect");
  }

 private:
  // Returns the rest of --timeout. A long list needs several requests, and the timeout covers them
  // all together.
  absl::Duration TimeLeft() const {
    const absl::Duration elapsed =
        absl::Nanoseconds(ReadMonotonicClocks().HolderElapsedNs(started_));
    return std::max(flags_.timeout - elapsed, absl::Milliseconds(1));
  }

  std::string HistoryOf(const ElectionDescription& election) {
    const std::string recent =
        RecentHistory(coordinator_, HistorySubject::kElection, flags_.name, TimeLeft());
    return recent.empty() ? ChangeTable(election) : recent;
  }

  absl::StatusOr<std::vector<LockDescription>> Locks() {
    std::vector<LockDescription> all;
    while (true) {
      absl::StatusOr<LockList> page =
          coordinator_.ListLocks(all.empty() ? "" : all.back().name, 1000, TimeLeft());
      if (!page.ok()) return page.status();
      std::move(page->locks.begin(), page->locks.end(), std::back_inserter(all));
      if (!page->more) return all;
    }
  }

  absl::StatusOr<std::vector<ListedHolder>> Holders() {
    std::vector<ListedHolder> all;
    HolderQuery query{.name = flags_.prefix, .by_prefix = true};
    while (true) {
      absl::StatusOr<HolderList> page = coordinator_.ListHolders(query, TimeLeft());
      if (!page.ok()) return page.status();
      for (ListedHolder& listed : page->holders) {
        query.after_lock = listed.lock;
        query.after_token = listed.holder.token;
        if (listed.holder.session != 0) all.push_back(std::move(listed));
      }
      if (!page->more) return all;
    }
  }

  absl::StatusOr<LockDescription> Lock() {
    return coordinator_.mutex(flags_.name).Inspect(TimeLeft());
  }

  absl::StatusOr<std::vector<OperationDescription>> Keys() {
    std::vector<OperationDescription> all;
    while (true) {
      absl::StatusOr<OperationList> page =
          coordinator_.idempotency(flags_.scope)
              .List(all.empty() ? "" : all.back().key, 1000, TimeLeft());
      if (!page.ok()) return page.status();
      std::move(page->operations.begin(), page->operations.end(), std::back_inserter(all));
      if (!page->more) return all;
    }
  }

  absl::StatusOr<std::vector<ElectionDescription>> Elections() {
    std::vector<ElectionDescription> all;
    while (true) {
      absl::StatusOr<ElectionList> page =
          coordinator_.ListElections(all.empty() ? "" : all.back().name, 1000, TimeLeft());
      if (!page.ok()) return page.status();
      std::move(page->elections.begin(), page->elections.end(), std::back_inserter(all));
      if (!page->more) return all;
    }
  }

  absl::StatusOr<std::vector<SessionDescription>> Sessions() {
    std::vector<SessionDescription> all;
    while (true) {
      absl::StatusOr<SessionList> page =
          coordinator_.ListSessions(all.empty() ? 0 : all.back().session, 1000, TimeLeft());
      if (!page.ok()) return page.status();
      std::move(page->sessions.begin(), page->sessions.end(), std::back_inserter(all));
      if (!page->more) return all;
    }
  }

  Coordinator coordinator_;
  const InspectFlags& flags_;
  Instant started_ = ReadMonotonicClocks();
};

}  // namespace

int RunInspect(const InspectFlags& flags) {
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) {
    Complain("inspect", coordinator.status().message());
    return ExitStatusFor(coordinator.status());
  }
  const absl::StatusOr<std::string> text = Inspection(*std::move(coordinator), flags).Text();
  if (!text.ok()) {
    Complain("inspect", text.status().message());
    const bool usage =
        absl::IsInvalidArgument(text.status()) || absl::IsPermissionDenied(text.status());
    return usage ? kExitUsage : kExitUnavailable;
  }
  return ExitStatusFor(Print("inspect", *text));
}

}  // namespace tenure::cli
