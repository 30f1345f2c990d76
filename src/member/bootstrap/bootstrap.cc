#include "member/bootstrap/bootstrap.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "member/bootstrap/cluster_list.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {
namespace {

// Limits of the retries. A step is BootstrapOptions::step.
// This many first Hellos are sent 1 to 2 steps apart, and later ones 5 to 10 steps apart.
constexpr int kQuickHellos = 20;
// A proposal that lacks acceptances after this many sends is abandoned, and a new one follows.
constexpr int kProposalSendings = 6;
// For how many steps a member without --new waits for an existing cluster to summon it, before it
// proposes a new cluster. In this time the existing cluster must notice that the member is missing,
// and reach it.
constexpr int kListenSteps = 30;
constexpr std::size_t kOwnKept = 64;
constexpr std::size_t kKnownMax = 256;  // beyond this, a sender cannot make itself known

std::string AddressIn(const std::vector<Peer>& members, const std::string& name) {
  for (const Peer& peer : members) {
    if (peer.name == name) return peer.address;
  }
  return "";
}

}  // namespace

Bootstrap::Bootstrap(BootstrapOptions options, Instant now)
    : options_(std::move(options)),
      address_(AddressIn(options_.members, options_.self.name)),
      step_ns_(absl::ToInt64Nanoseconds(options_.step)),
      prng_(options_.seed),
      hello_at_(now),
      started_(now),
      now_(now) {}

void Bootstrap::Resume(ClusterId cluster, std::optional<raft::Entry> first) {
  state_ = State::kIn;
  resumed_ = true;
  cluster_ = cluster;
  first_ = std::move(first);
}

ClusterId Bootstrap::StartRecoveredCluster() {
  Follow(NewClusterId());
  return cluster_;
}

void Bootstrap::Follow(ClusterId cluster) {
  cluster_ = cluster;
  first_.reset();  // entry 1 belongs to the old cluster; no invitation needs it now
  invited_.clear();
}

void Bootstrap::SetConfiguration(std::shared_ptr<const raft::Configuration> configuration) {
  configuration_ = std::move(configuration);
  if (!configuration_->voters.empty()) introduced_.clear();
}

Bootstrap::Output Bootstrap::Timer(Instant now) {
  now_ = now;
  if (state_ == State::kIn && !IsAdmitted() && now_.Reached(hello_at_)) SayHello();
  if (state_ != State::kFree) return Finish();
  if (now_.Reached(hello_at_)) SayHello();
  if (proposing_.has_value() && now_.Reached(proposing_->resend_at)) {
    if (proposing_->sendings < kProposalSendings && EverybodyPresentAndFree()) {
      SendProposal();
    } else {  // the proposal is abandoned for good
      proposing_.reset();
      accepted_.reset();
      propose_at_ = After(5, 15);
    }
  }
  MaybePropose();
  return Finish();
}

Bootstrap::Output Bootstrap::Received(Instant now, ClusterId cluster, const MemberId& from,
                                      const Handshake& body) {
  now_ = now;
  if (HandleSummons(cluster, from, body)) return Finish();
  if (const auto* const notice = std::get_if<NotAMember>(&body);
      notice != nullptr && notice->removed && state_ == State::kFree) {
    // A listed sender prevents a new cluster anyway, for as long as it is in its own.
    if (Listed(from.name) || options_.assert_new) return Finish();
    removed_from_ = cluster;
    proposing_.reset();
    if (accepted_.has_value() && !accepted_->invitation) accepted_.reset();
    return Finish();
  }
  // This cluster may have forgotten a member of its ancestor, which must still hear of the
  // recovery.
  if (const auto* const hello = std::get_if<Hello>(&body); hello != nullptr && hello->in &&
                                                           CameFrom(cluster) && !Known(from.name) &&
                                                           known_.size() < kKnownMax)
    Introduce({from.name, hello->address});
  const bool listed = Known(from.name);
  // Messages under an unknown name or this member's own, or without an incarnation, are ignored.
  if (listed && from.name != options_.self.name && from.incarnation != 0) {
    std::visit([&](const auto& message) { On(from, cluster, message); }, body);
  }
  return Finish();
}

