#include "machine/keys/packed_key.h"

#include <algorithm>
#include <limits>
#include <new>

#include "base/require.h"
#include "codec/decoder.h"
#include "codec/encoder.h"

namespace tenure {
namespace {

// The fields of a key that follow its name in the block. Only memory has this encoding.
struct PackedFields {
  machine::KeyRecord& key;
  Revision& dropped_through;
};

}  // namespace

TENURE_FIELDS(PackedFields, 0, r.key.fingerprint, r.key.point, r.key.response, r.key.client,
              r.key.done, r.key.failed, r.key.retention_ns, r.key.attempt_ns,
              OneByDefault(r.key.attempts), r.dropped_through, r.key.finished_by,
              r.key.finished_unix_ms);

}  // namespace tenure

namespace tenure::machine {

bool PackedKey::CanPack(const Lock& lock) {
  const KeyRecord* const record = lock.key();
  if (record == nullptr || lock.in_use() || lock.held.token != 0 || lock.awaited()) return false;
  // A key without an attempt has `attempts` 0 only while a new cluster grants nothing.
  return lock.shares == nullptr && lock.history->changes.empty() && lock.counted() &&
         record->attempts != 0 && !record->overdue && record->deadline_ns == kWaitForever &&
         record->expires_ns != kWaitForever &&
         lock.name.size() <= std::numeric_limits<decltype(Block::name_bytes)>::max();
}

std::unique_ptr<Lock> PackedKey::NewLock() {
  auto key = std::make_unique<Lock>();
  key->kind = ObjectKind::kOperation;
  key->StartHistory(0);
  key->history->key = std::make_unique<KeyRecord>();
  return key;
}

PackedKey::PackedKey(const Lock& key) {
  KeyRecord& record = *key.key();
  codec::Encoder encoder;
  const PackedFields packed{record, key.history->dropped_through};
  codec::WithFields(packed, encoder);
  const absl::string_view fields = encoder.bytes();
  const std::size_t bytes = kPackedHeadBytes + key.name.size() + fields.size();
  auto* const memory = static_cast<char*>(::operator new(std::max(bytes, sizeof(Block))));
  block_ = new (memory) Block{record.expires_ns,
                              record.expiry,
                              key.epoch,
                              static_cast<std::uint32_t>(fields.size()),
                              static_cast<std::uint16_t>(key.name.size()),
                              1};
  std::ranges::copy(fields, std::ranges::copy(key.name, memory + kPackedHeadBytes).out);
}

PackedKey::PackedKey(const PackedKey& other) : block_(other.block_) {
  Require(++block_->copies != 0, "only a few machines and snapshots share a key");
}

PackedKey::~PackedKey() {
  if (block_ != nullptr && --block_->copies == 0) ::operator delete(block_);
}

void PackedKey::UnpackInto(Lock& key) const {
  KeyRecord& record = *key.key();
  PackedFields packed{record, key.history->dropped_through};
  Require(codec::Decode(block_->fields(), packed).well_formed, "a packed key is intact");
  key.name.assign(name().data(), name().size());
  key.epoch = block_->epoch;
  record.expires_ns = block_->expires_ns;
  record.expiry = block_->expiry;
}

bool PackedKey::SameContent(const PackedKey& other) const {
  const Block &a = *block_, &b = *other.block_;
  return a.expires_ns == b.expires_ns && a.expiry == b.expiry && a.name() == b.name() &&
         a.fields() == b.fields();
}

}  // namespace tenure::machine
