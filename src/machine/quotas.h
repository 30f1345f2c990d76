// Quotas and their usage. A quota limits one client, or all clients together on a name prefix. The
// quotas are replicated state. Usage is derived from the rest of the state, and is counted only
// while quotas exist.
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

// The first machine version that has quotas.
inline constexpr std::uint32_t kQuotasVersion = 2;
// From this machine version on, a quota of bytes counts an idempotency key's whole record: its
// outcome, recovery point, scope, name and fingerprint, plus the fixed overhead kRecordBytes.
// Earlier versions count only outcomes and recovery points.
inline constexpr std::uint32_t kWholeRecordsVersion = 3;
inline constexpr std::int64_t kRecordBytes = 128;
// From this version on, quotas identify a client by its CanonicalName().
inline constexpr std::uint32_t kCanonicalNamesVersion = 3;
// The most quotas that a cluster may have. Small, because every acquire is checked against all
// quotas.
inline constexpr std::size_t kQuotasMax = 64;

// The name of an idempotency key as permission rules and quotas match it.
std::string NameOfKey(absl::string_view scope, absl::string_view key);

// Whether a client's name is a DNS name: it has two or more labels of letters, digits, `-` and `_`.
// The first label may be `*`, and a dot may follow the last one.
bool IsDnsName(absl::string_view name);
// Returns a DNS name in lower case (RFC 4343) and without a final dot. Returns any other name
// unchanged. This function and IsDnsName() must not change, because replicated state depends on
// them from kCanonicalNamesVersion on.
std::string CanonicalName(absl::string_view name);
// The name by which the quotas of that machine version identify the client.
inline std::string QuotaName(absl::string_view client, std::uint32_t version) {
  return version < kCanonicalNamesVersion ? std::string(client) : CanonicalName(client);
}

// The client's own quota, or else the default quota "*". Null if there is none.
const Quota* QuotaOf(absl::Span<const Quota> quotas, absl::string_view client);
inline bool Covers(const Quota& quota, absl::string_view name) {
  return quota.of_names && name.substr(0, quota.whose.size()) == quota.whose;
}
// The entry of `uses` for the same prefix as `quota`. Null if there is none.
const QuotaUse* UseOfPrefix(absl::Span<const QuotaUse> uses, const Quota& quota);
// Names the quota's subject for a message, such as "the client orders.example.com".
std::string Describe(const Quota& quota, absl::string_view client = "");

class Quotas {
 public:
  using Amount = std::uint64_t Quota::*;

  bool any() const { return !all.empty(); }
  // Adds or replaces a quota, or removes it if all its limits are 0. Returns true if a quota was
  // added or removed; the caller must then recount usage.
  bool Set(const Quota& quota);
  bool Has(const Quota& quota) const;  // compares only `of_names` and `whose`
  std::vector<QuotaUse> List() const;

  // Gives the quotas of clients their canonical names. If one client has several quotas, keeps the
  // quota whose name is already canonical, or else the first. Usage must be recounted.
  void MakeNamesCanonical();

  // These track usage by client and by name prefix. ResetUsage() sets all usage to zero, and
  // selects the machine version whose rules the new count follows.
  void ResetUsage(std::uint32_t version);
  void CountClient(const std::string& client, Amount what, std::int64_t change);
  void CountName(absl::string_view name, Amount what, std::int64_t change);
  void CountFor(const Quota& prefix_quota, Amount what, std::int64_t change);  // one of `all`

  // These check whether the quotas allow one more session, one more hold or wait on each name, or
  // more stored bytes. They return the reason for a refusal, or an empty string if the quotas allow
  // it.
  std::string NoRoomForSession(const std::string& client) const;
  std::string NoRoomForLocks(const std::string& client,
                             absl::Span<const absl::string_view> names) const;
  std::string NoRoomForBytes(const std::string& client, absl::string_view name) const;

  std::vector<Quota> all;  // sorted by (of_names, whose)

 private:
  // One kind of limit, with the texts for its refusal message.
  struct Limit {
    Amount amount;
    const char* what;
    const char* help;
  };
  // Checks `more` units against the client's quota, and one unit per name against prefix quotas.
  std::string NoRoom(const Limit& limit, const std::string& client, std::uint64_t more,
                     absl::Span<const absl::string_view> names) const;

  std::uint32_t version_ = 0;
  absl::flat_hash_map<std::string, Quota> clients_;  // usage by QuotaName()
  std::vector<Quota> names_;                         // usage of prefix quotas, indexed like `all`
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_QUOTAS_H_
