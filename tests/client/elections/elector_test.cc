// Tests Elector, with the code of docs/use/elections.md: in the test kit, and on real threads.
#include "tenure/elector.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "tenure/local.h"
#include "tenure/member.h"
#include "tenure/testing/world.h"
#include "tests/client/fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::elector_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::SizeIs;

// ---- What the page's code calls

std::vector<Revision> rounds;
std::vector<std::string> logged;

void RunDueJobs(Revision term) { rounds.push_back(term); }
void LogError(const absl::Status& error) { logged.push_back(error.ToString()); }

struct Poller {
  void Start(Revision /*term*/) { logged.push_back(name + " starts"); }
  void StopAndJoin() {
    node.SleepFor(absl::Seconds(2));
    logged.push_back(name + " has stopped");
  }
  std::string name;
  for_testing::VirtualNode& node;
};

#include "blocks/elector_run_while_leading.inc"
#include "blocks/elector_scheduler.inc"

class ElectorTest : public ::testing::Test {
 protected:
  ElectorTest() {
    rounds.clear();
    logged.clear();
    EXPECT_OK(a_.CheckReady(absl::Minutes(1)));
  }
  void Run(int seconds) { world_.RunFor(absl::Seconds(seconds)); }
  std::string Leader(const char* name = "e") const {
    return b_.election(name).Leader()->value_or(ElectedLeader()).value;
  }

  for_testing::World world_{1};
  const std::unique_ptr<Member> member_ =
      *world_.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  for_testing::VirtualNode& node_ = world_.AddNode("a");
  const Coordinator a_ = *node_.Open("tenure://n1:1");
  const Coordinator b_ = *world_.AddNode("b").Open("tenure://n1:1");
};

TEST_F(ElectorTest, TheJobOfThePageRunsOnOneCopyThroughAPauseAndAnExit) {
  const Scheduler first(a_, "first");
  Run(1);
  std::optional<Scheduler> second(std::in_place, b_, "second");
  Run(9);
  EXPECT_THAT(rounds, ::testing::AllOf(SizeIs(10), ::testing::Each(rounds.at(0))));
  node_.Pause();
  Run(15);
  node_.Resume();
  Run(5);
  EXPECT_EQ(Leader("scheduler"), "second");
  EXPECT_THAT(logged,
              ElementsAre(ContainsRegex("event loop did not run.*a callback has blocked it")));
  second.reset();
  EXPECT_EQ(Leader("scheduler"), "first");
  EXPECT_TRUE(std::is_sorted(rounds.begin(), rounds.end()));
}

TEST_F(ElectorTest, SuccessorStartsOnlyAfterOnStopHasReturned) {
  Poller one{"a", node_}, other{"b", node_};
  std::unique_ptr<Elector> a = RunWhileLeading(a_, one);
  Run(1);
  const std::unique_ptr<Elector> b = RunWhileLeading(a_, other);
  Run(1);
  a->StepDown();
  Run(5);
  b->Stop();
  EXPECT_TRUE(absl::IsCancelled(b->status()));
  Run(5);
  a.reset();
  Run(5);
  EXPECT_THAT(logged, ElementsAre("a starts", "a has stopped", "b starts", "b has stopped",
                                  "a starts", "a has stopped"));
}

TEST_F(ElectorTest, OnStopFollowsAnOnStartThatThrows) {
  std::stop_token stop;
  bool stopped = false;
  const Elector a(a_, "e",
                  {.restart_delay = absl::InfiniteDuration(),
                   .on_error = LogError,
                   .on_start =
                       [&](Leadership& leadership) {
                         stop = leadership.stop();
                         throw std::runtime_error("no");
                       },
                   .on_stop = [&] { stopped = stop.stop_requested(); }});
  Run(1);
  EXPECT_TRUE(stopped);
  EXPECT_THAT(logged, ElementsAre(ContainsRegex("threw an exception: no")));
}

TEST_F(ElectorTest, StopWaitsForALeadThatHasCalledStopItself) {
  bool returned = false;
  Elector a(a_, "e", {}, [&](Leadership&) {
    a.Stop();
    node_.SleepFor(absl::Seconds(5));
    returned = true;
  });
  Run(1);
  a.Stop();
  EXPECT_TRUE(returned);
}

