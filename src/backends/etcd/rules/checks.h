// Refuses commands that no state could make valid.
#ifndef TENURE_BACKENDS_ETCD_RULES_CHECKS_H_
#define TENURE_BACKENDS_ETCD_RULES_CHECKS_H_

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "tenure/command.h"

namespace tenure::etcd {

// The sizes are the default limits of a Tenure cluster.
inline constexpr std::size_t kNameBytesMax = 512;
inline constexpr std::size_t kValueBytesMax = 4096;
inline constexpr std::size_t kLabelBytesMax = 256;
inline constexpr std::size_t kResponseBytesMax = 64 << 10;
inline constexpr std::uint64_t kPermitsMax = 1'000'000;
inline constexpr std::int64_t kTtlMaxS = 60;
// Each lock of a set takes four of a Txn's kTxnOpsMax operations.
inline constexpr std::size_t kLocksAtOnceMax = 30;
// Each client that waits for a name reads all its waiters.
inline constexpr std::size_t kWaitersMax = 10'000;

// kInvalidArgument if `operation` is malformed, and kUnimplemented if etcd cannot carry it.
absl::Status CheckOperation(const Operation& operation);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_CHECKS_H_
