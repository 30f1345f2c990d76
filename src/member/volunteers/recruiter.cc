#include "member/volunteers/recruiter.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "member/bootstrap/servers.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"
#include "protocol/replica_board.h"

namespace tenure::member {
namespace {

using client_internal::kNoticeLasts;

constexpr std::size_t kNoticesMax = 4096;
// A silent replica keeps the machine version down for this long, because it may only be paused or
// cut off. A new leader waits as long, because it has heard none of those.
constexpr absl::Duration kProgramCounts = absl::Minutes(5);

bool IsWellFormed(const ChangeMembers& notice) {
  const auto list = ParseClusterList(absl::StrCat(notice.name, "=", notice.address));
  return list.ok() && list->front() == Peer{notice.name, notice.address} &&
         notice.volunteer.place.size() <= kPlaceBytesMax && notice.volunteer.machine_version != 0;
}

}  // namespace

void Recruiter::OnNotice(const RequestRef& asked, ChangeMembers notice) {
  const auto refuse = [&](const char* why) {
    responder_.Answer(asked, Reply{.code = ReplyCode::kInvalid, .message = why});
  };
  if (!host_.volunteers())
    return refuse("this leader has a list of members, and takes no volunteers");
  if (!IsWellFormed(notice)) return refuse("the volunteer's name, address or place is not valid");
  if (notices_.size() >= kNoticesMax && !notices_.contains(notice.name))
    return responder_.Refuse(asked, Busy::kOtherLimit, "too many volunteers");
  Heard& heard = notices_[notice.name];
  heard = {std::move(notice.address), std::move(notice.volunteer), Now(), asked, heard.failures};
  const VolunteerNotice& says = heard.says;
  if (says.is_leaving) {
    shutdown_limit_ =
        absl::Nanoseconds(says.shutdown_spent_ns) + absl::Nanoseconds(says.shutdown_left_ns);
    programs_.erase(notice.name);
  } else {
    programs_[notice.name] = {says.machine_version, says.version_hold, Now()};
  }
  const bool is_member = members_.HasName(notice.name) || members_.IsToBeAdded(notice.name);
  if (is_member) return responder_.Answer(asked, Reply{.result = ClusterStatus()});
  std::string why_unfit;
  if (IsTooOld(heard)) {
    why_unfit = absl::StrCat("the cluster needs machine version ", required_version_,
                             ", so deploy the newer release");
  }
  responder_.Answer(asked, Reply{.code = ReplyCode::kAbsent, .message = std::move(why_unfit)});
}

void Recruiter::OnLeadershipLost() {
  led_since_.reset();
  notices_.clear();
  member_since_.clear();
  programs_.clear();
  const bool had_peers = !invitations_.empty() || !unreached_.empty();
  invitations_.clear();
  unreached_.clear();
  if (had_peers) members_.UpdatePeers();
}

void Recruiter::Advance(std::uint32_t required_version, const Changes& changes) {
  if (!host_.volunteers()) return;
  required_version_ = required_version;
  copy_time_.Observe(Now(), core().configuration(), KeyMemory().used);
  if (!leading()) return;
  if (!led_since_.has_value()) led_since_ = Now();
  std::erase_if(notices_, [this](const auto& each) { return Find(each.first) == nullptr; });
  std::erase_if(programs_, [this](const auto& each) {
    return Now().Reached(each.second.heard_at + kProgramCounts);
  });
  UpdateInvitations();
  GreetUnreached();
  const std::set<std::string> names = members_.NamesInLog();
  std::erase_if(member_since_, [&names](const auto& each) { return !names.contains(each.first); });
  for (const std::string& name : names) member_since_.try_emplace(name, Now());
  if (!members_.MayConfigure() || host_.RestoredAndWaiting()) return;

  const policy::Facts facts = GatherFacts(changes);
  const policy::Change change = policy::NextChange(facts);
  if (!change.invite.empty()) return Invite(change.invite);
  if (!change.transfer_to.empty()) return Transfer(change.transfer_to);
  if (change != policy::Change()) Reconfigure(change, facts);
}

void Recruiter::UpdateInvitations() {
  std::erase_if(invitations_, [this](const auto& each) { return members_.HasName(each.first); });
  for (auto& [name, invitation] : invitations_) {
    if (!invitation.has_answered && peers().Present(name, Now()))
      invitation = {invitation.address, Now(), /*has_answered=*/true};
  }
}

// A new replica passes its first probe only after that.
void Recruiter::GreetUnreached() {
  std::vector<Peer> unreached;
  for (const auto& [name, heard] : notices_) {
    if (IsVolunteer(name, heard) && !heard.says.was_reached)
      unreached.push_back({name, heard.address});
  }
  if (std::exchange(unreached_, unreached) != unreached) members_.UpdatePeers();
  for (const Peer& peer : unreached) host_.hellos().Ask(peer.name);
}

// ---- What the policy needs

absl::Duration Recruiter::LedFor() const { return Now().LeaderElapsed(led_since_.value_or(Now())); }

LimitUse Recruiter::KeyMemory() const {
  const std::vector<LimitUse> limits = state().ListLimits();
  const auto keys = std::ranges::find(limits, std::string("key_memory_bytes"), &LimitUse::name);
  return keys == limits.end() ? LimitUse() : *keys;
}

const Recruiter::Heard* Recruiter::Find(const std::string& name) const {
  const auto found = notices_.find(name);
  const bool counts = found != notices_.end() && !Now().Reached(found->second.at + kNoticeLasts);
  return counts ? &found->second : nullptr;
}

bool Recruiter::IsVolunteer(const std::string& name, const Heard& heard) const {
  return heard.says.is_free && !heard.says.is_leaving && !members_.HasName(name) &&
         !invitations_.contains(name) && responder_.Waits(heard.asked);
}

policy::Facts Recruiter::GatherFacts(const Changes& changes) const {
  policy::Facts facts = {
      .members = {},
      .voters_wanted = host_.options().board->voters(),
      .led_for = LedFor(),
      .may_transfer = Now().Reached(may_transfer_from_) && members_.MajorityMayVote()};
  for (const auto& [name, since] : member_since_) facts.members.push_back(FactsOf(name, changes));
  for (const auto& [name, invitation] : invitations_)
    facts.members.push_back(FactsOf(name, changes));
  for (const auto& [name, heard] : notices_) {
    if (!IsVolunteer(name, heard) || IsTooOld(heard)) continue;
    const int failures = heard.failures + (heard.says.was_reached ? 0 : 1);
    facts.volunteers.push_back(
        {name, heard.says.place, absl::Nanoseconds(heard.says.uptime_ns), failures});
  }
  return facts;
}

policy::Member Recruiter::FactsOf(const std::string& name, const Changes& changes) const {
  using Role = policy::Member::Role;
  policy::Member member = {.name = name, .leads = name == self().name};
  if (const Heard* const heard = Find(name)) {
    member.place = heard->says.place;
    const absl::Duration age = Now().LeaderElapsed(heard->at);
    if (heard->says.is_leaving) {
      member.shutdown = {.spent = absl::Nanoseconds(heard->says.shutdown_spent_ns) + age,
                         .left = absl::Nanoseconds(heard->says.shutdown_left_ns) - age};
    }
  }
  if (const auto invited = invitations_.find(name); invited != invitations_.end()) {
    member.role = Role::kInvited;
    member.is_ready = false;
    member.silent_for = Now().LeaderElapsed(invited->second.since);
    return member;
  }
  // A learner with a voter's name is its next incarnation. Members::PromoteLearners exchanges them.
  const raft::Server* const voter = FindName(core().configuration().voters, name);
  const raft::Server* const learner = FindName(core().configuration().learners, name);
  member.role = voter != nullptr ? Role::kVoter : Role::kLearner;
  // A listed member becomes a learner before it stops.
  member.is_ready = voter != nullptr
                        ? members_.MayTakeOver(voter->id)
                        : members_.CaughtUp(learner->id) && !changes.Leaves(learner->id);
  member.silent_for = Now().LeaderElapsed(member_since_.at(name));
  for (const raft::Server* const server : {voter, learner}) {
    if (server != nullptr) member.silent_for = std::min(member.silent_for, SilenceOf(server->id));
  }
  return member;
}

// A member whose disk hangs answers, but stores nothing.
absl::Duration Recruiter::SilenceOf(const MemberId& id) const {
  if (id == self()) return absl::ZeroDuration();
  const auto progress = core().progress(id);
  if (!progress.has_value() || peers().StorageOf(id, Now()).hangs) return absl::InfiniteDuration();
  return Now().LeaderElapsed(progress->contact);
}

// ---- Its changes

void Recruiter::Invite(const std::string& name) {
  const std::string& address = notices_.at(name).address;
  Log(LogLevel::kInfo, absl::StrCat("invites the volunteer ", name, " at ", address),
      {{"event", "peer_invited"}, {"peer", name}, {"address", address}});
  invitations_[name] = {address, Now()};
  members_.directory().Welcome(name);
  members_.UpdatePeers();
  members_.GreetTheAdded();
}

// Clients wait during a hand-over, and the other rules do too. So a pause follows one that fails.
void Recruiter::Transfer(const std::string& name) {
  may_transfer_from_ = Now() + 2 * host_.options().election_timeout_max;
  host_.BeginTransfer(FindName(core().configuration().voters, name)->id).IgnoreError();
}

void Recruiter::Reconfigure(const policy::Change& change, const policy::Facts& facts) {
  raft::Configuration next = core().configuration();
  for (const std::string& name : change.promote) {
    next.voters.push_back(*FindName(next.learners, name));
    EraseName(next.learners, name);
  }
  for (const std::string& name : change.remove) {
    EraseName(next.voters, name);
    EraseName(next.learners, name);
  }
  if (next != core().configuration() && !members_.Configure(std::move(next))) return;
  for (const std::string& name : change.promote) {
    Log(LogLevel::kInfo, absl::StrCat("makes a voter of ", name),
        {{"event", "peer_promoted"}, {"peer", name}});
  }
  for (const policy::Member& member : facts.members) {
    if (!std::ranges::contains(change.remove, member.name)) continue;
    const char* const why = member.is_gone() ? "is silent"
                            : member.stays() ? "is not needed"
                                             : "stops";
    Log(LogLevel::kInfo, absl::StrCat("removes ", member.name, ", which ", why),
        {{"event", "peer_removed"}, {"peer", member.name}});
    if (const auto heard = notices_.find(member.name); heard != notices_.end() && member.is_gone())
      ++heard->second.failures;
    if (invitations_.erase(member.name) > 0) members_.UpdatePeers();
  }
}

// ---- What other parts ask

std::vector<Peer> Recruiter::Invited() const {
  std::vector<Peer> invited;
  invited.reserve(invitations_.size());
  for (const auto& [name, invitation] : invitations_) invited.push_back({name, invitation.address});
  return invited;
}

bool Recruiter::Leaves(const std::string& name) const {
  const Heard* const heard = Find(name);
  return heard != nullptr && heard->says.is_leaving;
}

std::optional<std::uint32_t> Recruiter::VersionBound() const {
  if (!host_.volunteers()) return std::nullopt;
  if (LedFor() < kProgramCounts) return 0;
  std::optional<std::uint32_t> bound;
  for (const auto& [name, program] : programs_) {
    const std::uint32_t allowed = LowerVersion(program.machine_version, program.version_hold);
    bound = std::min(bound.value_or(allowed), allowed);
  }
  return bound;
}

std::vector<std::string> Recruiter::OlderThan(std::uint32_t version) const {
  std::vector<std::string> names;
  for (const auto& [name, program] : programs_) {
    if (program.machine_version < version && !members_.HasName(name)) names.push_back(name);
  }
  return names;
}

void Recruiter::AddVolunteersTo(ClusterStatus& status) const {
  std::vector<std::string> unreached;
  std::vector<std::string> too_old;
  for (const auto& [name, heard] : notices_) {
    if (!IsVolunteer(name, heard)) continue;
    if (IsTooOld(heard)) {
      too_old.push_back(name);
    } else if (!heard.says.was_reached &&
               absl::Nanoseconds(heard.says.uptime_ns) >= policy::kProven &&
               LedFor() >= policy::kPatience) {
      unreached.push_back(name);
    } else {
      ++status.volunteers;
    }
  }
  if (!unreached.empty() || !too_old.empty())
    conditions::AddTo(status, conditions::VolunteersUnfit(unreached, too_old));
}

void Recruiter::AddTo(ClusterStatus& status) const {
  if (!host_.volunteers() || !leading()) return;
  const int wanted = host_.options().board->voters();
  status.voters_wanted = wanted;
  AddVolunteersTo(status);
  std::map<std::string, std::vector<std::string>> voters_at;
  for (MemberStatus& member : status.members) {
    const Heard* const heard = Find(member.id.name);
    if (heard == nullptr) continue;
    member.place = heard->says.place;
    if (member.role != "learner") voters_at[member.place].push_back(member.id.name);
  }
  if (const absl::Duration copy = copy_time_.For(KeyMemory().used); copy > shutdown_limit_ / 2)
    conditions::AddTo(status, conditions::CopyTooSlow(copy, shutdown_limit_));
  const std::size_t voters = core().configuration().voters.size();
  if (std::cmp_less(voters, wanted))
    conditions::AddTo(status, conditions::TooFewVoters(voters, wanted));
  for (const auto& [place, names] : voters_at) {
    if (!place.empty() && names.size() > 1 && 2 * names.size() > voters)
      conditions::AddTo(status, conditions::VotersSharePlace(names));
  }
}

void Recruiter::AddAdviceTo(Reply& refusal) const {
  if (!host_.volunteers()) return;
  if (const LimitUse keys = KeyMemory(); keys.used < keys.limit) return;
  absl::StrAppend(&refusal.message,
                  ". 128 MiB hold about four keys a second for a day. A new voter must copy all "
                  "keys during a shutdown, so raise the shutdown's limit too");
}

}  // namespace tenure::member
