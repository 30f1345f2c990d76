// A member with a disk whose stop ends the quorum first lets other processes store their outcomes.
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/idempotency.h"
#include "tenure/member.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::running_attempts_test {
namespace {

using absl::Milliseconds;
using absl::Seconds;

// Members with disks, and a client in another process.
class Site {
 public:
  explicit Site(int size, std::uint64_t seed = 1) : world(seed), members(size), took(size) {
    std::string uri = "tenure://";
    for (int i = 0; i < size; ++i) {
      const std::string name = absl::StrCat("n", i);
      absl::StrAppend(&list_, i == 0 ? "" : ",", name, "=", name, ":1");
      absl::StrAppend(&uri, i == 0 ? "" : ",", name, ":1");
      nodes_.push_back(&world.AddNode(name, {.disk = {true, Milliseconds(1), Milliseconds(3)}}));
    }
    for (int i = 0; i < size; ++i) Start(i);
    client = *world.AddNode("client").Open(uri);
    EXPECT_OK(client.CheckReady(Seconds(30)));
    world.RunFor(Seconds(3));
  }

  void Start(int i) {
    members[i] = nullptr;
    took[i].reset();
    members[i] = *nodes_[i]->StartMember(
        {.id = nodes_[i]->name(), .cluster = list_, .assert_new = true, .log = [](auto) {}});
  }
  // The process needs `lingers` between the end of Leave and the member's stop.
  void BeginStop(int i, absl::Duration limit = Seconds(20),
                 absl::Duration lingers = absl::ZeroDuration()) {
    nodes_[i]->Run([=, this, began = world.now()] {
      members[i]->Leave(limit).IgnoreError();
      nodes_[i]->SleepFor(lingers);
      members[i]->Stop();
      took[i] = world.now() - began;
    });
  }
  absl::Duration AwaitStop(int i) {
    EXPECT_TRUE(world.RunUntil([&] { return took[i].has_value(); }, Seconds(60)));
    return took[i].value_or(absl::InfiniteDuration());
  }
  Attempt Begin(const std::string& key) const {
    return std::move(client.idempotency("s").Begin(key, "")->attempt);
  }
  for_testing::VirtualNode& node(int i) const { return *nodes_[i]; }
  int Leader() const { return client.Status()->leader.name[1] - '0'; }

  for_testing::World world;
  std::vector<std::unique_ptr<Member>> members;
  std::vector<std::optional<absl::Duration>> took;  // set once that member has stopped
  Coordinator client;

 private:
  std::string list_;
  std::vector<for_testing::VirtualNode*> nodes_;
};

TEST(RunningAttemptsTest, OutcomeIsStoredAlthoughAllMembersStopTogether) {
  for (const int size : {1, 2, 3, 4, 5}) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      SCOPED_TRACE(absl::StrCat(size, " members, seed ", seed));
      Site site(size, seed);
      Attempt attempt = site.Begin("k");
      for (int i = 0; i < size; ++i) site.BeginStop(i);
      site.world.RunFor(Seconds(6));
      EXPECT_OK(attempt.Complete("paid"));
      // The last member needs 3 s to notice that the quorum is gone.
      for (int i = 0; i < size; ++i) EXPECT_LT(site.AwaitStop(i), Seconds(9.7));
    }
  }
}

// The next leader does not know that its predecessor has allowed its own stop.
TEST(RunningAttemptsTest, LeaderThatHasHandedOverDoesNotCountAsAVoterThatStays) {
  Site site(3);
  Attempt attempt = site.Begin("k");
  const int leader = site.Leader();
  site.BeginStop(leader, Seconds(20), /*lingers=*/Milliseconds(250));
  site.world.RunFor(Milliseconds(150));
  site.BeginStop((leader + 1) % 3);
  site.world.RunFor(Seconds(6));
  EXPECT_OK(attempt.Complete("paid"));
  site.AwaitStop((leader + 1) % 3);
}

TEST(RunningAttemptsTest, WaitEndsAfterHalfOfTheLimitAndAfterTenSecondsAtMost) {
  for (const auto& [limit, waits] :
       {std::pair(Seconds(8), Seconds(4)), std::pair(absl::InfiniteDuration(), Seconds(10)),
        std::pair(Seconds(0), Seconds(0))}) {
    Site site(1);
    const Attempt endless = site.Begin("k");
    site.BeginStop(0, limit);
    const absl::Duration took = site.AwaitStop(0);
    EXPECT_GE(took, waits);
    EXPECT_LT(took, waits + Milliseconds(50));
  }
}