void Bootstrap::SayHello() {
  ++hellos_;
  hello_at_ = hellos_ < kQuickHellos ? After(1, 2) : After(5, 10);
  std::set<std::string> voters;
  if (configuration_ != nullptr) {
    for (const raft::Server& server : configuration_->voters) voters.insert(server.id.name);
  }
  for (const std::string& name : OthersAnd(std::move(voters)))
    SendHello({name, 0}, /*answer_wanted=*/true);
}

std::set<std::string> Bootstrap::OthersAnd(std::set<std::string> names) const {
  for (const auto* peers : {&options_.members, &introduced_}) {
    for (const Peer& peer : *peers) names.insert(peer.name);
  }
  names.erase(options_.self.name);
  return names;
}

bool Bootstrap::Listed(const std::string& name) const {
  return std::any_of(options_.members.begin(), options_.members.end(),
                     [&](const Peer& peer) { return peer.name == name; });
}

bool Bootstrap::Known(const std::string& name) const {
  if (welcome_.contains(name)) return true;
  if (configuration_ != nullptr) {
    for (const auto* servers :
         {&configuration_->voters, &configuration_->voters_outgoing, &configuration_->learners}) {
      for (const raft::Server& server : *servers) {
        if (server.id.name == name) return true;
      }
    }
  }
  return Listed(name) || std::any_of(introduced_.begin(), introduced_.end(),
                                     [&](const Peer& peer) { return peer.name == name; });
}

Bootstrap::Output Bootstrap::Entered(Instant now) {
  now_ = now;
  state_ = State::kIn;
  hello_at_ = now;
  hellos_ = 0;
  if (configuration_ == nullptr && first_.has_value()) configuration_ = first_->configuration;
  if (configuration_ == nullptr) configuration_ = std::make_shared<const raft::Configuration>();
  for (const raft::Server& server : configuration_->voters) {
    const auto start = starts_.find(server.id.name);
    if (start != starts_.end()) Send(server.id, BootstrapStart{cluster_, start->second});
  }
  starts_.clear();
  Log(LogLevel::kInfo, absl::StrCat("entered cluster ", cluster_.ToString()),
      {{"event", "cluster_entered"}, {"cluster", cluster_.ToString()}});
  return Finish();
}

// ---- Hello (rule 2)

void Bootstrap::On(const MemberId& from, const ClusterId& cluster, const Hello& hello) {
  Heard& known = known_[from.name];
  if (known.incarnation != from.incarnation) known = Heard{.incarnation = from.incarnation};
  known.heard = now_;
  known.in = hello.in;
  known.cluster = cluster;
  known.asserts_new = hello.asserts_new;
  known.has_log = hello.has_log;
  known.led = hello.led;
  known.abstains = hello.abstains;
  known.machine_version = std::max(hello.machine_version, std::uint32_t{1});
  known.permissions_digest = hello.permissions_digest;
  known.storage = hello.storage;
  known.floor_term = hello.floor_term;
  known.address = hello.address;
  known.same_list = hello.config_digest == options_.config_digest;
  if (hello.answer_wanted) {
    if (hello.recovers) Agree(from, hello);
    SendHello(from, /*answer_wanted=*/false, hello.number);
  } else if (const auto question = questions_.find(hello.number); question != questions_.end()) {
    HandleAnswer(known, question->second, hello);
  }
  if (Disagrees(known) && !std::exchange(known.warned, true)) {
    Log(LogLevel::kError,
        absl::StrCat(from.name,
                     " was started with another list of members than this one: give "
                     "every member the same --cluster (TENURE_CLUSTER). This one has ",
                     absl::StrJoin(options_.members, ",",
                                   [](std::string* list, const Peer& each) {
                                     absl::StrAppend(list, each.name, "=", each.address);
                                   })),
        {{"event", "lists_differ"}, {"peer", from.name}});
  }
  if (state_ == State::kFree) {
    NoteSummoner(from);
    out_.moved.push_back({from, hello.address});
    MaybePropose();
  } else if (state_ == State::kIn) {
    HelloWhileIn(from, known, hello);
  }
}

// Whether both members are free and have different static lists. Only members that form a cluster
// together need the same list.
bool Bootstrap::Disagrees(const Heard& heard) const {
  return state_ == State::kFree && !heard.in && !heard.same_list;
}

