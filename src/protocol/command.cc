// The functions of the large variants Operation, ReplyResult and EventBody. They are out of line,
// because each takes long to compile. For the same reason, a copy assignment copies and then moves.
#include "tenure/command.h"

namespace tenure {

Operation::Operation() = default;
Operation::Operation(const Operation&) = default;
Operation::Operation(Operation&&) noexcept = default;
Operation& Operation::operator=(const Operation& other) { return *this = Operation(other); }
Operation& Operation::operator=(Operation&&) noexcept = default;
Operation::~Operation() = default;

ReplyResult::ReplyResult() = default;
ReplyResult::ReplyResult(const ReplyResult&) = default;
ReplyResult::ReplyResult(ReplyResult&&) noexcept = default;
ReplyResult& ReplyResult::operator=(const ReplyResult& other) { return *this = ReplyResult(other); }
ReplyResult& ReplyResult::operator=(ReplyResult&&) noexcept = default;
ReplyResult::~ReplyResult() = default;

EventBody::EventBody() = default;
EventBody::EventBody(const EventBody&) = default;
EventBody::EventBody(EventBody&&) noexcept = default;
EventBody& EventBody::operator=(const EventBody& other) { return *this = EventBody(other); }
EventBody& EventBody::operator=(EventBody&&) noexcept = default;
EventBody::~EventBody() = default;

bool IsWrite(const Operation& operation) {
  return !std::holds_alternative<GetLock>(operation) &&
         !std::holds_alternative<ListLocks>(operation) &&
         !std::holds_alternative<ListHolders>(operation) &&
         !std::holds_alternative<ReadValues>(operation) &&
         !std::holds_alternative<GetElection>(operation) &&
         !std::holds_alternative<ListElections>(operation) &&
         !std::holds_alternative<GetOperation>(operation) &&
         !std::holds_alternative<ListOperations>(operation) &&
         !std::holds_alternative<ListSessions>(operation) &&
         !std::holds_alternative<ListQuotas>(operation) &&
         !std::holds_alternative<ListAttempts>(operation) &&
         !std::holds_alternative<ReadHistory>(operation) &&
         !std::holds_alternative<ReadBackup>(operation) &&
         !std::holds_alternative<GetStatus>(operation) &&
         !std::holds_alternative<ChangeMembers>(operation);
}

std::uint32_t VersionFor(const Operation& operation) {
  const auto names_reservation = [](const auto* asked) {
    return asked != nullptr && (!asked->reservation.empty() || asked->must_be_reserved);
  };
  if (std::holds_alternative<ReserveLocks>(operation) ||
      names_reservation(std::get_if<AcquireLock>(&operation)) ||
      names_reservation(std::get_if<AcquireAll>(&operation)))
    return 7;
  if (std::holds_alternative<WriteValue>(operation) ||
      std::holds_alternative<ReadValues>(operation))
    return 6;
  if (const auto* const set = std::get_if<SetLimits>(&operation); set && set->limits.values != 0)
    return 6;
  // Earlier versions can decode no other kind.
  const auto* const observe = std::get_if<Observe>(&operation);
  if (observe != nullptr && observe->kind > ObjectKind::kElection) return 6;
  const auto* const open = std::get_if<OpenSession>(&operation);
  if (open != nullptr && open->from_reserve) return 5;
  if (const auto* const set = std::get_if<SetHistory>(&operation);
      set && (set->keeps_prefixes || set->keeps_bytes || !set->removed.empty()))
    return 4;
  if (const auto* const cancel = std::get_if<CancelWait>(&operation); cancel && cancel->denied)
    return 3;
  if (const auto* const close = std::get_if<CloseSession>(&operation); close && close->lapsed)
    return 3;
  if (const auto* const list = std::get_if<ListLocks>(&operation); list && !list->prefix.empty())
    return 3;
  if (const auto* const list = std::get_if<ListElections>(&operation);
      list && !list->prefix.empty())
    return 3;
  if (observe != nullptr && observe->by_prefix) return 3;
  if (std::holds_alternative<SetLimits>(operation) ||
      std::holds_alternative<ListHolders>(operation) ||
      std::holds_alternative<InitCluster>(operation) ||
      std::holds_alternative<SetHistory>(operation) ||
      std::holds_alternative<ListAttempts>(operation) ||
      std::holds_alternative<ReadHistory>(operation) ||
      std::holds_alternative<ReadBackup>(operation)) {
    return 3;
  }
  const bool quotas =
      std::holds_alternative<SetQuota>(operation) || (open != nullptr && !open->client.empty());
  return quotas ? 2 : kMachineVersion;
}

bool IsForMember(const Operation& operation) {
  const auto* change = std::get_if<ChangeMembers>(&operation);
  return change != nullptr &&
         (change->action == MemberAction::kRecover || change->action == MemberAction::kForm);
}

bool IsReserved(const Operation& operation) {
  if (const auto* const change = std::get_if<ChangeMembers>(&operation))
    return change->action == MemberAction::kVolunteer;
  return std::holds_alternative<RenewSession>(operation) ||
         std::holds_alternative<ReleaseLock>(operation) ||
         std::holds_alternative<Downgrade>(operation) ||
         std::holds_alternative<ReserveLocks>(operation) ||
         std::holds_alternative<BreakLock>(operation) ||
         std::holds_alternative<Resign>(operation) || std::holds_alternative<HandOver>(operation) ||
         std::holds_alternative<Checkpoint>(operation) ||
         std::holds_alternative<Extend>(operation) ||
         std::holds_alternative<FinishAttempt>(operation) ||
         std::holds_alternative<CloseSession>(operation) ||
         std::holds_alternative<SetLimits>(operation) ||
         std::holds_alternative<CancelWait>(operation);
}

}  // namespace tenure