TEST(ElectorStopTest, StopInACallbackOfTheStopTokenDoesNotWaitForLead) {
  std::promise<Elector*> made;
  std::promise<void> leads;
  Elector elector(*OpenLocal(), "e", {}, [&](Leadership& leadership) {
    const std::stop_callback on_stop(leadership.stop(),
                                     [own = made.get_future().get()] { own->Stop(); });
    leads.set_value();
    leadership.AwaitStop();
  });
  made.set_value(&elector);
  leads.get_future().wait();
  elector.StepDown();
  elector.Stop();
  EXPECT_FALSE(elector.IsLeader());
}

TEST_F(ElectorTest, OwnTtlHasASessionThatOpensAgainAndEndsWithStop) {
  const LockGuard lock = a_.mutex("m").Lock().value();
  const Elector plain(a_, "plain");
  Elector a(a_, "e", {.ttl = absl::Seconds(2)});
  Run(1);
  EXPECT_EQ(member_->coordinator().Status()->sessions, 2U);
  const Revision first = a.term();
  node_.Pause();
  Run(4);
  EXPECT_EQ(a.remaining(), absl::ZeroDuration());
  node_.Resume();
  Run(2);
  EXPECT_TRUE(lock.Valid() && plain.IsLeader());
  EXPECT_GT(a.term(), first);
  a.Stop();
  Run(1);
  EXPECT_EQ(member_->coordinator().Status()->sessions, 1U);
}

TEST_F(ElectorTest, RefusesABadTtlAndFunctionsThatDoNotFit) {
  const Elector idle(a_, "e", {.hold_limit = absl::Seconds(1)});
  const Elector both(a_, "e", {.on_stop = [] {}}, [](Leadership&) {});
  const Elector negative(a_, "e", {.ttl = absl::Seconds(-1)});
  const Elector infinite(a_, "e", {.ttl = absl::InfiniteDuration()});
  Run(1);
  for (const Elector* each : {&idle, &both, &negative, &infinite})
    EXPECT_TRUE(absl::IsInvalidArgument(each->status())) << each->status();
}

TEST_F(ElectorTest, ReportsEachLeaderAndStaysOutAfterSteppingDown) {
  std::vector<std::string> seen;
  Elector a(a_, "e", {.value = "a", .on_leader = [&](const std::optional<ElectedLeader>& leader) {
                        if (leader.has_value()) seen.push_back(leader->value);
                      }});
  Run(1);
  Elector b(b_, "e", {.value = "b"});
  Run(1);
  EXPECT_TRUE(a.IsLeader() && !b.IsLeader());
  EXPECT_EQ(b.leader().value_or(ElectedLeader()).term, a.term());
  a.StepDown(absl::Minutes(1));
  Run(1);
  EXPECT_TRUE(b.IsLeader() && !a.IsLeader());
  b.StepDown(absl::InfiniteDuration());
  Run(58);
  EXPECT_EQ(a.leader(), std::nullopt);
  Run(2);
  EXPECT_THAT(seen, ElementsAre("a", "b", "a"));
  b.StepDown(absl::Seconds(-1));
  Run(1);
  a.StepDown();
  Run(1);
  EXPECT_TRUE(b.IsLeader());
}

TEST_F(ElectorTest, OnLeaderFollowsIsLeaderThroughAnOutageAndAShutdown) {
  std::vector<bool> leads;
  Elector a(a_, "e", {.value = "a", .on_leader = [&](const std::optional<ElectedLeader>& leader) {
                        EXPECT_EQ(leader.has_value(), a.IsLeader());
                        leads.push_back(a.IsLeader());
                      }});
  Run(1);
  world_.network().SetLinks("a", "n1:1", false);
  Run(10);
  EXPECT_THAT(leads, ElementsAre(true, false));
  EXPECT_EQ(a.leader(), std::nullopt);
  world_.network().SetLinks("a", "n1:1", true);
  Run(30);
  EXPECT_OK(Coordinator(a_).Shutdown());
  Run(1);
  EXPECT_THAT(leads, ElementsAre(true, false, true, false));
}

