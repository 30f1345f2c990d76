// The table of all locks, elections and idempotency keys, by name. Locks and elections that
// recently became idle stay in it, so that observers can still read their histories.
#ifndef TENURE_MACHINE_LOCK_TABLE_H_
#define TENURE_MACHINE_LOCK_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "absl/types/compare.h"
#include "machine/core.h"
#include "machine/lock.h"

namespace tenure::machine {

// Most locks are short-lived, so new locks go into a small hash table. They move to a B-tree when
// the hash table is full, or when a list or a snapshot needs them sorted. So no step rehashes many
// locks. No result depends on which container has a lock.
class LockTable {
 public:
  struct Name {
    ObjectKind kind;
    absl::string_view name;
    std::uint32_t hash = absl::Hash<absl::string_view>()(name) & 0xff'ffff;  // as Lock::name_hash
  };

  explicit LockTable(Core* core) : core_(core) {}

  // Null if there is none.
  Lock* Find(const Name& name) const;
  // Visits the locks of `name.kind` after `name`, in byte order, until `visit` returns false.
  template <typename Visit>
  void ForEachAfter(const Name& name, Visit visit) const {
    Sort();
    for (auto it = sorted_.upper_bound(name); it != sorted_.end(); ++it) {
      if ((*it)->kind != name.kind || !visit(**it)) return;
    }
  }
  // The first lock after `name`, ordered by kind and then by name. Null if there is none.
  Lock* NextAfter(const Name& name) const {
    Sort();
    const auto it = sorted_.upper_bound(name);
    return it == sorted_.end() ? nullptr : it->get();
  }
  // The number of objects of that kind, without idle ones that are kept only for their histories.
  std::uint64_t count(ObjectKind kind) const { return counts_[static_cast<std::size_t>(kind)]; }

  // Adds a new lock, election or key. The name must not be in the table yet.
  Lock* Create(const Name& name);
  // Marks the lock as in use again: takes it off the idle list, if it is there, and counts it.
  void Use(Lock& lock);
  // Deletes `lock` if it is idle. An idle lock or election with a history goes to the idle list
  // instead. `lock` may be null.
  void RetireIfIdle(Lock* lock) {
    if (lock != nullptr && lock->idle()) Retire(*lock);
  }
  // Adds a lock from a snapshot. Null if its name or its position in the idle list is taken.
  Lock* Restore(std::unique_ptr<Lock> lock);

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
  void Retire(Lock& lock);
  void AddToIdleList(Lock& lock);
  void Erase(Lock& lock);

  Core* core_;
  mutable absl::flat_hash_set<std::unique_ptr<Lock>, Hash, Equal> recent_;
  mutable absl::btree_set<std::unique_ptr<Lock>, Order> sorted_;
  std::uint64_t counts_[3] = {0, 0, 0};  // by kind
  absl::btree_map<std::uint64_t, Lock*> idle_;
  std::vector<std::unique_ptr<Lock>> spare_;  // erased locks, kept to reuse their memory
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_LOCK_TABLE_H_
