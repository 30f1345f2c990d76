// Timers, ordered by (due, id) so that every member runs them in the same order.
#ifndef TENURE_MACHINE_TIMERS_H_
#define TENURE_MACHINE_TIMERS_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "tenure/command.h"

namespace tenure::machine {

// A timer's place in that order. kNoTimer comes after all timers.
using TimerOrder = std::pair<std::int64_t, std::uint64_t>;
inline constexpr TimerOrder kNoTimer{kWaitForever, std::numeric_limits<std::uint64_t>::max()};

// Each timer carries a T. Adding and removing cost O(log n).
template <typename T>
class Timers {
 public:
  struct Entry {
    std::int64_t due_ns = 0;
    std::uint64_t id = 0;
    T what = {};

    friend bool operator<(const Entry& a, const Entry& b) {
      return a.due_ns != b.due_ns ? a.due_ns < b.due_ns : a.id < b.id;
    }
  };

  void Add(std::int64_t due_ns, std::uint64_t id, T what) { entries_.insert({due_ns, id, what}); }
  // Does nothing if there is no such timer.
  void Remove(std::int64_t due_ns, std::uint64_t id) { entries_.erase(Entry{due_ns, id}); }

  // When the earliest timer is due; kWaitForever if there is none.
  std::int64_t next_due_ns() const {
    return entries_.empty() ? kWaitForever : entries_.begin()->due_ns;
  }
  TimerOrder first() const {
    return entries_.empty() ? kNoTimer : TimerOrder{entries_.begin()->due_ns, entries_.begin()->id};
  }
  const Entry& first_entry() const { return *entries_.begin(); }  // there must be one
  // A copy of the entries that are due at `due_ns` or later.
  std::vector<Entry> From(std::int64_t due_ns) const {
    return {entries_.lower_bound(Entry{due_ns}), entries_.end()};
  }
  // Removes and returns the first entry that is due at `now_ns`.
  std::optional<Entry> PopDue(std::int64_t now_ns) {
    if (next_due_ns() > now_ns || entries_.empty()) return std::nullopt;
    const Entry first = *entries_.begin();
    entries_.erase(entries_.begin());
    return first;
  }

 private:
  absl::btree_set<Entry> entries_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_TIMERS_H_
