#include "member/bootstrap/formation.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/cluster_list.h"
#include "base/require.h"
#include "member/bootstrap/servers.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// A proposal that lacks acceptances after this many sends is abandoned, and a new one follows.
constexpr int kProposalSendings = 6;
// For how many steps a member without --new waits for an existing cluster to probe it, before it
// proposes a new cluster. In this time the existing cluster must notice that the member is missing,
// and reach it.
constexpr int kListenSteps = 30;
// The others take up to an election timeout to notice that this member's predecessor has crashed.
constexpr int kNameTakenSteps = 10;
constexpr std::size_t kOwnKept = 64;

}  // namespace

Instant Formation::deadline() const {
  if (proposing_.has_value()) return proposing_->resend_at;
  if (propose_at_.has_value() && MayPropose()) return *propose_at_;
  return Instant::InfiniteFuture();
}

void Formation::Advance() {
  if (proposing_.has_value() && context_.Now().Reached(proposing_->resend_at)) {
    if (proposing_->sendings < kProposalSendings && EverybodyPresentAndFree()) {
      SendProposal();
    } else {
      Withdraw();
      propose_at_ = context_.After(5, 15);
    }
  }
  MaybePropose();
}

void Formation::Withdraw() {
  proposing_.reset();
  accepted_.reset();
}

// ---- Hellos (rule 2)

void Formation::OnHello(const Statement& hello) {
  const std::string& name = hello.who.name;
  if (HasOtherList(hello.says) && peers_.FirstWarningOf(name)) {
    const auto append = [](std::string* list, const Peer& each) {
      absl::StrAppend(list, each.name, "=", each.address);
    };
    context_.host().Log(
        LogLevel::kError,
        absl::StrCat(name,
                     " was started with another list of members than this one: give "
                     "every member the same --cluster (TENURE_CLUSTER). This one has ",
                     absl::StrJoin(options_.members, ",", append)),
        {{"event", "lists_differ"}, {"peer", name}});
  }
  NoteProber(hello.who);
  MaybePropose();
}

// Only members that form a cluster together need the same list.
bool Formation::HasOtherList(const Hello& says) const {
  return !says.in && !options_.volunteers && says.config_digest != options_.config_digest;
}

// ---- Signs of an existing cluster (rules 7 and 10)

// A listed sender prevents a new cluster anyway, for as long as it is in its own.
bool Formation::MustHeed(const MemberId& sender) const {
  return !directory_.Listed(sender.name) && !options_.assert_new;
}

void Formation::OnProbed(const MemberId& from, const ClusterId& cluster) {
  if (!MustHeed(from)) return;
  prober_ = {cluster, from, context_.Now(), std::nullopt};
  StopForming();
}

void Formation::OnRemoved(const MemberId& from, const ClusterId& cluster) {
  if (!MustHeed(from)) return;
  removed_from_ = cluster;
  StopForming();
}

void Formation::StopForming() {
  if (accepted_.has_value() && !accepted_->invitation) Withdraw();
}

void Formation::NoteProber(const MemberId& from) {
  if (!prober_.has_value() || prober_->id.name != from.name) return;
  if (!prober_->hello_since.has_value()) {
    prober_->hello_since = context_.Now();
  } else if (!context_.IsRecent(*prober_->hello_since, context_.Now())) {
    prober_.reset();
  }
}

// ---- Proposing (rules 2, 3, 5 and 11)

bool Formation::EverybodyPresentAndFree() const {
  if (prober_.has_value() || OnlyJoins()) return false;
  for (const Peer& peer : options_.members) {
    if (peer.name == options_.self.name) continue;
    const Statement* const hello = peers_.Recent(peer.name, context_.Now());
    if (hello == nullptr || hello->says.in || HasOtherList(hello->says)) return false;
  }
  return true;
}

std::vector<std::uint64_t> Formation::HeardIncarnations() const {
  std::vector<std::uint64_t> incarnations;
  incarnations.reserve(options_.members.size());
  for (const Peer& peer : options_.members) {
    const bool is_self = peer.name == options_.self.name;
    incarnations.push_back(is_self ? options_.self.incarnation
                                   : peers_.HeardIncarnation(peer.name));
  }
  return incarnations;
}

