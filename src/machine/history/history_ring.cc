#include "machine/history/history_ring.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/require.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "machine/fields.h"

namespace tenure::machine {
namespace {

constexpr std::size_t kHistoryBlockBytes = 32 << 10;
constexpr int kPageRecords = 1;  // the field number of HistoryPage::records

std::optional<std::vector<HistoryRecord>> DecodeHistoryBlock(absl::string_view bytes) {
  HistoryPage page;
  const codec::Decoded decoded = codec::Decode(bytes, page);
  if (!decoded.well_formed || page.records.empty()) return std::nullopt;
  return std::move(page.records);
}

}  // namespace

void HistoryRing::Block::Count(const HistoryRecord& record) {
  if (records++ == 0) {
    first_number = record.number;
    earliest_unix_ms = latest_unix_ms = record.time_unix_ms;
  }
  last_number = record.number;
  earliest_unix_ms = std::min(earliest_unix_ms, record.time_unix_ms);
  latest_unix_ms = std::max(latest_unix_ms, record.time_unix_ms);
}

void HistoryRing::Append(const HistoryRecord& record) {
  if (blocks_.empty() || blocks_.back().bytes->size() >= kHistoryBlockBytes) blocks_.emplace_back();
  Block& block = blocks_.back();
  const std::size_t before = block.bytes->size();
  codec::AppendField(kPageRecords, record, block.bytes.get());
  if (block.bytes->size() >= kHistoryBlockBytes) block.bytes->shrink_to_fit();
  bytes_ += block.bytes->size() - before;
  block.Count(record);
}

void HistoryRing::Trim(std::uint64_t bytes_max) {
  for (; bytes_ > bytes_max; blocks_.pop_front()) {
    const Block& oldest = blocks_.front();
    bytes_ -= oldest.bytes->size();
    dropped_.records += oldest.records;
    dropped_.through_unix_ms = std::max(dropped_.through_unix_ms, oldest.latest_unix_ms);
  }
}

std::vector<HistoryRing::Bytes> HistoryRing::Share() const {
  std::vector<Bytes> shared;
  for (const Block& block : blocks_) {
    const bool grows = &block == &blocks_.back();
    shared.push_back(grows ? std::make_shared<std::string>(*block.bytes) : block.bytes);
  }
  return shared;
}

bool HistoryRing::Restore(absl::string_view bytes, std::uint64_t last_number) {
  const std::optional<std::vector<HistoryRecord>> records = DecodeHistoryBlock(bytes);
  if (!records.has_value()) return false;
  Block block{.last_number = blocks_.empty() ? 0 : blocks_.back().last_number};
  for (const HistoryRecord& record : *records) {
    if (record.number <= block.last_number || record.number > last_number) return false;
    block.Count(record);
  }
  block.bytes->assign(bytes.data(), bytes.size());
  bytes_ += bytes.size();
  blocks_.push_back(std::move(block));
  return true;
}

HistoryRing::Reader::Reader(const HistoryRing& ring, const HistoryQuery& query)
    : blocks_(ring.blocks_), query_(query), end_(blocks_.size()) {
  SkipBlocks();
}

void HistoryRing::Reader::SkipBlocks() {
  for (; next_ != end_; ++next_) {
    const Block& block = blocks_[query_.newest_first ? end_ - 1 - next_ : next_];
    const bool follows = query_.newest_first
                             ? query_.after == 0 || block.first_number < query_.after
                             : block.last_number > query_.after;
    const bool too_late =
        query_.until_unix_ms != 0 && block.earliest_unix_ms > query_.until_unix_ms;
    if (follows && !too_late && block.latest_unix_ms >= query_.since_unix_ms) return;
  }
}

HistoryRecord* HistoryRing::Reader::Peek() {
  if (NeedsBlock()) {
    const Block& block = blocks_[query_.newest_first ? end_ - 1 - next_ : next_];
    std::optional<std::vector<HistoryRecord>> records = DecodeHistoryBlock(*block.bytes);
    Require(records.has_value(), "a block of the history is intact");
    records_ = *std::move(records);
    if (!query_.newest_first) std::ranges::reverse(records_);
    std::erase_if(records_, [this](const HistoryRecord& record) {
      return query_.newest_first ? query_.after != 0 && record.number >= query_.after
                                 : record.number <= query_.after;
    });
    ++next_;
    SkipBlocks();
  }
  return records_.empty() ? nullptr : &records_.back();
}

}  // namespace tenure::machine
