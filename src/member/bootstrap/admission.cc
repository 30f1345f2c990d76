#include "member/bootstrap/admission.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "base/require.h"
#include "member/bootstrap/servers.h"

namespace tenure::member {

void Admission::OnJoined(std::optional<raft::Entry> first) {
  first_ = std::move(first);
  invited_.clear();
}

void Admission::Invite(const MemberId& id) {
  Require(context_.has_cluster(), "only a member of a cluster invites");
  std::erase_if(invited_, [&id](const MemberId& earlier) { return earlier.name == id.name; });
  invited_.insert(id);
  context_.Send(id, HandshakeOf(Invitation{context_.cluster(), raft::Entry()}));
}

void Admission::OnAccept(const MemberId& from, const BootstrapAccept& accept) {
  if (accept.proposal == context_.cluster() && (directory_.Named(from) || invited_.contains(from)))
    context_.Send(from, BootstrapStart{context_.cluster(), accept.number});
}

void Admission::SendProbe(const Peer& who) { context_.Send({who.name, 0}, ProbeFor(who)); }

Handshake Admission::ProbeFor(const Peer& who) const {
  Require(context_.has_cluster(), "only a member of a cluster probes");
  auto all = std::make_shared<raft::Configuration>(directory_.configuration());
  // Puts in the address from each member's last Hello. Otherwise two members that have both moved
  // could not find each other.
  for (auto* servers : {&all->voters, &all->voters_outgoing, &all->learners}) {
    for (raft::Server& server : *servers) {
      const Statement* const hello = peers_.Last(server.id.name);
      if (hello != nullptr && MayMove(server.address, hello->says.address))
        server.address = hello->says.address;
    }
  }
  // A restored cluster that does not serve yet claims no member that has not joined. Otherwise
  // the members of a working cluster would stop, as if they had the wrong data.
  const OwnState own = context_.host().DescribeSelf();
  if (own.restored_and_waiting) {
    for (raft::Server& learner : all->learners) {
      if (learner.id.incarnation == kNotJoined) learner.id.incarnation = 0;
    }
  }
  const MemberId any_incarnation{who.name, 0};
  all->learners.push_back({any_incarnation, who.address});
  return HandshakeOf(Probe{context_.cluster(), std::move(all), own.led});
}

// ---- Hellos

std::optional<Joiner> Admission::OnHello(const Statement& hello) {
  if (!hello.says.in) return OnHelloOfFree(hello);
  if (hello.cluster == context_.cluster()) return OnHelloFromInside(hello);
  OnHelloFromOtherCluster(hello);
  return std::nullopt;
}

std::optional<Joiner> Admission::OnHelloFromInside(const Statement& hello) {
  if (directory_.Named(hello.who)) return std::nullopt;
  const Hello& says = hello.says;
  const bool can_follow = CanFollow(says);
  if (!can_follow) context_.Send(hello.who, NotAMember{WhyNotCounted(hello, nullptr)});
  AskForLoss(hello.who);
  if (!can_follow) return std::nullopt;
  return Joiner{hello.who, /*in=*/true, says.has_log, says.number, says.address};
}

void Admission::OnHelloFromOtherCluster(const Statement& hello) {
  const MemberId& from = hello.who;
  // A member of an ancestor switches over when it gets a probe. It gets one even after its
  // removal, or it could help that ancestor to a majority. The own link may still dial its old
  // address. No other message may take the way back, or a copy of a disk could vote by opening a
  // stream.
  if (directory_.CameFrom(hello.cluster)) {
    const Peer peer = {from.name, hello.says.address};
    context_.host().SendBack({context_.cluster(), context_.self(), from, ProbeFor(peer)});
    return SendProbe(peer);
  }
  if (peers_.FirstWarningOf(from.name)) {
    context_.host().Log(
        LogLevel::kWarning,
        absl::StrCat(from.ToString(), " belongs to another cluster, ", hello.cluster.ToString()),
        {{"event", "peer_foreign"}, {"peer", from.name}, {"cluster", hello.cluster.ToString()}});
  }
  context_.Send(
      from, NotAMember{absl::StrCat("cluster ", context_.cluster().ToString(), " is not yours")});
}

std::optional<Joiner> Admission::OnHelloOfFree(const Statement& hello) {
  const MemberId& from = hello.who;
  const raft::Server* earlier = FindName(directory_.configuration().voters, from.name);
  // A member that announced its stop has become a learner (membership/changes_leave.cc).
  if (earlier == nullptr) earlier = FindName(directory_.configuration().learners, from.name);
  // The sender may not know the leader's present address, nor the leader the sender's.
  if (earlier != nullptr) SendProbe({from.name, hello.says.address});
  if (directory_.Named(from)) {  // it has missed its Start
    const bool is_founder = first_.has_value() && first_->configuration->Find(from) != nullptr;
    context_.Send(
        from, HandshakeOf(Invitation{context_.cluster(), is_founder ? *first_ : raft::Entry()}));
    return std::nullopt;
  }
  AskForLoss(from);

  const bool can_follow = CanFollow(hello.says);
  const bool is_expected = can_follow && earlier != nullptr;
  const bool joins_restore = is_expected && earlier->id.incarnation == kNotJoined;
  const bool is_volunteer = can_follow && earlier == nullptr && context_.options().volunteers;
  if (directory_.has_configuration() && !joins_restore && !is_volunteer) {
    std::string reason = WhyNotCounted(hello, earlier);
    const bool name_taken = earlier != nullptr && context_.host().IsInContactWith(earlier->id);
    if (!name_taken && peers_.FirstWarningOf(from.name)) {
      // A restart is routine. If it was a crash, the event peer_lost warns.
      context_.host().Log(is_expected ? LogLevel::kInfo : LogLevel::kWarning,
                          absl::StrCat(from.ToString(), " is not counted: ", reason),
                          {{"event", "peer_not_counted"}, {"peer", from.name}});
    }
    context_.Send(from, NotAMember{.reason = std::move(reason), .name_taken = name_taken});
  }
  if (!can_follow) return std::nullopt;
  return Joiner{.id = from, .address = hello.says.address};
}

// Asks `from` whether other incarnations of its name are lost. Only `from` can tell (rule 8).
void Admission::AskForLoss(const MemberId& from) {
  const raft::Configuration& configuration = directory_.configuration();
  for (const auto* servers : {&configuration.voters, &configuration.voters_outgoing}) {
    for (const raft::Server& server : *servers) {
      if (server.id.name == from.name && server.id != from)
        context_.Send(from, LostQuery{server.id});
    }
  }
}

bool Admission::CanFollow(const Hello& says) const {
  return says.machine_version >= context_.host().DescribeSelf().required_version;
}

std::string Admission::WhyNotCounted(const Statement& hello, const raft::Server* earlier) const {
  const std::string& name = hello.who.name;
  const std::string cluster = context_.cluster().ToString();
  if (!CanFollow(hello.says)) {
    return absl::StrCat("cluster ", cluster, " needs machine version ",
                        context_.host().DescribeSelf().required_version,
                        ", and the program of this one has ", hello.says.machine_version,
                        ": start the newer one");
  }
  if (earlier == nullptr) {
    return absl::StrCat(name, " is not a member of cluster ", cluster, ": add it with `",
                        AddCommand(name, hello.says.address), "`");
  }
  if (const std::optional<Condition> why = context_.host().WhyRecoveryIsNeeded())
    return absl::StrCat(name, " restarted without its memory, and ", why->message);
  return absl::StrCat(
      name, " restarted without its memory: cluster ", cluster, " counts its incarnation ",
      absl::Hex(earlier->id.incarnation, absl::kZeroPad16),
      " as lost; the new incarnation votes once it has caught up and replaced it. That "
      "takes a leader: if there is none, ask the other members for their status");
}

}  // namespace tenure::member
