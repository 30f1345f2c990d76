#include "member/access/rates.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/quotas.h"
#include "member/access/permissions.h"

namespace tenure::member {

std::uint64_t& Rates::Allowance::For(const Operation& operation) {
  if (std::holds_alternative<RenewSession>(operation)) return renewals;
  const bool is_end = std::holds_alternative<ReleaseLock>(operation) ||
                      std::holds_alternative<Resign>(operation) ||
                      std::holds_alternative<FinishAttempt>(operation) ||
                      std::holds_alternative<CancelWait>(operation) ||
                      std::holds_alternative<CloseSession>(operation);
  return is_end ? ends : others;
}

void Rates::Allowance::AddClaims(std::uint64_t count) {
  // Each hold or wait may need two free commands: a CancelWait, and a release if the grant came
  // first.
  ends += 2 * count;
  others += count;
}

Rates::Allowance* Rates::AllowanceOf(const machine::Machine& machine, const Command& command) {
  const std::optional<std::uint64_t> claims = machine.ClaimsOf(command.session, command.key);
  if (!claims.has_value()) return nullptr;
  const auto [place, added] = sessions_.try_emplace(command.session);
  if (added) place->second.AddClaims(*claims);
  return &place->second;
}

std::string Rates::Charge(const machine::Machine& machine, const std::string& client,
                          const Command& command, Instant now) {
  if (now.Reached(until_)) {
    until_ = now + absl::Seconds(1);
    clients_.clear();
    names_.clear();
    sessions_.clear();
  }
  const bool reserved = IsReserved(command.operation);
  Allowance* const allowance = AllowanceOf(machine, command);
  if (reserved && allowance != nullptr) {
    if (std::uint64_t& left = allowance->For(command.operation); left > 0) {
      --left;
      return "";
    }
  }
  const std::vector<Quota>& quotas = machine.quotas();
  const auto full = [&client](const Quota& quota, std::uint64_t& used) {
    const bool room = quota.commands_per_second == 0 || used < quota.commands_per_second;
    if (room) ++used;
    return room ? ""
                : absl::StrCat("the quota of ", machine::Describe(quota, client), " is ",
                               quota.commands_per_second,
                               " commands a second; send fewer, or let an operator raise it "
                               "(`tenure quota`)");
  };
  const std::string known_as = machine::QuotaName(client, machine.version());
  if (const Quota* const own = machine::QuotaOf(quotas, known_as)) {
    if (std::string why = full(*own, clients_[known_as]); !why.empty()) return why;
  }
  if (reserved) return "";
  const std::vector<std::string> names = NamesOf(command.operation);
  for (const Quota& quota : quotas) {
    const bool concerned = std::ranges::any_of(
        names, [&](const std::string& name) { return machine::Covers(quota, name); });
    if (!concerned) continue;
    if (std::string why = full(quota, names_[quota.whose]); !why.empty()) return why;
  }
  if (allowance != nullptr) {
    allowance->AddClaims(std::min<std::uint64_t>(names.size(), machine.limits().locks_at_once_max));
  }
  return "";
}

}  // namespace tenure::member