// Cluster time stops while the member is down, so only the old leader's close ends its term early.
TEST_F(ElectorTest, LeaderWorksAgainSoonAfterAnOutageOfManyLeases) {
  for_testing::VirtualNode& host = world_.AddNode("n2");
  const MemberOptions options = {
      .id = "n2", .cluster = "n2=n2:1", .data = "disk", .assert_new = true};
  std::unique_ptr<Member> member = host.StartMember(options).value();
  const Elector elector(*world_.AddNode("c").Open("tenure://n2:1"), "e", {.on_error = LogError});
  Run(5);
  ASSERT_TRUE(elector.IsLeader());
  member.reset();
  Run(60);
  member = host.StartMember(options).value();
  ASSERT_OK(member->coordinator().CheckReady(absl::Minutes(1)));
  EXPECT_TRUE(world_.RunUntil([&] { return elector.IsLeader(); }, absl::Seconds(3)));
}

TEST_F(ElectorTest, IsLeaderIsTrueInOneCallOfASlowOnLeader) {
  auto earlier = b_.election("e").Campaign("b");
  std::vector<bool> leads;
  Elector a(a_, "e", {.on_leader = [&](const auto&) {
              node_.SleepFor(absl::Seconds(2));
              leads.push_back(a.IsLeader());
            }});
  Run(1);
  EXPECT_OK(earlier->Resign());
  Run(10);
  EXPECT_THAT(leads, ElementsAre(false, false, true));
}

TEST_F(ElectorTest, OnLeaderFollowsARefusedHandOver) {
  bool leads = false;
  Elector a(a_, "e", {.on_leader = [&](const auto&) { leads = a.IsLeader(); }},
            [&](Leadership& leadership) {
              node_.SleepFor(absl::Seconds(1));
              world_.network().SetDefaults(
                  {.latency_min = absl::Seconds(1), .latency_max = absl::Seconds(1)});
              EXPECT_TRUE(absl::IsNotFound(leadership.HandOver({.session = 1})));
              leadership.AwaitStop();
            });
  Run(2);
  EXPECT_FALSE(leads || a.IsLeader());
  Run(2);
  EXPECT_TRUE(leads && a.IsLeader());
}

TEST_F(ElectorTest, SeesOtherCandidatesOfItsCoordinatorThatHaveItsValue) {
  absl::StatusOr<Leadership> plain = a_.election("e").Campaign();
  ASSERT_OK(plain);
  Revision told = 0;
  const Elector first(a_, "e");
  Run(1);
  const Elector second(
      a_, "e", {.on_leader = [&](const auto& leader) { told = leader ? leader->term : 0; }});
  Run(1);
  EXPECT_EQ(told, plain->term());
  ASSERT_OK(plain->Resign());
  Run(1);
  ASSERT_TRUE(first.IsLeader());
  EXPECT_EQ(told, first.term());
}

using LateGrantTest = client_internal::ClientTest;

TEST_F(LateGrantTest, OnLeaderNamesThisElectorOnlyOnceItLeads) {
  SetFateOfFirst<Campaign>(1, client_internal::Fate::kHoldReply);
  std::vector<bool> leads;
  Elector elector(client_, "e",
                  {.on_leader = [&](const auto&) { leads.push_back(elector.IsLeader()); }});
  world_.RunFor(absl::Milliseconds(100));
  ASSERT_TRUE(rival_.election("e").Leader()->has_value());
  net_->Release();
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(leads, ElementsAre(true));
}

TEST_F(ElectorTest, WithoutOnErrorALastingErrorIsLoggedOnceAMinuteAndAShutdownNever) {
  Coordinator logs = *node_.Open("tenure://n1:1", {.log_record = [](const LogRecord& record) {
                                   logged.push_back(record.message);
                                 }});
  const Elector elector(logs, "e", {}, [](Leadership&) { throw std::runtime_error("oops"); });
  Run(90);
  EXPECT_OK(logs.Shutdown());
  Run(1);
  EXPECT_THAT(logged,
              ::testing::AllOf(SizeIs(2), ::testing::Each(ContainsRegex("^election 'e': .*oops"))));
}

TEST_F(ElectorTest, IsLeaderFollowsTheClocksWhileNoThreadRuns) {
  const Elector elector(a_, "e");
  Run(1);
  node_.Pause();
  EXPECT_TRUE(elector.IsLeader());
  Run(10);
  EXPECT_FALSE(elector.IsLeader());
  node_.Resume();
}

