// The answers of Kubernetes' API server.
#include <string>
#include <vector>

#include "backends/k8s/lease.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

const k8s::Tenancy kTenancy{"fuzz", {.session = 1, .token = 2, .label = "a", .value = "\xff"}, 5};
const absl::Time kWritten = absl::FromUnixSeconds(1'900'000'000);

std::vector<std::string> LeaseSeeds() {
  const std::string foreign = R"({"metadata": {"uid": "u", "resourceVersion": "7"}, "spec": {
      "holderIdentity": "go", "leaseDurationSeconds": 15, "leaseTransitions": 2147483647,
      "renewTime": "2030-01-01T00:00:00.000000Z"}})";
  const std::string held = k8s::Lease::Parse(foreign)->Held(kTenancy, kWritten);
  return {foreign, held, R"({"type": "DELETED", "object": )" + held + "}", R"({"message": "no"})"};
}

void ReadLease(absl::string_view bytes) {
  k8s::WatchEvent::Parse(bytes).IgnoreError();
  k8s::MessageOf(bytes);
  Require(k8s::IsSubdomain(k8s::LeaseName("p-", ObjectKind::kElection, bytes)),
          "each name gives a Lease");
  const absl::StatusOr<k8s::Lease> read = k8s::Lease::Parse(bytes);
  if (!read.ok()) return;
  const absl::StatusOr<k8s::Lease> held = k8s::Lease::Parse(read->Held(kTenancy, kWritten));
  Require(held.ok() && held->IsHeldBy(kTenancy.id) && held->tenant->holder == kTenancy.holder &&
              held->uid == read->uid && held->version == read->version,
          "a holder recognises what it wrote over any Lease");
  Require(!k8s::Lease::Parse(held->Released(kWritten))->tenant.has_value(),
          "a release frees the Lease");
}

}  // namespace

const Target kLeases = {"leases", LeaseSeeds, ReadLease};

}  // namespace tenure::fuzz
