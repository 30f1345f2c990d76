// The method Check of gRPC's health service, on a member's own port (docs/operate/metrics.md). Its
// schema is https://github.com/grpc/grpc-proto/blob/master/grpc/health/v1/health.proto.
//
// A check needs neither TLS nor a certificate, because a kubelet's gRPC probe supports neither. The
// answer is one bit.
#ifndef TENURE_TRANSPORT_STREAMS_HEALTH_SERVICE_H_
#define TENURE_TRANSPORT_STREAMS_HEALTH_SERVICE_H_

#include <memory>
#include <unordered_map>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/transport.h"
#include "transport/streams/server_stream.h"

namespace tenure::net {

inline constexpr char kHealthMethod[] = "/grpc.health.v1.Health/Check";

// Create it with std::make_shared. Used on the transport's loop only.
class HealthService : public std::enable_shared_from_this<HealthService> {
 public:
  // Answers `request` on `stream`, now or when `sink` has given the member's status. The caller
  // closes the stream with an error.
  absl::Status Check(ServerStream* stream, absl::string_view request, TransportSink& sink);
  // Call when a stream has ended.
  void Forget(ServerStream* stream) { waiting_.erase(stream); }

 private:
  enum class Question { kGrants, kReadiness, kLiveness };

  void OnStatus(const ClusterStatus& status);

  std::unordered_map<ServerStream*, Question> waiting_;
  bool asking_ = false;  // all waiting checks share one question to the member
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_HEALTH_SERVICE_H_
