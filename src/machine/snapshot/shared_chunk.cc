#include "machine/snapshot/shared_chunk.h"

#include <memory>

#include "base/require.h"
#include "codec/encoder.h"
#include "machine/fields.h"

namespace tenure::machine {

void SharedChunk::Append(absl::string_view bytes) {
  if (parts_.empty() || !parts_.back().keys.empty()) parts_.emplace_back();
  parts_.back().bytes.append(bytes.data(), bytes.size());
  size_ += bytes.size();
}

void SharedChunk::Append(const PackedKey& key, std::size_t bytes) {
  if (parts_.empty()) parts_.emplace_back();
  parts_.back().keys.push_back(key);
  size_ += bytes;
}

std::string SharedChunk::Bytes() const {
  std::string bytes;
  bytes.reserve(size_);
  const std::unique_ptr<Lock> lock = PackedKey::NewLock();
  for (const Part& part : parts_) {
    bytes += part.bytes;
    for (const PackedKey& key : part.keys) {
      key.UnpackInto(*lock);
      codec::AppendField(kRecordTag >> 3, codec::EncodeAlternative(StoredLock{*lock}), &bytes);
    }
  }
  Require(bytes.size() == size_, "a key's record is the same each time it is encoded");
  return bytes;
}

}  // namespace tenure::machine
