#include "client/session/work_list.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace tenure::client_internal {

WorkList::Place WorkList::Add(Entry entry, absl::FunctionRef<bool()> may_begin) {
  const ScopedLock lock(mutex_);
  if (!may_begin()) return std::nullopt;
  return entries_.insert(entries_.end(), std::move(entry));
}

template <typename Change>
void WorkList::Update(Change change) {
  std::list<Waiter> due;
  {
    const ScopedLock lock(mutex_);
    change(entries_);
    for (auto next = waiters_.begin(); next != waiters_.end();) {
      const auto waiter = next++;
      if (!HasLocked(waiter->selection)) due.splice(due.end(), waiters_, waiter);
    }
  }
  for (Waiter& waiter : due) std::move(waiter.then)();
}

void WorkList::SetThread(const Place& place, ThreadNumber thread) {
  Update([&](std::list<Entry>& /*entries*/) {
    if (place.has_value()) (*place)->thread = thread;
  });
}

void WorkList::Remove(Place& place) {
  Update([&](std::list<Entry>& entries) {
    if (place.has_value()) entries.erase(*std::exchange(place, std::nullopt));
  });
}

bool WorkList::Has(const Selection& selection) const {
  const ScopedLock lock(mutex_);
  return HasLocked(selection);
}

bool WorkList::HasLocked(const Selection& selection) const {
  return std::ranges::any_of(entries_, [&](const Entry& entry) { return selection.Has(entry); });
}

std::vector<std::string> WorkList::Describe(const Selection& selection) const {
  std::vector<std::string> names;
  const ScopedLock lock(mutex_);
  for (const Entry& entry : entries_) {
    if (selection.Has(entry)) names.push_back(absl::StrCat(entry.kind, entry.name));
  }
  return names;
}

void WorkList::WhenEnded(const Selection& selection, absl::AnyInvocable<void() &&> then) {
  {
    const ScopedLock lock(mutex_);
    if (HasLocked(selection)) return waiters_.push_back({selection, std::move(then)});
  }
  std::move(then)();
}

}  // namespace tenure::client_internal
