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
#include "tests/sim/churn/run.h"
#include "tests/sim/kept/run.h"
#include "tests/sim/links/run.h"
#include "tests/sim/run.h"
#include "tests/sim/succession/run.h"
#include "tests/support/sanitized.h"

namespace tenure::sim {
namespace {

// It takes minutes under a sanitizer.
TEST(SimTest, SameSeedRepeatsTheRun_NoSanitizer) {
  for (const std::uint64_t seed : {1, 2, 3, 4, 5}) {
    const Outcome first = RunSeed(seed);
    const Outcome second = RunSeed(seed);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
    EXPECT_EQ(first.violations, second.violations) << "seed " << seed;
  }
}

// Only plans with ByteDisks and disk damage are run, so the real SQLite storage must be
// deterministic too.
// It takes minutes under a sanitizer.
TEST(SimTest, SameSeedRepeatsTheRunWithSqliteDisks_NoSanitizer) {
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

TEST(SimTest, WrongReportsOfLostPeersBreakNoLease) {
  for (std::uint64_t seed = 10'001; seed <= (testing::kSanitized ? 10'001 : 10'012); ++seed)
    ASSERT_EQ(absl::StrJoin(RunSeed(seed).violations, "\n"), "") << "seed " << seed;
}

TEST(SimTest, ValuesAreLinearizableAndFenced) {
  std::set<std::string> marks;
  for (std::uint64_t seed = 20'001; seed <= (testing::kSanitized ? 20'001 : 20'008); ++seed) {
    const Outcome outcome = RunSeed(seed);
    ASSERT_EQ(absl::StrJoin(outcome.violations, "\n"), "") << "seed " << seed;
    for (const auto& [mark, visits] : outcome.marks.visits()) marks.emplace(mark);
  }
  if (testing::kSanitized) return;
  for (const char* mark : {"value read", "value written", "value had another revision",
                           "fenced write done", "fenced write refused"})
    EXPECT_TRUE(marks.contains(mark)) << mark;
}

TEST(SimTest, ReservationsAndTotalsHold) {
  std::set<std::string> marks;
  for (std::uint64_t seed = 40'001; seed <= (testing::kSanitized ? 40'001 : 40'012); ++seed) {
    const Outcome outcome = RunSeed(seed);
    ASSERT_EQ(absl::StrJoin(outcome.violations, "\n"), "") << "seed " << seed;
    for (const auto& [mark, visits] : outcome.marks.visits()) marks.emplace(mark);
  }
  if (testing::kSanitized) return;
  for (const char* mark : {"reservation confirmed", "reservation cancelled",
                           "confirmation waited in vain", "holders with different totals"})
    EXPECT_TRUE(marks.contains(mark)) << mark;
}

// It takes minutes under a sanitizer.
TEST(SimTest, DifferentSeedsGiveDifferentTraces_NoSanitizer) {
  std::set<std::uint64_t> hashes;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) hashes.insert(RunSeed(seed).trace_hash);
  EXPECT_EQ(hashes.size(), 5u);
}

// Finds the `nth` seed (from 0) whose plan satisfies `has`. Runs that plan without its injected
// faults, and expects no violation.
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

class SeedWithoutFaultsTest : public ::testing::TestWithParam<int> {};

TEST_P(SeedWithoutFaultsTest, SessionsWithLongEnoughTtlSurviveSlowDiskSyncs) {
  RunWithoutFaults(GetParam(), [](const Plan& plan) {
    return plan.slowness.sync > absl::Seconds(1) && plan.SafeTtl() < plan.ttl_max;
  });
}

TEST_P(SeedWithoutFaultsTest, ClientsWithHighLatencyAcquireLocksAndKeepTheirLeases) {
  RunWithoutFaults(GetParam(), [](const Plan& plan) {
    return plan.slowness.set_up_trips * plan.slowness.round_trip > absl::Seconds(1);
  });
}

TEST_P(SeedWithoutFaultsTest, ClientsSendNoCommandsToForeignClusterAtAMovedMembersAddress) {
  const Outcome outcome = RunWithoutFaults(
      GetParam(), [](const Plan& plan) { return plan.stranger && !plan.slowness.any(); });
  EXPECT_TRUE(outcome.marks.visits().contains("stranger at a member's address"));
}

INSTANTIATE_TEST_SUITE_P(Sim, SeedWithoutFaultsTest,
                         ::testing::Range(0, testing::kSanitized ? 1 : 4));

class SeedTest : public ::testing::TestWithParam<std::uint64_t> {};

// Also checks that the run did real work: it has reads, and at least as many grants as clients.
TEST_P(SeedTest, RunWithRandomFaultsViolatesNoInvariant) {
  const Outcome outcome = RunSeed(GetParam());
  EXPECT_TRUE(outcome.violations.empty()) << absl::StrJoin(outcome.violations, "\n")
                                          << "\nbuild/release/bin/tenure_sim --seed=" << GetParam();
  EXPECT_GE(outcome.counts.grants, static_cast<std::uint64_t>(DrawPlan(GetParam()).clients));
  EXPECT_GT(outcome.counts.reads, 0u);
  // A run with a disaster recovery may have had a split brain. Its history is then not checked for
  // linearizability.
  if (!outcome.marks.visits().contains("cluster recovered")) {
    EXPECT_GT(outcome.checked_calls, outcome.counts.grants);
  }
}

INSTANTIATE_TEST_SUITE_P(Sim, SeedTest,
                         // Under a sanitizer only the shortest seed runs, because each other seed
                         // takes a minute.
                         ::testing::Range(std::uint64_t{testing::kSanitized ? 106 : 100},
                                          std::uint64_t{testing::kSanitized ? 107 : 112}),
                         [](const auto& param) { return absl::StrCat("Seed", param.param); });

// It takes long under a sanitizer.
TEST(SuccessionTest, SameSeedRepeatsTheRun_NoSanitizer) {
  const ScenarioOutcome first = succession::Run(1);
  const ScenarioOutcome second = succession::Run(1);
  EXPECT_TRUE(first.marks.visits().contains("restored member"));
  EXPECT_EQ(first.trace_hash, second.trace_hash);
  EXPECT_EQ(first.time_line, second.time_line);
}

class SuccessionSeedTest : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(SuccessionSeedTest, SuccessorsKeepEveryPromise) {
  const ScenarioOutcome outcome = succession::Run(GetParam());
  EXPECT_EQ(outcome.violation, "")
      << "build/release/bin/tenure_sim --succession --seed=" << GetParam();
  EXPECT_TRUE(outcome.marks.visits().contains("grant"));
}

INSTANTIATE_TEST_SUITE_P(Sim, SuccessionSeedTest,
                         ::testing::Range(std::uint64_t{1},
                                          std::uint64_t{testing::kSanitized ? 2 : 13}),
                         [](const auto& param) { return absl::StrCat("Seed", param.param); });

TEST(KeptTest, KeepersKeepEveryRule) {
  Marks marks;
  for (std::uint64_t seed = 1; seed <= (testing::kSanitized ? 2 : 40); ++seed) {
    const ScenarioOutcome outcome = kept::Run(seed);
    ASSERT_EQ(outcome.violation, "") << "build/release/bin/tenure_sim --kept --seed=" << seed;
    marks.Add(outcome.marks);
  }
  for (const char* const path : {"reuse", "hint", "hint lost"})
    EXPECT_TRUE(marks.visits().contains(path)) << path;
}

TEST(ChurnTest, DeploymentsAndSingleFaultsLoseNothing) {
  for (std::uint64_t seed = 1; seed <= (testing::kSanitized ? 1 : 10); ++seed) {
    ASSERT_EQ(churn::Run(seed).violation, "")
        << "build/release/bin/tenure_sim --churn --seed=" << seed;
  }
}

TEST(LinksTest, ClientsWithAWayToTheLeaderKeepTheirLocksAndStayReady) {
  for (std::uint64_t seed = 1; seed <= (testing::kSanitized ? 1 : 3); ++seed) {
    ASSERT_EQ(links::Run(seed).violation, "")
        << "build/release/bin/tenure_sim --links --seed=" << seed;
  }
}

}  // namespace
}  // namespace tenure::sim