bool Bootstrap::CameFrom(const ClusterId& cluster) const {
  return configuration_ != nullptr &&
         std::any_of(configuration_->line.begin(), configuration_->line.end(),
                     [&](const raft::Ancestor& each) { return each.cluster == cluster; });
}

void Bootstrap::HelloWhileIn(const MemberId& from, Heard& known, const Hello& hello) {
  const bool here = known.cluster == cluster_;
  const bool can_follow = known.machine_version >= required_version_;
  const auto needed = [&] {
    return absl::StrCat("cluster ", cluster_.ToString(), " needs machine version ",
                        required_version_, ", and the program of this one has ",
                        known.machine_version, ": start the newer one");
  };
  const raft::Server* const named = configuration_->Find(from);
  if (named == nullptr || (known.in && here && MayMove(named->address, hello.address)))
    out_.moved.push_back({from, hello.address});
  if (known.in && here) {
    if (named != nullptr) return;
    if (can_follow) {
      out_.strangers.push_back({from, true, known.has_log, hello.number, hello.address});
    } else {
      Send(from, NotAMember{needed()});
    }
    return AskForLoss(from);
  }
  const raft::Server* earlier = FindName(configuration_->voters, from.name);
  // The sender's name may also be among the learners: a member that announced its stop was demoted
  // to one (membership/changes_leave.cc).
  if (earlier == nullptr) earlier = FindName(configuration_->learners, from.name);
  // Sends a summons, which carries all members' addresses, because the sender may not know the
  // leader's present address, nor the leader the sender's. A member of an ancestor gets one even
  // after its removal, or it could help that ancestor to a majority.
  if (known.in ? CameFrom(known.cluster) : earlier != nullptr) Summon({from.name, hello.address});
  if (known.in) {
    // The sender is in an ancestor of this cluster, and will switch over when it gets a summons.
    if (CameFrom(known.cluster)) return;
    if (!std::exchange(known.warned, true)) {
      Log(LogLevel::kWarning,
          absl::StrCat(from.ToString(), " belongs to another cluster, ", known.cluster.ToString()),
          {{"event", "peer_foreign"}, {"peer", from.name}, {"cluster", known.cluster.ToString()}});
    }
    Send(from, NotAMember{absl::StrCat("cluster ", cluster_.ToString(), " is not yours")});
    return;
  }
  if (Named(from)) {  // it missed its Start (rule 7)
    const bool first = first_.has_value() && first_->configuration->Find(from) != nullptr;
    Send(from, BootstrapPropose{cluster_, first ? *first_ : raft::Entry(), /*invitation=*/true});
    return;
  }
  if (can_follow) out_.strangers.push_back({from, false, false, 0, hello.address});
  AskForLoss(from);
  if (configuration_->voters.empty()) return;  // this member has no configuration yet
  if (can_follow && earlier != nullptr && earlier->id.incarnation == kNotJoined) return;
  std::string reason = absl::StrCat(from.name, " is not a member of cluster ", cluster_.ToString(),
                                    ": add it with `", AddCommand(from.name, hello.address), "`");
  if (earlier != nullptr && !why_recovery_is_needed_.empty()) {
    reason =
        absl::StrCat(from.name, " restarted without its memory, and ", why_recovery_is_needed_);
  } else if (earlier != nullptr) {
    reason = absl::StrCat(
        from.name, " restarted without its memory: cluster ", cluster_.ToString(),
        " counts its incarnation ", absl::Hex(earlier->id.incarnation, absl::kZeroPad16),
        " as lost; the new incarnation votes once it has caught up and replaced it. That "
        "takes a leader: if there is none, ask the other members for their status");
  }
  if (!can_follow) reason = needed();
  if (!std::exchange(known.warned, true)) {
    // A restart is routine. If it was a crash, the event peer_lost warns.
    Log(can_follow && earlier != nullptr ? LogLevel::kInfo : LogLevel::kWarning,
        absl::StrCat(from.ToString(), " is not counted: ", reason),
        {{"event", "peer_not_counted"}, {"peer", from.name}});
  }
  Send(from, NotAMember{std::move(reason)});
}

// Asks `from` whether other incarnations of its name are lost. Only `from` can tell (rule 8).
void Bootstrap::AskForLoss(const MemberId& from) {
  for (const auto* servers : {&configuration_->voters, &configuration_->voters_outgoing}) {
    for (const raft::Server& server : *servers) {
      if (server.id.name == from.name && server.id != from) Send(from, LostQuery{server.id});
    }
  }
}

