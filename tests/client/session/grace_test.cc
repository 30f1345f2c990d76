// Work is told to stop a grace before its lease ends (docs/use/sessions.md, Time to stop).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/elector.h"
#include "tenure/member.h"
#include "tenure/scheduled_job.h"
#include "tenure/testing/world.h"
#include "tenure/work_group.h"
#include "tests/support/status.h"

namespace tenure::grace_test {
namespace {

using absl::Seconds;
using ::testing::Contains;
using ::testing::HasSubstr;

// Three members, and two hosts that only have clients.
struct Scene {
  explicit Scene(int seed = 1, const SessionOptions& session = {}) : world(seed) {
    for (const char* id : {"n0", "n1", "n2"}) {
      nodes.push_back(&world.AddNode(id));
      members.push_back(*nodes.back()->StartMember(
          {.id = id, .cluster = "n0=n0:1,n1=n1:1,n2=n2:1", .data = "/data", .assert_new = true}));
    }
    for (const char* name : {"a", "b"}) {
      hosts.push_back(&world.AddNode(name));
      clients.push_back(*hosts.back()->Open("tenure://n0:1,n1:1,n2:1", {.session = session}));
    }
    EXPECT_OK(clients[0].CheckReady(Seconds(30)));
  }

  void CutOffFor(absl::Duration outage) {
    world.network().Isolate(*hosts[0]);
    world.RunFor(outage);
    world.network().MendAll();
  }
  void SetRoundTrip(absl::Duration round_trip) {
    const for_testing::LinkOptions link = {round_trip / 2, round_trip / 2};
    for (const char* member : {"n0:1", "n1:1", "n2:1"}) {
      world.network().SetLinkOptions("a", member, link);
      world.network().SetLinkOptions(member, "a", link);
    }
  }
  // Runs until just before the session's next renewal, when a fault costs the most.
  void AwaitWorstMoment(const Session& session) {
    world.RunFor(session.ttl());
    ASSERT_TRUE(
        world.RunUntil([&] { return session.remaining() > 0.97 * session.ttl(); }, session.ttl()));
    world.RunFor(0.3 * session.ttl());
  }

