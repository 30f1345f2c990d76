// Each check of the stress test detects its violation, and accepts what the headers allow.
#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/stress/calls.h"
#include "tests/stress/holders.h"
#include "tests/stress/outcomes.h"
#include "tests/stress/verdict.h"

namespace tenure::stress {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class StressChecksTest : public ::testing::Test {
 protected:
  // Adds a holder that stays Valid().
  void Grant(Claim claim) {
    claim.name = "a";
    claim.valid = [] { return true; };
    claims_.push_back(std::make_shared<Claim>(claim));
    holders_.Follow(claims_.back());
    holders_.Granted(claim);
  }

  std::vector<std::string> found_;
  Verdict verdict_{[this](const std::string& text) { found_.push_back(text); }};
  Calls calls_{verdict_, {}};
  Holders holders_{verdict_};
  Outcomes outcomes_{verdict_};
  std::vector<std::shared_ptr<Claim>> claims_;
};

TEST_F(StressChecksTest, DetectsWriterGrantedWhileReadersAreValid) {
  Grant({.token = 1, .shared = true});
  Grant({.token = 2, .shared = true});
  EXPECT_THAT(found_, IsEmpty());
  Grant({.token = 3});
  EXPECT_THAT(found_, ElementsAre(HasSubstr("two conflicting holders")));
  EXPECT_FALSE(verdict_.passed());
}

TEST_F(StressChecksTest, DetectsWriterThatIsStillValidAfterAReaderGotAHigherToken) {
  Grant({.token = 2, .shared = true});
  Grant({.token = 1});
  EXPECT_THAT(found_, ElementsAre(HasSubstr("two conflicting holders")));
}

TEST_F(StressChecksTest, DetectsConflictOfSemaphoreHoldersOnlyIfTheirSeatsOverlap) {
  Grant({.token = 1, .seats = {{0, 2}}});
  Grant({.token = 2, .seats = {{2, 1}}});
  EXPECT_THAT(found_, IsEmpty());
  Grant({.token = 3, .seats = {{1, 1}}});
  EXPECT_THAT(found_, ElementsAre(HasSubstr("two conflicting holders")));
}

TEST_F(StressChecksTest,
       BrokenDowngradedAndReentrantHoldersDoNotConflictButTokenGrantedTwiceIsDetected) {
  Grant({.token = 1});
  holders_.Excuse(1);
  Grant({.token = 2, .reentrant = true});
  Grant({.token = 2, .reentrant = true});
  holders_.Share(2);
  Grant({.token = 3, .shared = true});
  EXPECT_THAT(found_, IsEmpty());
  Grant({.token = 3, .shared = true});
  EXPECT_THAT(found_, ElementsAre(HasSubstr("granted twice")));
}

TEST_F(StressChecksTest, DetectsCallbackThatRunsTwiceOrNever) {
  {
    Calls::Call call(calls_, "A", "", {});
    call.Answer(absl::OkStatus());
    EXPECT_THAT(found_, IsEmpty());
    call.Answer(absl::OkStatus());
    const Calls::Call dropped(calls_, "B", "", {});
  }
  EXPECT_THAT(found_,
              ElementsAre(HasSubstr("A called its callback twice"), HasSubstr("B dropped")));
}

TEST_F(StressChecksTest, DetectsUndocumentedStatusCode) {
  const Codes codes = {absl::StatusCode::kAborted};
  Calls::Call(calls_, "A", "", codes).Answer(absl::AbortedError(""));
  Calls::Call(calls_, "A", "", codes).Answer(absl::InternalError(""));
  EXPECT_THAT(found_, ElementsAre(HasSubstr("A returned INTERNAL")));
}

TEST_F(StressChecksTest, ReportsHangingCallByName) {
  const Clock::time_point before = Clock::now();
  const Calls::Span span(calls_, "the slow one");
  calls_.CheckNoneBefore(before);
  EXPECT_THAT(found_, IsEmpty());
  calls_.CheckNoneBefore(Clock::time_point::max());
  EXPECT_THAT(found_, ElementsAre(HasSubstr("the slow one")));
}

TEST_F(StressChecksTest, DetectsChangedOrMalformedOutcomeAndAttemptAfterStoredOutcome) {
  outcomes_.Stored("k", "2");
  outcomes_.Started("k", 1);
  outcomes_.Stored("k", "2");
  EXPECT_THAT(found_, IsEmpty());
  outcomes_.Stored("k", "1");
  outcomes_.Started("k", 3);
  outcomes_.Stored("other", "x");
  EXPECT_THAT(found_, ElementsAre(HasSubstr("changed"), HasSubstr("follows"), HasSubstr("nobody")));
}

TEST_F(StressChecksTest, RequiredActionIsListedAsMissingUntilOneOfItsCallsSucceeds) {
  verdict_.Demand("A", 1);
  Calls::Call(calls_, "A", "", {absl::StatusCode::kAborted}).Answer(absl::AbortedError(""));
  EXPECT_THAT(verdict_.Missing(), ElementsAre("A"));
  Calls::Call(calls_, "A", "", {}).Answer(absl::OkStatus());
  EXPECT_THAT(verdict_.Missing(), IsEmpty());
}

}  // namespace
}  // namespace tenure::stress