void Formation::AllowFounding(bool allowed) {
  may_found_ = allowed;
  if (!allowed) order_.clear();
}

void Formation::OnOrder(std::vector<std::uint64_t> incarnations) {
  if (!may_found_ || incarnations == order_ || incarnations != HeardIncarnations()) return;
  order_ = std::move(incarnations);
  context_.host().Log(LogLevel::kInfo, "an operator orders the running members to form a cluster",
                      {{"event", "form_ordered"}});
  ScheduleProposal(/*goes_first=*/true);
}

bool Formation::MayPropose() const {
  return EverybodyPresentAndFree() && (!options_.form_on_order || IsOrdered());
}

void Formation::ScheduleProposal(bool goes_first) {
  const Instant now = context_.Now();
  propose_at_ = goes_first ? now : context_.After(10, 30);
  const std::int64_t listen_ns = context_.StepsNs(kListenSteps);
  if (!options_.assert_new && now.LeaderElapsedNs(started_) < listen_ns)
    propose_at_ = propose_at_->PlusNs(listen_ns);
}

void Formation::MaybePropose() {
  if (proposing_.has_value() || !MayPropose()) return;
  if (!propose_at_.has_value())
    ScheduleProposal(/*goes_first=*/options_.self.name == options_.members.front().name);
  if (context_.Now().Reached(*propose_at_)) Propose();
}

void Formation::Propose() {
  std::uint32_t version = LowerVersion(options_.machine_version, options_.machine_version_hold);
  for (const Peer& peer : options_.members) {
    if (peer.name == options_.self.name) continue;
    const Statement* const hello = peers_.Last(peer.name);
    Require(hello != nullptr, "a proposer has heard each listed member");
    version = std::min(version,
                       LowerVersion(hello->says.machine_version, hello->says.machine_version_hold));
  }
  absl::StatusOr<std::string> genesis = options_.make_genesis(peers_.AllAssertNew(), version);
  if (!genesis.ok()) {
    const Condition why = conditions::CannotPropose(options_.self.name, genesis.status());
    if (NoteRefusal(why))
      context_.host().Log(LogLevel::kError, why.message, {{"event", "cluster_refused"}});
    propose_at_ = context_.After(10, 30);
    return;
  }
  refused_.reset();

  Proposing proposing;
  proposing.proposal = context_.NewClusterId();
  proposing.ordered = IsOrdered();
  Require(proposing.ordered || !options_.form_on_order, "this member proposes only on order");
  proposing.first = FirstEntry(*std::move(genesis), version);
  if (own_.size() == kOwnKept) own_.erase(own_.begin());
  own_.push_back(proposing.proposal);
  // The proposer accepts its own proposal, which voids what it accepted before.
  accepted_ = Accepted{proposing.proposal, proposing.first, ++last_number_, false};
  proposing.accepts[options_.self.name] = last_number_;
  proposing_ = std::move(proposing);
  SendProposal();
  MaybeComplete();
}

raft::Entry Formation::FirstEntry(std::string genesis, std::uint32_t version) const {
  auto configuration = std::make_shared<raft::Configuration>();
  for (const Peer& peer : options_.members) {
    raft::Server& voter = configuration->voters.emplace_back();
    const bool is_self = peer.name == options_.self.name;
    voter.id = is_self ? options_.self : MemberId{peer.name, peers_.HeardIncarnation(peer.name)};
    voter.address = peer.address;
    if (version >= kMediumVersion) voter.medium = peers_.MediumOf(voter.id);
  }
  raft::Entry first;
  first.index = 1;
  first.term = 1;
  first.kind = raft::EntryKind::kConfiguration;
  first.payload = std::make_shared<const std::string>(std::move(genesis));
  first.configuration = std::move(configuration);
  return first;
}