  for_testing::World world;
  std::vector<for_testing::VirtualNode*> nodes, hosts;
  std::vector<std::unique_ptr<Member>> members;
  std::vector<Coordinator> clients;
};

// ---- The session

TEST(Grace, IsAQuarterOfTheTtlAndAtMostTheOption) {
  const std::vector<std::tuple<SessionOptions, absl::Duration>> cases = {
      {SessionOptions(), Seconds(2.5)},
      {{.ttl = Seconds(60)}, Seconds(5)},
      {{.grace = Seconds(1)}, Seconds(1)},
      {{.clock_drift_max = 0.1}, Seconds(1.515)},
      {{.clock_drift_max = 0.3}, absl::ZeroDuration()},
      {{.ttl = Seconds(600), .grace = absl::InfiniteDuration()}, Seconds(15)},  // 60 s are granted
      {{.grace = absl::ZeroDuration()}, absl::ZeroDuration()}};
  for (const auto& [options, grace] : cases) {
    Scene scene;
    const Session session = scene.clients[0].OpenSession(options).value();
    std::optional<absl::Duration> left;
    const std::stop_callback note(session.expiring(), [&] { left = session.remaining(); });
    scene.CutOffFor(session.ttl());
    ASSERT_TRUE(left.has_value());
    EXPECT_NEAR(absl::ToDoubleSeconds(*left), absl::ToDoubleSeconds(grace), 0.01);
  }
  EXPECT_TRUE(
      absl::IsInvalidArgument(Scene().clients[0].OpenSession({.grace = Seconds(-1)}).status()));
}

TEST(Grace, RenewalGivesANewTokenAndTheLockStays) {
  Scene scene;
  const Session session = scene.clients[0].OpenSession().value();
  const LockGuard guard = session.mutex("m").Lock().value();
  for (int round = 0; round < 2; ++round) {
    scene.AwaitWorstMoment(session);
    const std::stop_token expiring = session.expiring();
    EXPECT_FALSE(expiring.stop_requested());
    scene.CutOffFor(Seconds(5));
    EXPECT_TRUE(expiring.stop_requested());
  }
  scene.world.RunFor(Seconds(10));
  EXPECT_TRUE(guard.Valid());
  EXPECT_FALSE(guard.lost().stop_requested());
  EXPECT_FALSE(session.expiring().stop_requested());
}

TEST(Grace, RenewalDoesNotUndoTheStopOfATermThatAsksForItLater) {
  Scene scene;
  const Session session = scene.clients[0].OpenSession().value();
  const Leadership leadership = session.election("e").Campaign().value();
  scene.AwaitWorstMoment(session);
  scene.CutOffFor(Seconds(5));
  scene.world.RunFor(Seconds(30));
  EXPECT_TRUE(leadership.Valid());
  EXPECT_TRUE(leadership.stop().stop_requested());
}

// The figures of the manual's table. The round trip rises at once, and stays.
TEST(Grace, SlowRenewalsCostNoLockUpTo60PercentAndNoTermUpTo39) {
  for (const absl::Duration round_trip :
       {Seconds(1.5), Seconds(3), Seconds(3.9), Seconds(5), Seconds(6)}) {
    for (const absl::Duration delay : {Seconds(0), Seconds(1), Seconds(2), Seconds(3)}) {
      Scene scene;
      const Session session = scene.clients[0].OpenSession().value();
      const Leadership leadership = session.election("e").Campaign().value();
      scene.AwaitWorstMoment(session);
      scene.world.RunFor(delay);
      scene.SetRoundTrip(round_trip);
      scene.world.RunFor(Seconds(120));
      EXPECT_OK(leadership.status()) << round_trip << " after " << delay;
      if (round_trip < Seconds(4)) {
        EXPECT_FALSE(leadership.stop().stop_requested()) << round_trip << " after " << delay;
      }
    }
  }
}

TEST(Grace, OutageCostsNoLockUpTo5SecondsAndNoTermUpTo3) {
  for (int seed = 1; seed <= 10; ++seed) {
    Scene scene(seed);
    const Session session = scene.clients[0].OpenSession().value();
    const Leadership leadership = session.election("e").Campaign().value();
    scene.AwaitWorstMoment(session);
    scene.CutOffFor(Seconds(3));
    scene.AwaitWorstMoment(session);
    EXPECT_FALSE(leadership.stop().stop_requested()) << seed;
    scene.CutOffFor(Seconds(5));
    scene.world.RunFor(Seconds(10));
    EXPECT_OK(leadership.status()) << seed;
  }
}

TEST(Grace, ChangeOfTheRaftLeaderEndsNoTerm) {
  for (int seed = 1; seed <= 20; ++seed) {
    Scene scene(seed);
    const Session session = scene.clients[0].OpenSession().value();
    const Leadership leadership = session.election("e").Campaign().value();
    scene.AwaitWorstMoment(session);
    for_testing::VirtualNode& leader =
        *scene.nodes[scene.clients[1].Status()->leader.name[1] - '0'];
    seed % 2 == 0 ? leader.Pause() : leader.Kill();
    scene.world.RunFor(Seconds(20));
    EXPECT_FALSE(leadership.stop().stop_requested()) << seed;
    if (seed % 2 == 0) leader.Resume();
  }
}

TEST(Grace, ElectorWithoutWorkLeadsOnAfterALateRenewalAndStillResignsAtOnce) {
  Scene scene;
  Elector first(scene.clients[0], "e", {.on_error = [](const absl::Status&) {}});
  ASSERT_TRUE(scene.world.RunUntil([&] { return first.IsLeader(); }, Seconds(5)));
  const Revision term = first.term();
  const Elector second(scene.clients[1], "e");
  scene.world.network().Isolate(*scene.hosts[0]);
  ASSERT_TRUE(scene.world.RunUntil([&] { return first.remaining() < Seconds(2); }, Seconds(10)));
  scene.world.network().MendAll();
  EXPECT_FALSE(scene.world.RunUntil([&] { return first.term() != term; }, Seconds(60)));
  first.StepDown();
  EXPECT_TRUE(scene.world.RunUntil([&] { return second.IsLeader(); }, Seconds(0.1)));
}

TEST(Grace, StoppedTermEndsAtItsDrainTimeoutButNotBeforeItsRemainingTime) {
  for (const absl::Duration drain_timeout : {Seconds(0), Seconds(5), Seconds(10)}) {
    Scene scene;
    std::optional<absl::Duration> stopped_at, ended_at;
    absl::Duration promised;
    const auto lead = [&](Leadership& leadership) {
      if (ended_at.has_value()) return;
      const std::stop_callback note(leadership.stop(), [&] { stopped_at = scene.world.now(); });
      for (; leadership.Valid() && scene.world.now() < Seconds(60);
           scene.hosts[0]->SleepFor(Seconds(0.01)))
        promised = std::max(promised, scene.world.now() + leadership.remaining());
      ended_at = scene.world.now();
    };
    const Elector elector(scene.clients[0], "e",
                          {.drain_timeout = drain_timeout, .on_error = [](const absl::Status&) {}},
                          lead);
    scene.world.RunFor(Seconds(1));
    scene.world.network().Isolate(*scene.hosts[0]);
    ASSERT_TRUE(scene.world.RunUntil([&] { return stopped_at.has_value(); }, Seconds(10)));
    scene.world.network().MendAll();
    ASSERT_TRUE(scene.world.RunUntil([&] { return ended_at.has_value(); }, Seconds(60)));
    EXPECT_GE(*ended_at, promised) << drain_timeout;
    EXPECT_NEAR(absl::ToDoubleSeconds(*ended_at - *stopped_at),
                absl::ToDoubleSeconds(std::max(drain_timeout, Seconds(2.5))), 0.02);
  }
}

// ---- Electors, partitions and jobs

enum class Kind { kElector, kPartition, kJob };

// Both hosts offer to do one piece of work, which needs a second to end. Host 0 gets it first.
class GraceOfWorkTest : public ::testing::TestWithParam<Kind> {
 protected:
  struct Run {
    int host = 0;
    absl::Duration began;
    std::optional<absl::Duration> ended = {};
    bool was_valid_at_stop = false;
  };