TEST(RunningAttemptsTest, AttemptThatBeginsAfterTheStopDelaysNothing) {
  Site site(3);
  site.BeginStop(0);
  site.AwaitStop(0);
  site.world.RunFor(Seconds(1));
  site.BeginStop(1);
  site.world.RunFor(Milliseconds(100));
  const Attempt late = site.Begin("late");
  EXPECT_LT(site.AwaitStop(1), Seconds(3));
}

TEST(RunningAttemptsTest, AttemptOfTheMembersOwnProcessDelaysNothing) {
  Site site(1);
  const absl::StatusOr<Begun> own = site.members[0]->coordinator().idempotency("s").Begin("k", "");
  ASSERT_OK(own);
  site.BeginStop(0);
  EXPECT_LT(site.AwaitStop(0), Milliseconds(200));
}

TEST(RunningAttemptsTest, AttemptIsFoundBehindSeveralPagesOfLaterOnes) {
  Site site(1);
  Attempt first = site.Begin("first"), last = site.Begin("z");
  site.BeginStop(0);
  site.world.RunFor(Milliseconds(100));
  std::deque<absl::StatusOr<Begun>> later;
  for (int i = 0; i < 2500; ++i) {
    site.client.idempotency("s").Begin(absl::StrCat("later", i), "", {},
                                       [&](auto begun) { later.push_back(std::move(begun)); });
  }
  ASSERT_TRUE(site.world.RunUntil([&] { return later.size() == 2500; }, Seconds(2)));
  EXPECT_OK(first.Complete("paid"));
  site.world.RunFor(Seconds(3));
  EXPECT_OK(last.Complete("paid"));
  EXPECT_LT(site.AwaitStop(0), Seconds(6));
}

TEST(RunningAttemptsTest, RollingRestartOfThreeOrMoreVotersWaitsForNoAttempt) {
  for (const int size : {3, 5}) {
    Site site(size);
    Attempt attempt = site.Begin("k");
    for (int i = 0; i < 2 * size; ++i) {
      site.BeginStop(i % size);
      EXPECT_LT(site.AwaitStop(i % size), Seconds(1)) << size << " members, step " << i;
      site.Start(i % size);
    }
    EXPECT_OK(attempt.Complete("paid"));
  }
}

TEST(RunningAttemptsTest, WaitEndsWhenAnotherVoterIsBack) {
  Site site(3);
  Attempt attempt = site.Begin("k");
  site.BeginStop(0);
  site.AwaitStop(0);
  site.BeginStop(1);
  site.world.RunFor(Seconds(4));
  ASSERT_FALSE(site.took[1].has_value());
  site.Start(0);
  EXPECT_LT(site.AwaitStop(1), Seconds(7));
  EXPECT_OK(attempt.Complete("paid"));
}

TEST(RunningAttemptsTest, MemberWaitsAlsoIfAnElectionIsSlow) {
  Site site(2);
  Attempt attempt = site.Begin("k");
  site.world.RunFor(Milliseconds(200));
  site.world.network().Isolate(site.node(1));
  site.BeginStop(0);
  site.world.RunFor(Seconds(3.5));
  site.world.network().MendAll();
  site.world.RunFor(Seconds(3));
  EXPECT_OK(attempt.Complete("paid"));
  site.AwaitStop(0);
}

TEST(RunningAttemptsTest, MemberWithoutALeaderOrAnAttemptWaitsOnlyForTheLeadersAgreement) {
  Site site(2);
  site.members[1]->Stop();
  site.BeginStop(0);
  EXPECT_LT(site.AwaitStop(0), Seconds(3.1));
}

TEST(RunningAttemptsTest, WaitEndsWhenTheQuorumIsGoneAnyway) {
  Site site(2);
  const Attempt attempt = site.Begin("k");
  site.BeginStop(0);
  site.world.RunFor(Seconds(1));
  site.members[1]->Stop();
  EXPECT_LT(site.AwaitStop(0), Seconds(6));
}

}  // namespace
}  // namespace tenure::running_attempts_test
