#include "member/bootstrap/bootstrap.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "base/require.h"

namespace tenure::member {
namespace {

constexpr std::size_t kKnownMax = 256;  // beyond this, a sender cannot make itself known

std::vector<raft::Server> ServersIn(const Probe& probe) {
  const raft::Configuration& configuration = *probe.configuration;
  std::vector<raft::Server> all;
  for (const auto* servers :
       {&configuration.voters, &configuration.voters_outgoing, &configuration.learners})
    all.insert(all.end(), servers->begin(), servers->end());
  return all;
}

}  // namespace

Bootstrap::Bootstrap(BootstrapHost* host, BootstrapOptions options, Instant now)
    : context_(host, std::move(options)),
      formation_(std::in_place, &context_, &directory_, &peers_, now),
      hellos_(&context_, &directory_, &peers_, &formation_, now) {}

void Bootstrap::OnJoined(std::optional<raft::Entry> first) {
  Require(context_.has_cluster(), "the life cycle has the cluster first");
  formation_.reset();
  admission_.OnJoined(std::move(first));
}

void Bootstrap::OnEntered(const Entering& entering) {
  Require(entering.cluster == context_.cluster(), "a Start follows the proposer's durable entry");
  OnJoined(entering.first.index != 0 ? std::optional(entering.first) : std::nullopt);
  rejections_.clear();
  hellos_.AnnounceAnew();
  const std::string cluster = entering.cluster.ToString();
  context_.host().Log(LogLevel::kInfo, absl::StrCat("entered cluster ", cluster),
                      {{"event", "cluster_entered"}, {"cluster", cluster}});
  for (const auto& [member, number] : entering.starts)
    context_.Send(member, BootstrapStart{entering.cluster, number});
}

void Bootstrap::ForgetAllBut(const std::set<std::string>& kept) {
  directory_.WelcomeOnly(kept);
  peers_.ForgetUnknown();
  admission_.ForgetUnknown();
  std::erase_if(rejections_, [this](const auto& each) { return !directory_.Known(each.first); });
}

Instant Bootstrap::deadline() const {
  if (directory_.admits_self() || context_.host().life().stopped())
    return Instant::InfiniteFuture();
  if (!formation_.has_value()) return hellos_.announce_at();
  return Instant::Earlier(hellos_.announce_at(), formation_->deadline());
}

Findings Bootstrap::Advance() {
  hellos_.AnnounceIfDue();
  if (formation_.has_value()) formation_->Advance();
  return PopFindings();
}

Findings Bootstrap::Receive(const ClusterId& cluster, const MemberId& from,
                            const DecodedHandshake& body) {
  const Sender sender{cluster, from};
  if (const auto* const hello = std::get_if<Hello>(&body)) MeetMemberOfAncestor(sender, *hello);
  if (const auto* const question = std::get_if<RecoveryQuestion>(&body))
    MeetMemberOfAncestor(sender, question->sender);
  // A member's static list may name no present member of its cluster (rules 7 and 10).
  const bool may_be_unknown =
      std::holds_alternative<Probe>(body) ||
      (formation_.has_value() && std::holds_alternative<RemovalNotice>(body));
  if (may_be_unknown || IsKnown(sender)) {
    std::visit([&](const auto& message) { On(sender, message); }, body);
  }
  return PopFindings();
}

Findings Bootstrap::PopFindings() {
  if (formation_.has_value() && formation_->entering().has_value()) {
    findings_.entering = formation_->entering();
    formation_.reset();
  }
  return std::exchange(findings_, {});
}

bool Bootstrap::IsKnown(const Sender& sender) const {
  const MemberId& id = sender.id;
  return directory_.Known(id.name) && id.name != context_.self().name && id.incarnation != 0;
}

bool Bootstrap::IsFromOwnCluster(const Sender& sender) const {
  return context_.has_cluster() && sender.cluster == context_.cluster();
}

// ---- Hellos

// This cluster may have forgotten a member of its ancestor, which must still hear of the recovery.
void Bootstrap::MeetMemberOfAncestor(const Sender& sender, const Hello& hello) {
  if (hello.in && directory_.CameFrom(sender.cluster) && !directory_.Known(sender.id.name) &&
      peers_.size() < kKnownMax) {
    directory_.Introduce({sender.id.name, hello.address});
  }
}

void Bootstrap::On(const Sender& sender, const Hello& hello) {
  const Statement& statement = peers_.Record({sender.id, sender.cluster, hello});
  if (hello.answer_wanted) {
    const bool recovers = context_.host().DescribeSelf().recovers && findings_.yields_to.empty();
    hellos_.Answer(statement, recovers);
  } else {
    findings_.answered = sender.id.name;
  }
  if (formation_.has_value()) {
    formation_->OnHello(statement);
  } else if (context_.has_cluster()) {
    findings_.joiner = admission_.OnHello(statement);
  } else {
    return;
  }
  const raft::Server* const named = directory_.configuration().Find(sender.id);
  const bool has_moved = named != nullptr && hello.in && MayMove(named->address, hello.address);
  if (named == nullptr || (has_moved && IsFromOwnCluster(sender))) {
    findings_.moved = {sender.id, hello.address};
  } else if (has_moved && directory_.CameFrom(sender.cluster)) {
    // It must get the probe, or it could help the ancestor to a majority. The log records its
    // address only after it has followed.
    findings_.hints.push_back({sender.id.name, hello.address});
  }
}

// A free member agrees by withdrawing from all proposals. Of two members that are being recovered,
// the one with the older log gives way. With equal logs, the one with the greater name does.
void Bootstrap::On(const Sender& sender, const RecoveryQuestion& question) {
  if (formation_.has_value()) formation_->Withdraw();
  const OwnState own = context_.host().DescribeSelf();
  const LogEnd theirs = LogEnd::Of(question.sender);
  const bool goes_first =
      own.log_end > theirs || (own.log_end == theirs && context_.self().name < sender.id.name);
  if (own.recovers && !goes_first) findings_.yields_to = sender.id.name;
  On(sender, question.sender);
}

// ---- Proposals and invitations. A member that has chosen a cluster stays with it

void Bootstrap::On(const Sender& sender, const Proposal& proposal) {
  if (formation_.has_value()) formation_->OnProposal(sender.id, proposal);
}

void Bootstrap::On(const Sender& sender, const Invitation& invitation) {
  if (formation_.has_value()) formation_->OnInvitation(sender.id, sender.cluster, invitation);
}

void Bootstrap::On(const Sender& sender, const BootstrapAccept& accept) {
  if (formation_.has_value()) formation_->OnAccept(sender.id, accept);
  if (context_.has_cluster()) admission_.OnAccept(sender.id, accept);
}

void Bootstrap::On(const Sender& sender, const BootstrapStart& start) {
  if (formation_.has_value()) formation_->OnStart(sender.cluster, start);
}

// ---- Probes (rule 7)

bool Bootstrap::IsInList(const raft::Server& server) const {
  return std::ranges::contains(context_.options().members, Peer{server.id.name, server.address});
}

void Bootstrap::On(const Sender& sender, const Probe& probe) {
  if (sender.cluster != probe.cluster || probe.cluster.empty()) return;
  if (context_.host().life().phase() == Phase::kEntering) return;
  if (IsFromOwnCluster(sender) && directory_.has_configuration())
    return TakeHints(sender.id, probe);

  // Another cluster may have a member with this member's name. So the address must match too.
  const std::vector<raft::Server> servers = ServersIn(probe);
  const bool is_addressed = std::ranges::any_of(servers, [this](const raft::Server& each) {
    return each.id.name == context_.self().name && IsInList(each);
  });
  if (!is_addressed || probe.configuration->Find(sender.id) == nullptr) return;
  if (context_.has_cluster() && !IsFromOwnCluster(sender)) return OnOtherCluster(sender.id, probe);

  if (formation_.has_value()) formation_->OnProbed(sender.id, probe.cluster);
  bool has_news = false;
  for (const raft::Server& server : servers) {
    if (server.id.name != context_.self().name && !IsInList(server))
      has_news |= directory_.Introduce({server.id.name, server.address});
  }
  if (has_news) hellos_.AnnounceSoon();
}

void Bootstrap::TakeHints(const MemberId& from, const Probe& probe) {
  for (const auto* servers : {&probe.configuration->voters, &probe.configuration->learners}) {
    for (const raft::Server& server : *servers) {
      if (server.id.name != context_.self().name)
        findings_.hints.push_back({server.id.name, server.address});
      // The sender was added while this member was down. A recovery must ask it too.
      if (server.id == from && !directory_.Known(from.name) && !context_.host().DescribeSelf().led)
        directory_.Introduce({from.name, server.address});
    }
  }
}

void Bootstrap::OnOtherCluster(const MemberId& from, const Probe& probe) {
  OtherCluster other{probe, from};
  // A member that has entered a cluster but has no configuration yet follows any probing cluster,
  // because it has no data to lose.
  const bool is_successor = std::ranges::contains(probe.configuration->line, context_.cluster(),
                                                  &raft::Ancestor::cluster);
  if (is_successor || !directory_.has_configuration()) {
    findings_.successor = std::move(other);
    return;
  }
  bool sender_is_listed = false;
  for (const raft::Server& server : ServersIn(probe)) {
    if (!IsInList(server)) continue;
    sender_is_listed |= server.id == from;
    other.includes_this_member |=
        server.id.name == context_.self().name && server.id.incarnation != 0;
  }
  const auto is_ancestor = [this](const ClusterId& id) { return directory_.CameFrom(id); };
  const bool has_same_origin =
      is_ancestor(probe.cluster) ||
      std::ranges::any_of(probe.configuration->line, is_ancestor, &raft::Ancestor::cluster);
  if (probe.led && (sender_is_listed || has_same_origin))
    findings_.foreign_cluster = std::move(other);
}

// ---- Lost incarnations (rule 8)

void Bootstrap::On(const Sender& sender, const LostQuery& query) {
  // The sender knows of `query.who`, so that incarnation started before the query was sent. This
  // incarnation is still alive after that. So it is the younger one, and may report the other as
  // lost.
  const MemberId& self = context_.self();
  if (query.who.name != self.name || query.who.incarnation == 0 || query.who == self ||
      sender.cluster.empty()) {
    return;
  }
  // If this member was started on the data of an unrelated cluster, it does not answer. The data of
  // the asking cluster may still exist elsewhere, so the earlier incarnation may not be lost.
  const bool is_related = IsFromOwnCluster(sender) || directory_.CameFrom(sender.cluster);
  if (context_.host().life().resumed() && !is_related) return;
  context_.host().SendToPeer({sender.cluster, self, sender.id, Handshake(Lost{query.who})});
}

void Bootstrap::On(const Sender& sender, const Lost& lost) {
  if (IsFromOwnCluster(sender) && lost.who.name == sender.id.name && lost.who != sender.id)
    findings_.lost = lost.who;
}

// ---- Others do not count this member

void Bootstrap::On(const Sender& sender, const RemovalNotice& notice) {
  if (formation_.has_value()) formation_->OnRemoved(sender.id, sender.cluster);
  if (!IsFromOwnCluster(sender)) return;
  // Any notice but an answer may be stale, because the member may have been added again.
  findings_.removed = peers_.WasAsked(notice.question);
  if (!findings_.removed) hellos_.Ask(sender.id.name, hellos_.NewQuestion());
}

void Bootstrap::On(const Sender& sender, const LossNotice& notice) {
  if (formation_.has_value()) On(sender, Rejection{notice.reason});
  if (IsFromOwnCluster(sender)) findings_.counted_as_lost = notice;
}

void Bootstrap::On(const Sender& sender, const Rejection& rejection) {
  if (formation_.has_value()) {
    formation_->OnRejected(rejection);
    if (rejection.name_taken) return;
  } else if (!IsFromOwnCluster(sender)) {
    return;
  }
  const std::string& name = sender.id.name;
  const bool repeats_another = std::exchange(last_rejection_, rejection.reason) == rejection.reason;
  if (std::exchange(rejections_[name], rejection.reason) == rejection.reason) return;
  // If a member stays outside, the event no_cluster repeats this as a warning.
  context_.host().Log(
      formation_.has_value() || repeats_another ? LogLevel::kInfo : LogLevel::kWarning,
      absl::StrCat(name, " says: ", rejection.reason), {{"event", "not_counted"}, {"peer", name}});
}

}  // namespace tenure::member
