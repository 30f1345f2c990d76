// The idempotency keys that --scope and --caller name.
#ifndef CLI_COMMANDS_KEY_STORE_H_
#define CLI_COMMANDS_KEY_STORE_H_

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "cli/flags/flags.h"
#include "tenure/coordinator.h"
#include "tenure/idempotency.h"

namespace tenure::cli {

IdempotencyStore StoreOf(const Coordinator& coordinator, const KeyScope& keys);

// For a subcommand that has found no key. If callers have keys in the scope, it says so on standard
// error.
void PointToCallers(absl::string_view subcommand, const Coordinator& coordinator,
                    const KeyScope& keys, absl::Duration timeout);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_KEY_STORE_H_