// ---- Proposing (rules 2, 3 and 5)

std::string Bootstrap::WhyOnlyJoins() const {
  const std::string& name = options_.self.name;
  if (!removed_from_.empty()) {
    return absl::StrCat(name, " was removed from cluster ", removed_from_.ToString(),
                        ", and forms no other: stop it. To let it return, start it with a "
                        "--cluster list of that cluster's members, and run `",
                        AddCommand(name, address_),
                        "` there. For a separate cluster, start it with --new");
  }
  if (!options_.existing_cluster) return "";
  return absl::StrCat(name,
                      " has no data, and forms no new cluster (--existing-cluster): if no member "
                      "has a cluster, check their volumes, or restore a backup");
}

bool Bootstrap::EverybodyPresentAndFree() const {
  if (Summoned() || !WhyOnlyJoins().empty()) return false;
  for (const Peer& peer : options_.members) {
    if (peer.name == options_.self.name) continue;
    const auto it = known_.find(peer.name);
    if (it == known_.end() || it->second.in || !it->second.same_list || !Fresh(it->second, now_))
      return false;
  }
  return true;
}

void Bootstrap::MaybePropose() {
  if (state_ != State::kFree || proposing_.has_value() || !EverybodyPresentAndFree()) return;
  if (!propose_at_.has_value()) {
    const bool smallest = options_.self.name == options_.members.front().name;
    propose_at_ = smallest ? now_ : After(10, 30);
    if (!options_.assert_new && now_.LeaderElapsedNs(started_) < kListenSteps * step_ns_)
      propose_at_ = propose_at_->PlusNs(kListenSteps * step_ns_);
  }
  if (now_.Reached(*propose_at_)) Propose();
}

bool Bootstrap::AllAssertNew() const {
  return options_.assert_new && std::all_of(known_.begin(), known_.end(), [](const auto& each) {
           return each.second.asserts_new;
         });
}

void Bootstrap::Propose() {
  std::uint32_t version = options_.machine_version;
  for (const Peer& peer : options_.members) {
    if (peer.name != options_.self.name)
      version = std::min(version, known_[peer.name].machine_version);
  }
  absl::StatusOr<std::string> genesis = options_.make_genesis(AllAssertNew(), version);
  if (!genesis.ok()) {
    if (refused_ != genesis.status().message()) {
      refused_ = std::string(genesis.status().message());
      Log(LogLevel::kError, refused_, {{"event", "cluster_refused"}});
    }
    propose_at_ = After(10, 30);
    return;
  }
  refused_.clear();

  auto configuration = std::make_shared<raft::Configuration>();
  for (const Peer& peer : options_.members) {
    const bool self = peer.name == options_.self.name;
    configuration->voters.push_back(
        {self ? options_.self : MemberId{peer.name, known_[peer.name].incarnation}, peer.address});
    raft::Server& voter = configuration->voters.back();
    if (version >= kMediumVersion) voter.medium = MediumOf(voter.id);
  }
  Proposing proposing;
  proposing.proposal = NewClusterId();
  proposing.first.index = 1;
  proposing.first.term = 1;
  proposing.first.kind = raft::EntryKind::kConfiguration;
  proposing.first.payload = std::make_shared<const std::string>(*std::move(genesis));
  proposing.first.configuration = std::move(configuration);
  if (own_.size() == kOwnKept) own_.erase(own_.begin());
  own_.push_back(proposing.proposal);
  // The proposer accepts its own proposal, which voids what it accepted before.
  accepted_ = Accepted{proposing.proposal, proposing.first, ++last_number_, false};
  proposing.accepts[options_.self.name] = last_number_;
  proposing_ = std::move(proposing);
  SendProposal();
  MaybeComplete();
}

void Bootstrap::SendProposal() {
  ++proposing_->sendings;
  proposing_->resend_at = After(2, 4);
  for (const raft::Server& server : proposing_->first.configuration->voters) {
    if (proposing_->accepts.contains(server.id.name)) continue;
    Send(server.id, BootstrapPropose{proposing_->proposal, proposing_->first, false});
  }
}

