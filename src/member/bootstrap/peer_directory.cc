#include "member/bootstrap/peer_directory.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/cluster_list.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

constexpr std::size_t kIntroducedKept = 64;

}  // namespace

void PeerDirectory::SetConfiguration(std::shared_ptr<const raft::Configuration> configuration) {
  configuration_ = std::move(configuration);
  if (has_configuration()) introduced_.clear();
  const raft::Server* const own = configuration_->Find(context_.self());
  admits_self_ = own != nullptr && !MayMove(own->address, context_.address());
}

bool PeerDirectory::CameFrom(const ClusterId& cluster) const {
  return std::ranges::contains(configuration_->line, cluster, &raft::Ancestor::cluster);
}

bool PeerDirectory::Listed(const std::string& name) const {
  return std::ranges::contains(context_.options().members, name, &Peer::name);
}

bool PeerDirectory::Known(const std::string& name) const {
  for (const auto* servers :
       {&configuration_->voters, &configuration_->voters_outgoing, &configuration_->learners}) {
    if (FindName(*servers, name) != nullptr) return true;
  }
  return Listed(name) || welcome_.contains(name) ||
         std::ranges::contains(introduced_, name, &Peer::name);
}

std::set<std::string> PeerDirectory::OthersAnd(std::set<std::string> names) const {
  for (const auto* peers : {&context_.options().members, &introduced_}) {
    for (const Peer& peer : *peers) names.insert(peer.name);
  }
  names.erase(context_.self().name);
  return names;
}

bool PeerDirectory::Introduce(const Peer& peer) {
  if (std::ranges::contains(introduced_, peer)) return false;
  introduced_.push_back(peer);
  if (introduced_.size() > kIntroducedKept) introduced_.erase(introduced_.begin());
  context_.host().OnIntroduced();
  return true;
}

}  // namespace tenure::member
