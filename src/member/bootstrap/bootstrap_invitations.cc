// How a cluster invites and summons its missing members, finds out which incarnations are lost
// (rules 7 and 8 of member/bootstrap/bootstrap.h), and how a member handles being rejected.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "member/bootstrap/bootstrap.h"
#include "member/bootstrap/cluster_list.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

constexpr std::ptrdiff_t kIntroducedKept = 64;

}  // namespace

Bootstrap::Output Bootstrap::Invite(Instant now, const MemberId& id) {
  now_ = now;
  if (state_ == State::kIn) {
    std::erase_if(invited_, [&id](const MemberId& earlier) { return earlier.name == id.name; });
    invited_.insert(id);
    Send(id, BootstrapPropose{cluster_, raft::Entry(), /*invitation=*/true});
  }
  return Finish();
}

Bootstrap::Output Bootstrap::Summon(Instant now, const Peer& who) {
  now_ = now;
  if (state_ == State::kIn && configuration_ != nullptr) Summon(who);
  return Finish();
}

// A summons is an invitation that carries the cluster's configuration instead of a log entry.
void Bootstrap::Summon(const Peer& who) {
  // The copied configuration gets the receiver as an extra learner with incarnation 0, because the
  // receiver may not be a member yet.
  auto all = std::make_shared<raft::Configuration>(*configuration_);
  // Puts in the address from each member's last Hello. Otherwise two members that have both moved
  // could not find each other.
  for (auto* servers : {&all->voters, &all->voters_outgoing, &all->learners}) {
    for (raft::Server& server : *servers) {
      const auto known = known_.find(server.id.name);
      if (known != known_.end() && MayMove(server.address, known->second.address))
        server.address = known->second.address;
    }
  }
  // A restored cluster that does not serve yet claims no member that has not joined. Otherwise
  // the members of a working cluster would stop, as if they had the wrong data.
  if (restored_and_waiting_) {
    for (raft::Server& learner : all->learners) {
      if (learner.id.incarnation == kNotJoined) learner.id.incarnation = 0;
    }
  }
  const MemberId any_incarnation{who.name, 0};
  all->learners.push_back({any_incarnation, who.address});
  raft::Entry others;
  others.kind = raft::EntryKind::kConfiguration;
  others.configuration = std::move(all);
  Send({who.name, 0},
       BootstrapPropose{cluster_, std::move(others), /*invitation=*/true, log_end_.led});
}

bool Bootstrap::HandleSummons(const ClusterId& cluster, const MemberId& from,
                              const Handshake& body) {
  const auto* summons = std::get_if<BootstrapPropose>(&body);
  if (summons == nullptr || summons->first.index != 0 || summons->first.configuration == nullptr)
    return false;
  const bool has_no_configuration =
      state_ == State::kIn && (configuration_ == nullptr || configuration_->voters.empty());
  const bool another = state_ == State::kIn && cluster != cluster_;
  if (cluster != summons->proposal || cluster.empty() || state_ == State::kEntering) return true;
  // Another cluster may have a member with this member's name. So the summons counts as `addressed`
  // to this member, below, only if the address matches too.
  const raft::Configuration& others = *summons->first.configuration;
  if (state_ == State::kIn && !another && !has_no_configuration) {
    for (const auto* servers : {&others.voters, &others.learners}) {
      for (const raft::Server& server : *servers) {
        if (server.id.name != options_.self.name)
          out_.hints.push_back({server.id.name, server.address});
        // The sender was added while this member was down. A recovery must ask it too.
        if (server.id == from && !log_end_.led && !Known(from.name))
          Introduce({from.name, server.address});
      }
    }
    return true;
  }
  std::vector<Peer> introduced;  // members that this member did not know at that address
  bool addressed = false;
  bool counted = false;  // this member is in that cluster, not just about to be added
  bool led = false;      // the sender is in the static list and knows a leader
  for (const auto* servers : {&others.voters, &others.voters_outgoing, &others.learners}) {
    for (const raft::Server& server : *servers) {
      const Peer peer = {server.id.name, server.address};
      const auto has = [&peer](const std::vector<Peer>& peers) {
        return std::find(peers.begin(), peers.end(), peer) != peers.end();
      };
      const bool listed = has(options_.members);
      led |= summons->led && listed && server.id == from;
      if (peer.name == options_.self.name) {
        addressed |= listed;
        counted |= listed && server.id.incarnation != 0;
      } else if (!listed && !has(introduced_) && !has(introduced)) {
        introduced.push_back(peer);
      }
    }
  }
  if (!addressed || others.Find(from) == nullptr) return true;
  if (another) {
    const bool successor =
        std::any_of(others.line.begin(), others.line.end(),
                    [this](const auto& each) { return each.cluster == cluster_; });
    // Follows the summoning cluster if it was recovered from this member's cluster. A member that
    // has entered a cluster but received no configuration yet follows any summoning cluster,
    // because it has no data to lose.
    if (successor || has_no_configuration) {
      out_.successor = Output::OtherCluster{cluster, from, summons->first.configuration};
    } else if (led) {
      // One such learner is the receiver. Only a restored cluster that waits lists more.
      const auto unclaimed =
          std::count_if(others.learners.begin(), others.learners.end(),
                        [](const raft::Server& learner) { return learner.id.incarnation == 0; });
      out_.foreign_cluster =
          Output::OtherCluster{cluster, from, summons->first.configuration, counted, unclaimed > 1};
    }
    return true;
  }
  if (!Listed(from.name) && !options_.assert_new) {
    summoned_ = {cluster, from, now_, std::nullopt};
    proposing_.reset();
    if (accepted_.has_value() && !accepted_->invitation) accepted_.reset();
  }
  for (const Peer& peer : introduced) Introduce(peer);
  if (!introduced.empty()) hello_at_ = Instant::Earlier(hello_at_, After(0, 1));
  return true;
}

