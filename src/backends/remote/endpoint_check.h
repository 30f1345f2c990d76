// Warns of endpoints that lead to another cluster than the client's. Another client with the same
// endpoints may use that cluster, and get the same locks.
#ifndef TENURE_BACKENDS_REMOTE_ENDPOINT_CHECK_H_
#define TENURE_BACKENDS_REMOTE_ENDPOINT_CHECK_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "backends/remote/known_cluster.h"
#include "backends/remote/member_connection.h"
#include "tenure/log_record.h"

namespace tenure::backends {

// Use it only on its Loop.
class EndpointCheck final : private MemberConnection::Owner {
 public:
  // Does nothing if `log` is null.
  EndpointCheck(const KnownCluster* cluster, std::function<void(const LogRecord&)> log)
      : cluster_(*cluster), log_(std::move(log)) {}

  // Call it with each view that the client has accepted, and the address that it came from. The
  // first one with a leader makes it ask the other endpoints that are no member's address.
  void OnOwnView(Loop* loop, const LinkFactory& factory, const std::string& address,
                 const ClusterView& view);
  // Call it with any other view.
  void OnOtherView(const std::string& address, const ClusterView& view);
  void Stop() { asking_.clear(); }

 private:
  void OnGreeted(MemberConnection& connection) override;
  void OnMessage(MemberConnection&, ServerMessage, const MemberConnection::Signals&) override {}
  void OnClosed(MemberConnection& connection, absl::Status /*why*/) override {
    asking_.erase(std::string(connection.address()));
  }

  const KnownCluster& cluster_;
  const std::function<void(const LogRecord&)> log_;
  ClusterId led_;  // the client's last cluster that had a leader
  std::map<std::string, std::unique_ptr<MemberConnection>> asking_;  // by endpoint
  std::map<std::string, ClusterId> warned_;                          // by endpoint
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_ENDPOINT_CHECK_H_