  void Start(absl::Duration grace) {
    scene_.emplace(1, SessionOptions{.grace = grace});
    for (const int host : {0, 1}) {
      Offer(host, grace);
      scene_->world.RunFor(Seconds(3));
    }
    ASSERT_EQ(runs_.size(), 1u);
  }
  ~GraceOfWorkTest() override {
    leave_.request_stop();
    scene_->world.network().MendAll();
    scene_->world.RunFor(Seconds(15));
  }

  void Work(int host, const auto& hold) {
    const std::size_t run = runs_.size();
    runs_.push_back({host, scene_->world.now()});
    hold.AwaitStop();
    runs_[run].was_valid_at_stop = hold.Valid();
    scene_->hosts[host]->SleepFor(Seconds(1));
    runs_[run].ended = scene_->world.now();
  }

  void Offer(int host, absl::Duration grace) {
    const Coordinator& client = scene_->clients[host];
    const auto on_error = [this](const absl::Status& why) { errors_.emplace_back(why.message()); };
    switch (GetParam()) {
      case Kind::kElector:
        electors_[host].emplace(client, "e", ElectorOptions{.on_error = on_error},
                                [this, host](Leadership& lead) { Work(host, lead); });
        return;
      case Kind::kPartition:
        return scene_->hosts[host]->Run([=, this] {
          EXPECT_OK(WorkGroup(client, "g")
                        .Run({.partitions = 1,
                              .session = {.grace = grace},
                              .cancel = leave_.get_token(),
                              .on_error = on_error,
                              .tie_delay = absl::InfiniteDuration()},
                             [&](const Partition& part) { Work(host, part); }));
        });
      case Kind::kJob:
        jobs_[host].emplace(client, "j",
                            JobOptions{.schedule = Every(absl::Hours(1)), .on_error = on_error},
                            [this, host](JobRun& run) {
                              Work(host, run);
                              return absl::CancelledError("stopped");
                            });
    }
  }

