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
  // Counts a command of `client`. Returns why a quota refuses it, or an empty string.
  std::string Charge(const machine::Machine& machine, const std::string& client,
                     const Command& command, Instant now);

 private:
  // The commands that a session may still send in this second outside the quota. The shortest lease
  // is renewed eight times a second at most.
  struct Allowance {
    std::uint64_t renewals = 16;
    std::uint64_t ends = 16;    // commands that end a hold, wait, attempt or session
    std::uint64_t others = 16;  // such as checkpoints, which must not use up `ends`

    std::uint64_t& For(const Operation& operation);
    void AddClaims(std::uint64_t count);
  };
  // Null unless the command's session exists and has the command's key.
  Allowance* AllowanceOf(const machine::Machine& machine, const Command& command);

  Instant until_;  // the end of this second
  absl::flat_hash_map<std::string, std::uint64_t> clients_;
  absl::flat_hash_map<std::string, std::uint64_t> names_;  // by the quota's name prefix
  absl::flat_hash_map<SessionId, Allowance> sessions_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RATES_H_
