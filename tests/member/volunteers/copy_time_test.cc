#include "member/volunteers/copy_time.h"

#include "gtest/gtest.h"

namespace tenure::member {
namespace {

TEST(CopyTimeTest, OnlyALargeCopyThatEndsWithAVoteGivesTheRate) {
  const raft::Server voter = {{"a", 1}, "a:1"};
  const raft::Server joiner = {{"b", 1}, "b:1"};
  CopyTime time;
  const absl::Duration assumed = time.For(64 << 20);
  const auto copy = [&](std::uint64_t bytes, const raft::Configuration& after) {
    time.Observe(Instant(), {.voters = {voter}, .learners = {joiner}}, bytes);
    time.Observe(Instant() + absl::Seconds(8), after, bytes);
    return time.For(64 << 20);
  };
  EXPECT_EQ(copy(1 << 20, {.voters = {voter, joiner}}), assumed);
  EXPECT_EQ(copy(32 << 20, {.voters = {voter}}), assumed);
  EXPECT_EQ(copy(32 << 20, {.voters = {voter, joiner}}), absl::Seconds(16));
}

}  // namespace
}  // namespace tenure::member
