#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "base/cluster_list.h"
#include "member/bootstrap/genesis.h"
#include "tenure/member_options.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

TEST(ClusterList, OrderOfMembersDoesNotMatter) {
  const auto a = ParseClusterList("n2=h:2,n1=h:1, n3=h:3");
  const auto b = ParseClusterList("n1=h:1,n2=h:2,n3=h:3");
  ASSERT_OK(a);
  ASSERT_OK(b);
  EXPECT_EQ(*a, *b);
  EXPECT_EQ(ClusterListDigest(*a), ClusterListDigest(*b));
  EXPECT_NE(ClusterListDigest(*a), ClusterListDigest(*ParseClusterList("n1=h:1,n2=h:2,n3=h:4")));
}

TEST(ClusterList, MalformedListIsRejectedWithAOneLineError) {
  for (const char* bad :
       {"", "n1", "n1=", "=h:1", "n1=h", "n1=h:99999", "n1=h:1,n1=h:2", "n1=h:1,n2=h:1", "n 1=h:1",
        "n1=h:1,", "n1=h:1,n2=h:80:90", "n1=h:1;n2=h:2", "n1=[::1:1", "n1=unix:/run/n1", "n1=a b:1",
        "a=h:1,b=h:2,c=h:3,d=h:4,e=h:5,f=h:6,g=h:7,h=h:8"}) {
    const auto members = ParseClusterList(bad);
    EXPECT_FALSE(members.ok()) << bad;
    EXPECT_TRUE(absl::IsInvalidArgument(members.status())) << bad;
    EXPECT_FALSE(absl::StrContains(members.status().message(), "\n"));
  }
}

TEST(ClusterList, AcceptsHostNamesIpv4AndIpv6) {
  for (const char* good : {"n1=h:1", "n1=10.0.0.1:7400", "n1=a_b-c.example:1", "n1=[::1]:7400",
                           "n1=[fe80::1%eth0]:7400"}) {
    EXPECT_OK(ParseClusterList(good)) << good;
  }
}

TEST(MemberOptionsTest, IdMissingFromTheListIsNamedInTheError) {
  MemberOptions options;
  options.id = "n9";
  options.cluster = "n1=h:1,n2=h:2";
  const absl::Status status = ValidateMemberOptions(options);
  EXPECT_TRUE(absl::IsInvalidArgument(status));
  EXPECT_TRUE(absl::StrContains(status.message(), "n9"));
  options.id = "n2";
  EXPECT_OK(ValidateMemberOptions(options));
}

// Without any data from an earlier cluster, the wall clock ensures that tokens still rise.
TEST(Genesis, FirstRevisionRisesWithTheWallClockAndStaysBelow2To53) {
  const auto first = MakeGenesis({}, absl::FromUnixSeconds(1'790'000'000));
  const auto later = MakeGenesis({}, absl::FromUnixSeconds(1'790'000'001));
  ASSERT_OK(first);
  ASSERT_OK(later);
  EXPECT_EQ(first->first_revision, Revision{1'790'000'000 - 1'577'836'800} << 22);
  EXPECT_GT(later->first_revision, first->first_revision);
  EXPECT_LT(later->first_revision, Revision{1} << 53);
  const auto survivor =
      MakeGenesis({.revision_floor = Revision{1} << 51}, absl::FromUnixSeconds(1'790'000'000));
  EXPECT_EQ(survivor->first_revision, (Revision{1} << 51) + (Revision{1} << 32));
}

// Regression test from tenure_sim: a cluster that was wiped and restarted within a second reused
// its tokens.
TEST(Genesis, L22_TwoStartsWithinOneSecondDoNotShareTokens) {
  const absl::Time wall = absl::FromUnixSeconds(1'790'000'000);
  const auto first = MakeGenesis({}, wall);
  const auto second = MakeGenesis({}, wall + absl::Milliseconds(100));
  ASSERT_OK(first);
  ASSERT_OK(second);
  // 400,000 is more revisions than any cluster can use in 100 ms.
  EXPECT_GT(second->first_revision, first->first_revision + 400'000);
}

TEST(Genesis, ImplausibleWallClockIsRefused) {
  EXPECT_FALSE(MakeGenesis({}, absl::FromUnixSeconds(0)).ok());
  EXPECT_FALSE(MakeGenesis({}, absl::FromUnixSeconds(1'577'836'800)).ok());
}

// An earlier holder may have a slow clock, and the new leader a fast one.
TEST(Genesis, T10_GrantDelayIsTheMaximumTtlExtendedByDrift) {
  const auto genesis = MakeGenesis({.ttl_max = absl::Seconds(60), .clock_drift_max = 0.01},
                                   absl::FromUnixSeconds(1'790'000'000));
  ASSERT_OK(genesis);
  EXPECT_GE(genesis->grants_from_ns, absl::ToInt64Nanoseconds(absl::Seconds(60)) * 101 / 99);
  EXPECT_LE(genesis->grants_from_ns, absl::ToInt64Nanoseconds(absl::Seconds(62)));
  EXPECT_EQ(genesis->limits.ttl_max_ns, absl::ToInt64Nanoseconds(absl::Seconds(60)));
  EXPECT_EQ(MakeGenesis({.all_new = true}, absl::FromUnixSeconds(1'790'000'000))->grants_from_ns,
            0);
}

}  // namespace
}  // namespace tenure::member
