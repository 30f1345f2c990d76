// What a client knows of its cluster: its identity, its members' addresses, and what each address
// answered last. KnownCluster decides which address to try next, and whether a member belongs to
// the cluster. It reads no clock and opens no connection.
#ifndef TENURE_BACKENDS_REMOTE_KNOWN_CLUSTER_H_
#define TENURE_BACKENDS_REMOTE_KNOWN_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::backends {

// Not thread-safe.
class KnownCluster {
 public:
  // `endpoints`: the user's list, not empty. `pinned`: the only cluster to accept, besides those
  // that are recovered from it. If it is empty, the client takes the first cluster that answers. It
  // may choose again until that one has had a leader that can serve.
  KnownCluster(std::vector<std::string> endpoints, ClusterId pinned);

  // True if the cluster's id is known: the user pinned it, or a member has reported it.
  bool identified() const { return !id_.empty(); }
  const ClusterId& id() const { return id_; }
  // The cluster has served the client, which may have a session there, and keeps to it.
  void Settle() {
    choice_ = Choice::kSettled;
    short_handed_until_.reset();
  }
  // The leader has refused a request through `address`, because it has only half of the voters. It
  // may never serve again, because the other half may have joined a successor. So it counts as no
  // leader for as long as such refusals keep coming.
  void NoteShortHanded(const std::string& address, Instant now);
  bool IsShortHanded(Instant now) const {
    return short_handed_until_.has_value() && !now.Reached(*short_handed_until_);
  }
  // See Backend::SuggestCluster.
  void BeginWith(const ClusterView& stored);
  const std::vector<std::string>& endpoints() const { return endpoints_; }
  bool IsEndpoint(const std::string& address) const;
  bool IsMemberAddress(const std::string& address) const;
  // True for an endpoint that no member has as its own address: a load balancer, or another name.
  bool IsIndirect(const std::string& address) const;

  // Checks that the member at `address` belongs to the client's cluster, and updates the member
  // list from its view. A member of another cluster gives kPermissionDenied if an id is pinned.
  // Otherwise it gives kUnavailable, unless that cluster seems to be the client's own, restarted
  // with a new id.
  absl::Status Admit(const std::string& address, const ClusterView& view, Instant now);
  // A connection to `address` ended before a member answered.
  void NoteFailure(const std::string& address, const absl::Status& why);
  // The client now uses the member at `address`.
  void NoteConnected(const std::string& address);

  // The error with which some address refused this client, for example because of its certificate.
  // OK if none did.
  absl::Status AnyRefusal() const;
  // If all addresses were tried and a majority refused this client, returns one such error and
  // forgets all answers. Otherwise OK.
  absl::Status PopMajorityRefusal();

  // The next address to try among those that `wanted` accepts. Empty if there is none. Alternates
  // between members' own addresses and other endpoints (IsIndirect), starting with the kind that
  // worked last.
  std::string NextAddress(absl::FunctionRef<bool(const std::string&)> wanted);

 private:
  // Why the client has taken `id_`.
  enum class Choice : std::uint8_t { kFirstAnswer, kStored, kSettled };
  // The latest result of connecting to one address. All results are cleared when a member of the
  // client's cluster names a leader that is not short-handed.
  struct Answer {
    // The id of another cluster than the client's that answers at this address; else empty.
    ClusterId foreign = {};
    Instant since = {};  // when `foreign` first answered there
    absl::Status refusal = {};
    std::string member = {};  // the name of the member of `foreign` that answered
    bool own = false;         // a member of the client's cluster answered there
  };

  bool IsBetterChoice(const ClusterView& view, bool waited) const;
  bool MayChooseAgain(Instant now) const;
  bool Continues(const ClusterView& view) const;
  bool IsRestartedCluster(const ClusterView& view, Instant now) const;
  void Learn(const ClusterView& view, bool is_short_handed);
  // Null for an address that is not one of `addresses_`.
  Answer* AnswerAt(const std::string& address);
  // The known addresses for which IsIndirect() equals `indirect`.
  std::vector<std::string> Addresses(bool indirect) const;
  bool direct() const { return reaches_members_ && !served_indirectly_; }
  // The addresses whose answers decide whether the cluster was replaced or refuses this client: the
  // members' own addresses if the client uses those, else the user's endpoints.
  std::vector<std::string> EvidenceAddresses() const;
  bool AllTried(const std::vector<std::string>& addresses) const;

  const std::vector<std::string> endpoints_;
  const ClusterId pinned_;
  ClusterId id_;
  Choice choice_ = Choice::kFirstAnswer;
  bool has_seen_leader_ = false;
  std::optional<Instant> short_handed_until_;
  std::vector<raft::Server> members_;
  Index members_index_ = 0;
  std::vector<std::string> addresses_;  // the endpoints, then the other addresses of members
  std::map<std::string, Answer> answers_;

  int refusals_ = 0;  // refusals of this client since Admit() last accepted a member
  // True once a member has answered at its own address. Until then, such an address may lead to a
  // different machine from the client's network than from the members'.
  bool reaches_members_ = false;
  bool served_indirectly_ = false;
  bool other_kind_next_ = false;
  std::size_t next_direct_ = 0;
  std::size_t next_indirect_ = 0;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_KNOWN_CLUSTER_H_