void Formation::SendProposal() {
  ++proposing_->sendings;
  proposing_->resend_at = context_.After(2, 4);
  for (const raft::Server& server : proposing_->first.configuration->voters) {
    if (proposing_->accepts.contains(server.id.name)) continue;
    context_.Send(server.id, HandshakeOf(Proposal{proposing_->proposal, proposing_->first,
                                                  proposing_->ordered}));
  }
}

void Formation::OnAccept(const MemberId& from, const BootstrapAccept& accept) {
  if (!proposing_.has_value() || accept.proposal != proposing_->proposal) return;
  for (const raft::Server& server : proposing_->first.configuration->voters) {
    if (server.id != from) continue;  // acceptances of earlier incarnations do not count
    std::uint64_t& number = proposing_->accepts[from.name];
    number = std::max(number, accept.number);
  }
  MaybeComplete();
}

void Formation::MaybeComplete() {
  if (proposing_->accepts.size() < options_.members.size()) return;
  Require(accepted_.has_value() && accepted_->proposal == proposing_->proposal,
          "a proposer's latest acceptance is for its own proposal");
  Enter();
  for (const auto& [name, number] : proposing_->accepts) {
    if (name == options_.self.name) continue;
    entering_->starts.emplace_back(FindName(proposing_->first.configuration->voters, name)->id,
                                   number);
  }
}

// ---- Accepting (rules 4, 6 and 7)

bool Formation::IsOwn(const ClusterId& proposal) const {
  return std::ranges::contains(own_, proposal);
}

void Formation::OnProposal(const MemberId& from, const Proposal& proposal) {
  if (prober_.has_value() || IsOwn(proposal.cluster)) return;
  if (OnlyJoins()) return context_.Send(from, NotAMember{WhyOnlyJoins().message});
  if (options_.form_on_order && !proposal.ordered) {
    std::string reason = conditions::AwaitsOrder(options_.self.name).message;
    return context_.Send(from, NotAMember{.reason = std::move(reason), .awaits_order = true});
  }
  Accept(from, {.proposal = proposal.cluster, .first = proposal.first});
}

void Formation::OnInvitation(const MemberId& from, const ClusterId& cluster,
                             const Invitation& invitation) {
  if (cluster != invitation.cluster || IsOwn(cluster) || !context_.host().MayJoin(cluster)) return;
  Accept(from, {.proposal = cluster, .first = invitation.first, .invitation = true});
}

absl::Status Formation::Check(const Accepted& offer) const {
  const raft::Entry& first = offer.first;
  if (offer.invitation && !offer.proposal.empty() && first.index == 0) return absl::OkStatus();
  if (offer.proposal.empty() || first.index != 1 || first.term != 1 || first.stamp_ns != 0 ||
      first.kind != raft::EntryKind::kConfiguration || first.configuration == nullptr ||
      first.payload == nullptr || first.configuration->joint() ||
      !first.configuration->learners.empty()) {
    return absl::InvalidArgumentError("is malformed");
  }
  const std::vector<raft::Server>& voters = first.configuration->voters;
  bool same = voters.size() == options_.members.size();
  for (std::size_t i = 0; same && i < voters.size(); ++i) {
    same = voters[i].id.name == options_.members[i].name &&
           voters[i].address == options_.members[i].address && voters[i].id.incarnation != 0;
  }
  if (!same) return absl::InvalidArgumentError("lists other members than this one's --cluster");
  if (absl::Status status = options_.check_genesis(*first.payload); !status.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("cannot be followed: ", status.message()));
  }
  return absl::OkStatus();
}

void Formation::Accept(const MemberId& from, Accepted offer) {
  if (const absl::Status valid = Check(offer); !valid.ok()) {
    const Condition why = conditions::ProposalRefused(from.name, valid);
    if (NoteRefusal(why)) {
      context_.host().Log(LogLevel::kWarning, why.message,
                          {{"event", "proposal_refused"}, {"peer", from.name}});
    }
    return;
  }
  if (offer.first.index != 0 && offer.first.configuration->Find(options_.self) == nullptr) {
    return;  // the proposal names another incarnation of this member
  }
  proposing_.reset();
  offer.number = ++last_number_;
  accepted_ = std::move(offer);
  propose_at_ = context_.After(10, 30);
  context_.Send(from, BootstrapAccept{accepted_->proposal, accepted_->number});
}

