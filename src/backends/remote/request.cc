#include "backends/remote/request.h"

#include <variant>

#include "client/session/call_state.h"

namespace tenure::backends {
namespace {

RequestKind KindOfOperation(const Operation& operation, const CallOptions& options) {
  if (IsWrite(operation)) return RequestKind::kWrite;
  if (std::holds_alternative<GetStatus>(operation) && !options.from_leader)
    return RequestKind::kStatus;
  return IsForMember(operation) ? RequestKind::kMember : RequestKind::kRead;
}

bool Administers(const Operation& operation) {
  return std::holds_alternative<InitCluster>(operation) ||
         std::holds_alternative<ChangeMembers>(operation) ||
         std::holds_alternative<ReadBackup>(operation);
}

bool StoresProgress(const Operation& operation) {
  const auto* finish = std::get_if<FinishAttempt>(&operation);
  return finish != nullptr ? finish->outcome != Outcome::kAbandoned
                           : std::holds_alternative<Checkpoint>(operation);
}

Lane LaneOf(bool is_urgent, bool changes) {
  if (is_urgent) return Lane::kUrgent;
  return changes ? Lane::kOrdinary : Lane::kRead;
}

std::uint8_t ReplyKindOf(const Operation& operation) {
  const auto* const values = std::get_if<ReadValues>(&operation);
  return values != nullptr && values->by_prefix ? kReplyKinds - 1 : operation.index();
}

}  // namespace

Traits TraitsOf(const Command& command, const CallOptions& options) {
  const Operation& operation = command.operation;
  const RequestKind kind = KindOfOperation(operation, options);
  const bool reserved = IsReserved(operation);
  // A change of members is no kWrite request, but it changes the cluster too.
  const bool changes =
      kind == RequestKind::kWrite || std::holds_alternative<ChangeMembers>(operation);
  return {.kind = kind,
          .lane = LaneOf(reserved || options.urgent, changes),
          .reserved = reserved,
          .changes = changes,
          .outlives_session = command.sequence != 0 && !client_internal::IsWait(operation),
          .renews = std::holds_alternative<RenewSession>(operation),
          .stores_progress = StoresProgress(operation),
          .closes = std::holds_alternative<CloseSession>(operation),
          .administers = Administers(operation),
          .needs_majority = !std::holds_alternative<GetStatus>(operation) &&
                            !std::holds_alternative<ChangeMembers>(operation),
          .retry = options.retry,
          .insist = options.insist || reserved,
          .settles = options.settles,
          .reply_kind = changes ? std::uint8_t{0} : ReplyKindOf(operation)};
}

}  // namespace tenure::backends
