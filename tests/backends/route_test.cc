// The pure Route, under events in any order and after a silence. cluster_link_test.cc has its other
// rules.
#include "backends/remote/route.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/prng.h"
#include "tests/backends/remote_backend_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

// Plays members that contradict each other and themselves, and checks each step of the Route.
class RouteWalk {
 public:
  explicit RouteWalk(std::uint64_t seed)
      : random_(seed), route_(&cluster_, /*dials_are_free=*/false, seed) {
    EXPECT_OK(cluster_.Admit("a:1", ViewOf("a", "a"), now_));
  }

  void Disturb() {
    const std::uint64_t dice = random_.Below(12);
    if (dice == 0) {
      demand_ = {static_cast<Route::Demand::Needs>(random_.Below(3)), random_.Below(4) == 0,
                 random_.Below(2) == 0};
    } else if (dice == 1) {
      route_.OnLeaderNamed(AnyMember() + ":1");
    } else if (dice == 2 && used_ != 0) {
      route_.silent() ? route_.OnHeard(now_) : route_.OnSilent(now_, now_);
    } else if (dice == 3 && route_.has_leader_connection() && !route_.silent()) {
      random_.Below(2) == 0 ? route_.OnServed() : route_.OnLate(now_);
    } else if (dice < 8 && !open_.empty()) {
      DisturbConnection(
          std::next(open_.begin(), static_cast<int>(random_.Below(open_.size())))->first);
    } else {
      now_ = now_ + absl::Milliseconds(random_.Below(1U << random_.Below(12)));
    }
    TakeSteps();
  }

  // From now on a leads, only b answers the client, and the old connections time out.
  void ExpectWayThroughFollower() {
    demand_ = {Route::Demand::Needs::kLeader};
    while (!open_.empty()) End(open_.begin()->first, Route::Ending::kFailed);
    const Instant deadline = now_ + absl::Seconds(20);
    for (TakeSteps(); !route_.has_leader_connection(); TakeSteps()) {
      if (AnswerAsFollower()) continue;
      ASSERT_TRUE(wake_.has_value()) << "the search has stalled";
      now_ = *wake_;
      ASSERT_FALSE(now_.Reached(deadline));
    }
    EXPECT_EQ(route_.state(), Route::State::kForwarded);
  }

 private:
  struct Open {
    std::string address;
    std::optional<Route::Report> report = {};
    bool pinged = false;
    bool reached_leader = false;
  };

  std::string AnyMember() { return {static_cast<char>('a' + random_.Below(3))}; }

  void Report(Route::Id id, const std::string& member, const std::string& leader) {
    const Route::Report report{member, leader.empty() ? "" : leader + ":1", member == leader};
    open_.at(id).report = report;
    route_.OnReport(now_, id, report);
  }
  void EndPing(Route::Id id, bool reached_leader) {
    open_.at(id).pinged = false;
    open_.at(id).reached_leader = reached_leader;
    route_.OnPingEnded(id, reached_leader);
  }
  void End(Route::Id id, Route::Ending how) {
    open_.erase(id);
    if (used_ == id) used_ = 0;
    route_.OnEnded(now_, id, how);
  }

  void DisturbConnection(Route::Id id) {
    const Open& open = open_.at(id);
    const std::uint64_t dice = random_.Below(4);
    if (dice == 0) return End(id, static_cast<Route::Ending>(random_.Below(4)));
    if (dice == 1 && open.pinged) return EndPing(id, random_.Below(2) == 0);
    const std::string member = open.report.has_value() ? open.report->member : AnyMember();
    Report(id, member, random_.Below(3) == 0 ? "" : AnyMember());
  }

  bool AnswerAsFollower() {
    for (const auto& [id, open] : open_) {
      if (open.address != "b:1" || (open.report.has_value() && !open.pinged)) continue;
      open.pinged ? EndPing(id, /*reached_leader=*/true) : Report(id, "b", "a");
      return true;
    }
    return false;
  }

  void TakeSteps() {
    for (int steps = 0; steps < 50; ++steps) {
      Alarm alarm(now_);
      const std::optional<Route::Step> step = route_.Next(demand_, alarm);
      wake_ = alarm.next();
      if (!step.has_value()) return;
      Take(*step);
    }
    ADD_FAILURE() << "a busy loop";
  }