void Formation::OnStart(const ClusterId& cluster, const BootstrapStart& start) {
  if (!accepted_.has_value() || proposing_.has_value()) return;
  if (cluster != start.proposal || start.proposal != accepted_->proposal) return;
  // The Start echoes an older acceptance, which a newer one has voided (rule 6).
  if (start.number != accepted_->number) return;
  Enter();
}

void Formation::Enter() {
  Require(!entering_.has_value(), "a free member chooses one cluster");
  Require(accepted_->invitation || (!OnlyJoins() && !prober_.has_value()),
          "a member that knows of an existing cluster founds no other");
  entering_ = Entering{accepted_->proposal, accepted_->first, accepted_->invitation};
}

// ---- Advice for operators

void Formation::OnRejected(const Rejection& rejection) {
  if (!rejection.name_taken) {
    const std::string& self = options_.self.name;
    rejection_ = rejection.awaits_order ? conditions::AwaitsOrder(self)
                                        : conditions::Rejected(self, rejection.reason);
    return;
  }
  const Instant now = context_.Now();
  const bool continues = name_taken_.has_value() && context_.IsRecent(name_taken_->second, now);
  name_taken_ = {continues ? name_taken_->first : now, now};
}

bool Formation::IsNameTaken(Instant now) const {
  if (!name_taken_.has_value()) return false;
  const auto& [first, last] = *name_taken_;
  return context_.IsRecent(last, now) &&
         last.HolderElapsedNs(first) >= context_.StepsNs(kNameTakenSteps);
}

bool Formation::NoteRefusal(const Condition& why) {
  const std::optional<Condition> earlier = std::exchange(refused_, why);
  return !earlier.has_value() || !conditions::IsSameCause(*earlier, why);
}

Condition Formation::WhyOnlyJoins() const {
  const std::string& name = options_.self.name;
  if (removed_from_.empty()) return conditions::OnlyJoins(name);
  return conditions::RemovedWithoutData(name, removed_from_, AddCommand(name, context_.address()));
}

std::vector<Condition> Formation::Trouble(
    Instant now, absl::FunctionRef<bool(const std::string& name)> runs) const {
  const std::string& self = options_.self.name;
  if (IsNameTaken(now)) return {conditions::NameTaken(self)};
  if (EverybodyPresentAndFree() && !MayPropose()) return {conditions::AwaitsOrder(self)};
  std::vector<Condition> troubles;
  std::vector<std::string> missing;
  std::vector<std::string> ignoring;  // a member also ignores Hellos from unknown names
  for (const Peer& peer : options_.members) {
    if (peer.name == self) continue;
    const Statement* const hello = peers_.Recent(peer.name, now);
    if (hello == nullptr) {
      (runs(peer.name) ? ignoring : missing).push_back(peer.name);
    } else if (HasOtherList(hello->says)) {
      troubles.push_back(conditions::ListsDiffer(peer.name, self));
    }
  }
  conditions::Append(troubles, refused_);
  if (OnlyJoins()) troubles.push_back(WhyOnlyJoins());
  if (prober_.has_value()) {
    troubles.push_back(conditions::Probed(self, prober_->id.name, prober_->cluster,
                                          context_.IsRecent(prober_->at, now)));
  }
  if (rejection_.has_value()) {
    troubles.push_back(*rejection_);
  } else if (name_taken_.has_value() && context_.IsRecent(name_taken_->second, now)) {
    return troubles;  // the cluster answers, and the cause will be clear in a moment
  } else if (!ignoring.empty()) {
    const std::string& address = context_.address();
    troubles.push_back(conditions::Ignored(self, address, ignoring, AddCommand(self, address)));
  } else if (!missing.empty()) {
    const bool nobody_answers = missing.size() + 1 == options_.members.size();
    troubles.push_back(conditions::MembersMissing(self, missing, nobody_answers));
  }
  return troubles;
}

}  // namespace tenure::member
