// The limits of a whole cluster: at its first start, when they change, and the warnings of them.
#include "member/reports/limit_warnings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "machine/codec.h"
#include "member/bootstrap/genesis.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class LimitWarningsTest : public ::testing::Test {
 protected:
  LimitWarningsTest() {
    cluster_.options().change = [this](MemberOptions& options) { options.limits = first_; };
  }
  void Begin() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(1));  // until the followers have applied entry 1
    leader_ = cluster_.Leader();
    admin_ = Caller::Port(cluster_, leader_);
  }
  ClientReply Set(const ClusterLimits& limits) {
    return admin_->Await(admin_->Write(
        {.machine_version = machine::kLimitsVersion, .operation = SetLimits{limits}}));
  }
  std::uint64_t LimitAt(int member, const std::string& name) const {
    for (const LimitUse& use : cluster_.Status(member).limits) {
      if (use.name == name) return use.limit;
    }
    return 0;
  }
  // Counts the member's lines with `part`, after it has had time to check the limits.
  std::ptrdiff_t Lines(int member, absl::string_view part) {
    world_.RunFor(absl::Milliseconds(1500));
    return std::ranges::count_if(cluster_.log(member), [part](const std::string& line) {
      return absl::StrContains(line, part);
    });
  }
  Session Open() { return OpenSessionOn(*admin_, absl::Seconds(60), ++keys_); }
  std::string Message() const { return cluster_.Status(leader_).message; }

  testing::World world_{7};
  Cluster cluster_{world_, {.durable = true}};
  ClusterLimits first_;
  std::unique_ptr<Caller> admin_;
  int leader_ = -1;
  std::uint64_t keys_ = 0;
};

TEST_F(LimitWarningsTest, OptionsCountAtTheFirstStartAndALaterStartLogsTheDifferenceOnce) {
  first_ = {.key_memory_bytes = 5000, .keys = 1'000'000, .sessions = 9};
  Begin();
  const int follower = Other(cluster_, leader_);
  EXPECT_EQ(LimitAt(follower, "key_memory_bytes"), 5000u);
  EXPECT_EQ(LimitAt(follower, "keys"), 1'000'000u) << "although this equals the older default";
  EXPECT_EQ(Lines(follower, "are in force"), 0);
  Set({.sessions = 20});

  first_.sessions = 20;
  cluster_.Restart(follower);
  ASSERT_TRUE(cluster_.AwaitConverged());
  EXPECT_EQ(Lines(follower, "are in force"), 0) << "its replay passes through the earlier limit";

  first_.sessions = 30;
  cluster_.Restart(follower);
  ASSERT_TRUE(cluster_.AwaitConverged());
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(Lines(follower, "member's: sessions=20; --limits counts only at the first start"), 1);
  EXPECT_EQ(LimitAt(follower, "sessions"), 20u);
}

TEST_F(LimitWarningsTest, ClusterThatBeginsWithAnOlderMemberGetsNoBudgetAndLogsThat) {
  first_ = {.key_memory_bytes = 5000, .sessions = 9};
  cluster_.options().machine_versions[2] = 2;
  Begin();
  EXPECT_EQ(LimitAt(0, "sessions"), 9u);
  EXPECT_EQ(LimitAt(0, "key_memory_bytes"), kNoLimit);
  EXPECT_EQ(Lines(0, "not this member's: key_memory_bytes=none;"), 1);
  EXPECT_EQ(Lines(0, "changes them once all members have machine version 3"), 1);
  EXPECT_EQ(Set({.sessions = 10}).refusal, Refusal::kVersion);
}

