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
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "member/access/audit_log.h"
#include "member/access/permissions.h"
#include "member/access/rule_file.h"
#include "member/access/wait_review.h"
#include "member/member_view.h"
#include "member/node.h"
#include "tenure/shared_callback.h"
#include "tenure/transport.h"

namespace tenure::member {

// Call Open() first, on any thread. Call all other methods only on the Loop's thread.
class Gate final : private ReadingPart, private PortSink {
 public:
  // `audit`: MemberOptions::audit.
  Gate(const MemberView* host, SharedCallback<void(absl::string_view)> audit)
      : ReadingPart(host), rules_(host), audit_(host, std::move(audit)), review_(host) {}

  // Reads the file MemberOptions::permissions, if any. kInvalidArgument describes an error in the
  // file.
  absl::Status Open() { return rules_.Open(); }
  // Call once a turn. Reloads a changed rule file, and writes the audit log's counts of omitted
  // lines if they are due. After a reload, returns the connections whose token is no longer in any
  // rule. The caller must close them.
  std::vector<ConnectionId> Refresh();
  // Call once a turn. Finds the waits and watches of this member's clients that the current rules
  // no longer allow. Cancels each with a CancelWait command, sent through a port of `node`.
  void EndDeniedWaits(Node& node);
  // due(): the latest time at which Refresh() must run again, to write the audit log's counts.
  // busy(): whether Refresh() is in the middle of parsing a changed rule file.
  Instant due() const { return audit_.due(); }
  bool busy() const { return rules_.parsing(); }
  // Writes the lines that the audit log still owes. Call it when the member stops.
  void Flush() { audit_.Flush(); }
  AuditLog& audit_log() { return audit_; }

  bool KnowsToken(absl::string_view digest) const {
    return permissions() != nullptr && permissions()->KnowsToken(digest);
  }
  std::size_t client_count() const { return clients_.size(); }
  void OnClientOpened(ConnectionId connection, ClientIdentity who);
  void OnClientClosed(ConnectionId connection) {
    clients_.erase(connection);
    audit_.OnClosed({Requester::Kind::kConnection, connection});
  }

  // The client's name for quotas. Empty if the client is not authenticated.
  std::string ClientBehind(ConnectionId connection) const;

  struct Verdict {
    Refusal refusal = Refusal::kNone;  // kNone: the request is allowed
    std::string message = {};
    Busy busy = Busy::kUnspecified;
  };
  Verdict Check(ConnectionId connection, const ClientRequest& request);
  // Like Check(), for a read that does not come through the transport.
  absl::Status CheckRead(const ClientIdentity& who, const Operation& read);
  // Writes a request of the member's own process to the audit log, if it needs the role `break` or
  // `operate`. Such requests are never checked against the rules.
  void AuditOwn(PortId port, const ClientRequest& request);
  // Writes a client's request that the member `by` has forwarded to the audit log, if it uses a
  // session without that session's key. `by` may have missed this, because it had not applied the
  // session's opening yet.
  void AuditForwarded(const MemberId& by, const ClientRequest& request);
  // Audits a connection that the transport refused.
  void OnRefused(absl::string_view address, const absl::Status& why);

  // A digest of the rules in force, by which members compare their rule files. 0: no rule file.
  std::uint64_t digest() const { return permissions() != nullptr ? permissions()->digest() : 0; }
  // The problems of the rule file, for the status. Empty if there are none.
  std::string Trouble() const { return rules_.Trouble(); }
  // False if there are neither permissions nor an audit log, so that Check() can be skipped.
  bool checks_requests() const { return permissions() != nullptr || audit_.enabled(); }

 private:
  const Permissions* permissions() const { return rules_.permissions(); }
  const ClientIdentity& IdentityOf(ConnectionId connection) const;
  Verdict Permit(const ClientIdentity& who, RequestKind kind, const Command& command);
  // Writes the operation to the audit log if it needs the role `break` or `operate`.
  void Audit(AuditLog::Source source, std::uint64_t id, const std::string& who,
             absl::string_view address, const Operation& operation);
  void AuditRefusal(absl::string_view event, const ClientIdentity& who, const std::string& what,
                    absl::string_view why);
  // Writes the command to the audit log if it names an existing session but lacks that session's
  // key.
  void AuditForeignSession(const ClientIdentity& who, RequestKind kind, const Command& command);
  // Ignores the answers to the CancelWait commands of EndDeniedWaits(). If one failed, the next
  // scan of `review_` finds the wait again.
  void OnMessage(ServerMessage /*message*/) override {}

  RuleFile rules_;
  AuditLog audit_;
  WaitReview review_;
  absl::flat_hash_map<ConnectionId, ClientIdentity> clients_;
  const ClientIdentity anonymous_;  // the identity of an unauthenticated connection
  // The port on which EndDeniedWaits() sends its CancelWait commands. 0: not opened yet.
  PortId port_ = 0;
  std::uint64_t last_request_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_GATE_H_
