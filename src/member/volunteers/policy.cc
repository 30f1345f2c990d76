#include "member/volunteers/policy.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <tuple>
#include <utility>

#include "absl/types/span.h"
#include "base/cluster_list.h"
#include "base/require.h"

namespace tenure::member::policy {
namespace {

using Members = absl::Span<const Member>;

std::ptrdiff_t CountStaying(Members members) {
  return std::ranges::count_if(members, &Member::stays);
}

std::ptrdiff_t CrowdAt(const std::string& place, Members members) {
  return std::ranges::count_if(members, [&place](const Member& each) {
    return each.stays() && !place.empty() && each.place == place;
  });
}

absl::Duration TimeLeft(const Member& member) {
  return member.shutdown.has_value() ? member.shutdown->left : absl::InfiniteDuration();
}

// The voter that runs longest, if it could lead and runs clearly longer than `leaver`. Or null.
const Member* HeirOf(const Member& leaver, Members members) {
  const Member* heir = nullptr;
  absl::Duration to_beat = TimeLeft(leaver) + kLastCall;
  for (const Member& each : members) {
    if (!each.votes() || each.is_gone() || !each.is_ready || TimeLeft(each) <= to_beat) continue;
    heir = &each;
    to_beat = TimeLeft(each);
  }
  return heir;
}

bool HasLearner(Members members) { return !std::ranges::all_of(members, &Member::votes); }

// The youngest replica that has proved itself is the likeliest to outlast a deployment.
const Volunteer* BestVolunteer(const Facts& facts) {
  const auto rank = [&facts](const Volunteer& each) {
    const bool is_unproven = each.uptime < kProven;
    return std::tuple(each.failures, CrowdAt(each.place, facts.members), is_unproven,
                      is_unproven ? -each.uptime : each.uptime, each.name);
  };
  const auto best = std::ranges::min_element(facts.volunteers, {}, rank);
  return best == facts.volunteers.end() ? nullptr : &*best;
}

bool WouldSpreadVoters(const Volunteer& volunteer, const Facts& facts) {
  const auto is_more_crowded = [&](const Member& each) {
    return CrowdAt(each.place, facts.members) > CrowdAt(volunteer.place, facts.members) + 1;
  };
  return std::ssize(facts.members) == facts.voters_wanted && volunteer.failures == 0 &&
         volunteer.uptime >= kProven && !volunteer.place.empty() &&
         std::ranges::any_of(facts.members, is_more_crowded);
}

// Empty if none is needed, or none may come.
std::string VolunteerToInvite(const Facts& facts) {
  const Volunteer* const best = BestVolunteer(facts);
  if (best == nullptr || facts.members.size() >= kMembersMax) return "";
  // While all voters leave, one whole copy is worth more than three halves.
  const auto is_staying_voter = [](const Member& each) { return each.votes() && each.stays(); };
  if (HasLearner(facts.members) && std::ranges::none_of(facts.members, is_staying_voter)) return "";
  const bool is_needed =
      CountStaying(facts.members) < facts.voters_wanted || WouldSpreadVoters(*best, facts);
  return is_needed ? best->name : "";
}

// The dead go first, then those with the least time left, then those in the most crowded place.
void DropSurplus(const Facts& facts, std::vector<Member>& voters) {
  while (std::ssize(voters) > facts.voters_wanted) {
    const auto out = std::ranges::max_element(voters, {}, [&voters](const Member& each) {
      return std::tuple(!each.leads, each.is_gone(), -TimeLeft(each), CrowdAt(each.place, voters),
                        each.votes());
    });
    // A new leader may take a voter that leaves for one that stays.
    if (out->stays() && (facts.led_for < kListening || CountStaying(voters) <= facts.voters_wanted))
      return;
    voters.erase(out);
  }
}

// A voter that stops would still count for the quorum. So do the dead, which go with it.
void DropThoseThatMustStop(bool help_comes, std::vector<Member>& voters) {
  const auto must_stop = [help_comes, &voters](const Member& each) {
    if (each.leads || each.is_gone() || !each.shutdown.has_value()) return false;
    if (HeirOf(each, voters) == nullptr) return false;
    return each.shutdown->left <= kLastCall || (!help_comes && each.shutdown->spent >= kPatience);
  };
  if (std::ranges::none_of(voters, must_stop)) return;
  // A voter that has just died still seems to stay, and the change could never commit with it.
  absl::Duration since_news = absl::InfiniteDuration();
  for (const Member& each : voters) {
    if (must_stop(each)) since_news = std::min(since_news, each.shutdown->spent);
  }
  std::vector<Member> rest = voters;
  std::erase_if(rest, [&](const Member& each) { return must_stop(each) || each.is_gone(); });
  const auto has_answered = [since_news](const Member& each) {
    return each.silent_for <= since_news;
  };
  if (2 * std::ranges::count_if(rest, has_answered) > std::ssize(rest)) voters = std::move(rest);
}

// An even number of voters needs a larger quorum than one voter less does, and survives no more.
void DropDeadIfEven(std::vector<Member>& voters) {
  const auto dead = std::ranges::find_if(voters, &Member::is_gone);
  if (voters.size() % 2 == 0 && dead != voters.end()) voters.erase(dead);
}

Change ChangeOfVoters(const Facts& facts, bool help_comes) {
  std::vector<Member> voters = facts.members;
  std::erase_if(voters, [](const Member& each) { return !each.votes() && !each.is_ready; });
  const std::vector<Member> eligible = voters;
  DropSurplus(facts, voters);
  DropThoseThatMustStop(help_comes, voters);
  DropDeadIfEven(voters);
  Change change;
  for (const Member& each : eligible) {
    if (!std::ranges::contains(voters, each.name, &Member::name)) {
      change.remove.push_back(each.name);
    } else if (!each.votes()) {
      change.promote.push_back(each.name);
    }
  }
  return change;
}

}  // namespace

Change NextChange(const Facts& facts) {
  const auto leader = std::ranges::find_if(facts.members, &Member::leads);
  Require(leader != facts.members.end() && leader->votes() && !leader->is_gone(),
          "the policy runs on a voter that leads");

  // Rule 1
  Change change;
  for (const Member& each : facts.members) {
    if (!each.votes() && !each.stays()) change.remove.push_back(each.name);
  }
  if (!change.remove.empty()) return change;

  // Rule 2. It precedes any invitation, because a new leader begins each snapshot again.
  const Member* const heir = HeirOf(*leader, facts.members);
  if (heir != nullptr && facts.may_transfer) return {.transfer_to = heir->name};

  // Rules 3 and 4
  const std::string invite = VolunteerToInvite(facts);
  const bool help_comes =
      !invite.empty() || HasLearner(facts.members) || facts.led_for < kListening;
  change = ChangeOfVoters(facts, help_comes);
  return change == Change() ? Change{.invite = invite} : change;
}

}  // namespace tenure::member::policy
