#include "machine/keys/packed_keys.h"

#include <utility>

#include "base/require.h"

namespace tenure::machine {

bool PackedKeys::Add(PackedKey key) {
  const PackedKey::Block& block = key.block();
  if (!by_name_.insert(std::move(key)).second) return false;
  by_expiry_.Add(block.expires_ns, block.expiry, &block);
  return true;
}

void PackedKeys::Erase(const PackedKey& key) {
  by_expiry_.Remove(key.block().expires_ns, key.block().expiry);
  const auto place = by_name_.find(key.name());
  Require(place != by_name_.end(), "an erased key is in the table");
  by_name_.erase(place);
}

bool PackedKeys::Dismantle(std::size_t keys) {
  for (std::size_t i = 0; i < keys && !by_name_.empty(); ++i) {
    by_expiry_.PopDue(kWaitForever);
    by_name_.erase(by_name_.begin());
  }
  return by_name_.empty();
}

}  // namespace tenure::machine
