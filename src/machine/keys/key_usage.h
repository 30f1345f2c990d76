// Sums of what the idempotency keys hold: of all keys, of each client's keys, and of short ranges
// of names. So a new quota visits only a few thousand keys.
#ifndef TENURE_MACHINE_KEYS_KEY_USAGE_H_
#define TENURE_MACHINE_KEYS_KEY_USAGE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/container/btree_map.h"
#include "absl/strings/string_view.h"
#include "machine/locks/lock.h"
#include "machine/locks/lock_table.h"

namespace tenure::machine {

class KeyUsage {
 public:
  struct Sum {
    std::uint64_t keys = 0;
    std::uint64_t outcome_bytes = 0;  // responses and recovery points
    std::uint64_t name_bytes = 0;     // scopes, names and fingerprints
    std::uint64_t client_bytes = 0;   // the names of the clients that began the keys

    // What the keys count towards a quota of bytes, in that machine version.
    std::int64_t QuotaBytes(std::uint32_t version) const;
    // What the keys count towards Limits::key_memory_bytes_max.
    std::uint64_t memory_bytes() const;
  };
  using Sums = absl::btree_map<std::string, Sum, std::less<>>;

  explicit KeyUsage(const LockTable* table) : table_(*table) {}

  static Sum Of(const Lock& key);

  // Adds (`sign` 1) or subtracts (-1) the key. When it adds, the table must have that key and the
  // counted ones, and no other. It then invalidates the table's View().
  void Count(const Lock& key, std::int64_t sign);

  const Sum& total() const { return total_; }
  // The keys whose NameOfKey() begins with `prefix`.
  Sum Under(absl::string_view prefix) const;
  const Sums& by_client() const { return by_client_; }  // without clients that proved no name

 private:
  // Visits the keys from the KeyName() `first` on, until `visit` returns false.
  void ForEachFrom(absl::string_view first, absl::FunctionRef<bool(const Lock&)> visit) const;
  void Split(Sums::iterator range, const Lock& added);
  // Adds the keys whose KeyName() begins with `prefix`.
  void AddUnder(absl::string_view prefix, Sum& sum) const;

  const LockTable& table_;
  Sum total_;
  // By the KeyName() at which each range begins. It ends where the next one begins.
  Sums ranges_ = {{"", {}}};
  Sums by_client_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_KEYS_KEY_USAGE_H_
