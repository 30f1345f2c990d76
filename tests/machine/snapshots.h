// Takes and restores snapshots as single strings.
#ifndef TENURE_TESTS_MACHINE_SNAPSHOTS_H_
#define TENURE_TESTS_MACHINE_SNAPSHOTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "machine/snapshot/snapshot.h"
#include "machine/state_hash.h"
#include "tenure/v1/snapshot.pb.h"
#include "tests/support/status.h"

namespace tenure::machine {

inline std::string ReadAll(SnapshotEncoder& reader) {
  std::string bytes, chunk;
  while (reader.Next(100'000, &chunk)) bytes += chunk;
  EXPECT_OK(reader.status());
  return bytes;
}

inline std::string Snapshot(Machine& machine) {
  const std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
  EXPECT_NE(reader, nullptr);
  return ReadAll(*reader);
}

inline absl::StatusOr<Machine> Restore(absl::string_view bytes, std::size_t chunk = 1000) {
  SnapshotDecoder writer;
  for (std::size_t at = 0; at < bytes.size(); at += chunk) {
    if (absl::Status status = writer.Add(bytes.substr(at, chunk)); !status.ok()) return status;
  }
  return writer.Finish();
}

// The records of a snapshot in byte order, without the trailer, whose hash depends on their order.
inline std::vector<std::string> SortedRecords(const std::string& bytes) {
  v1::Snapshot snapshot;
  EXPECT_TRUE(snapshot.ParseFromString(bytes));
  std::vector<std::string> records;
  for (const v1::SnapshotRecord& record : snapshot.records()) {
    if (!record.has_trailer()) records.push_back(record.SerializeAsString());
  }
  std::sort(records.begin(), records.end());
  return records;
}

// Encodes the records, followed by a valid trailer.
inline std::string WithTrailer(v1::Snapshot snapshot) {
  StateHash hash;
  for (const v1::SnapshotRecord& record : snapshot.records()) {
    hash.AddBytes(record.SerializeAsString());
  }
  const int records = snapshot.records_size();
  v1::SnapshotTrailer* trailer = snapshot.add_records()->mutable_trailer();
  trailer->set_records(static_cast<std::uint64_t>(records));
  trailer->set_hash(hash.value());
  return snapshot.SerializeAsString();
}

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_SNAPSHOTS_H_
