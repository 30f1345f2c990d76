#include "backends/remote/known_cluster.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/require.h"

namespace tenure::backends {
namespace {

// An endpoint that may be a load balancer must report a new cluster id for this long before the
// client accepts that id. One server behind it may belong to a foreign cluster, but within this
// time some attempt reaches another server.
constexpr absl::Duration kIndirectConfirmTime = absl::Seconds(5);
// Behind a possible load balancer, the client reports a refusal (such as of its certificate) only
// after this many in a row. Fewer could all come from one misconfigured server.
constexpr int kIndirectRefusals = 6;
// Longer than an election.
constexpr absl::Duration kLeaderlessTime = absl::Seconds(2);
// Much longer than the pause before a refused request is sent again.
constexpr absl::Duration kShortHandedTime = absl::Seconds(2);

bool IsMajority(std::ptrdiff_t count, std::size_t of) {
  return 2 * static_cast<std::size_t>(count) > of;
}

std::set<std::string> NamesOf(const std::vector<raft::Server>& members) {
  std::set<std::string> names;
  for (const raft::Server& member : members) names.insert(member.id.name);
  return names;
}

}  // namespace

KnownCluster::KnownCluster(std::vector<std::string> endpoints, ClusterId pinned)
    : endpoints_(std::move(endpoints)), pinned_(pinned), id_(pinned), addresses_(endpoints_) {
  Require(!endpoints_.empty(), "a client has an endpoint");
}

bool KnownCluster::IsEndpoint(const std::string& address) const {
  return std::ranges::contains(endpoints_, address);
}

bool KnownCluster::IsMemberAddress(const std::string& address) const {
  return std::ranges::any_of(members_,
                             [&](const raft::Server& member) { return member.address == address; });
}

bool KnownCluster::IsIndirect(const std::string& address) const {
  return !members_.empty() && !IsMemberAddress(address) && IsEndpoint(address);
}

std::vector<std::string> KnownCluster::Addresses(bool indirect) const {
  std::vector<std::string> chosen = addresses_;
  std::erase_if(chosen, [&](const std::string& each) { return IsIndirect(each) != indirect; });
  return chosen;
}

std::vector<std::string> KnownCluster::EvidenceAddresses() const {
  return direct() ? Addresses(/*indirect=*/false) : endpoints_;
}

bool KnownCluster::AllTried(const std::vector<std::string>& addresses) const {
  return std::ranges::all_of(addresses,
                             [this](const std::string& each) { return answers_.contains(each); });
}

KnownCluster::Answer* KnownCluster::AnswerAt(const std::string& address) {
  const bool known = std::ranges::contains(addresses_, address);
  return known ? &answers_[address] : nullptr;
}

// ---- Identity

void KnownCluster::BeginWith(const ClusterView& stored) {
  if (!pinned_.empty() || stored.members.empty() || stored.restored_and_waiting) return;
  if (stored.cluster == id_ && choice_ == Choice::kSettled) return;
  choice_ = Choice::kStored;
  has_seen_leader_ &= stored.cluster == id_;
  if (!has_seen_leader_) Learn(stored, /*is_short_handed=*/false);
}

void KnownCluster::NoteShortHanded(const std::string& address, Instant now) {
  short_handed_until_ = now + kShortHandedTime;
  if (Answer* const answer = AnswerAt(address)) *answer = {.own = true};
}

absl::Status KnownCluster::Admit(const std::string& address, const ClusterView& view, Instant now) {
  // The earlier cluster may still serve. Only a client without a cluster talks to such a member, so
  // that an operator can remove members there.
  if (view.restored_and_waiting && !Continues(view)) {
    if (Answer* const answer = AnswerAt(address)) *answer = {};
    if (!identified()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat(address, ": member ", view.member,
                     " is of a restored cluster that does not serve yet; its status says why"));
  }
  // Also accepts a member that has no cluster yet. That is harmless: it refuses all commands and
  // gives the reason.
  if (view.cluster.empty() || !identified() || Continues(view)) {
    if (Answer* const answer = AnswerAt(address)) *answer = {.own = !view.cluster.empty()};
    Learn(view, IsShortHanded(now));
    refusals_ = 0;
    reaches_members_ |= !view.cluster.empty() && IsMemberAddress(address);
    return absl::OkStatus();
  }
  const std::string foreign =
      absl::StrCat("member ", view.member, " is of cluster ", view.cluster.ToString(), ", not of ",
                   (pinned_.empty() ? id_ : pinned_).ToString());
  if (!pinned_.empty()) {
    absl::Status refusal = absl::PermissionDeniedError(absl::StrCat(
        address, ": ", foreign, "; correct the endpoints or cluster_id (--cluster-id)"));
    NoteFailure(address, refusal);
    return refusal;
  }
  Answer* const answer = AnswerAt(address);
  if (answer != nullptr && answer->foreign != view.cluster) *answer = {view.cluster, now};
  if (answer != nullptr) answer->member = view.member;
  const bool chooses_again = MayChooseAgain(now) && IsEndpoint(address) &&
                             IsBetterChoice(view, now.Reached(answer->since + kLeaderlessTime));
  if (!chooses_again && !IsRestartedCluster(view, now)) {
    return absl::UnavailableError(
        absl::StrCat(address, ": ", foreign,
                     ", which this client uses; if that cluster is gone, restart this client"));
  }
  Learn(view, /*is_short_handed=*/false);
  return absl::OkStatus();
}

bool KnownCluster::MayChooseAgain(Instant now) const {
  return choice_ != Choice::kSettled && (!has_seen_leader_ || IsShortHanded(now));
}

// The first cluster that answered may be an old member that was left running. But it may also be in
// an election, and the one in `view` may be a stranger at a single endpoint.
bool KnownCluster::IsBetterChoice(const ClusterView& view, bool waited) const {
  if (view.leader.empty()) return false;
  // A short-handed leader usually serves again, so the client leaves it only for a cluster that has
  // taken over one of its members, with both name and address.
  const auto was_member = [this](const raft::Server& each) {
    return std::ranges::any_of(members_, [&](const raft::Server& earlier) {
      return earlier.id.name == each.id.name && earlier.address == each.address;
    });
  };
  if (has_seen_leader_ && std::ranges::none_of(view.members, was_member)) return false;
  if (choice_ == Choice::kStored) {
    std::set<std::string> answering;
    for (const auto& [address, answer] : answers_) {
      if (answer.foreign == view.cluster && IsEndpoint(address)) answering.insert(answer.member);
    }
    return IsMajority(std::ssize(answering), endpoints_.size());
  }
  const auto is_endpoint = [this](const raft::Server& each) { return IsEndpoint(each.address); };
  const auto more_endpoints = std::ranges::count_if(view.members, is_endpoint) -
                              std::ranges::count_if(members_, is_endpoint);
  const bool succeeds = std::ranges::any_of(
      view.members, [this](const raft::Server& each) { return IsMemberAddress(each.address); });
  return more_endpoints > 0 || (waited && (more_endpoints == 0 || succeeds));
}

bool KnownCluster::Continues(const ClusterView& view) const {
  const auto is_own = [this](const ClusterId& id) {
    return id == id_ || (!pinned_.empty() && id == pinned_);
  };
  return is_own(view.cluster) ||
         std::ranges::any_of(view.ancestors, [&](const raft::Ancestor& ancestor) {
           return is_own(ancestor.cluster);
         });
}

// True if the foreign cluster in `view` seems to be the client's own, started again after it lost
// all data. Its id is new then. So the evidence is that it has most of the earlier members' names,
// and answers at their addresses.
bool KnownCluster::IsRestartedCluster(const ClusterView& view, Instant now) const {
  const std::set<std::string> names = NamesOf(members_);
  const std::set<std::string> new_names = NamesOf(view.members);
  const auto kept = std::ranges::count_if(
      names, [&](const std::string& name) { return new_names.contains(name); });
  if (!IsMajority(kept, names.size())) return false;
  // The client's cluster may still answer at an address that was not tried yet.
  if (!AllTried(Addresses(/*indirect=*/false))) return false;
  // The names of the new cluster's members that have answered at `addresses` for at least
  // `lasting`.
  const auto answering = [&](const std::vector<std::string>& addresses, absl::Duration lasting) {
    std::multiset<std::string> found;
    for (const auto& [address, answer] : answers_) {
      if (answer.foreign == view.cluster && now.Reached(answer.since + lasting) &&
          std::ranges::contains(addresses, address)) {
        found.insert(answer.member);
      }
    }
    return found;
  };
  const std::vector<std::string> witnesses = EvidenceAddresses();
  if (direct() &&
      IsMajority(std::ssize(answering(witnesses, absl::ZeroDuration())), witnesses.size())) {
    return true;
  }
  // Otherwise more evidence is needed, because an endpoint may be a load balancer. The new cluster
  // must answer for kIndirectConfirmTime, and the old one must answer at no address.
  if (!AllTried(addresses_) ||
      std::ranges::any_of(answers_, [](const auto& each) { return each.second.own; })) {
    return false;
  }
  if (!direct() &&
      IsMajority(std::ssize(answering(witnesses, kIndirectConfirmTime)), witnesses.size())) {
    return true;
  }
  // The members may have restarted at other addresses, or many endpoints may be out of use.
  const std::multiset<std::string> moved =
      answering(direct() ? addresses_ : endpoints_, kIndirectConfirmTime);
  const auto answers = [&moved](const std::string& name) { return moved.contains(name); };
  return IsMajority(std::ranges::count_if(names, answers), names.size());
}

void KnownCluster::Learn(const ClusterView& view, bool is_short_handed) {
  if (view.cluster.empty() || view.members.empty()) return;
  has_seen_leader_ |= !view.leader.empty();
  const bool same_cluster = view.cluster == id_;
  if (!same_cluster) short_handed_until_.reset();
  if (!same_cluster || (!view.leader.empty() && !is_short_handed)) answers_.clear();
  // Ignores an older member list from a follower, which may lag. A leader's list counts even if it
  // is older, because the newer one may have been uncommitted and overwritten.
  if (same_cluster && !view.leads() && view.members_index < members_index_) return;
  id_ = view.cluster;
  members_ = view.members;
  members_index_ = view.members_index;
  addresses_ = endpoints_;
  for (const raft::Server& member : members_) {
    if (!std::ranges::contains(addresses_, member.address)) {
      addresses_.push_back(member.address);
    }
  }
}

// ---- Refusals

void KnownCluster::NoteFailure(const std::string& address, const absl::Status& why) {
  const bool refused = absl::IsPermissionDenied(why) || absl::IsUnimplemented(why);
  const std::vector<std::string> witnesses = EvidenceAddresses();
  if (refused && std::ranges::contains(witnesses, address)) ++refusals_;
  if (Answer* const answer = AnswerAt(address)) {
    *answer = {.refusal = refused ? why : absl::OkStatus()};
  }
}

absl::Status KnownCluster::AnyRefusal() const {
  for (const std::string& address : EvidenceAddresses()) {
    const auto found = answers_.find(address);
    if (found != answers_.end() && !found->second.refusal.ok()) return found->second.refusal;
  }
  return absl::OkStatus();
}

absl::Status KnownCluster::PopMajorityRefusal() {
  const std::vector<std::string> addresses = EvidenceAddresses();
  const auto refusals = std::ranges::count_if(addresses, [this](const auto& each) {
    const auto found = answers_.find(each);
    return found != answers_.end() && !found->second.refusal.ok();
  });
  // Reports a refusal only once every address was tried, because an untried one may be the only
  // correct one in the list.
  if (!AllTried(addresses) || !IsMajority(refusals, addresses.size())) return absl::OkStatus();
  if (!direct() && refusals_ < kIndirectRefusals) return absl::OkStatus();
  refusals_ = 0;
  absl::Status refusal = AnyRefusal();
  answers_.clear();
  return refusal;
}

// ---- The order of addresses

void KnownCluster::NoteConnected(const std::string& address) {
  served_indirectly_ = IsIndirect(address);
  other_kind_next_ = false;
}

std::string KnownCluster::NextAddress(absl::FunctionRef<bool(const std::string&)> wanted) {
  const bool first = served_indirectly_ != other_kind_next_;
  for (const bool indirect : {first, !first}) {
    const std::vector<std::string> addresses = Addresses(indirect);
    std::size_t& next = indirect ? next_indirect_ : next_direct_;
    for (std::size_t left = addresses.size(); left > 0; --left) {
      const std::string& address = addresses[next++ % addresses.size()];
      if (!wanted(address)) continue;
      other_kind_next_ = indirect == served_indirectly_;
      return address;
    }
  }
  return "";
}

}  // namespace tenure::backends