void Bootstrap::On(const MemberId& from, const ClusterId&, const BootstrapAccept& accept) {
  if (state_ == State::kIn) {
    // This member sent an invitation. It lets in every incarnation that it has invited or that its
    // configuration names (rule 7).
    if (accept.proposal == cluster_ && (Named(from) || invited_.contains(from)))
      Send(from, BootstrapStart{cluster_, accept.number});
    return;
  }
  if (!proposing_.has_value() || accept.proposal != proposing_->proposal) return;
  for (const raft::Server& server : proposing_->first.configuration->voters) {
    if (server.id != from) continue;  // acceptances of earlier incarnations do not count
    std::uint64_t& number = proposing_->accepts[from.name];
    number = std::max(number, accept.number);
  }
  MaybeComplete();
}

void Bootstrap::MaybeComplete() {
  // Rule 5 requires that the proposer's latest acceptance is for its own proposal. That holds while
  // proposing_ is set, because accepting another proposal resets it.
  if (state_ != State::kFree || !proposing_.has_value()) return;
  if (proposing_->accepts.size() < options_.members.size()) return;
  starts_ = std::move(proposing_->accepts);
  starts_.erase(options_.self.name);
  Enter(proposing_->proposal, std::move(proposing_->first), /*invited=*/false);
}

// ---- Accepting (rules 4, 6 and 7)

std::string Bootstrap::CheckProposal(const BootstrapPropose& propose) {
  const raft::Entry& first = propose.first;
  if (propose.invitation && !propose.proposal.empty() && first.index == 0) return "";
  if (propose.proposal.empty() || first.index != 1 || first.term != 1 || first.stamp_ns != 0 ||
      first.kind != raft::EntryKind::kConfiguration || first.configuration == nullptr ||
      first.payload == nullptr || first.configuration->joint() ||
      !first.configuration->learners.empty()) {
    return "is malformed";
  }
  const std::vector<raft::Server>& voters = first.configuration->voters;
  bool same = voters.size() == options_.members.size();
  for (std::size_t i = 0; same && i < voters.size(); ++i) {
    same = voters[i].id.name == options_.members[i].name &&
           voters[i].address == options_.members[i].address && voters[i].id.incarnation != 0;
  }
  if (!same) return "lists other members than this one's --cluster";
  if (absl::Status status = options_.check_genesis(*first.payload); !status.ok()) {
    return absl::StrCat("cannot be followed: ", status.message());
  }
  return "";
}

void Bootstrap::On(const MemberId& from, const ClusterId& cluster,
                   const BootstrapPropose& propose) {
  if (state_ != State::kFree) return;  // a member that is in a cluster stays in it
  if (propose.invitation ? cluster != propose.proposal : Summoned()) return;
  if (std::find(own_.begin(), own_.end(), propose.proposal) != own_.end()) return;
  if (std::string why = WhyOnlyJoins(); !why.empty() && !propose.invitation)
    return Send(from, NotAMember{std::move(why)});
  if (std::string wrong = CheckProposal(propose); !wrong.empty()) {
    wrong = absl::StrCat(from.name, "'s proposal ", wrong);
    if (refused_ != wrong)
      Log(LogLevel::kWarning, wrong, {{"event", "proposal_refused"}, {"peer", from.name}});
    refused_ = std::move(wrong);
    return;
  }
  if (propose.first.index != 0 && propose.first.configuration->Find(options_.self) == nullptr) {
    return;  // the proposal names another incarnation of this member
  }
  proposing_.reset();
  accepted_ = Accepted{propose.proposal, propose.first, ++last_number_, propose.invitation};
  propose_at_ = After(10, 30);
  Send(from, BootstrapAccept{propose.proposal, accepted_->number});
}

void Bootstrap::On(const MemberId&, const ClusterId& cluster, const BootstrapStart& start) {
  if (state_ != State::kFree || !accepted_.has_value() || proposing_.has_value()) return;
  if (cluster != start.proposal || start.proposal != accepted_->proposal) return;
  // The Start echoes an older acceptance, which a newer one has voided (rule 6).
  if (start.number != accepted_->number) return;
  Enter(accepted_->proposal, std::move(accepted_->first), accepted_->invitation);
}

void Bootstrap::Enter(ClusterId cluster, raft::Entry first, bool invited) {
  state_ = State::kEntering;
  cluster_ = cluster;
  if (first.index != 0) first_ = first;
  configuration_ = first.configuration;
  out_.entering = Entering{cluster, std::move(first), invited};
  proposing_.reset();
  accepted_.reset();
  not_a_member_.clear();
}

