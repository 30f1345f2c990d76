// SPDX-License-Identifier: Apache-2.0
// The parts from which you build your own Storage (docs/internals/own_parts.md): the content of a
// storage in memory, and the encoding of that content, of batches and of entries.
//
// The encoding is protobuf's, and later versions of Tenure read it. It has no checksum, and does
// not contain its own length. The storage must add both.
//
// Parsing is safe for damaged input. It takes time and memory in proportion to the bytes.
// kDataLoss: the bytes are malformed, or have an entry of a kind that this version does not know.
// Damage that leaves valid bytes is not detected.
#ifndef TENURE_STORAGE_IMAGE_H_
#define TENURE_STORAGE_IMAGE_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"
#include "tenure/types.h"

namespace tenure {

class LogImage;  // src/storage/log_image.h

// The content of a storage, in memory. It implements what storage.h says about the parts of a
// batch, about reading and about Open. So a storage only has to keep an encoded image, and the
// batches since.
//
// A copy shares the bytes of entries and snapshots, and takes time in proportion to their number.
// Not thread-safe, but different threads may use different copies.
class StorageImage {
 public:
  StorageImage();  // creates the image of an empty storage
  StorageImage(const StorageImage& other);
  StorageImage& operator=(const StorageImage& other);
  ~StorageImage();

  // Implements Storage::Open. It changes the image: it records `self`, or drops an unfinished
  // snapshot. So store the image again before you store further batches.
  absl::StatusOr<Recovered> Open(const MemberId& self);
  // Applies the whole batch. kInternal: the batch does not fit the content, and nothing is changed.
  absl::Status Apply(const raft::WriteBatch& batch);
  // These implement the functions of the same names in Storage.
  absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                std::size_t max_bytes) const;
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) const;

  // Encodes the whole content, including an unfinished snapshot. That can be hundreds of MiB, so do
  // not call it on the Loop.
  std::string Encode() const;
  static absl::StatusOr<StorageImage> Parse(absl::string_view bytes);

 private:
  std::unique_ptr<LogImage> image_;  // never null
};

// The functions below are thread-safe.

// Encodes `batch` and appends it to `bytes`. ParseBatches returns all batches that were appended.
// To store one part by itself, such as the hard state, encode a batch that has only that part.
void AppendBatch(const raft::WriteBatch& batch, std::string* bytes);
absl::StatusOr<std::vector<raft::WriteBatch>> ParseBatches(absl::string_view bytes);

// One entry, for a storage that keeps each entry under its index.
std::string EncodeLogEntry(const raft::Entry& entry);
absl::StatusOr<raft::Entry> ParseLogEntry(absl::string_view bytes);

}  // namespace tenure

#endif  // TENURE_STORAGE_IMAGE_H_
