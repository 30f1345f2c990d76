// A chunk of a snapshot that shares the memory of packed keys with its machine. So a member without
// a disk can keep a snapshot for 8 bytes a key.
#ifndef TENURE_MACHINE_SNAPSHOT_SHARED_CHUNK_H_
#define TENURE_MACHINE_SNAPSHOT_SHARED_CHUNK_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "machine/keys/packed_key.h"

namespace tenure::machine {

// The chunk stays the same when its machine changes or is destroyed. Use it on the machine's
// thread.
class SharedChunk {
 public:
  // Appends bytes, or the snapshot's record of `key`, which has `bytes` bytes.
  void Append(absl::string_view bytes);
  void Append(const PackedKey& key, std::size_t bytes);

  std::size_t size() const { return size_; }
  // Encodes the keys again, and returns all bytes of the chunk.
  std::string Bytes() const;

 private:
  struct Part {
    std::string bytes;
    std::vector<PackedKey> keys;  // these follow `bytes`
  };

  std::vector<Part> parts_;
  std::size_t size_ = 0;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_SNAPSHOT_SHARED_CHUNK_H_
