// An idempotency key that nobody attempts or waits for, in one immutable block of memory. Nearly
// all keys of a cluster are in this state.
#ifndef TENURE_MACHINE_KEYS_PACKED_KEY_H_
#define TENURE_MACHINE_KEYS_PACKED_KEY_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/strings/string_view.h"
#include "machine/locks/lock.h"

namespace tenure::machine {

// Copies share the block, so a snapshot or a second machine can hold a key without its bytes. All
// copies of a key must be used by one thread at a time.
class PackedKey {
 public:
  // The block's head. The name follows it, and then the other fields, as the codec writes them.
  struct Block {
    std::int64_t expires_ns;
    Revision expiry;
    std::uint32_t epoch;  // see Core::epoch; the only field besides `copies` that changes
    std::uint32_t field_bytes;
    std::uint16_t name_bytes;
    std::uint16_t copies;

    absl::string_view name() const;
    absl::string_view fields() const { return {name().end(), field_bytes}; }
  };

  // True if packing `lock` would lose nothing.
  static bool CanPack(const Lock& lock);
  // A Lock with the parts that UnpackInto() fills.
  static std::unique_ptr<Lock> NewLock();

  explicit PackedKey(const Lock& key);
  PackedKey(const PackedKey& other);
  PackedKey(PackedKey&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  PackedKey& operator=(PackedKey other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }
  ~PackedKey();

  // Overwrites `key`, which comes from NewLock(). Leaves its `name_hash` alone.
  void UnpackInto(Lock& key) const;

  Block& block() const { return *block_; }
  absl::string_view name() const { return block_->name(); }
  bool SameContent(const PackedKey& other) const;

 private:
  Block* block_;  // null after a move
};

// The name begins in the padding at the end of the head.
inline constexpr std::size_t kPackedHeadBytes =
    offsetof(PackedKey::Block, copies) + sizeof(PackedKey::Block::copies);

inline absl::string_view PackedKey::Block::name() const {
  return {reinterpret_cast<const char*>(this) + kPackedHeadBytes, name_bytes};
}

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_KEYS_PACKED_KEY_H_
