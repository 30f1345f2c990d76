// What the status, a member's log and a client's log say of a trouble that lasts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "backends/remote/remote_backend.h"
#include "client/core/error_log.h"
#include "client/core/wait_watch.h"
#include "machine/codec.h"
#include "protocol/conditions/lists.h"
#include "tenure/coordinator.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class TroublesTest : public ::testing::Test {
 protected:
  ~TroublesTest() override {
    coordinator_ = Coordinator();
    Pass(1);
  }

  void StartCluster() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    Pass(1);
  }
  void Pass(int seconds) { world_.RunFor(absl::Seconds(seconds)); }
  std::ptrdiff_t Lines(int member, absl::string_view part) const {
    return std::ranges::count_if(cluster_.log(member), [part](const std::string& line) {
      return absl::StrContains(line, part);
    });
  }
  std::vector<std::string> Kinds(int member) const {
    std::vector<std::string> kinds;
    for (const Condition& each : cluster_.Status(member).conditions)
      kinds.emplace_back(ConditionName(each.kind));
    return kinds;
  }
  void BeginLock() {
    coordinator_.mutex("x").Lock(
        {}, [this](const absl::StatusOr<LockGuard>& guard) { granted_ = guard.ok(); });
  }
  Coordinator NewClient() {
    testing::VirtualNode& machine = world_.AddNode("client");
    const auto note = [this](const LogRecord& record) {
      client_events_.push_back(absl::StrJoin(
          record.fields, " ",
          [](std::string* text, const LogRecord::Field& field) { *text += field.value; }));
    };
    return Coordinator(backends::NewRemoteBackend(
                           std::shared_ptr<Loop>(std::shared_ptr<void>(), &machine.loop()),
                           testing::VirtualLinks(world_, machine),
                           {.endpoints = {"n1:1", "n2:1", "n3:1"}, .linger = absl::ZeroDuration()}),
                       {.log_record = note, .slow_call = absl::InfiniteDuration()});
  }

  std::vector<std::string> client_events_;  // the values of each line's fields
  bool granted_ = false;
  testing::World world_{1};
  Cluster cluster_{world_, {.durable = true}};
  Coordinator coordinator_ = NewClient();
};

TEST_F(TroublesTest, StatusHasTheKindAndTheMemberAndItsMessageFollowsFromThem) {
  StartCluster();
  const int leader = cluster_.Leader();
  EXPECT_THAT(Kinds(leader), IsEmpty());
  cluster_.Kill(Other(cluster_, leader));
  Pass(3);
  const ClusterStatus status = cluster_.Status(leader);
  ASSERT_THAT(Kinds(leader), ElementsAre("unreachable"));
  EXPECT_EQ(status.conditions[0].member, cluster_.name(Other(cluster_, leader)));
  EXPECT_EQ(status.message, status.conditions[0].message);
}

TEST_F(TroublesTest, KindOfALaterReleaseArrivesAsOtherWithAllElse) {
  Condition later = {static_cast<ConditionKind>(200), "n1", {{"a", "b"}}, "news"};
  const std::string bytes = machine::EncodeReply({.result = ClusterStatus{.conditions = {later}}});
  later.kind = ConditionKind::kOther;
  EXPECT_THAT(std::get<ClusterStatus>(machine::DecodeReply(bytes).value().result).conditions,
              ElementsAre(later));
}

TEST_F(TroublesTest, MemberRepeatsWhyItHasNoClusterEveryMinuteAndANewCauseAtOnce) {
  cluster_.Start(0);
  Pass(130);
  EXPECT_EQ(Lines(0, "waiting for n2, n3 to start"), 3);
  cluster_.Start(1);
  Pass(5);
  EXPECT_EQ(Lines(0, "waiting for n3 to start"), 1);
  EXPECT_THAT(cluster_.Status(0).conditions.at(0).details,
              ElementsAre(ConditionDetail{"peers", "n3"}));
}

TEST_F(TroublesTest, SixthNewLeaderInAMinuteIsLoggedAndStaysOutOfTheMessage) {
  StartCluster();
  for (int changes = 0; changes < 12; ++changes) {
    EXPECT_EQ(Lines(0, "the leader changes often"), changes < 6 ? 0 : 1) << changes;
    cluster_.node(cluster_.Leader()).HandOver([](const absl::Status&) {});
    Pass(3);
  }
  EXPECT_THAT(Kinds(0), ElementsAre("leader_changes_often"));
  EXPECT_EQ(cluster_.Status(0).message, "");
  Pass(60);
  EXPECT_THAT(Kinds(0), IsEmpty());
  EXPECT_EQ(Lines(0, "no new leader was elected for a minute"), 1);
}

TEST_F(TroublesTest, ClientLogsWhyALockWaitsOnceAMinuteAndThenTheEnd) {
  Pass(30);
  EXPECT_THAT(client_events_, IsEmpty()) << "no call waits";
  BeginLock();
  Pass(70);
  StartCluster();
  Pass(10);
  EXPECT_TRUE(granted_);
  EXPECT_THAT(client_events_,
              ElementsAre("calls_wait requests_fail", "calls_wait requests_fail", "calls_served"));
}

TEST_F(TroublesTest, ClientAsksANewClusterWhyItGrantsNothing) {
  cluster_.options().assert_new = false;
  StartCluster();
  BeginLock();
  Pass(70);
  EXPECT_TRUE(granted_);
  EXPECT_THAT(client_events_, ElementsAre("calls_wait grants_delayed", "calls_served"));
}

TEST_F(TroublesTest, SubscriberHearsOfAnOutageAndOfItsEndButTheLogHasItOnce) {
  const auto log_of_elector = client_internal::ErrorLogOf(coordinator_, "election", "e");
  std::vector<bool> has_cause;
  const auto watch = client_internal::WaitWatch::Of(*client_internal::SessionsOf(coordinator_),
                                                    coordinator_.backend());
  const auto subscription = watch->Subscribe([&](const Condition* cause) {
    has_cause.push_back(cause != nullptr);
    if (cause != nullptr) log_of_elector(absl::UnavailableError(cause->message));
  });
  Pass(30);
  StartCluster();
  Pass(10);
  cluster_.Restart(cluster_.Leader());  // too short for a report
  Pass(30);
  log_of_elector(absl::UnavailableError("another trouble"));
  EXPECT_THAT(has_cause, ElementsAre(true, false));
  EXPECT_THAT(client_events_, ElementsAre("calls_wait requests_fail", "calls_served",
                                          HasSubstr("unhandled_error")));
}

TEST_F(TroublesTest, ClientLogsEachNewCauseOfAMissingLeaderAtOnce) {
  cluster_.options().change = [](MemberOptions& options) { options.form_on_order = true; };
  BeginLock();
  Pass(10);
  EXPECT_EQ(client_events_.size(), 1) << "nobody answers";
  cluster_.Start(0);
  cluster_.Start(1);
  Pass(15);
  EXPECT_EQ(client_events_.size(), 2) << "n3 is missing";
  cluster_.Start(2);
  Pass(15);
  EXPECT_EQ(client_events_.size(), 3) << "the order is missing";
}

TEST_F(TroublesTest, MemberThatKnowsNoCauseStillLogsThatItHasNoLeader) {
  StartCluster();
  cluster_.Isolate(0, true);
  Pass(100);
  EXPECT_EQ(Lines(0, "no leader is known"), 2);
}

}  // namespace
}  // namespace tenure::member
