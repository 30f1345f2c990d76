// Tracks which part of the log is on this member's disk.
#ifndef TENURE_RAFT_DURABLE_H_
#define TENURE_RAFT_DURABLE_H_

#include <algorithm>
#include <deque>

#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::raft {

// Tracks the pending disk writes, and the index up to which the log in memory is also on disk.
// After a truncation, an earlier write counts only for the entries that are still in the log,
// because new entries reuse the truncated indexes (etcd#1690). Not thread-safe.
class Durable {
 public:
  explicit Durable(Index index) : index_(index) {}

  // The log is durable up to here.
  Index index() const { return index_; }
  // The id of the newest durable write. All earlier writes are durable too.
  WriteId write() const { return write_; }
  // True while some write is not durable yet.
  bool waiting() const { return !under_way_.empty(); }

  // Records that write `id`, the newest one, was started. Once it is durable, so is the log up to
  // index `last`.
  void Written(WriteId id, Index last) {
    if (!under_way_.empty() && under_way_.back().id == id) {
      under_way_.back().last = last;
    } else {
      under_way_.push_back({id, last});
    }
  }
  // Records that write `id`, the newest one, replaces the whole log by a snapshot at index `base`.
  void Replaced(WriteId id, Index base) {
    index_ = 0;
    for (Write& write : under_way_) write.last = 0;
    Written(id, base);
  }
  // Records that the entries from index `from` on were removed, so they no longer count as durable.
  void Truncated(Index from) {
    index_ = std::min(index_, from - 1);
    for (Write& write : under_way_) write.last = std::min(write.last, from - 1);
  }
  // Marks the pending writes up to `id` as durable. An `id` above that of the newest write does not
  // cover writes that start later.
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
    auto it = std::ranges::partition_point(
        under_way_, [index](const Write& write) { return write.last < index; });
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
