// Conditions as data: when they are reported, and what they mean for readiness.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "base/log/repeat_filter.h"
#include "protocol/conditions/cause_tracker.h"
#include "protocol/conditions/readiness.h"
#include "protocol/conditions/texts.h"

namespace tenure {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

using Told = CauseTracker::Step;

Instant AtSecond(int second) { return Instant() + absl::Seconds(second); }

TEST(CauseTrackerTest, ReportsACauseOnceAMinuteWhateverItsWordsAndThenItsEnd) {
  CauseTracker tracker;
  EXPECT_EQ(tracker.Update({}, AtSecond(0)), Told::kNone);
  for (int second = 0; second <= 130; ++second) {
    const Condition cause = conditions::GrantsDelayed(absl::Seconds(200 - second), true);
    EXPECT_EQ(tracker.Update({cause}, AtSecond(second)),
              second % 60 == 0 ? Told::kReport : Told::kNone)
        << second;
  }
  EXPECT_EQ(tracker.Update({}, AtSecond(131)), Told::kEnded);
  EXPECT_EQ(tracker.Update({}, AtSecond(132)), Told::kNone);
}

TEST(CauseTrackerTest, AnotherKindMemberOrDetailIsAnotherCause) {
  CauseTracker tracker;
  const Condition causes[] = {conditions::AnswersLate("n2"), conditions::AnswersLate("n3"),
                              conditions::DiskHangs("n3"),
                              conditions::MembersMissing("n1", {"n2"}, false),
                              conditions::MembersMissing("n1", {"n3"}, false)};
  for (const Told expected : {Told::kReport, Told::kNone}) {
    for (const Condition& cause : causes)
      EXPECT_EQ(tracker.Update({cause}, AtSecond(1)), expected) << cause.message;
  }
}

TEST(CauseTrackerTest, ReportsAtMostTenCausesAMinute) {
  CauseTracker tracker;
  int reports = 0;
  for (int i = 0; i < 100; ++i)
    reports +=
        tracker.Update({conditions::AnswersLate(absl::StrCat(i))}, AtSecond(i)) == Told::kReport;
  EXPECT_EQ(reports, 20);
}

TEST(RepeatFilterTest, IgnoresNumbersButNotTheDigitsOfNames) {
  RepeatFilter filter;
  EXPECT_TRUE(filter.Admit("n2 and pod-1 are 1.5s late", AtSecond(0)));
  EXPECT_FALSE(filter.Admit("n2 and pod-1 are 20.1s late", AtSecond(0)));
  EXPECT_TRUE(filter.Admit("n3 and pod-1 are 1.5s late", AtSecond(0)));
  EXPECT_TRUE(filter.Admit("n2 and pod-2 are 1.5s late", AtSecond(0)));
}

TEST(ReadinessOfTest, AsksTheOthersOnlyForAMemberWithoutALeaderThatCannotTell) {
  int questions = 0;
  const auto of = [&questions](const ClusterStatus& own) {
    return ReadinessOf(own, [&questions] { return ++questions == 1; });
  };
  EXPECT_EQ(of({.leader = {"n1", 1}}), MemberReadiness::kGrants);
  EXPECT_EQ(of({.leader = {"n1", 1}, .not_ready = "waits"}), MemberReadiness::kNotReady);
  EXPECT_EQ(of({.waits_for_start = true}), MemberReadiness::kAwaitsLaterMembers);
  EXPECT_EQ(of({.members = {{.role = "removed"}}}), MemberReadiness::kOutside);
  EXPECT_EQ(questions, 0);
  EXPECT_EQ(of({}), MemberReadiness::kOutside);
  EXPECT_EQ(of({}), MemberReadiness::kNotReady);
}

}  // namespace
}  // namespace tenure
