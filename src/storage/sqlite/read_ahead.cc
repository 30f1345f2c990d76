#include "storage/sqlite/read_ahead.h"

#include <algorithm>

namespace tenure::sqlite {
namespace {

// A scan is at least kScanReadsMin reads, each within kScanStepBytesMax of the one before.
constexpr std::uint64_t kScanReadsMin = 3;
constexpr std::uint64_t kScanStepBytesMax = 64 << 10;
// Blocks are aligned, so that they serve both directions.
constexpr std::uint64_t kScanBlockBytes = 512 << 10;

}  // namespace

ReadAhead::ReadAhead(Connection& connection, const Directory& directory)
    : directory_(directory),
      watcher_(connection, [this](std::uint64_t offset, std::uint64_t) { OnRead(offset); }) {}

void ReadAhead::OnRead(std::uint64_t offset) {
  const std::uint64_t step_bytes = std::max(offset, last_offset_) - std::min(offset, last_offset_);
  last_offset_ = offset;
  close_reads_ = step_bytes <= kScanStepBytesMax ? close_reads_ + 1 : 1;
  const std::uint64_t block = offset - offset % kScanBlockBytes;
  const bool scans = eager_ || close_reads_ >= kScanReadsMin;
  if (!scans || block == last_block_) return;
  last_block_ = block;
  directory_.Prefetch(block, kScanBlockBytes);
}

}  // namespace tenure::sqlite
