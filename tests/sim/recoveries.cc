#include "tests/sim/recoveries.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "protocol/first_revision.h"

namespace tenure::sim {

// ---- The recover command

// At machine version 1, a recovery within 16 s of the cluster's birth puts the tokens ahead of the
// wall clock (kWallClockLeadMinV1 in machine.cc). A later new start would have lower ones. Only
// 0.1.0 began clusters at that version, so today's program meets none that is so young.
bool Recoveries::WouldLeapAheadOfTheClock(int member) const {
  const Revision recently = FirstRevisionAt(scene_.WallClock() - absl::Seconds(16)).value();
  if (scene_.facts.last_birth_at_version_1 <= recently) return false;
  const ClusterStatus status = members_.Status(member);
  const auto cluster = scene_.facts.clusters.find(status.cluster);
  const bool was_raised =
      cluster != scene_.facts.clusters.end() && cluster->second.machine_version > 1;
  return !was_raised && status.leader.empty();  // a member that has a leader refuses a recovery
}

void Recoveries::Recover(int member, std::vector<std::string> lost) {
  if (!members_.healthy(member) || WouldLeapAheadOfTheClock(member)) return;
  const std::string name = members_.name(member);
  scene_.timeline.Log(absl::StrCat("the operator recovers ", name, lost.empty() ? "" : " without ",
                                   absl::StrJoin(lost, ", ")));
  ChangeMembers change{.action = MemberAction::kRecover, .name = name, .lost = std::move(lost)};
  members_.Ask(member, std::move(change), [this, name](const std::string& why) {
    scene_.marks.Visit(why.empty() ? "recovery done" : "recovery refused");
    scene_.timeline.Log(absl::StrCat(name, " on its recovery: ", why.empty() ? "done" : why));
  });
}

std::vector<std::string> Recoveries::LostMembers() const {
  std::vector<std::string> names;
  for (int i = 0; i < members_.size(); ++i) {
    if (members_.gone(i)) names.push_back(members_.name(i));
  }
  return names;
}

void Recoveries::RecoverAny() {
  Recover(PickMember(), scene_.world.Chance(0.5) ? LostMembers() : std::vector<std::string>());
}

int Recoveries::AdvisedMember() const {
  for (int i = 0; i < members_.size(); ++i) {
    if (!members_.healthy(i)) continue;
    const std::string message = members_.Status(i).message;
    for (int each = 0; each < members_.size(); ++each) {
      if (absl::StrContains(message, absl::StrCat("member recover ", members_.name(each))))
        return each;
    }
  }
  return -1;
}

// ---- A majority is lost

bool Recoveries::LoseMajority() {
  const int leader = members_.Leader();
  if (!idle() || leader < 0 || !members_.AllVotersUp(leader)) return false;
  std::vector<int> order;
  for (int i = 0; i < members_.size(); ++i) {
    if (!members_.out(i)) order.push_back(i);
  }
  for (std::size_t i = order.size(); i > 1; --i)
    std::swap(order[i - 1], order[scene_.world.RandomBelow(i)]);
  // At most this many members survive. With more, they could continue without a disaster recovery.
  const std::size_t most = order.size() - (order.size() / 2 + 1);
  if (most == 0) return false;
  order.erase(order.begin(),
              order.begin() + static_cast<std::ptrdiff_t>(1 + scene_.world.RandomBelow(most)));
  lost_ = members_.Status(leader).cluster;
  members_.set_recovering(true);
  scene_.marks.Visit("majority lost");
  for (const int i : order) {
    scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed, and all that it held is lost"));
    members_.Kill(i);
    members_.Empty(i);
    scene_.world.After(scene_.world.RandomDuration(absl::ZeroDuration(), absl::Seconds(3)),
                       [this, alive = alive_, i] {
                         if (*alive && !members_.running(i) && !members_.out(i)) members_.Start(i);
                       });
  }
  ScheduleAct(absl::Seconds(2));
  return true;
}

void Recoveries::ScheduleAct(absl::Duration longest) {
  scene_.world.After(scene_.world.RandomDuration(absl::Milliseconds(10), longest),
                     [this, alive = alive_] {
                       if (*alive) Act();
                     });
}

// Whether the current incarnations of all members in the leader's configuration run. Then the
// cluster has replaced the lost members without a recovery, which can happen if one member had not
// been added yet.
bool Recoveries::AllReplaced(int leader) const {
  const std::vector<MemberStatus> all = members_.Status(leader).members;
  return std::all_of(all.begin(), all.end(), [this](const MemberStatus& member) {
    for (int i = 0; i < members_.size(); ++i) {
      if (members_.running(i) && members_.id(i) == member.id) return true;
    }
    return false;
  });
}

void Recoveries::Act() {
  if (lost_.empty()) return;
  const int leader = members_.Leader();
  if (leader >= 0 && (members_.Status(leader).cluster != lost_ || AllReplaced(leader)) &&
      members_.Converged()) {
    lost_ = {};
    members_.set_recovering(false);
    return;
  }
  if (scene_.faulty && scene_.world.Chance(0.5)) {
    RecoverAny();
    if (scene_.world.Chance(0.3)) RecoverAny();
  } else if (const int advised = AdvisedMember(); advised >= 0) {
    Recover(advised, LostMembers());
  }
  ScheduleAct(absl::Seconds(2));
}

// ---- Two clusters

void Recoveries::SplitBrain() {
  sides_.resize(static_cast<std::size_t>(members_.size()));
  for (std::size_t i = 0; i < sides_.size(); ++i) sides_[i] = scene_.world.Chance(0.5);
  const auto first = static_cast<std::size_t>(PickMember());
  sides_[first] = !sides_[(first + 1) % sides_.size()];
  scene_.timeline.Log("the members are cut into two sides");
  for (int i = 0; i < members_.size(); ++i) {
    for (int j = 0; j < i; ++j) {
      if (sides_[static_cast<std::size_t>(i)] != sides_[static_cast<std::size_t>(j)])
        scene_.world.network().SetLinks(members_.address(i), members_.address(j), false);
    }
  }
}

void Recoveries::Join() {
  scene_.timeline.Log("both sides meet again");
  scene_.world.network().MendAll();
  sides_.clear();
  joining_ = true;
}

void Recoveries::WipeAllOutside(const ClusterId& kept) {
  for (int i = 0; i < members_.size(); ++i) {
    if (!members_.out(i) && members_.running(i) && members_.Status(i).cluster != kept)
      members_.RestartEmpty(i);
  }
}

void Recoveries::RecoverIfADiskHasHadALeader() {
  if (scene_.world.now() < next_start_advice_at_) return;
  next_start_advice_at_ = scene_.world.now() + absl::Seconds(5);
  const int advised = AdvisedMember();
  for (int i = 0; advised >= 0 && i < members_.size(); ++i) {
    if (members_.HasLeadersEntryOnDisk(i)) return Recover(advised, {});
  }
}

void Recoveries::FollowStatusAdvice() {
  if (scene_.world.now() < next_advice_at_) return;
  next_advice_at_ = scene_.world.now() + absl::Milliseconds(500);
  if (split_brain()) {
    for (const bool side : {false, true}) {
      std::vector<int> here;
      std::vector<std::string> others;
      bool led = false;
      for (int i = 0; i < members_.size(); ++i) {
        if (sides_[static_cast<std::size_t>(i)] != side) {
          others.push_back(members_.name(i));
        } else {
          here.push_back(i);
          led = led || !members_.healthy(i) || !members_.Status(i).leader.empty();
        }
      }
      if (led) continue;
      scene_.facts.split_brain = true;  // the operator names running members as lost
      Recover(here[scene_.world.RandomBelow(here.size())], std::move(others));
    }
    return;
  }
  if (joining_) {
    std::vector<ClusterId> serving;
    for (int i = 0; i < members_.size(); ++i) {
      if (!members_.healthy(i)) continue;
      const ClusterStatus status = members_.Status(i);
      if (status.leader == members_.id(i)) serving.push_back(status.cluster);
    }
    if (serving.empty()) return;
    WipeAllOutside(serving[scene_.world.RandomBelow(serving.size())]);
    joining_ = false;
    return;
  }
  for (int i = 0; i < members_.size(); ++i) {
    if (!members_.healthy(i)) continue;
    if (!absl::StrContains(members_.Status(i).message, "does not join, and gives no vote"))
      continue;
    if (!scene_.facts.split_brain) {
      return scene_.Violated("recovery",
                             absl::StrCat(members_.name(i), " holds more than was kept"));
    }
    members_.RestartEmpty(i);
  }
}

}  // namespace tenure::sim