  void Take(const Route::Step& step) {
    if (step.kind == Route::Step::Kind::kDial) {
      EXPECT_TRUE(open_.emplace(step.id, Open{step.address}).second);
      EXPECT_LE(open_.size(), 4u * (4 + 3) + 1) << "for each address, four dials and three members";
      return;
    }
    Open& open = open_.at(step.id);
    if (step.kind == Route::Step::Kind::kClose) {
      EXPECT_NE(step.id, used_);
      open_.erase(step.id);
      return;
    }
    ASSERT_TRUE(open.report.has_value()) << "the member's cluster was never checked";
    if (step.kind == Route::Step::Kind::kPing) {
      EXPECT_FALSE(open.pinged);
      open.pinged = true;
      return;
    }
    used_ = step.id;
    EXPECT_TRUE(!route_.has_leader_connection() || open.report->may_lead || open.reached_leader);
  }

  raft::Prng random_;
  Instant now_ = Instant::FromReadings(1, 1);
  std::optional<Instant> wake_;
  KnownCluster cluster_{{"a:1", "balancer:1"}, {}};
  Route route_;
  Route::Demand demand_{Route::Demand::Needs::kLeader};
  std::map<Route::Id, Open> open_;
  Route::Id used_ = 0;
};

TEST(RouteTest, AnyHistoryKeepsStepsValidAndLeavesTheSearchAbleToFindAWay) {
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RouteWalk walk(seed);
    for (int event = 0; event < 200; ++event) walk.Disturb();
    walk.ExpectWayThroughFollower();
  }
}

// The direct way to the leader a has been silent for a second.
class SilentRouteTest : public ::testing::Test {
 protected:
  struct Dial {
    Route::Id id = 0;
    std::string address;
    absl::Duration after;
  };

  SilentRouteTest() {
    EXPECT_OK(cluster_.Admit("a:1", ViewOf("a", "a"), now_));
    RunFor(absl::Milliseconds(1));
    route_.OnReport(now_, IdOf("a:1"), {"a", "a:1", /*may_lead=*/true});
    RunFor(absl::Milliseconds(1));
    route_.OnServed();
    const Instant heard = now_;
    RunFor(kSilenceMin);
    route_.OnSilent(now_, heard);
    dials_.clear();
  }

  void RunFor(absl::Duration time) {
    for (absl::Duration passed; passed < time; passed += absl::Milliseconds(1)) {
      Alarm alarm(now_);
      while (const auto step = route_.Next(demand_, alarm)) {
        if (step->kind == Route::Step::Kind::kDial)
          dials_.push_back({step->id, step->address, passed});
      }
      now_ = now_ + absl::Milliseconds(1);
    }
  }
  Route::Id IdOf(const std::string& address) const {
    const auto found = std::ranges::find(dials_, address, &Dial::address);
    return found == dials_.end() ? 0 : found->id;
  }
  void ReachLeaderThroughB() {
    RunFor(absl::Milliseconds(300));
    route_.OnReport(now_, IdOf("b:1"), {"b", "a:1"});
    RunFor(absl::Milliseconds(1));
    route_.OnPingEnded(IdOf("b:1"), /*reached_leader=*/true);
  }

  Instant now_ = Instant::FromReadings(1, 1);
  KnownCluster cluster_{{"a:1"}, {}};
  Route route_{&cluster_, /*dials_are_free=*/false, 1};
  const Route::Demand demand_{Route::Demand::Needs::kLeader, /*must_stay=*/true};
  std::vector<Dial> dials_;
};

TEST_F(SilentRouteTest, FirstRoundOfDialsIsQuickAndTheSecondIsSpread) {
  RunFor(absl::Seconds(2));
  ASSERT_EQ(dials_.size(), 6U);
  EXPECT_LE(dials_[2].after, absl::Milliseconds(50));
  EXPECT_GE(dials_[5].after - dials_[3].after, absl::Milliseconds(500));
}

TEST_F(SilentRouteTest, FollowerIsPreferredToAnotherConnectionOnTheSamePath) {
  ReachLeaderThroughB();
  route_.OnReport(now_, IdOf("a:1"), {"a", "a:1", /*may_lead=*/true});
  RunFor(absl::Milliseconds(1));
  EXPECT_EQ(route_.state(), Route::State::kForwarded);
}

TEST_F(SilentRouteTest, PingProvesNothingOnceItsMemberHasLostTheLeader) {
  ReachLeaderThroughB();
  route_.OnReport(now_, IdOf("b:1"), {"b", ""});
  RunFor(absl::Milliseconds(1));
  EXPECT_TRUE(route_.silent()) << "the client has changed over";
}

}  // namespace
}  // namespace tenure::backends
