#include "storage/sqlite/piece_reader.h"

#include <algorithm>
#include <utility>

#include "base/threads/start_thread.h"

namespace tenure::sqlite {
namespace {

// Both leave room for a transfer to each other member at once.
constexpr std::size_t kRequestsMax = 64;
constexpr std::size_t kFetchedBytesMax = 16 << 20;

}  // namespace

PieceReader::~PieceReader() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_one();
  }
  thread_.join();
}

void PieceReader::Prefetch(std::vector<LogImage::Piece> pieces, Ready ready) {
  if (thread_.joinable() || StartThread("snapshot", &thread_, [this] { Serve(); }).ok()) {
    const std::lock_guard lock(mutex_);
    if (requests_.size() < kRequestsMax) {
      requests_.push_back({std::move(pieces), std::move(ready)});
      return wake_.notify_one();
    }
  }
  std::move(ready)();
}

absl::StatusOr<raft::Payload> PieceReader::Take(const LogImage::Piece& piece) {
  {
    const std::lock_guard lock(mutex_);
    if (const auto fetched = FindFetched(piece.number); fetched != fetched_.end()) {
      raft::Payload data = std::move(fetched->data);
      fetched_.erase(fetched);
      fetched_bytes_ -= data->size();
      return data;
    }
  }
  return Read(piece);
}

void PieceReader::Serve() {
  while (true) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return stopping_ || !requests_.empty(); });
    if (stopping_) return;
    Request request = std::move(requests_.front());
    requests_.pop_front();
    lock.unlock();
    for (LogImage::Piece& piece : request.pieces) Fetch(std::move(piece));
    std::move(request.ready)();
  }
}

void PieceReader::Fetch(LogImage::Piece piece) {
  std::unique_lock lock(mutex_);
  if (FindFetched(piece.number) != fetched_.end()) return;
  lock.unlock();
  absl::StatusOr<raft::Payload> data = Read(piece);
  if (!data.ok()) return;  // Take() reads it again, and returns the error
  piece.data = *std::move(data);
  lock.lock();
  fetched_bytes_ += piece.data->size();
  fetched_.push_back(std::move(piece));
  for (; fetched_bytes_ > kFetchedBytesMax; fetched_.pop_front()) {
    fetched_bytes_ -= fetched_.front().data->size();
  }
}

absl::StatusOr<raft::Payload> PieceReader::Read(const LogImage::Piece& piece) {
  const std::lock_guard lock(reading_);
  return database_.ReadPiece(piece.number, piece.begin);
}

std::deque<LogImage::Piece>::iterator PieceReader::FindFetched(std::uint64_t number) {
  return std::ranges::find_if(
      fetched_, [number](const LogImage::Piece& piece) { return piece.number == number; });
}

}  // namespace tenure::sqlite