TEST_F(ElectorTest, TheDestructorWaitsForTheLastWriteAndThenResigns) {
  bool wrote = false;
  std::optional<Elector> elector(std::in_place, a_, "e", ElectorOptions{.value = "a"},
                                 [&](Leadership& leadership) {
                                   leadership.AwaitStop();
                                   node_.SleepFor(absl::Seconds(9));
                                   wrote = leadership.Valid() && Leader() == "a";
                                 });
  Run(1);
  elector.reset();
  EXPECT_TRUE(wrote);
  EXPECT_EQ(Leader(), "");
}

TEST_F(ElectorTest, AFunctionThatThrowsLeadsOnceInASecond) {
  const Elector elector(a_, "e", {.on_error = LogError},
                        [](Leadership&) { throw std::runtime_error("oops"); });
  Run(10);
  EXPECT_THAT(logged,
              ::testing::AllOf(SizeIs(10), ::testing::Each(ContainsRegex("UNKNOWN.*oops"))));
  EXPECT_OK(elector.status());
}

TEST_F(ElectorTest, AFunctionThatStepsDownLeadsOnceInASecond) {
  std::optional<Elector> elector;
  elector.emplace(a_, "e", ElectorOptions(), [&elector](Leadership& leadership) {
    RunDueJobs(leadership.term());
    elector->StepDown();
  });
  Run(10);
  EXPECT_THAT(rounds, SizeIs(10));
}

TEST_F(ElectorTest, ANewClusterThatWaitsAndAMemberThatStopsAreReported) {
  const std::unique_ptr<Member> fresh =
      *world_.AddNode("m").StartMember({.id = "m", .cluster = "m=m:1"});
  Elector elector(fresh->coordinator(), "e", {.on_error = LogError});
  Run(10);
  EXPECT_THAT(logged, ::testing::Contains(ContainsRegex("tenure init")));
  elector.StepDown(absl::InfiniteDuration());
  Run(1);
  fresh->Stop();
  Run(1);
  EXPECT_TRUE(absl::IsCancelled(elector.status())) << elector.status();
}

TEST_F(ElectorTest, AWrongAddressIsReported) {
  const Elector elector(*node_.Open("tenure://nowhere:1"), "e", {.on_error = LogError});
  Run(10);
  EXPECT_THAT(logged, ::testing::Contains(ContainsRegex("UNAVAILABLE.*nowhere:1")));
  EXPECT_OK(elector.status());
}

TEST_F(ElectorTest, EndsOnlyWhenNoRetryCanHelp) {
  const Elector empty(Coordinator(), "e", {.on_error = LogError}), unnamed(a_, ""),
      negative(a_, "e", {.drain_timeout = absl::Seconds(-1)});
  Elector out(b_, "e");
  out.StepDown(absl::InfiniteDuration());
  Run(1);
  EXPECT_OK(Coordinator(b_).Shutdown());
  Run(1);
  EXPECT_THAT(logged, ElementsAre(ContainsRegex("^FAILED_PRECONDITION")));
  EXPECT_TRUE(absl::IsFailedPrecondition(empty.status()));
  EXPECT_TRUE(absl::IsInvalidArgument(unnamed.status()));
  EXPECT_TRUE(absl::IsInvalidArgument(negative.status()));
  EXPECT_TRUE(absl::IsCancelled(out.status()));
}

TEST_F(ElectorTest, OfAKilledProcessCanBeDestroyed) {
  const Elector b(b_, "e", {.value = "b"});
  {
    const Elector a(a_, "other");
    Run(1);
    node_.Kill();
  }
  Run(15);
  EXPECT_EQ(*b_.election("other").Leader(), std::nullopt);
  EXPECT_TRUE(b.IsLeader());
}

TEST(ElectorThreadsTest, ItsOwnFunctionMayDestroyIt) {
  const Coordinator coordinator = *OpenLocal();
  std::promise<void> made;
  std::optional<Elector> elector;
  const auto destroyed = std::make_shared<std::promise<void>>();
  std::future<void> over = destroyed->get_future();
  elector.emplace(coordinator, "e", ElectorOptions(),
                  [&elector, ready = made.get_future(), destroyed](Leadership& leadership) {
                    ready.wait();
                    elector.reset();
                    EXPECT_TRUE(leadership.AwaitStop());
                    destroyed->set_value();
                  });
  made.set_value();
  over.wait();
  EXPECT_OK(coordinator.election("e").Campaign({.wait = kPatience}));
}

}  // namespace
}  // namespace tenure::elector_test
