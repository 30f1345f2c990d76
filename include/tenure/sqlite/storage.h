// SPDX-License-Identifier: Apache-2.0
// A storage on disk, with SQLite. Target tenure::sqlite. docs/operate/storage.md says how much
// disk a member needs, and what to do with damaged data.
#ifndef TENURE_SQLITE_STORAGE_H_
#define TENURE_SQLITE_STORAGE_H_

#include <cstddef>
#include <memory>
#include <string>

#include "tenure/storage.h"

namespace tenure::sqlite {

struct StorageOptions {
  // The directory for the files, on a local disk. Each member needs its own. Open creates the
  // directory, accessible to its owner only. The parent directory must exist.
  //   tenure.db      An SQLite database
  //   tenure.db-wal  The latest writes, until a clean stop. Always move it together with tenure.db
  //   tenure.db-shm  An index of SQLite, without data
  //   lock           Keeps other processes out
  //   reserve        Spare room for a start on a full disk: 32 MiB, or an eighth of a small disk
  std::string directory = {};
  // The most bytes that may wait for the disk. Beyond this limit, the storage fails and the member
  // stops, because Write must not block the Loop. Keep it above MemberOptions::log_bytes_max, so
  // that a temporary stall of the disk does not reach it.
  std::size_t queue_bytes_max = std::size_t{1} << 30;
  // Open fills the write-ahead log with 17 MiB of zeros, if the disk has ample room. That makes the
  // first syncs faster, and Open slower.
  bool fill_log = true;
  // The storage deletes most stale data while it is idle, and not with each write. Its destructor
  // merges the write-ahead log into the database, so that an incomplete copy of that log loses
  // nothing.
  bool tidy = true;
};

// Creates a durable storage. It touches no file before Open.
//
// Open creates or reads the files and checks all data. Its errors, beyond those of Storage:
//   kFailedPrecondition  Another process uses the directory, the directory is not writable, or
//                        its data has a newer format
//   kUnavailable         The disk fails or is full
//   kDataLoss            The message says which file is damaged, where, and what to do. Nothing is
//                        changed
//
// Write passes the batch to a thread of this storage. That thread writes all waiting batches in one
// transaction with one sync, and then calls each `done` in order. After an error it writes nothing
// more, and each later `done` gets that error.
//
// Read returns entries from memory. ReadSnapshot reads the disk, and returns kDataLoss if a part is
// damaged.
//
// Not thread-safe: one caller at a time, on any thread. The destructor first writes all pending
// batches.
std::unique_ptr<Storage> NewStorage(StorageOptions options);

}  // namespace tenure::sqlite

#endif  // TENURE_SQLITE_STORAGE_H_
