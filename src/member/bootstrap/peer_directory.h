// The names with which a member exchanges handshakes: those of its static list, those of its
// cluster's configuration, and those that others have introduced.
#ifndef TENURE_MEMBER_BOOTSTRAP_PEER_DIRECTORY_H_
#define TENURE_MEMBER_BOOTSTRAP_PEER_DIRECTORY_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "member/bootstrap/bootstrap_context.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

class PeerDirectory {
 public:
  explicit PeerDirectory(const BootstrapContext* context) : context_(*context) {}

  // The committed configuration. After a start or a change of cluster it is the newest one, until
  // the next commit. Empty until the member has a log.
  const raft::Configuration& configuration() const { return *configuration_; }
  bool has_configuration() const { return !configuration_->voters.empty(); }
  void SetConfiguration(std::shared_ptr<const raft::Configuration> configuration);
  // Whether the configuration has `id`, with that exact incarnation, as a voter or learner.
  bool Named(const MemberId& id) const { return configuration_->Find(id) != nullptr; }
  // Whether it names this incarnation, and needs no update to the address in its static list.
  bool admits_self() const { return admits_self_; }
  // Whether this member's cluster was recovered from `cluster`, in one step or in several.
  bool CameFrom(const ClusterId& cluster) const;

  bool Listed(const std::string& name) const;
  // Whether handshakes under this name are handled.
  bool Known(const std::string& name) const;
  // `names` plus the listed and introduced members, without this member.
  std::set<std::string> OthersAnd(std::set<std::string> names) const;

  // The members that another member has named, and that the static list lacks or has at another
  // address. The next configuration replaces them.
  const std::vector<Peer>& introduced() const { return introduced_; }
  // False if `peer` was introduced before.
  bool Introduce(const Peer& peer);
  // Makes a name known without an address, as when an operator adds it.
  void Welcome(const std::string& name) { welcome_.insert(name); }
  // Undoes that for all other names.
  void WelcomeOnly(const std::set<std::string>& names) {
    std::erase_if(welcome_, [&names](const std::string& each) { return !names.contains(each); });
  }

 private:
  const BootstrapContext& context_;
  std::shared_ptr<const raft::Configuration> configuration_ =
      std::make_shared<const raft::Configuration>();
  bool admits_self_ = false;
  std::vector<Peer> introduced_;
  std::set<std::string> welcome_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_PEER_DIRECTORY_H_
