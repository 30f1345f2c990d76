// Which members a client accepts as those of its own cluster, and which addresses it tries.
#include "backends/remote/known_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/backends/remote_backend_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

class KnownClusterTest : public ::testing::Test {
 protected:
  bool Admits(const std::string& address, const ClusterView& view) {
    return cluster_.Admit(address, view, now_).ok();
  }
  void Fail(const std::string& address) {
    cluster_.NoteFailure(address, absl::UnavailableError("no answer"));
  }
  static std::vector<std::string> Next(KnownCluster& cluster, int count) {
    std::vector<std::string> addresses(count);
    for (std::string& address : addresses) {
      address = cluster.NextAddress([](const std::string&) { return true; });
    }
    return addresses;
  }

  KnownCluster cluster_{{"a:1", "b:1", "c:1"}, {}};
  Instant now_;
};

TEST_F(KnownClusterTest, ClientThatHasSeenNoLeaderGoesToASuccessorButNotToAStranger) {
  KnownCluster cluster({"a:1", "b:1", "c:1", "x:1"}, {});
  ClusterView stranger = ViewOf("x", "x", kForeignCluster);
  stranger.members = {{{"x", 1}, "x:1"}};
  const ClusterView successor = ViewOf("b", "b", kForeignCluster);
  ASSERT_OK(cluster.Admit("a:1", ViewOf("a", ""), now_));
  EXPECT_FALSE(cluster.Admit("x:1", stranger, now_).ok());
  EXPECT_FALSE(cluster.Admit("b:1", successor, now_).ok()) << "it may be an election";
  now_ = now_ + absl::Seconds(3);
  EXPECT_FALSE(cluster.Admit("x:1", stranger, now_).ok());
  EXPECT_OK(cluster.Admit("b:1", successor, now_));
}

TEST_F(KnownClusterTest, StoredClusterYieldsOnlyToALeadersClusterAtMostEndpoints) {
  const auto of_stranger = [](const std::string& name, const std::string& leader) {
    ClusterView view = ViewOf(name, leader, kForeignCluster);
    view.members = {{{"x", 1}, "a:1"}, {{"y", 1}, "b:1"}, {{"z", 1}, "z:1"}};
    return view;
  };
  ASSERT_TRUE(Admits("a:1", of_stranger("x", "x")));
  cluster_.BeginWith(ViewOf("c", ""));
  for (int hour = 0; hour < 2; ++hour) {
    EXPECT_FALSE(Admits("a:1", of_stranger("x", "x")));
    EXPECT_TRUE(Admits("c:1", ViewOf("c", "")));
    now_ = now_ + absl::Hours(1);
  }
  EXPECT_FALSE(Admits("b:1", of_stranger("y", "")));
  EXPECT_TRUE(Admits("b:1", of_stranger("y", "x")));
}

TEST_F(KnownClusterTest, RestoredClusterThatWaitsIsNoStoredChoice) {
  ClusterView restored = ViewOf("c", "");
  restored.restored_and_waiting = true;
  cluster_.BeginWith(restored);
  EXPECT_TRUE(Admits("a:1", ViewOf("a", "a", kForeignCluster)));
}

TEST_F(KnownClusterTest, ForeignClusterAtOneAddressIsRefusedWhileOthersAreDown) {
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  Fail("a:1");
  Fail("c:1");
  for (int hour = 0; hour < 3; ++hour) {
    const absl::Status status = cluster_.Admit("b:1", ViewOf("b", "b", kForeignCluster), now_);
    EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
    EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr(kForeignCluster.ToString()));
    now_ = now_ + absl::Hours(1);
  }
  EXPECT_TRUE(Admits("c:1", ViewOf("c", "c")));
}

TEST_F(KnownClusterTest, ClusterWithNewIdIsAcceptedOnceItAnswersAtMostAddressesAndAllWereTried) {
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  EXPECT_FALSE(Admits("a:1", ViewOf("a", "a", kForeignCluster)));
  EXPECT_FALSE(Admits("b:1", ViewOf("b", "a", kForeignCluster)))
      << "c may still be in the old cluster";
  Fail("c:1");
  EXPECT_TRUE(Admits("a:1", ViewOf("a", "a", kForeignCluster)));
  EXPECT_FALSE(Admits("c:1", ViewOf("c", "c"))) << "the earlier cluster is the foreign one now";
}

