// The part of `tenure init` that orders the members that run now to form a cluster.
#ifndef TENURE_CLI_COMMANDS_FORM_ORDER_H_
#define TENURE_CLI_COMMANDS_FORM_ORDER_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace tenure::cli {

enum class OrderWhen : std::uint8_t {
  kAlways,   // fails at once if the members cannot form a cluster
  kAwaited,  // only if the members say that they wait for the order
};

// Waits until all listed members run, gives the order, and waits until there is a cluster. Returns
// whether it gave the order. It gives none if a member has a cluster already.
absl::StatusOr<bool> OrderToForm(const std::string& endpoints, absl::Duration timeout,
                                 OrderWhen when);

}  // namespace tenure::cli

#endif  // TENURE_CLI_COMMANDS_FORM_ORDER_H_
