// Tests the simulator: runs are deterministic, seeds differ, and a few seeds find no violation.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/sim/byte_disk.h"
#include "tests/sim/run.h"
#include "tests/testing/sanitized.h"

namespace tenure::sim {
namespace {

TEST(SimTest, SameSeedRepeatsTheRun) {
  if (testing::kSanitized) GTEST_SKIP() << "takes minutes under a sanitizer";
  for (const std::uint64_t seed : {1, 2, 3, 4, 5}) {
    const Outcome first = RunSeed(seed);
    const Outcome second = RunSeed(seed);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_EQ(first.violations, second.violations) << "seed " << seed;
  }
}

// These runs include the real SQLite code.
TEST(SimTest, SameSeedRepeatsTheRunWithSqliteDisks) {
  if (testing::kSanitized) GTEST_SKIP() << "takes minutes under a sanitizer";
  if (!HaveByteDisks()) GTEST_SKIP() << "this build has no SQLite";
  int runs = 0;
  for (std::uint64_t seed = 1; runs < 3; ++seed) {
    const Plan plan = DrawPlan(seed);
    if (plan.CountDisks(Disk::kBytes) == 0 || !plan.On(Fault::kDiskRot)) continue;
    ++runs;
    const Outcome first = RunSeed(seed);
    const Outcome second = RunSeed(seed);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_EQ(first.violations, second.violations) << "seed " << seed;
    EXPECT_EQ(first.marks.visits(), second.marks.visits()) << "seed " << seed;
  }
}

TEST(SimTest, DifferentSeedsGiveDifferentTraces) {
  if (testing::kSanitized) GTEST_SKIP() << "takes minutes under a sanitizer";
  std::set<std::uint64_t> hashes;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) hashes.insert(RunSeed(seed).trace_hash);
  EXPECT_EQ(hashes.size(), 5u);
}

// Runs the `nth` plan for which `has` is true, without its fault phase.
Outcome RunWithoutFaults(int nth, bool (*has)(const Plan&)) {
  for (std::uint64_t seed = 1;; ++seed) {
    Plan plan = DrawPlan(seed);
    if (!has(plan) || nth-- > 0) continue;
    plan.chaos = absl::ZeroDuration();
    plan.leader_churn = plan.rolling = plan.split_brain = false;
    std::fill(std::begin(plan.enabled), std::end(plan.enabled), false);
    Outcome outcome = RunPlan(plan);
    EXPECT_TRUE(outcome.violations.empty()) << "seed " << seed << ": " << plan.Describe() << "\n"
                                            << absl::StrJoin(outcome.last_lines, "\n");
    return outcome;
  }
}

class CalmSeedTest : public ::testing::TestWithParam<int> {};

TEST_P(CalmSeedTest, SlowDisksExpireNoSessionWithLongEnoughTtl) {
  RunWithoutFaults(GetParam(), [](const Plan& plan) {
    return plan.slowness.sync > absl::Seconds(1) && plan.SafeTtl() < plan.ttl_max;
  });
}

TEST_P(CalmSeedTest, DistantClientsGetLocksAndKeepThem) {
  RunWithoutFaults(GetParam(), [](const Plan& plan) {
    return plan.slowness.set_up_trips * plan.slowness.round_trip > absl::Seconds(1);
  });
}

TEST_P(CalmSeedTest, ForeignClusterAtMembersOldAddressGetsNoCommands) {
  const Outcome outcome = RunWithoutFaults(
      GetParam(), [](const Plan& plan) { return plan.stranger && !plan.slowness.any(); });
  EXPECT_TRUE(outcome.marks.visits().contains("stranger at a member's address"));
}

INSTANTIATE_TEST_SUITE_P(Sim, CalmSeedTest, ::testing::Range(0, testing::kSanitized ? 1 : 4));

class SeedTest : public ::testing::TestWithParam<std::uint64_t> {};

// Also checks that the run did real work: in the end every client has acquired a lock, whatever the
// faults were. tenure_sim prints the full counts.
TEST_P(SeedTest, FindsNoViolation) {
  const Outcome outcome = RunSeed(GetParam());
  EXPECT_TRUE(outcome.violations.empty()) << absl::StrJoin(outcome.violations, "\n")
                                          << "\nbuild/release/bin/tenure_sim --seed=" << GetParam();
  EXPECT_GE(outcome.counts.grants, static_cast<std::uint64_t>(DrawPlan(GetParam()).clients));
  EXPECT_GT(outcome.counts.reads, 0u);
  // A recovery may lose acknowledged changes, so the history may be unchecked then.
  if (!outcome.marks.visits().contains("cluster recovered")) {
    EXPECT_GT(outcome.checked_calls, outcome.counts.grants);
  }
}

INSTANTIATE_TEST_SUITE_P(Sim, SeedTest,
                         // Only the shortest seed under a sanitizer, where the others take a
                         // minute.
                         ::testing::Range(std::uint64_t{testing::kSanitized ? 106 : 100},
                                          std::uint64_t{testing::kSanitized ? 107 : 112}),
                         [](const auto& param) { return absl::StrCat("Seed", param.param); });

}  // namespace
}  // namespace tenure::sim
