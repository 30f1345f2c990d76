#include "transport/streams/health_service.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "protocol/conditions/readiness.h"
#include "transport/health_request.h"

namespace tenure::net {
namespace {

// HealthCheckResponse has one field, with the number 1. SERVING is 1, and NOT_SERVING is 2.
void AnswerCheck(ServerStream* stream, bool serving) {
  stream->Answer(serving ? "\x08\x01" : "\x08\x02");
}

// A member reports itself as unreachable once it has failed.
bool HasFailed(const ClusterStatus& status) {
  return std::ranges::any_of(status.members, [&](const MemberStatus& member) {
    return member.id == status.answered_by && !member.reachable;
  });
}

}  // namespace

absl::Status HealthService::Check(ServerStream* stream, absl::string_view request,
                                  TransportSink& sink) {
  const std::optional<std::string> service = HealthServiceIn(request);
  if (!service.has_value())
    return absl::InvalidArgumentError("the request is no HealthCheckRequest");
  const bool liveness = *service == "liveness";
  if (!liveness && !service->empty() && *service != "readiness") {
    return absl::NotFoundError("ask for the service 'liveness', 'readiness' or the empty name");
  }
  stream->PauseReading();  // the call stays open, although the other side has sent all
  waiting_[stream] = liveness           ? Question::kLiveness
                     : service->empty() ? Question::kGrants
                                        : Question::kReadiness;
  if (!std::exchange(asking_, true)) {
    sink.AskStatus([alive = weak_from_this()](const ClusterStatus& status) {
      if (const std::shared_ptr<HealthService> self = alive.lock()) self->OnStatus(status);
    });
  }
  // A failed member gives its status at once. Any other may wait for the leader, and liveness must
  // not.
  if (liveness && waiting_.erase(stream) != 0) AnswerCheck(stream, true);
  return absl::OkStatus();
}

void HealthService::OnStatus(const ClusterStatus& status) {
  asking_ = false;
  const MemberReadiness readiness = ReadinessOf(status);
  for (const auto& [stream, question] : std::exchange(waiting_, {})) {
    AnswerCheck(stream, question == Question::kLiveness ? !HasFailed(status)
                        : question == Question::kGrants ? CanGrant(readiness)
                                                        : PassesProbe(readiness));
  }
}

}  // namespace tenure::net
