// Sums of what the idempotency keys hold: of all keys, and of the keys of each scope and each
// client. So a new quota need not visit every key.
#ifndef TENURE_MACHINE_KEYS_KEY_USAGE_H_
#define TENURE_MACHINE_KEYS_KEY_USAGE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/container/btree_map.h"
#include "absl/strings/string_view.h"
#include "machine/locks/lock.h"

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

  static Sum Of(const Lock& key);

  // Adds (`sign` 1) or subtracts (-1) the key.
  void Count(const Lock& key, std::int64_t sign);

  const Sum& total() const { return total_; }
  const Sums& by_scope() const { return by_scope_; }
  const Sums& by_client() const { return by_client_; }  // without clients that proved no name

 private:
  Sum total_;
  Sums by_scope_;
  Sums by_client_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_KEYS_KEY_USAGE_H_
