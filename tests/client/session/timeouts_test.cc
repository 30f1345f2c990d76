// What a call has left behind when it returns at its timeout, on real members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "client/session/call_state.h"
#include "tenure/election.h"
#include "tenure/shared_value.h"
#include "tests/client/session/overload_scene.h"

namespace tenure::client_internal {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using Written = absl::StatusOr<Revision>;

class TimeoutsTest : public ::testing::Test {
 protected:
  // The first session has waited for an election. A renewal then measures the round trip.
  TimeoutsTest() { world_.RunFor(Seconds(4)); }

  // Delays all that the first client sends or gets, until `time` has passed.
  void StallFor(absl::Duration time) {
    SetClogged(true);
    world_.After(time, [this] { SetClogged(false); });
  }
  void SetClogged(bool clogged) {
    for (const char* member : {"n0:1", "n1:1", "n2:1"}) {
      world_.network().SetClogged("c0", member, clogged);
      world_.network().SetClogged(member, "c0", clogged);
    }
  }
  absl::Duration TimeOf(auto call) {
    const absl::Duration start = world_.now();
    call();
    return world_.now() - start;
  }

  OverloadScene scene_{{.coordinators = 2}};
  tenure::testing::World& world_ = scene_.world;
  const Coordinator& client_ = scene_.clients[0];
  const Coordinator& other_ = scene_.clients[1];
  const SharedValue value_ = client_.shared_value("v");
};

TEST_F(TimeoutsTest, UnsentWriteIsDroppedAndReplacesNoLaterWriteOfAnotherClient) {
  StallFor(Seconds(3));
  Captured<Written> sent;
  value_.Set("sent", {.if_revision = 0, .timeout = Seconds(1)}, sent.Callback());
  const absl::Status unsent = value_.Set("unsent", {.timeout = Seconds(2)}).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(sent->status())) << sent->status();
  EXPECT_TRUE(absl::IsUnavailable(unsent)) << unsent;
  EXPECT_THAT(unsent.message(), ::testing::HasSubstr("an earlier write of that value"));
  ASSERT_OK(other_.shared_value("v").Set("other"));
  world_.RunFor(Seconds(5));
  EXPECT_EQ(value_.Get()->bytes, "other");
}

TEST_F(TimeoutsTest, WriteBehindADroppedOneFollowsTheSentOne) {
  StallFor(Seconds(2));
  value_.Set("sent", {}, [](const Written&) {});
  value_.Set("dropped", {.timeout = Seconds(1)}, [](const Written&) {});
  ASSERT_OK(value_.Set("last"));
  EXPECT_EQ(value_.Get()->bytes, "last");
}

TEST_F(TimeoutsTest, GetShowsTheOutcomeOfAWriteThatHasTimedOut) {
  ASSERT_OK(value_.Set("old"));
  StallFor(Milliseconds(2500));
  ASSERT_TRUE(absl::IsDeadlineExceeded(value_.Set("new", {.timeout = Seconds(2)}).status()));
  EXPECT_EQ(value_.Get()->bytes, "new");
}

TEST_F(TimeoutsTest, GetWaitsForAWriteOnlyWithinItsTimeoutAndOnlyForOneOfItsValue) {
  scene_.SetDisks(Milliseconds(300), Milliseconds(300));
  value_.Set("slow", {}, [](const Written&) {});
  value_.Set("later", {}, [](const Written&) {});
  EXPECT_OK(client_.shared_value("w").Get(Milliseconds(50)));
  EXPECT_EQ(
      TimeOf([&] { EXPECT_TRUE(absl::IsUnavailable(value_.Get(Milliseconds(50)).status())); }),
      Milliseconds(50));
  EXPECT_EQ(value_.Get()->bytes, "slow");
  world_.RunFor(Seconds(2));
}

TEST_F(TimeoutsTest, GetThatWaitsForAWriteIsSentWhenTheSessionEnds) {
  Session session = client_.OpenSession().value();
  scene_.SetDisks(Milliseconds(300), Milliseconds(300));
  session.shared_value("v").Set("slow", {}, [](const Written&) {});
  Captured<absl::StatusOr<StoredValue>> read;
  session.shared_value("v").Get(Seconds(5), read.Callback());
  ASSERT_OK(session.Close());
  ASSERT_TRUE(read.ready());
  EXPECT_OK(*read);
}

TEST_F(TimeoutsTest, GetOpensNoSession) {
  const Coordinator reader = *world_.AddNode("reader").Open("tenure://n0:1,n1:1,n2:1");
  ASSERT_OK(reader.shared_value("v").Get());
  EXPECT_EQ(reader.ListSessions()->sessions.size(), scene_.clients.size());
}

TEST_F(TimeoutsTest, WaitReturnsSoonIfTheLeaderIsSilentAndLeavesTheQueueLater) {
  world_.After(Milliseconds(100), [this] { StallFor(Seconds(3)); });
  const absl::Duration time = TimeOf([&] {
    EXPECT_FALSE(client_.mutex("held/1").Lock({.wait = Milliseconds(200)}).status().ok());
  });
  EXPECT_GE(time, Milliseconds(300));
  EXPECT_LE(time, Milliseconds(320));
  world_.RunFor(Seconds(5));
  EXPECT_EQ(other_.mutex("held/1").Inspect()->waiting, 0u);
  EXPECT_TRUE(scene_.HoldersKeptTheirLocks());
}

TEST_F(TimeoutsTest, WaitLeavesTheQueueFirstWhileTheLeaderAnswersOtherCalls) {
  scene_.SetDisks(Milliseconds(300), Milliseconds(300));
  Captured<Guard> waited;
  client_.mutex("held/1").Lock({.wait = Milliseconds(700)}, waited.Callback());
  while (!waited.ready()) {
    client_.Status(Seconds(1), [](const absl::StatusOr<ClusterStatus>&) {});
    world_.RunFor(Milliseconds(20));
  }
  EXPECT_EQ(other_.mutex("held/1").Inspect()->waiting, 0u);
}

TEST_F(TimeoutsTest, WaitLeavesTheQueueFirstOnASlowLink) {
  scene_.SetLink(Milliseconds(150), Milliseconds(150));
  world_.RunFor(Seconds(4));  // a renewal measures the link
  ASSERT_FALSE(client_.mutex("held/1").Lock({.wait = Milliseconds(500)}).status().ok());
  EXPECT_EQ(other_.mutex("held/1").Inspect()->waiting, 0u);
}

TEST_F(TimeoutsTest, NewLeaderBeginsWithinTwoSecondsAfterAnOutageOfThirty) {
  const Leadership first = client_.election("e").Campaign().value();
  for (tenure::testing::VirtualNode* host : scene_.hosts) world_.network().Isolate(*host);
  world_.RunFor(Seconds(29));
  Captured<absl::StatusOr<Leadership>> second;
  other_.election("e").Campaign({}, second.Callback());
  world_.RunFor(Seconds(1));
  world_.network().MendAll();
  ASSERT_TRUE(world_.RunUntil([&] { return second.ready(); }, Seconds(2)));
  EXPECT_OK(*second);
}

}  // namespace
}  // namespace tenure::client_internal
