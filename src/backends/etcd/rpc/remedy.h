// What helps after each of etcd's errors.
#ifndef TENURE_BACKENDS_ETCD_RPC_REMEDY_H_
#define TENURE_BACKENDS_ETCD_RPC_REMEDY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::etcd {

// Only with kOtherMember can the failed request still take effect.
enum class Remedy : std::uint8_t {
  kNone,         // every member would give this answer again
  kLogin,        // repeat the request with a new token
  kPatience,     // repeat it after a pause; another member may take it sooner
  kOtherMember,  // repeat it at the next member
};

// `has_password` is false if the user is that of a client certificate, or if there is no user.
Remedy RemedyFor(const absl::Status& error, bool has_password);

// etcd's errors share few codes, so its own client tells them apart by their texts too
// (api/v3rpc/rpctypes/error.go).
bool Says(const absl::Status& status, absl::string_view text);

// True if etcd does not know who has sent the request.
bool NeedsLogin(const absl::Status& status);

// True if etcd has refused a write because its database is full. The write may still have taken
// effect, but it cannot do so later (quotaApplierV3 in etcdserver/apply.go).
bool IsFull(const absl::Status& status);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_REMEDY_H_
