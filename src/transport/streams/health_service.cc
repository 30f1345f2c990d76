#include "transport/streams/health_service.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "base/conditions/readiness.h"

namespace tenure::net {
namespace {

// HealthCheckResponse has one field, with the number 1. SERVING is 1, and NOT_SERVING is 2.
void AnswerCheck(ServerStream* stream, bool serving) {
  stream->Answer(serving ? "\x08\x01" : "\x08\x02");
}

// https://protobuf.dev/programming-guides/encoding/
std::optional<std::uint64_t> TakeVarint(absl::string_view& bytes) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(bytes.front());
    bytes.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return value;
  }
  return std::nullopt;
}

// A member reports itself as unreachable once it has failed.
bool HasFailed(const ClusterStatus& status) {
  return std::any_of(status.members.begin(), status.members.end(), [&](const MemberStatus& member) {
    return member.id == status.answered_by && !member.reachable;
  });
}

}  // namespace

std::optional<absl::string_view> HealthServiceIn(absl::string_view request) {
  enum WireType : std::uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };
  absl::string_view service;
  while (!request.empty()) {
    const std::optional<std::uint64_t> tag = TakeVarint(request);
    if (!tag.has_value()) return std::nullopt;
    const std::uint64_t type = *tag & 7;
    std::optional<std::uint64_t> size;
    if (type == kBytes) size = TakeVarint(request);
    if (type == kVarint && TakeVarint(request).has_value()) size = 0;
    if (type == kFixed64) size = 8;
    if (type == kFixed32) size = 4;
    if (!size.has_value() || *size > request.size()) return std::nullopt;
    if (*tag == (1 << 3 | kBytes)) service = request.substr(0, *size);
    request.remove_prefix(*size);
  }
  return service;
}

absl::Status HealthService::Check(ServerStream* stream, absl::string_view request,
                                  TransportSink& sink) {
  const std::optional<absl::string_view> service = HealthServiceIn(request);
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
