// Enforces the quotas of commands per second. The leader checks them before the log, so that one
// client's flood does not slow down the others.
#ifndef TENURE_MEMBER_ACCESS_RATES_H_
#define TENURE_MEMBER_ACCESS_RATES_H_

#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::member {

// Each session has a free allowance of commands that keep or release something: some renewals, and
// the end of each hold or wait. Commands beyond the allowance count against the client's quota.
class Rates {
 public:
  // Counts one command of `client` against the rate quotas. Returns an empty string if the command
  // may run, and otherwise a message that names the exceeded quota.
  std::string Charge(const machine::Machine& machine, const std::string& client,
                     const Command& command, Instant now);

 private:
  // The commands that a session may still send in this second outside the quota. The shortest lease
  // is renewed eight times a second at most.
  struct Allowance {
    std::uint64_t renewals = 16;
    std::uint64_t ends = 16;  // commands that end a hold, wait, attempt or session
    // Other reserved commands, such as checkpoints. Separate, so that they cannot use up `ends`.
    std::uint64_t others = 16;

    std::uint64_t& For(const Operation& operation);
    void AddClaims(std::uint64_t count);
  };
  // The allowance of the command's session. Null if the session does not exist or has another key.
  Allowance* AllowanceOf(const machine::Machine& machine, const Command& command);

  Instant until_;  // when the current one-second window ends, and all counts are reset
  absl::flat_hash_map<std::string, std::uint64_t> clients_;
  // The commands counted in this second against each quota on names, by the quota's prefix.
  absl::flat_hash_map<std::string, std::uint64_t> names_;
  absl::flat_hash_map<SessionId, Allowance> sessions_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RATES_H_
