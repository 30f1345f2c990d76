// Checks clients' requests against the permission rules, and writes to the audit log. Each request
// is checked once, before it is forwarded to a leader or enters the log. Other members and this
// process itself are trusted.
#ifndef TENURE_MEMBER_ACCESS_GATE_H_
#define TENURE_MEMBER_ACCESS_GATE_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "member/access/audit_log.h"
#include "member/access/permissions.h"
#include "member/access/rule_file.h"
#include "member/access/wait_review.h"
#include "member/host.h"
#include "member/node.h"
#include "tenure/transport.h"

namespace tenure::member {

// On the Loop only, after Open().
class Gate final : private Part, private PortSink {
 public:
  // `audit`: MemberOptions::audit.
  Gate(Host* host, absl::AnyInvocable<void(absl::string_view)> audit)
      : Part(host), rules_(host), audit_(host, std::move(audit)), review_(host) {}

  // Reads the file MemberOptions::permissions, if any. kInvalidArgument describes an error in the
  // file.
  absl::Status Open() { return rules_.Open(); }
  // Call once a turn. Reloads a changed rule file, and writes the audit log's counts that are due.
  // Returns the clients whose token is no longer in any rule.
  std::vector<ConnectionId> Refresh();
  // Call once a turn. Asks the leader, through a port of `node`, to end the waits that the rules no
  // longer allow.
  void EndDeniedWaits(Node& node);
  // due(): the latest time for the next Refresh(). busy(): whether Refresh() has more work now.
  Instant due() const { return audit_.due(); }
  bool busy() const { return rules_.parsing(); }
  // Writes the audit log's counts of omitted lines. Call it when the member stops.
  void Flush() { audit_.WriteCounts(); }

  bool KnowsToken(absl::string_view digest) const {
    return permissions() != nullptr && permissions()->KnowsToken(digest);
  }
  void OnClientOpened(ConnectionId connection, ClientIdentity who);
  void OnClientClosed(ConnectionId connection) { clients_.erase(connection); }

  // The client's name for quotas. Empty if the client is not authenticated.
  std::string ClientBehind(ConnectionId connection) const;

  struct Verdict {
    Refusal refusal = Refusal::kNone;  // kNone: the request is allowed
    std::string message = {};
  };
  Verdict Check(ConnectionId connection, const ClientRequest& request);
  // Audits a request of this process, which needs no permission.
  void AuditOwn(const ClientRequest& request);
  // Audits a client's request that the member `by` has forwarded, if the request uses another
  // client's session. The forwarding member may not have known the session yet.
  void AuditForwarded(const MemberId& by, const ClientRequest& request);
  // Audits a connection that the transport refused.
  void OnRefused(absl::string_view address, const absl::Status& why);

  // The digest of the permissions. 0: there are none.
  std::uint64_t digest() const { return permissions() != nullptr ? permissions()->digest() : 0; }
  // The problems of the rule file, for the status. Empty if there are none.
  std::string Trouble() const { return rules_.Trouble(); }
  // False if there are neither permissions nor an audit log, so that Check() can be skipped.
  bool checks_requests() const { return permissions() != nullptr || audit_.enabled(); }

 private:
  const Permissions* permissions() const { return rules_.permissions(); }
  const ClientIdentity& IdentityOf(ConnectionId connection) const;
  Verdict Permit(const ClientIdentity& who, RequestKind kind, const Command& command);
  // Audits the operation if it needs the role `break` or `operate`.
  void Audit(const std::string& who, absl::string_view address, const Operation& operation);
  void AuditRefusal(absl::string_view event, const ClientIdentity& who, const std::string& what,
                    absl::string_view why);
  // Audits the command if its session is another client's.
  void AuditForeignSession(const ClientIdentity& who, RequestKind kind, const Command& command);
  // Ignores the answers to EndDeniedWaits(). The next round of the review repeats a failed command.
  void OnMessage(ServerMessage /*message*/) override {}

  RuleFile rules_;
  AuditLog audit_;
  WaitReview review_;
  absl::flat_hash_map<ConnectionId, ClientIdentity> clients_;
  const ClientIdentity anonymous_;  // the identity of an unauthenticated connection
  PortId port_ = 0;                 // for EndDeniedWaits(); 0: not opened yet
  std::uint64_t last_request_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_GATE_H_
