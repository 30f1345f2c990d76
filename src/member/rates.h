// How many commands clients send in a second, for the leader. Quotas limit that before the log, so
// that a flood costs the others nothing.
#ifndef TENURE_MEMBER_RATES_H_
#define TENURE_MEMBER_RATES_H_

#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::member {

// What keeps or frees something does not count, as far as its session can need it: some renewals,
// and the end of each hold or wait. More of it counts for the client's quota like any other
// command.
class Rates {
 public:
  // Counts a command of `client`. If a quota has no room for it in this second, says so; otherwise
  // returns nothing.
  std::string Take(const machine::Machine& machine, const std::string& client,
                   const Command& command, Instant now);

 private:
  // What a session may still send in this second without counting. The shortest lease is renewed
  // eight times a second at most.
  struct Allowance {
    std::uint64_t renewals = 16;
    std::uint64_t ends = 16;    // of holds, waits, attempts and the session
    std::uint64_t others = 16;  // such as checkpoints, which must not use up the ends

    std::uint64_t& For(const Operation& operation);
    void AddClaims(std::uint64_t count);
  };
  // Null unless the command's session lives and has that key.
  Allowance* AllowanceOf(const machine::Machine& machine, const Command& command);

  Instant until_;  // the end of this second
  absl::flat_hash_map<std::string, std::uint64_t> clients_;
  absl::flat_hash_map<std::string, std::uint64_t> names_;  // by what they begin with
  absl::flat_hash_map<SessionId, Allowance> sessions_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_RATES_H_
