#include "tenure/storage_image.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "codec/log_fields.h"
#include "storage/log_image.h"

namespace tenure {
namespace {

// Wraps a std::optional record. The encoder omits the field if it has no value.
template <typename T>
struct OptionalRecord {
  explicit OptionalRecord(T& field) : value(field) {}
  void Write(auto& out, int number) const {
    if (value.has_value()) out.Write(number, *value);
  }
  void Clear() { value.reset(); }
  void Read(auto& in, int number) {
    in.ReadBytes(number, [&](absl::string_view bytes) { in.ClearAndRead(bytes, value.emplace()); });
  }
  T& value;
};

// Wraps the bytes of a chunk. An empty chunk decodes to an empty string, because LogImage refuses
// null.
template <typename T>
struct ChunkData : codec::SharedPart<T> {
  explicit ChunkData(T& field) : codec::SharedPart<T>(field) {}
  void Clear() { this->value = std::make_shared<const std::string>(); }
};

struct StoredAttestations {
  std::vector<raft::Attested> attested;
};

// Wraps raft::WriteBatch::attested, which is an optional list.
template <typename T>
struct OptionalAttestations {
  explicit OptionalAttestations(T& field) : value(field) {}
  void Write(auto& out, int number) const {
    if (value.has_value()) out.Write(number, StoredAttestations{*value});
  }
  void Clear() { value.reset(); }
  void Read(auto& in, int number) {
    in.ReadBytes(number, [&](absl::string_view bytes) {
      StoredAttestations stored;
      in.ClearAndRead(bytes, stored);
      value = std::move(stored.attested);
    });
  }
  T& value;
};

struct StoredBatches {
  std::vector<raft::WriteBatch> batches;
};

}  // namespace

// The messages of storage.proto.
TENURE_FIELDS(raft::HardState, 0, r.term, r.vote.name, Fixed(r.vote.incarnation), r.promise_max_ns,
              r.diverged_at, r.abstains);
TENURE_FIELDS(raft::SnapshotChunk, 0, r.index, r.offset, ChunkData(r.data));
TENURE_FIELDS(ClusterId, 0, Fixed(r.high), Fixed(r.low));
TENURE_FIELDS(StoredAttestations, 0, r.attested);
TENURE_FIELDS(raft::WriteBatch, 0, r.id, OptionalRecord(r.hard_state), r.truncate_from, r.entries,
              r.trim_through, OptionalRecord(r.chunk), OptionalRecord(r.snapshot),
              OptionalRecord(r.entered), OptionalAttestations(r.attested), r.forget);
TENURE_FIELDS(StoredBatches, 0, r.batches);
TENURE_FIELDS(LogImage::Content, 0, r.held.cluster, r.held.self.name,
              Fixed(r.held.self.incarnation), r.held.hard_state, r.held.trimmed_through,
              r.held.trimmed_term, r.held.trimmed_stamp_ns,
              SharedPart(r.held.trimmed_configuration), r.held.entries, r.held.snapshot,
              r.held.attested, r.snapshot_chunks, r.unfinished_chunks);

namespace {

absl::Status CheckEntryKinds(absl::Span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.kind > raft::kLastEntryKind) {
      return absl::DataLossError(
          absl::StrCat("entry ", entry.index, " is of a kind that this version does not know"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

StorageImage::StorageImage() : image_(std::make_unique<LogImage>()) {}
StorageImage::StorageImage(const StorageImage& other)
    : image_(std::make_unique<LogImage>(*other.image_)) {}
StorageImage& StorageImage::operator=(const StorageImage& other) {
  if (this != &other) *image_ = *other.image_;
  return *this;
}
StorageImage::~StorageImage() = default;

absl::StatusOr<Recovered> StorageImage::Open(const MemberId& self) { return image_->Open(self); }

absl::Status StorageImage::Apply(const raft::WriteBatch& batch) { return image_->Apply(batch); }

absl::StatusOr<std::vector<raft::Entry>> StorageImage::Read(Index first, Index last,
                                                            std::size_t max_bytes) const {
  return image_->Read(first, last, max_bytes);
}

absl::StatusOr<raft::Payload> StorageImage::ReadSnapshot(Index index, std::uint64_t offset) const {
  return image_->ReadSnapshot(index, offset);
}

std::string StorageImage::Encode() const { return codec::Encode(image_->Save()); }

absl::StatusOr<StorageImage> StorageImage::Parse(absl::string_view bytes) {
  LogImage::Content content;
  if (!codec::Decode(bytes, content).well_formed) {
    return absl::DataLossError("the image cannot be parsed");
  }
  if (absl::Status known = CheckEntryKinds(content.held.entries); !known.ok()) return known;
  absl::StatusOr<LogImage> restored = LogImage::Restore(std::move(content));
  if (!restored.ok()) {
    return absl::DataLossError(
        absl::StrCat("the image is inconsistent: ", restored.status().message()));
  }
  StorageImage image;
  *image.image_ = *std::move(restored);
  return image;
}

void AppendBatch(const raft::WriteBatch& batch, std::string* bytes) {
  codec::AppendField(1, batch, bytes);  // StoredBatches::batches
}

absl::StatusOr<std::vector<raft::WriteBatch>> ParseBatches(absl::string_view bytes) {
  StoredBatches stored;
  if (!codec::Decode(bytes, stored).well_formed) {
    return absl::DataLossError("the batches cannot be parsed");
  }
  for (const raft::WriteBatch& batch : stored.batches) {
    if (absl::Status known = CheckEntryKinds(batch.entries); !known.ok()) return known;
  }
  return std::move(stored.batches);
}

std::string EncodeLogEntry(const raft::Entry& entry) { return codec::Encode(entry); }

absl::StatusOr<raft::Entry> ParseLogEntry(absl::string_view bytes) {
  raft::Entry entry;
  if (!codec::Decode(bytes, entry).well_formed) {
    return absl::DataLossError("the entry cannot be parsed");
  }
  if (absl::Status known = CheckEntryKinds({&entry, 1}); !known.ok()) return known;
  return entry;
}

}  // namespace tenure