TEST_F(LimitWarningsTest, OptionsWithALimitThatIsNotAllowedAreRefused) {
  const auto why = [](const ClusterLimits& limits) {
    return ValidateMemberOptions({.id = "n1", .cluster = "n1=h:1", .limits = limits}).ToString();
  };
  EXPECT_EQ(why({.ttl_max_ns = 60'000'000'000}), "OK");
  EXPECT_THAT(why({.ttl_max_ns = 60'000'000'001}),
              HasSubstr("INVALID_ARGUMENT: the limit ttl_max"));
  EXPECT_THAT(why({.key_memory_bytes = kNoLimit + 1}), HasSubstr("key_memory_bytes must be"));
  EXPECT_THAT(why({.ttl_min_ns = 61'000'000'000}), HasSubstr("must not be above"));
}

TEST_F(LimitWarningsTest, LeaderRefusesALongerTtlThanItsOption) {
  first_ = {.ttl_max_ns = 30'000'000'000};
  Begin();
  const ClientReply refused = Set({.sessions = 5, .ttl_max_ns = 60'000'000'001});
  EXPECT_EQ(refused.refusal, Refusal::kInvalid);
  EXPECT_THAT(refused.message, HasSubstr("first start every member with a longer --ttl-max"));
  EXPECT_EQ(LimitAt(leader_, "sessions"), 200'000u);
  Set({.ttl_max_ns = 60'000'000'000});
  EXPECT_EQ(LimitAt(leader_, "ttl_max_ns"), 60'000'000'000u);
}

TEST_F(LimitWarningsTest, StatusWarnsFrom80PercentAndLogSaysItOnceWhileUseHovers) {
  first_ = {.sessions = 5};
  Begin();
  for (int i = 0; i < 3; ++i) Open();
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(Message(), "");
    const Session fourth = Open();
    EXPECT_EQ(Message(),
              "the limit sessions is 80 % used (4 of 5): raise it with `tenure limit sessions=N`");
    EXPECT_EQ(Lines(leader_, "the limit sessions"), 1);
    admin_->AwaitReply(admin_->Write(fourth.Close()));
    EXPECT_EQ(Lines(Other(cluster_, leader_), "the limit sessions"), 1);
  }
  Open();
  Open();
  EXPECT_THAT(Message(), HasSubstr("the limit sessions is reached"));
  EXPECT_EQ(Lines(leader_, "the limit sessions is reached"), 1);
  Set({.sessions = 7});
  EXPECT_EQ(Message(), "");
}

TEST_F(LimitWarningsTest, MemberSaysIfBudgetAndLogExceedItsMemory) {
  cluster_.options().memory_bytes = std::uint64_t{4} << 30;
  Begin();
  const std::string warning = "may use 4096 MiB of memory, too little for 4096 MiB of keys";
  EXPECT_THAT(Message(),
              AllOf(HasSubstr(warning), HasSubstr("key_memory_bytes=N`, to less than 3584 MiB")));
  EXPECT_TRUE(cluster_.Status(leader_).may_stop_one);
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(Lines(Other(cluster_, leader_), warning), 1);
  const std::uint64_t fits = cluster_.options().memory_bytes - MemberOptions().log_bytes_max;
  Set({.key_memory_bytes = fits + 1});
  EXPECT_THAT(Message(), HasSubstr("too little"));
  Set({.key_memory_bytes = fits});
  EXPECT_EQ(Message(), "");
}

TEST_F(LimitWarningsTest, MemberWhoseLogAloneExceedsItsMemoryAdvisesASmallerLog) {
  cluster_.options().memory_bytes = MemberOptions().log_bytes_max / 2;
  Begin();
  EXPECT_THAT(Message(), ::testing::EndsWith("give it more, or lower --log-bytes-max"));
}

TEST_F(LimitWarningsTest, MemberWarnsWhileItsTtlMaxIsShorterThanTheLongestLease) {
  Begin();
  const int follower = Other(cluster_, leader_);
  cluster_.options().change = [](MemberOptions& options) { options.ttl_max = absl::Seconds(30); };
  cluster_.Restart(follower);
  ASSERT_TRUE(cluster_.AwaitConverged());
  world_.RunFor(absl::Seconds(3));
  const std::string warning = "has --ttl-max=30s, but the cluster grants leases of 1m";
  EXPECT_EQ(Lines(follower, warning), 1);
  EXPECT_THAT(cluster_.Status(follower).message, HasSubstr(warning));
  EXPECT_EQ(Lines(leader_, "--ttl-max"), 0);
  Set({.ttl_max_ns = 30'000'000'000});
  EXPECT_EQ(Lines(follower, "--ttl-max"), 1);
  EXPECT_EQ(cluster_.Status(follower).message, "");
}

}  // namespace
}  // namespace tenure::member
