// Tracks which part of the log is on this member's disk.
#ifndef TENURE_RAFT_DURABLE_H_
#define TENURE_RAFT_DURABLE_H_

#include <algorithm>
#include <deque>

#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::raft {

// Knows the writes under way and how far the *present* log is durable. After a truncation, an
// earlier write counts only for the entries that are still there, because indexes are reused
// (etcd#1690). Not thread-safe.
class Durable {
 public:
  explicit Durable(Index index) : index_(index) {}

  // The log is durable up to here.
  Index index() const { return index_; }
  // All writes up to here are durable.
  WriteId write() const { return write_; }
  // Whether a write is under way.
  bool waiting() const { return !under_way_.empty(); }

  // Write `id`, the newest one, extends the log to `last`.
  void Written(WriteId id, Index last) {
    if (!under_way_.empty() && under_way_.back().id == id) {
      under_way_.back().last = last;
    } else {
      under_way_.push_back({id, last});
    }
  }
  // Write `id`, the newest one, replaces the log by one that begins after `base`.
  void Replaced(WriteId id, Index base) {
    index_ = 0;
    for (Write& write : under_way_) write.last = 0;
    Written(id, base);
  }
  // The log now ends before `from`.
  void Truncated(Index from) {
    index_ = std::min(index_, from - 1);
    for (Write& write : under_way_) write.last = std::min(write.last, from - 1);
  }
  // The disk reports that write `id` is durable. Ignores numbers that were never written.
  void OnDurable(WriteId id) {
    while (!under_way_.empty() && under_way_.front().id <= id) {
      index_ = std::max(index_, under_way_.front().last);
      write_ = under_way_.front().id;
      under_way_.pop_front();
    }
  }
  // The write that makes the log durable up to `index`. 0 if it is durable already.
  WriteId WriteFor(Index index) const {
    if (index <= index_) return 0;
    auto it = std::partition_point(under_way_.begin(), under_way_.end(),
                                   [index](const Write& write) { return write.last < index; });
    return it == under_way_.end() ? 0 : it->id;
  }

 private:
  struct Write {
    WriteId id;
    Index last;
  };
  Index index_;
  WriteId write_ = 0;
  std::deque<Write> under_way_;  // oldest first; `last` never decreases
};

}  // namespace tenure::raft

#endif  // TENURE_RAFT_DURABLE_H_
