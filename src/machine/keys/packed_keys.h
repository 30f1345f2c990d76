// The packed idempotency keys of a machine, by name and by the time of their expiry.
#ifndef TENURE_MACHINE_KEYS_PACKED_KEYS_H_
#define TENURE_MACHINE_KEYS_PACKED_KEYS_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/btree_set.h"
#include "absl/strings/string_view.h"
#include "absl/types/compare.h"
#include "machine/keys/packed_key.h"
#include "machine/timers.h"

namespace tenure::machine {

// Both indexes are B-trees, because a hash table or an array would pause to grow. Each call costs
// O(log n). Pointers and iterators are valid until the next change.
class PackedKeys {
  struct NameOrder {
    using is_transparent = void;
    static absl::string_view Of(absl::string_view name) { return name; }
    static absl::string_view Of(const PackedKey& key) { return key.name(); }
    absl::weak_ordering operator()(const auto& one, const auto& other) const {
      const int order = Of(one).compare(Of(other));
      if (order == 0) return absl::weak_ordering::equivalent;
      return order < 0 ? absl::weak_ordering::less : absl::weak_ordering::greater;
    }
  };

 public:
  using ByName = absl::btree_set<PackedKey, NameOrder>;
  const ByName& by_name() const { return by_name_; }

  // Null if there is none.
  const PackedKey* Find(absl::string_view name) const {
    const auto key = by_name_.find(name);
    return key == by_name_.end() ? nullptr : &*key;
  }
  // The expiry timer that is due first; kNoTimer if there are no keys.
  TimerOrder first_expiry() const { return by_expiry_.first(); }
  std::int64_t next_due_ns() const { return by_expiry_.next_due_ns(); }
  // The name of the key with that timer.
  absl::string_view first_to_expire() const { return by_expiry_.first_entry().what->name(); }

  // False if the name is taken.
  bool Add(PackedKey key);
  void Erase(const PackedKey& key);
  // Frees up to `keys` keys, and returns true when none is left. Call nothing else afterwards.
  bool Dismantle(std::size_t keys);

 private:
  ByName by_name_;
  Timers<const PackedKey::Block*> by_expiry_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_KEYS_PACKED_KEYS_H_
