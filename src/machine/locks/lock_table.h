// The table of all locks, elections, idempotency keys and shared values, by name. Those that
// recently became idle stay in it, so that observers can still read their histories.
#ifndef TENURE_MACHINE_LOCKS_LOCK_TABLE_H_
#define TENURE_MACHINE_LOCKS_LOCK_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "absl/types/compare.h"
#include "machine/core.h"
#include "machine/keys/packed_keys.h"
#include "machine/locks/lock.h"

namespace tenure::machine {

// Most locks are short-lived, so new locks go into a small hash table. They move to a B-tree when
// the hash table is full, or when a list or a snapshot needs them sorted. So no step rehashes many
// locks. No result depends on which container has a lock.
//
// A key that nobody uses is *packed* (PackedKey), and is no Lock until Unpack() makes it one again.
// No result depends on whether a key is packed.
class LockTable {
 public:
  struct Name {
    ObjectKind kind;
    absl::string_view name;
    std::uint32_t hash = absl::Hash<absl::string_view>()(name) & 0xff'ffff;  // as Lock::name_hash
  };

  explicit LockTable(Core* core) : core_(core) {}

  // Null if there is none, or if it is a packed key.
  Lock* Find(const Name& name) const;
  // Reads a key, packed or not. Null if there is none. The result for a packed key is valid until
  // the next call of a View or ForEach function.
  const Lock* ViewKey(absl::string_view name) const;
  const Lock& View(const PackedKey& key) const;
  // Visits the locks of `name.kind` after `name`, in byte order, until `visit` returns false.
  void ForEachAfter(const Name& name, absl::FunctionRef<bool(const Lock&)> visit) const;
  // The first lock or unpacked key after `name`, by kind and then by name. Null if there is none.
  Lock* NextAfter(const Name& name) const {
    Sort();
    const auto it = sorted_.upper_bound(name);
    return it == sorted_.end() ? nullptr : it->get();
  }
  // Visits the observed prefixes of `name`, the longest first. Costs one search for each of them,
  // and a few more. `visit` may erase the prefix.
  void ForEachPrefixOf(absl::string_view name, absl::FunctionRef<void(Lock&)> visit) const;
  bool has_prefixes() const { return !prefixes_.empty(); }
  // The number of objects of that kind, without idle ones that are kept only for their histories.
  std::uint64_t count(ObjectKind kind) const { return counts_[std::to_underlying(kind)]; }

  // Adds a new object. The name must not be in the table yet.
  Lock* Create(const Name& name);
  // Marks the lock as in use again: takes it off the idle list, if it is there, and counts it.
  void Use(Lock& lock);
  // Deletes `lock` if it is idle. An idle lock or election with a history goes to the idle list
  // instead. `lock` may be null.
  void RetireIfIdle(Lock* lock) {
    if (lock == nullptr) return;
    if (lock->idle()) return Retire(*lock);
    if (lock->kind == ObjectKind::kOperation) MayPack(*lock);
  }
  // Deletes a lock that is on the idle list.
  void EraseIdle(Lock& lock);
  // Drops the changes of all locks, elections and prefixes, so that each observer gets a gap.
  void ForgetChanges(bool only_prefixes);
  // Deletes an unpacked key that nobody uses. The caller must have called Core::Touch() on it.
  void EraseKey(Lock& key);
  // Adds a lock from a snapshot. Null if its name or its position in the idle list is taken.
  Lock* Restore(std::unique_ptr<Lock> lock);
  bool Restore(PackedKey key);

  // ---- Packed keys

  const PackedKeys& packed() const { return packed_; }
  // Turns a packed key into a Lock. Null if no packed key has that name.
  Lock* Unpack(absl::string_view name);
  // Call when something that used the key has ended.
  void MayPack(Lock& key);
  bool has_keys_to_pack() const { return !to_pack_.empty(); }
  // Packs the keys given to MayPack() that nobody uses now, and so deletes their Locks. Calls
  // `before` with each of them first.
  void PackUnused(absl::FunctionRef<void(Lock&)> before);
  // See PackedKeys::Dismantle().
  bool Dismantle(std::size_t keys) { return packed_.Dismantle(keys); }

 private:
  static Name NameOf(const auto& lock) { return {lock->kind, lock->name, lock->name_hash}; }
  static Name NameOf(const Name& name) { return name; }
  // Orders by kind, then by name. Three-way, so that each search step compares only once.
  struct Order {
    using is_transparent = void;
    absl::weak_ordering operator()(const auto& one, const auto& other) const {
      const Name a = NameOf(one), b = NameOf(other);
      const int order = a.kind != b.kind ? (a.kind < b.kind ? -1 : 1) : a.name.compare(b.name);
      if (order == 0) return absl::weak_ordering::equivalent;
      return order < 0 ? absl::weak_ordering::less : absl::weak_ordering::greater;
    }
  };
  struct Hash {
    using is_transparent = void;
    // Spreads the 24-bit hash over all 64 bits, because Abseil's tables use high and low bits.
    std::size_t operator()(const auto& key) const {
      return NameOf(key).hash * 0x9e37'79b9'7f4a'7c15;
    }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const std::unique_ptr<Lock>& one, Lock* other) const {
      return one.get() == other;
    }
    bool operator()(const auto& one, const auto& other) const {
      return NameOf(one).kind == NameOf(other).kind && NameOf(one).name == NameOf(other).name;
    }
  };

  // Moves all of `recent_` into `sorted_`.
  void Sort() const;
  // Call it before adding a lock to `recent_`.
  void MakeRoom();
  void Retire(Lock& lock);
  void AddToIdleList(Lock& lock);
  void Erase(Lock& lock);

  Core* core_;
  mutable absl::flat_hash_set<std::unique_ptr<Lock>, Hash, Equal> recent_;
  mutable absl::btree_set<std::unique_ptr<Lock>, Order> sorted_;
  std::uint64_t counts_[5] = {};                 // by kind
  std::map<absl::string_view, Lock*> prefixes_;  // all of kPrefixKind, by their names
  absl::btree_map<std::uint64_t, Lock*> idle_;
  std::vector<std::unique_ptr<Lock>> spare_;  // erased locks, kept to reuse their memory
  PackedKeys packed_;
  std::vector<Lock*> to_pack_;  // null: the key was erased meanwhile
  const std::unique_ptr<Lock> viewed_ = PackedKey::NewLock();
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_LOCKS_LOCK_TABLE_H_
