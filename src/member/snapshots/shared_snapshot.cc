#include "member/snapshots/shared_snapshot.h"

#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace tenure::member {
namespace {

// More than a turn adds, so that dropped snapshots cannot pile up.
constexpr int kChunksFreedPerStep = 4;

}  // namespace

void SharedSnapshot::Add(std::uint64_t offset, machine::SharedChunk chunk) {
  if (offset == 0) DropUnfinished();
  unfinished_.emplace(offset, std::move(chunk));
}

void SharedSnapshot::Complete(Index index) {
  DropComplete();
  complete_.swap(unfinished_);
  index_ = index;
}

void SharedSnapshot::DropComplete() {
  Drop(complete_);
  index_ = 0;
}

void SharedSnapshot::Drop(Chunks& chunks) {
  if (!chunks.empty()) dropped_.push_back(std::exchange(chunks, {}));
}

absl::StatusOr<raft::Payload> SharedSnapshot::Read(Index index, std::uint64_t offset) const {
  if (index_ == 0 || index != index_) {
    return absl::NotFoundError(absl::StrCat("snapshot ", index, " is not held"));
  }
  const auto& [begin, chunk] = *std::prev(complete_.upper_bound(offset));
  if (offset - begin >= chunk.size()) {
    return absl::OutOfRangeError(absl::StrCat("snapshot ", index, " ends before ", offset));
  }
  std::string bytes = chunk.Bytes();
  bytes.erase(0, offset - begin);
  return std::make_shared<const std::string>(std::move(bytes));
}

void SharedSnapshot::FreeSome() {
  for (int i = 0; i < kChunksFreedPerStep && !dropped_.empty(); ++i) {
    Chunks& chunks = dropped_.front();
    chunks.erase(chunks.begin());
    if (chunks.empty()) dropped_.pop_front();
  }
}

}  // namespace tenure::member
