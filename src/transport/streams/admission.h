// Authenticates the members and clients that connect to this member, and reports refusals.
#ifndef TENURE_TRANSPORT_STREAMS_ADMISSION_H_
#define TENURE_TRANSPORT_STREAMS_ADMISSION_H_

#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/transport.h"
#include "transport/streams/server_stream.h"
#include "transport/tls/certificate.h"
#include "transport/tls/tls.h"

namespace tenure::net {

// Used on the transport's loop only. The Admit methods return kPermissionDenied if they refuse.
class Admission {
 public:
  // `tls` is null if this member has no TLS. Each refusal is reported to `sink`, which also tells
  // whether a bearer token is known.
  Admission(std::shared_ptr<const Tls> tls, bool require_tls, TransportSink* sink)
      : tls_(std::move(tls)), require_tls_(require_tls), sink_(sink) {}

  absl::Status AdmitMember(ServerStream& stream, absl::string_view name);
  absl::StatusOr<ClientIdentity> AdmitClient(ServerStream& stream, const std::string& bearer_token);
  // Call when a stream has ended, so that CloseExpiredOrRevoked no longer checks its certificate.
  void Forget(ServerStream* stream) { certified_.erase(stream); }

  // Closes the streams whose certificates have expired, were revoked, or lost their trusted
  // authority. The streams end with kUnavailable, because the other side may have a new certificate
  // for its next connection.
  void CloseExpiredOrRevoked();
  // The remote addresses of the streams whose certificates `authority` has not issued, sorted.
  std::vector<std::string> CertifiedByOthersThan(const X509* authority) const;

 private:
  absl::Status CheckClient(ServerStream& stream, ClientIdentity* client);
  absl::Status CheckPlainText(const ServerStream& stream) const;
  absl::Status Report(const ServerStream& stream, absl::string_view role, absl::Status verdict);

  const std::shared_ptr<const Tls> tls_;
  const bool require_tls_;
  TransportSink* const sink_;
  std::unordered_map<ServerStream*, Chain> certified_;
  Instant logged_at_;  // when a refusal was last logged; limits the rate of such log lines
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_ADMISSION_H_