  std::vector<Run> runs_;
  std::vector<std::string> errors_;
  std::stop_source leave_;
  std::optional<Scene> scene_;
  std::array<std::optional<Elector>, 2> electors_;
  std::array<std::optional<ScheduledJob>, 2> jobs_;
};

TEST_P(GraceOfWorkTest, WorkOfAHostThatIsCutOffEndsBeforeItsSuccessorBegins) {
  Start(SessionOptions().grace);
  scene_->CutOffFor(Seconds(15));
  ASSERT_EQ(runs_.size(), 2u);
  EXPECT_TRUE(runs_[0].was_valid_at_stop);
  EXPECT_LT(runs_[0].ended.value(), runs_[1].began);
  EXPECT_THAT(errors_, Contains(HasSubstr("choose a longer TTL, or a zero grace")).Times(1));
}

TEST_P(GraceOfWorkTest, WithAZeroGraceWorkStopsWhenTheLeaseEnds) {
  Start(absl::ZeroDuration());
  scene_->CutOffFor(Seconds(15));
  ASSERT_EQ(runs_.size(), 2u);
  EXPECT_FALSE(runs_[0].was_valid_at_stop);
  EXPECT_THAT(errors_, Contains(HasSubstr("grace")).Times(0));
}

TEST_P(GraceOfWorkTest, WorkBeginsAgainAfterALateRenewalAndThenLasts) {
  Start(SessionOptions().grace);
  scene_->world.network().Isolate(*scene_->hosts[0]);
  ASSERT_TRUE(scene_->world.RunUntil(
      [&] { return !errors_.empty() && errors_.back().find("grace") != std::string::npos; },
      Seconds(10)));
  scene_->world.network().MendAll();
  scene_->world.RunFor(Seconds(60));
  ASSERT_EQ(runs_.size(), 2u);
  EXPECT_LE(runs_[0].ended.value(), runs_[1].began);
  EXPECT_FALSE(runs_[1].ended.has_value());
}

INSTANTIATE_TEST_SUITE_P(Kinds, GraceOfWorkTest,
                         ::testing::Values(Kind::kElector, Kind::kPartition, Kind::kJob));

// The retry is due while only the grace is left. Its checkpoint is answered before the renewal.
TEST(Grace, JobStartsNoRunThatWouldBeStoppedAtOnce) {
  Scene scene;
  std::vector<std::uint32_t> numbers;
  const ScheduledJob job(scene.clients[0], "j",
                         {.schedule = Every(absl::Hours(1)),
                          .retry_delay = absl::ZeroDuration(),
                          .on_error = [](const absl::Status&) {}},
                         [&](JobRun& run) {
                           numbers.push_back(run.number());
                           if (run.number() > 1) return absl::OkStatus();
                           scene.world.network().Isolate(*scene.hosts[0]);
                           run.AwaitStop();
                           scene.world.network().MendAll();
                           return absl::CancelledError("stopped");
                         });
  scene.world.RunFor(Seconds(30));
  EXPECT_THAT(numbers, ::testing::ElementsAre(1, 2));
  EXPECT_EQ(job.counts().completed, 1u);
}

}  // namespace
}  // namespace tenure::grace_test
