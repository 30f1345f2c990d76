// One version of a Lease object, and the versions that Tenure writes after it. Reads no clock.
// src/backends/k8s/README.md has the rules that the comments name.
#ifndef TENURE_BACKENDS_K8S_LEASE_H_
#define TENURE_BACKENDS_K8S_LEASE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/reply.h"

namespace tenure::k8s {

inline constexpr std::int64_t kTtlMinS = 5;
inline constexpr std::int64_t kTtlMaxS = 60;

// One grant of a Lease.
struct Tenancy {
  std::string id;  // random; that of another client is made from its identity
  LockHolder holder;
  std::int64_t ttl_s = 0;
  std::uint64_t writes = 0;  // so that no record repeats, even after a restore
};

struct Lease {
  // kDataLoss unless `json` is a Lease.
  static absl::StatusOr<Lease> Parse(absl::string_view json);
  // The body that creates an empty Lease.
  static std::string Empty(const std::string& name);

  bool exists() const { return !uid.empty(); }
  // Whether the hold `id` is intact.
  bool IsHeldBy(const std::string& id) const { return intact && tenant->id == id; }

  // The bodies of writes. Each takes effect only on this very version (rule 1).
  std::string Held(const Tenancy& tenancy, absl::Time now) const;
  std::string Released(absl::Time now) const;

  std::string object;  // as it was read
  std::string uid;
  std::string record;  // the parts that each claim, renewal and release changes
  std::uint64_t version = 0;
  // Who may rely on the Lease, until this record is as old as that TTL.
  std::optional<Tenancy> tenant;
  bool intact = false;          // `tenant` is of Tenure, and no other client has changed its record
  bool assigned = false;        // a controller chooses the holder (spec.strategy)
  bool released_by_go = false;  // the spec has the form of client-go's release
  Revision token = 0;           // that of Tenure's last grant
  std::int64_t transitions = 0;
  // By the holder's wall clock, so no grant depends on them.
  absl::Time acquired = absl::InfiniteFuture();
  absl::Time renewed = absl::InfiniteFuture();
};

// One line of a watch.
struct WatchEvent {
  // An error for anything but a change of a Lease.
  static absl::StatusOr<WatchEvent> Parse(absl::string_view line);

  Lease lease;  // after a deletion, it has only a version
};

// The message of the Status object in `json`, cut short. Empty if there is none.
std::string MessageOf(absl::string_view json);

bool IsSubdomain(absl::string_view name);
// The Lease of a lock or an election.
std::string LeaseName(absl::string_view prefix, ObjectKind kind, absl::string_view name);

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_LEASE_H_