// The members restarted without their data, at other addresses among the endpoints. Found by
// tenure_sim.
TEST_F(KnownClusterTest,
       ClusterWithNewIdAtOtherEndpointsIsAcceptedOnceMajorityAnswersForFiveSeconds) {
  KnownCluster cluster({"a:1", "b:1", "c:1", "a:2", "b:2"}, {});
  const auto admits = [&](const std::string& name) {
    return cluster.Admit(name + ":2", ViewOf(name, "a", kForeignCluster), now_).ok();
  };
  ASSERT_OK(cluster.Admit("a:1", ViewOf("a", "a"), now_));
  for (const char* address : {"a:1", "b:1", "c:1"}) {
    cluster.NoteFailure(address, absl::UnavailableError("no answer"));
  }
  EXPECT_FALSE(admits("a"));
  now_ = now_ + absl::Minutes(1);
  EXPECT_FALSE(admits("a")) << "one of three members is no majority";
  EXPECT_FALSE(admits("b"));
  now_ = now_ + absl::Seconds(5);
  EXPECT_TRUE(admits("b"));
}

// The client has never reached a member at its listed address, and half of its endpoints are dead.
TEST_F(KnownClusterTest, ClusterWithNewIdIsAcceptedIfMostMembersAnswerAtHalfOfTheEndpoints) {
  KnownCluster cluster({"a:1", "b:1", "a:2", "b:2"}, {});
  const auto admits = [&](const std::string& name) {
    return cluster.Admit(name + ":2", ViewOf(name, "a", kForeignCluster), now_).ok();
  };
  ASSERT_OK(cluster.Admit("a:2", ViewOf("a", "a"), now_));
  for (const char* address : {"a:1", "b:1", "c:1"}) {
    cluster.NoteFailure(address, absl::UnavailableError("no answer"));
  }
  EXPECT_FALSE(admits("a"));
  EXPECT_FALSE(admits("b"));
  now_ = now_ + absl::Seconds(5);
  EXPECT_TRUE(admits("b"));
}

TEST_F(KnownClusterTest, ClusterWithNewIdStaysRefusedIfOldClusterStillNamesALeader) {
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  EXPECT_FALSE(Admits("a:1", ViewOf("a", "a", kForeignCluster)));
  EXPECT_FALSE(Admits("b:1", ViewOf("b", "a", kForeignCluster)));
  EXPECT_TRUE(Admits("c:1", ViewOf("c", "c")));
  EXPECT_FALSE(Admits("a:1", ViewOf("a", "a", kForeignCluster)));
}

TEST_F(KnownClusterTest, ClusterWithOtherMemberNamesIsRefusedEvenAtAllAddresses) {
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  ClusterView other = ViewOf("x", "x", kForeignCluster);
  other.members = {{{"x", 1}, "a:1"}, {{"y", 1}, "b:1"}, {{"c", 1}, "c:1"}};
  for (const char* address : {"a:1", "b:1", "c:1", "a:1"}) EXPECT_FALSE(Admits(address, other));
}

TEST_F(KnownClusterTest, SuccessorAfterDisasterRecoveryIsAcceptedAtOnceEvenIfIdIsPinned) {
  ClusterView recovered = ViewOf("b", "b", kForeignCluster);
  recovered.ancestors = {{.cluster = kOwnCluster}};
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  EXPECT_TRUE(Admits("b:1", recovered));
  KnownCluster pinned({"b:1"}, kOwnCluster);
  EXPECT_OK(pinned.Admit("b:1", recovered, now_));
}

TEST_F(KnownClusterTest, ClientWithPinnedClusterIdRefusesClusterWithNewId) {
  KnownCluster pinned({"a:1", "b:1", "c:1"}, kOwnCluster);
  ASSERT_OK(pinned.Admit("a:1", ViewOf("a", "a"), now_));
  for (const char* address : {"a:1", "b:1", "c:1", "a:1"}) {
    EXPECT_EQ(pinned.Admit(address, ViewOf("a", "a", kForeignCluster), now_).code(),
              absl::StatusCode::kPermissionDenied);
  }
  EXPECT_EQ(pinned.PopMajorityRefusal().code(), absl::StatusCode::kPermissionDenied);
}