Bootstrap::Output Bootstrap::Introduce(Instant now, const Peer& peer) {
  now_ = now;
  if (std::ranges::find(introduced_, peer) == introduced_.end()) Introduce(peer);
  return Finish();
}

void Bootstrap::Introduce(const Peer& peer) {
  introduced_.push_back(peer);
  if (introduced_.size() > kIntroducedKept) introduced_.erase(introduced_.begin());
  out_.introduced = true;
}

void Bootstrap::NoteSummoner(const MemberId& from) {
  if (!summoned_.has_value() || summoned_->from.name != from.name) return;
  if (!summoned_->hello_since.has_value()) {
    summoned_->hello_since = now_;
  } else if (!IsRecent(*summoned_->hello_since, now_)) {
    summoned_.reset();
  }
}

void Bootstrap::On(const MemberId& from, const ClusterId& cluster, const LostQuery& query) {
  // The sender knows of `query.who`, so that incarnation started before the query was sent. This
  // incarnation is still alive after that. So it is the younger one, and may report the other as
  // lost.
  if (query.who.name != options_.self.name || query.who.incarnation == 0 ||
      query.who == options_.self || cluster.empty()) {
    return;
  }
  // If this member was started on the data of an unrelated cluster, it does not answer. The data of
  // the asking cluster may still exist elsewhere, so the earlier incarnation may not be lost.
  if (resumed_ && cluster != cluster_ && !CameFrom(cluster)) return;
  out_.messages.push_back({cluster, from, Lost{query.who}});
}

void Bootstrap::On(const MemberId& from, const ClusterId& cluster, const Lost& lost) {
  if (state_ != State::kIn || cluster != cluster_) return;
  if (lost.who.name == from.name && lost.who != from) out_.lost.push_back(lost.who);
}

void Bootstrap::On(const MemberId& from, const ClusterId& cluster, const NotAMember& notice) {
  if (state_ == State::kEntering || (state_ == State::kIn && cluster != cluster_)) return;
  if (state_ == State::kIn && notice.removed && !questions_.contains(notice.number)) {
    out_.unconfirmed_removal = from.name;
    return;
  }
  if (state_ == State::kIn && (notice.lost || notice.removed)) {
    out_.stop_reason = notice.reason;
    out_.removed = !notice.lost;
    return;
  }
  std::string& reason = not_a_member_[from.name];
  const bool repeats = std::exchange(last_not_a_member_, notice.reason) == notice.reason;
  if (reason == notice.reason) return;
  reason = notice.reason;
  // If a member stays outside, the event no_cluster repeats this as a warning.
  Log(state_ == State::kFree || repeats ? LogLevel::kInfo : LogLevel::kWarning,
      absl::StrCat(from.name, " says: ", notice.reason),
      {{"event", "not_counted"}, {"peer", from.name}});
}

}  // namespace tenure::member
