// The change history of locks, elections and values, and the notification of their observers.
#include <algorithm>
#include <utility>
#include <vector>

#include "machine/locks/locks.h"

namespace tenure::machine {
namespace {

// Limits the bytes of one change sent to all its observers, and of all changes that one session has
// not acknowledged. Above the limit, an event says only that something changed. Without the limit,
// thousands of long events would overflow a client's connection, again after every reconnect.
// Changing this value would change the behaviour of machine version 1.
constexpr std::uint64_t kChangeEventBytesMax = 1 << 20;
// The changes that a prefix keeps, in PrefixChangeBytes(). That also bounds the reply to an
// Observe, which every member computes. Changing this value would change the behaviour of machine
// version 3.
constexpr std::uint64_t kPrefixBytesKept = 32 << 10;

}  // namespace

void Locks::Record(Lock& lock, const Claim& hold, Revision revision, ChangeKind kind,
                   absl::string_view by) {
  if (!IsObserved(lock)) return;
  const bool holds = kind == ChangeKind::kGranted || kind == ChangeKind::kValue;
  Change change{revision,
                kind,
                hold.token,
                hold.session->id,
                hold.session->label,
                holds ? hold.value : std::string(by)};
  if (table_.has_prefixes() && lock.kind == ObjectKind::kLock)
    RecordUnderPrefixes(lock, hold, change);
  if (lock.history != nullptr) Record(lock, std::move(change));
}

bool Locks::IsUnderPrefix(const Lock& lock) const {
  bool found = false;
  if (lock.kind == ObjectKind::kLock)
    table_.ForEachPrefixOf(lock.name, [&](Lock&) { found = true; });
  return found;
}

void Locks::RecordUnderPrefixes(const Lock& lock, const Claim& hold, Change change) {
  change.lock = lock.name;
  change.permits = hold.permits;
  change.seat = Reads::SeatOf(hold);
  change.owner = hold.owner;
  table_.ForEachPrefixOf(lock.name, [&](Lock& prefix) {
    Record(prefix, change);
    // An observer that returned now would get a gap anyway. So an abandoned prefix stops costing.
    if (!prefix.counted() && prefix.history->dropped_through > prefix.history->observed_at)
      table_.EraseIdle(prefix);
  });
}

void Locks::Record(Lock& lock, Change change) {
  // A key's history records only breaks by administrators.
  if (lock.kind == ObjectKind::kOperation && change.kind != ChangeKind::kBroken) return;
  core_->Touch(lock);
  History& history = *lock.history;
  change.at_ns = core_->now_ns;
  if (lock.shares != nullptr && !lock.shares->holders.empty()) {
    LockHolder first = reads_.DescribeHolder(lock);
    first.held_ns = 0;
    if (first.session != 0 && first.token != change.token) {
      change.shared_by.push_back(std::move(first));
    }
  }
  core_->hash.Add(change.revision);
  core_->hash.Add(std::to_underlying(change.kind));
  const bool prefix = lock.kind == kPrefixKind;
  if (prefix) history.bytes += PrefixChangeBytes(change);
  history.changes.push_back(std::move(change));
  const std::uint64_t kept = lock.kind == ObjectKind::kValue ? 1 : core_->limits.changes_kept;
  while (prefix ? history.bytes > kPrefixBytesKept : history.changes.size() > kept) {
    if (prefix) history.bytes -= PrefixChangeBytes(history.changes.front());
    history.dropped_through = history.changes.front().revision;
    history.changes.pop_front();
  }
  if (lock.kind == ObjectKind::kOperation) return;
  if (!history.observers.empty()) DeferNotification(lock);
}

void Locks::DeferNotification(Lock& lock) {
  if (lock.history->untold != 0) return;
  lock.history->untold = ++core_->last_untold;
  to_notify_.emplace(lock.history->untold, &lock);
}

// ---- Observers

void Locks::NotifyChange(Wait* observer) {
  Session& session = *observer->session;
  const History& history = *observer->lock->history;
  ChangedEvent event{observer->acquire, observer->lock->name,
                     history.dropped_through > observer->after};
  const auto change = Reads::FirstChangeAfter(history, observer->after);
  if (change != history.changes.end()) event.change = *change;
  // The grants of one AcquireAll share a revision. An observer that got one of them would skip the
  // others, so it must fetch them all.
  const bool several = observer->lock->kind == kPrefixKind && history.changes.end() - change > 1 &&
                       change[1].revision == change->revision;
  SessionEvent notification{session.id, 0, std::move(event)};
  const std::uint64_t bytes = ChangeBytes(notification);
  if (several || bytes * history.observers.size() > kChangeEventBytesMax ||
      bytes + session.changes_bytes > kChangeEventBytesMax) {
    notification.body = ChangedEvent{observer->acquire};
  }
  EndWait(observer);
  if (session.dead) return;
  notification.revision = core_->Raise();
  sessions_->Notify(session, std::move(notification));
}

void Locks::NotifyObservers(std::uint64_t& steps) {
  while (!to_notify_.empty() && steps > 0) {
    Lock& lock = *to_notify_.begin()->second;
    History& history = *lock.history;
    // A key's outcome ends all waits for the key. Otherwise the loop stops at the first observer
    // that has seen the last change. Such observers are at the end of the queue.
    const bool done = history.key != nullptr && history.key->done;
    while (true) {
      const Waits& waits = done && !lock.queue.empty() ? lock.queue : history.observers;
      if (waits.empty()) break;
      Wait* const first = waits.begin()->get();
      if (!done && (history.key != nullptr || first->after >= history.last_change())) break;
      if (steps == 0) return;
      --steps;
      done ? NotifyOutcome(first) : NotifyChange(first);
    }
    to_notify_.erase(to_notify_.begin());
    core_->Touch(lock);
    history.untold = 0;
    table_.RetireIfIdle(&lock);
  }
}

}  // namespace tenure::machine