// ---- Advice for operators

std::string Bootstrap::Trouble(Instant now,
                               absl::FunctionRef<bool(const std::string& name)> runs) const {
  std::vector<std::string> troubles;
  std::vector<std::string> missing;
  std::vector<std::string> ignoring;  // a member also ignores Hellos from unknown names
  for (const Peer& peer : options_.members) {
    if (peer.name == options_.self.name) continue;
    const auto it = known_.find(peer.name);
    const bool present = it != known_.end() && Fresh(it->second, now);
    if (state_ == State::kFree && !present)
      (runs(peer.name) ? ignoring : missing).push_back(peer.name);
    if (present && Disagrees(it->second)) {
      troubles.push_back(absl::StrCat(peer.name, " was started with another --cluster list than ",
                                      options_.self.name));
    }
  }
  if (state_ == State::kFree) {
    if (!refused_.empty()) troubles.push_back(refused_);
    if (std::string why = WhyOnlyJoins(); !why.empty()) troubles.push_back(std::move(why));
    if (summoned_.has_value()) {
      troubles.push_back(absl::StrCat(
          summoned_->from.name, " says that ", options_.self.name, " is a member of cluster ",
          summoned_->cluster.ToString(), ", which has to let it in",
          IsRecent(summoned_->at, now)
              ? ""
              : absl::StrCat(". It does not answer now: start ", summoned_->from.name,
                             ". If that cluster is gone for good, restart ", options_.self.name)));
    }
    if (!not_a_member_.empty()) {
      troubles.push_back(last_not_a_member_);
    } else if (!ignoring.empty()) {
      troubles.push_back(absl::StrCat(
          absl::StrJoin(ignoring, ", "), ignoring.size() == 1 ? " runs, but does" : " run, but do",
          " not answer ", options_.self.name, ", which is unknown there, or cannot be reached at ",
          address_, " yet. If it is a new member of a running cluster, run `",
          AddCommand(options_.self.name, address_), "`"));
    } else if (!missing.empty()) {
      // If no other member answers, this member may be a new one that an operator has yet to add.
      const bool nobody = missing.size() + 1 == options_.members.size();
      troubles.push_back(
          absl::StrCat("waiting for ", absl::StrJoin(missing, ", "), " to start",
                       nobody ? absl::StrCat(", or to let ", options_.self.name, " in") : ""));
    }
  }
  return absl::StrJoin(troubles, "; ");
}

bool Bootstrap::IsAdmitted() const {
  const raft::Server* self =
      configuration_ == nullptr ? nullptr : configuration_->Find(options_.self);
  return self != nullptr && !MayMove(self->address, address_);
}

bool Bootstrap::Named(const MemberId& id) const {
  return configuration_ != nullptr && configuration_->Find(id) != nullptr;
}

void Bootstrap::Send(MemberId to, Handshake body) {
  out_.messages.push_back(
      {state_ == State::kIn ? cluster_ : ClusterId{}, std::move(to), std::move(body)});
}

Instant Bootstrap::After(int least_steps, int most_steps) {
  const auto spread =
      static_cast<std::uint64_t>(step_ns_) * static_cast<std::uint64_t>(most_steps - least_steps);
  return now_.PlusNs(least_steps * step_ns_ + static_cast<std::int64_t>(prng_.Below(spread + 1)));
}

ClusterId Bootstrap::NewClusterId() {
  const std::uint64_t high = prng_.Next();
  return {high, prng_.Next() | 1};
}

Bootstrap::Output Bootstrap::Finish() {
  if (state_ == State::kFree) {
    out_.deadline = hello_at_;
    if (proposing_.has_value()) {
      out_.deadline = Instant::Earlier(out_.deadline, proposing_->resend_at);
    } else if (propose_at_.has_value() && EverybodyPresentAndFree()) {
      out_.deadline = Instant::Earlier(out_.deadline, *propose_at_);
    }
  } else {
    out_.deadline = state_ == State::kIn && !IsAdmitted() ? hello_at_ : Instant::InfiniteFuture();
  }
  return std::exchange(out_, {});
}

}  // namespace tenure::member
