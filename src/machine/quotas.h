// What operators allow each client, and all clients together on names with a common beginning, and
// how much of it is used. The quotas are part of the state. What is used follows from the rest of
// the state, so it is only counted here, and only while there are quotas.
#ifndef TENURE_MACHINE_QUOTAS_H_
#define TENURE_MACHINE_QUOTAS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tenure/reply.h"

namespace tenure::machine {

// From this version on, there are quotas.
inline constexpr std::uint32_t kQuotasVersion = 2;
// Each lock that is taken is compared with all of them.
inline constexpr std::size_t kQuotasMax = 64;

// The name by which rules and quotas know the key of an operation.
std::string NameOfKey(absl::string_view scope, absl::string_view key);

// The quota of that client: its own, or that of each client. Null if there is none.
const Quota* QuotaOf(absl::Span<const Quota> quotas, absl::string_view client);
inline bool Covers(const Quota& quota, absl::string_view name) {
  return quota.of_names && name.substr(0, quota.whose.size()) == quota.whose;
}
// For people: "the client orders.example.com".
std::string Describe(const Quota& quota, absl::string_view client = "");

class Quotas {
 public:
  using Amount = std::uint64_t Quota::*;

  bool any() const { return !all.empty(); }
  // Adds or changes one, or removes it if it limits nothing. True if all use has to be counted
  // again.
  bool Set(const Quota& quota);
  bool Has(const Quota& quota) const;  // one for the same
  std::vector<QuotaUse> List() const;

  // Count what a client has, and what there is by some name.
  void ForgetUse();
  void CountClient(const std::string& client, Amount what, std::int64_t change);
  void CountName(absl::string_view name, Amount what, std::int64_t change);

  // Why there is no room for one more session, for a claim of each name, or for more bytes. Empty:
  // there is.
  std::string NoRoomForSession(const std::string& client) const;
  std::string NoRoomForLocks(const std::string& client,
                             absl::Span<const absl::string_view> names) const;
  std::string NoRoomForBytes(const std::string& client, absl::string_view name) const;

  std::vector<Quota> all;  // by whom they are for

 private:
  // One kind of limit, with the words of a refusal.
  struct Limit {
    Amount amount;
    const char* what;
    const char* help;
  };
  // Why there is no room for `more` of the client's, or for one more of each name. Empty: there is.
  std::string NoRoom(const Limit& limit, const std::string& client, std::uint64_t more,
                     absl::Span<const absl::string_view> names) const;

  absl::flat_hash_map<std::string, Quota> clients_;  // what each has
  std::vector<Quota> names_;                         // what each of `all` has, if it is of names
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_QUOTAS_H_
