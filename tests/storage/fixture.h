// Helpers for the storage tests: they build batches, write them and read the results.
#ifndef TENURE_TESTS_STORAGE_FIXTURE_H_
#define TENURE_TESTS_STORAGE_FIXTURE_H_

#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tenure/storage.h"
#include "tests/support/scratch_directory.h"

namespace tenure {

using testing::ScratchDirectory;

inline raft::Entry EntryAt(Index index, Term term, const std::string& bytes = "xx") {
  raft::Entry entry;
  entry.index = index;
  entry.term = term;
  entry.kind = raft::EntryKind::kCommands;
  entry.stamp_ns = static_cast<std::int64_t>(index * 1000);
  entry.payload = std::make_shared<const std::string>(bytes);
  return entry;
}

inline std::shared_ptr<const raft::Configuration> ConfigurationOf(const std::string& name) {
  raft::Configuration configuration;
  configuration.voters = {{{name, 7}, "a:1"}, {{"z" + name, 8}, "a:2"}};
  configuration.learners = {{{"l", 9}, "a:3"}};
  return std::make_shared<const raft::Configuration>(configuration);
}

inline raft::WriteBatch Append(std::vector<raft::Entry> entries) {
  raft::WriteBatch batch;
  batch.entries = std::move(entries);
  return batch;
}

inline raft::WriteBatch Piece(Index index, std::uint64_t offset, const std::string& bytes) {
  raft::WriteBatch batch;
  batch.chunk = raft::SnapshotChunk{index, offset, std::make_shared<const std::string>(bytes)};
  return batch;
}

inline raft::SnapshotInfo Info(Index index, Term term, std::uint64_t bytes) {
  raft::SnapshotInfo info;
  info.index = index;
  info.term = term;
  info.stamp_ns = static_cast<std::int64_t>(index * 1000);
  info.configuration = ConfigurationOf("s");
  info.bytes = bytes;
  return info;
}

// A batch that writes the last part of the snapshot at `index`, and marks that snapshot as
// complete.
inline raft::WriteBatch LastPiece(Index index, Term term, std::uint64_t offset,
                                  const std::string& bytes) {
  raft::WriteBatch batch = Piece(index, offset, bytes);
  batch.snapshot = Info(index, term, offset + bytes.size());
  return batch;
}

// The batch with which a member joins its cluster. It has the entries 1 to `last`.
inline raft::WriteBatch Entering(Index last) {
  raft::WriteBatch batch;
  batch.entered = ClusterId{1, 2};
  batch.hard_state = raft::HardState{.term = 3, .vote = {"n2", 5}};
  for (Index i = 1; i <= last; ++i) batch.entries.push_back(EntryAt(i, 1));
  return batch;
}

// Writes the batch, and waits until it is durable or has failed.
inline absl::Status WriteTo(Storage& storage, raft::WriteBatch batch) {
  std::promise<absl::Status> done;
  storage.Write(std::move(batch), [&](absl::Status status) { done.set_value(std::move(status)); });
  return done.get_future().get();
}

inline std::vector<Index> Indexes(const std::vector<raft::Entry>& entries) {
  std::vector<Index> indexes;
  for (const raft::Entry& entry : entries) indexes.push_back(entry.index);
  return indexes;
}

// All bytes of a snapshot, read piece by piece.
inline std::string ReadWholeSnapshot(Storage& storage, Index index) {
  std::string whole;
  for (;;) {
    const absl::StatusOr<raft::Payload> piece = storage.ReadSnapshot(index, whole.size());
    if (!piece.ok()) {
      EXPECT_TRUE(absl::IsOutOfRange(piece.status())) << piece.status();
      return whole;
    }
    EXPECT_FALSE((*piece)->empty());
    whole += **piece;
  }
}

}  // namespace tenure

#endif  // TENURE_TESTS_STORAGE_FIXTURE_H_
