#include "protocol/refusals.h"

#include "absl/strings/cord.h"
#include "absl/strings/match.h"

namespace tenure {
namespace {

constexpr char kFullQueueUrl[] = "tenure/full-queue";
constexpr char kSessionsShareUrl[] = "tenure/sessions-share";

}  // namespace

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