TEST_F(KnownClusterTest,
       ClusterWithNewIdBehindBalancerIsAcceptedOnlyAfterFiveSecondsWithoutOldCluster) {
  KnownCluster cluster({"balancer:1"}, {});
  const auto admits = [&](const ClusterId& id) {
    for (const char* address : {"a:1", "b:1", "c:1"}) {
      cluster.NoteFailure(address, absl::UnavailableError("no answer"));
    }
    now_ = now_ + absl::Seconds(3);
    return cluster.Admit("balancer:1", ViewOf("a", "a", id), now_).ok();
  };
  ASSERT_TRUE(admits(kOwnCluster));
  cluster.NoteConnected("balancer:1");
  for (int round = 0; round < 3; ++round) {
    EXPECT_FALSE(admits(kForeignCluster));
    EXPECT_FALSE(admits(kForeignCluster));
    EXPECT_TRUE(admits(kOwnCluster));
  }
  EXPECT_FALSE(admits(kForeignCluster));
  EXPECT_FALSE(admits(kForeignCluster));
  EXPECT_TRUE(admits(kForeignCluster));
}

// With a port mapping, the member's own address may lead to another cluster on the client's host.
TEST_F(KnownClusterTest, ForeignClusterIsRefusedAtMemberAddressWhereOwnClusterWasNeverReached) {
  KnownCluster cluster({"mapped:1"}, {});
  ClusterView view = ViewOf("a", "a");
  view.members.resize(1);
  ASSERT_OK(cluster.Admit("mapped:1", view, now_));
  cluster.NoteFailure("mapped:1", absl::UnavailableError("no answer"));
  view.cluster = kForeignCluster;
  EXPECT_FALSE(cluster.Admit("a:1", view, now_).ok());
  EXPECT_FALSE(cluster.Admit("a:1", view, now_ + absl::Hours(1)).ok());
}

TEST_F(KnownClusterTest, CertificateRefusalsAreIgnoredAtMemberAddressesThatClientNeverReached) {
  KnownCluster cluster({"alias:1"}, {});
  ASSERT_OK(cluster.Admit("alias:1", ViewOf("a", ""), now_));
  for (int round = 0; round < 9; ++round) {
    for (const char* address : {"a:1", "b:1", "c:1"}) {
      cluster.NoteFailure(address, absl::PermissionDeniedError("not valid for this host"));
    }
  }
  EXPECT_OK(cluster.PopMajorityRefusal());
}

TEST_F(KnownClusterTest, CertificateRefusalBehindBalancerIsReportedAfterSixInARow) {
  KnownCluster cluster({"balancer:1"}, {});
  int refusals = 0;
  while (refusals < 99 && cluster.PopMajorityRefusal().ok()) {
    cluster.NoteFailure("balancer:1", absl::PermissionDeniedError("expired"));
    ++refusals;
  }
  EXPECT_EQ(refusals, 6);
}

TEST_F(KnownClusterTest, NextAddressAlternatesMembersAndEndpointsAndIgnoresStaleMemberList) {
  ClusterView view = ViewOf("x", "x");
  view.members = {{{"x", 1}, "x:1"}, {{"y", 1}, "y:1"}};
  view.members_index = 9;
  ASSERT_TRUE(Admits("a:1", view));
  cluster_.NoteConnected("x:1");
  EXPECT_THAT(Next(cluster_, 4), ::testing::ElementsAre("x:1", "a:1", "y:1", "b:1"));

  ASSERT_TRUE(Admits("a:1", ViewOf("a", "x")));
  EXPECT_TRUE(cluster_.IsMemberAddress("y:1")) << "a follower's older member list is ignored";
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  EXPECT_FALSE(cluster_.IsMemberAddress("y:1")) << "a leader's member list always counts";
}

TEST_F(KnownClusterTest, CertificateRefusalIsReportedOnceMajorityRefusesAndAllWereTried) {
  const absl::Status expired = absl::PermissionDeniedError("expired");
  ASSERT_TRUE(Admits("a:1", ViewOf("a", "a")));
  cluster_.NoteFailure("a:1", expired);
  Fail("b:1");
  Fail("c:1");
  EXPECT_OK(cluster_.PopMajorityRefusal());
  EXPECT_EQ(cluster_.AnyRefusal(), expired);
  cluster_.NoteFailure("b:1", expired);
  EXPECT_EQ(cluster_.PopMajorityRefusal(), expired);
  cluster_.NoteFailure("a:1", expired);
  cluster_.NoteFailure("b:1", expired);
  EXPECT_OK(cluster_.PopMajorityRefusal()) << "c was not tried again";
}

}  // namespace
}  // namespace tenure::backends
