#include "protocol/refusals.h"

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "tenure/transport.h"

namespace tenure {
namespace {

constexpr char kFullQueueUrl[] = "tenure/full-queue";
constexpr char kSessionsShareUrl[] = "tenure/sessions-share";

}  // namespace

Busy BusyOf(const ClientReply& reply) {
  if (reply.refusal != Refusal::kOverloaded) return Busy::kUnspecified;
  if (reply.busy != Busy::kUnspecified) return reply.busy;
  const bool is_queue_full = reply.message == kTooManyCommands ||
                             reply.message == kTooManyRequests ||
                             reply.message == kTooManyUnanswered;
  return is_queue_full ? Busy::kQueueFull : Busy::kOtherLimit;
}

bool AsksForOrder(const Condition& condition) {
  return condition.kind == ConditionKind::kAwaitsOrder || condition.message == kAwaitsOrderText;
}

bool MetSessionsShare(const Reply& reply) {
  return reply.code == ReplyCode::kConflict && absl::StartsWith(reply.message, kSessionSharesLock);
}

absl::Status WithFullQueue(absl::Status status) {
  status.SetPayload(kFullQueueUrl, absl::Cord());
  return status;
}

bool IsFullQueue(const absl::Status& status) {
  return status.GetPayload(kFullQueueUrl).has_value();
}

absl::Status WithSessionsShare(absl::Status status) {
  status.SetPayload(kSessionsShareUrl, absl::Cord());
  return status;
}

bool IsSessionsShare(const absl::Status& status) {
  return status.GetPayload(kSessionsShareUrl).has_value();
}

}  // namespace tenure
