// Keeps the newest records of the history within a number of bytes.
#ifndef TENURE_MACHINE_HISTORY_HISTORY_RING_H_
#define TENURE_MACHINE_HISTORY_HISTORY_RING_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "tenure/history.h"

namespace tenure::machine {

// The records are encoded, in blocks of about 32 KiB. A full block never changes, so a snapshot
// shares it. The ring drops whole blocks.
class HistoryRing {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  class Reader;

  // The record's number must be above all earlier ones.
  void Append(const HistoryRecord& record);
  // Drops the oldest blocks, until at most `bytes_max` are left.
  void Trim(std::uint64_t bytes_max);
  std::uint64_t bytes() const { return bytes_; }
  const DroppedHistory& dropped() const { return dropped_; }

  // All blocks, oldest first, for a snapshot. Copies only the last one.
  std::vector<Bytes> Share() const;
  // Appends a block from Share(). False if it is malformed, out of order, or has a record beyond
  // `last_number`.
  bool Restore(absl::string_view bytes, std::uint64_t last_number);
  void Restore(const DroppedHistory& dropped) { dropped_ = dropped; }

 private:
  struct Block {
    std::shared_ptr<std::string> bytes = std::make_shared<std::string>();
    std::uint64_t records = 0;
    std::uint64_t first_number = 0;
    std::uint64_t last_number = 0;
    std::int64_t earliest_unix_ms = 0;
    std::int64_t latest_unix_ms = 0;

    void Count(const HistoryRecord& record);
  };

  std::deque<Block> blocks_;
  std::uint64_t bytes_ = 0;
  DroppedHistory dropped_;
};

// Yields the records that follow `query.after`, in the query's order. Skips blocks that lie outside
// the query's times. The ring and the query must outlive the reader, and must not change.
class HistoryRing::Reader {
 public:
  Reader(const HistoryRing& ring, const HistoryQuery& query);

  // Whether Peek() would have to decode another block.
  bool NeedsBlock() const { return records_.empty() && next_ != end_; }
  // The next record. Null at the end.
  HistoryRecord* Peek();
  void Pop() { records_.pop_back(); }

 private:
  void SkipBlocks();

  const std::deque<Block>& blocks_;
  const HistoryQuery& query_;
  std::size_t next_ = 0;  // counts the blocks in the query's order
  const std::size_t end_;
  std::vector<HistoryRecord> records_;  // of the current block; the next one is last
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_HISTORY_HISTORY_RING_H_
