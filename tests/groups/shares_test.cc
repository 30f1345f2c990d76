// Tests the pure parts: shares, names, and the function from key to partition.
#include "groups/shares.h"

#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_names.h"
#include "tenure/work_group.h"

namespace tenure::groups_test {
namespace {

using groups_internal::GroupNames;
using groups_internal::Shares;

// The D'Hondt method by its definition: one partition at a time.
std::vector<std::uint32_t> OneByOne(std::uint32_t partitions,
                                    const std::vector<std::uint32_t>& weights) {
  std::vector<std::uint32_t> shares(weights.size());
  for (; partitions > 0; --partitions) {
    std::size_t best = 0;
    for (std::size_t i = 1; i < weights.size(); ++i) {
      if (weights[i] * (shares[best] + 1) > weights[best] * (shares[i] + 1)) best = i;
    }
    ++shares[best];
  }
  return shares;
}

TEST(SharesTest, AreInProportionAndTiesGoToTheEarlierMember) {
  EXPECT_THAT(Shares(64, {1, 1, 1, 1, 1}), ::testing::ElementsAre(13, 13, 13, 13, 12));
  EXPECT_THAT(Shares(64, {1, 3}), ::testing::ElementsAre(16, 48));
  EXPECT_THAT(Shares(1, {1, 1}), ::testing::ElementsAre(1, 0));
  EXPECT_THAT(Shares(kPartitionsMax, {kWeightMax, 1}), ::testing::ElementsAre(65'471, 65));
  EXPECT_THAT(Shares(5, {}), ::testing::IsEmpty());
}

TEST(SharesTest, MatchTheDefinitionAndAJoinRaisesNoOtherShare) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable on purpose
  const auto below = [&](std::size_t bound) {
    return static_cast<std::uint32_t>(random() % bound);
  };
  for (int round = 0; round < 1000; ++round) {
    const std::uint32_t partitions = 1 + below(200), heaviest = round % 2 == 0 ? 3 : kWeightMax;
    std::vector<std::uint32_t> weights(1 + below(12));
    for (std::uint32_t& weight : weights) weight = 1 + below(heaviest);
    const std::vector<std::uint32_t> before = Shares(partitions, weights);
    ASSERT_EQ(before, OneByOne(partitions, weights));
    const std::uint32_t place = below(weights.size() + 1);
    weights.insert(weights.begin() + place, 1 + below(heaviest));
    std::vector<std::uint32_t> after = Shares(partitions, weights);
    after.erase(after.begin() + place);
    ASSERT_THAT(after, ::testing::Pointwise(::testing::Le(), before));
  }
}

// The values are from Python's hashlib. They must never change.
TEST(PartitionOfTest, IsTheBeginningOfSha256ModuloThePartitions) {
  EXPECT_EQ(PartitionOf("", 1000), 652U);
  EXPECT_EQ(PartitionOf("customer-42", 64), 53U);
  EXPECT_EQ(PartitionOf("customer-42", 65521), 15515U);
  EXPECT_EQ(PartitionOf("abc", 7), 2U);
  EXPECT_EQ(PartitionOf("a", 1), 0U);
  EXPECT_EQ(PartitionOf("a", 0), 0U);
}

TEST(GroupNamesTest, AreTheDocumentedOnesAndOnlyThoseCountAsPartitions) {
  const GroupNames names("team/orders");
  EXPECT_EQ(names.partition(17), "groups/team/orders:17");
  EXPECT_EQ(names.members(), "groups/team/orders:members");
  EXPECT_EQ(names.size(), "groups/team/orders:size");
  EXPECT_EQ(names.NumberOf(names.partition(17)), 17U);
  EXPECT_EQ(GroupNames::GroupOf(names.members()), "team/orders");
  for (const char* other : {"", "017", "+17", " 17", "-1", "65536", "17/x", "members"})
    EXPECT_EQ(names.NumberOf(names.prefix() + other), std::nullopt) << other;
}

}  // namespace

}  // namespace tenure::groups_test
