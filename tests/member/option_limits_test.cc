// The limits of the member list and of a member's other options.
#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "base/cluster_list.h"
#include "tenure/member_options.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class OptionLimitsTest : public ::testing::Test {
 protected:
  static bool Valid(MemberOptions options) {
    options.id = "n1";
    options.cluster = "n1=h:1";
    return ValidateMemberOptions(options).ok();
  }
};

TEST_F(OptionLimitsTest, MemberNamesUpTo64BytesAndTcpPortsUpTo65535AreAccepted) {
  EXPECT_OK(ParseClusterList("a-b_c.1=h:65535"));
  EXPECT_FALSE(ParseClusterList("a=h:65536").ok());
  EXPECT_OK(ParseClusterList(std::string(64, 'n') + "=h:1"));
  EXPECT_FALSE(ParseClusterList(std::string(65, 'n') + "=h:1").ok());
}

TEST_F(OptionLimitsTest, DuplicateNameOrAddressIsRejected) {
  EXPECT_FALSE(ParseClusterList("a=h:1,b=h:2,b=h:3").ok());
  EXPECT_FALSE(ParseClusterList("a=h:1,b=h:2,c=h:2").ok());
}

TEST_F(OptionLimitsTest, ListDigestDependsOnTheNames) {
  EXPECT_NE(ClusterListDigest({{"a", "h:1"}}), ClusterListDigest({{"b", "h:1"}}));
}

TEST_F(OptionLimitsTest, ElectionTimeoutsOutsideTwoHeartbeatsToTenMinutesAreRejected) {
  EXPECT_FALSE(Valid({.heartbeat_interval = absl::ZeroDuration()}));
  EXPECT_FALSE(Valid({.election_timeout_min = absl::Milliseconds(199)}));
  EXPECT_TRUE(Valid({.election_timeout_min = absl::Milliseconds(200)}));
  EXPECT_FALSE(Valid({.election_timeout_max = MemberOptions().election_timeout_min}));
  EXPECT_TRUE(Valid({.election_timeout_max = absl::Seconds(600)}));
  EXPECT_FALSE(Valid({.election_timeout_max = absl::Seconds(601)}));
}

TEST_F(OptionLimitsTest, TtlMaxOutsideOneSecondToOneDayIsRejected) {
  EXPECT_FALSE(Valid({.ttl_max = absl::Milliseconds(999)}));
  EXPECT_TRUE(Valid({.ttl_max = absl::Seconds(1)}));
  EXPECT_TRUE(Valid({.ttl_max = absl::Hours(24)}));
  EXPECT_FALSE(Valid({.ttl_max = absl::Hours(24) + absl::Seconds(1)}));
}

TEST_F(OptionLimitsTest, ClockDriftMaxOutsideZeroTo20PercentIsRejected) {
  for (const double drift : {0.0, 0.2}) EXPECT_TRUE(Valid({.clock_drift_max = drift})) << drift;
  for (const double drift : {-0.01, 0.21, std::numeric_limits<double>::quiet_NaN()})
    EXPECT_FALSE(Valid({.clock_drift_max = drift})) << drift;
}

TEST_F(OptionLimitsTest, LogBytesMaxBelow64KiBOrCommandsPendingMaxBelow10IsRejected) {
  EXPECT_TRUE(Valid({.log_bytes_max = 65536, .commands_pending_max = 10}));
  EXPECT_FALSE(Valid({.log_bytes_max = 65535}));
  EXPECT_FALSE(Valid({.commands_pending_max = 9}));
}

TEST_F(OptionLimitsTest, MachineVersionHoldBelowFiveIsRejected) {
  for (const unsigned hold : {0, 5}) EXPECT_TRUE(Valid({.machine_version_hold = hold})) << hold;
  for (const unsigned hold : {1, 2, 3, 4})
    EXPECT_FALSE(Valid({.machine_version_hold = hold})) << hold;
}

}  // namespace
}  // namespace tenure::member
