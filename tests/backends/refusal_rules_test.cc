// Each input of the decision between a resend and an error.
#include "backends/remote/refusal_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure::backends {
namespace {

using ::testing::HasSubstr;

constexpr auto kLaterRefusal = static_cast<Refusal>(99);

struct Input {
  Refusal refusal;
  Busy busy;
  Traits traits;
  bool may_have_run;

  bool happened() const { return traits.changes && may_have_run; }
};

void ForEachInput(auto visit) {
  using enum Refusal;
  for (const Refusal refusal :
       {kNotLeader, kOverloaded, kInvalid, kUncertain, kVersion, kDenied, kLaterRefusal}) {
    for (int busy = 0; busy <= std::to_underlying(Busy::kOtherLimit); ++busy) {
      if (busy != 0 && refusal != kOverloaded) continue;
      for (int bits = 0; bits < 64; ++bits) {
        SCOPED_TRACE(
            absl::StrCat("refusal ", static_cast<int>(refusal), ", busy ", busy, ", bits ", bits));
        const Traits traits = {.changes = (bits & 1) != 0,
                               .renews = (bits & 2) != 0,
                               .administers = (bits & 4) != 0,
                               .retry = (bits & 8) != 0,
                               .insist = (bits & 16) != 0};
        const Input input = {refusal, static_cast<Busy>(busy), traits, (bits & 32) != 0};
        visit(input, Decide(traits, input.may_have_run, refusal, input.busy));
      }
    }
  }
}

std::string Describe(const Verdict& verdict) {
  constexpr std::array kResends = {"", "soon", "after a pause", "in turn"};
  constexpr std::array kNotices = {"", ", postponed", ", pushed back"};
  return absl::StrCat(
      kResends.at(std::to_underlying(verdict.resend)),
      verdict.code == absl::StatusCode::kOk ? "" : absl::StatusCodeToString(verdict.code),
      kNotices.at(std::to_underlying(verdict.notice)));
}

TEST(Decide, EachInputGetsTheVerdictOfItsFirstRow) {
  using enum Refusal;
  using Is = std::optional<bool>;  // nullopt matches both
  struct Row {
    Refusal refusal;
    Is queue_full, renews, retry, insist, happened;
    const char* verdict;
  };
  const Is any;
  const Row rows[] = {
      {kNotLeader, any, any, any, any, any, "soon"},
      {kOverloaded, true, true, any, any, any, "after a pause, pushed back"},
      {kOverloaded, true, false, true, any, any, "in turn, pushed back"},
      {kOverloaded, false, any, true, true, any, "after a pause, postponed"},
      {kOverloaded, false, any, true, any, true, "after a pause, postponed"},
      {kOverloaded, any, any, any, any, true, "UNKNOWN, postponed"},
      {kOverloaded, any, any, any, any, false, "RESOURCE_EXHAUSTED, postponed"},
      {kUncertain, any, any, true, any, any, "soon, postponed"},
      {kUncertain, any, any, false, any, any, "UNKNOWN"},
      {kVersion, any, any, any, any, true, "UNKNOWN"},
      {kVersion, any, any, any, any, false, "UNIMPLEMENTED"},
      {kDenied, any, any, any, any, true, "UNKNOWN"},
      {kDenied, any, any, any, any, false, "PERMISSION_DENIED"},
      {kInvalid, any, any, any, any, any, "INVALID_ARGUMENT"},
      {kLaterRefusal, any, any, any, any, any, "INTERNAL"},
  };
  ForEachInput([&](const Input& input, const Verdict& verdict) {
    const auto fits = [](Is wanted, bool given) { return wanted.value_or(given) == given; };
    const Row* const row = std::ranges::find_if(rows, [&](const Row& each) {
      return each.refusal == input.refusal &&
             fits(each.queue_full, input.busy == Busy::kQueueFull) &&
             fits(each.renews, input.traits.renews) && fits(each.retry, input.traits.retry) &&
             fits(each.insist, input.traits.insist) && fits(each.happened, input.happened());
    });
    ASSERT_NE(row, std::end(rows));
    EXPECT_EQ(Describe(verdict), row->verdict);
    EXPECT_EQ(verdict.may_have_run, input.refusal == kUncertain);
  });
}

TEST(Decide, OnlyTheLeadersStateAndARefusedRenewalConcernOtherRequests) {
  ForEachInput([](const Input& input, const Verdict& verdict) {
    const bool expected = input.refusal == Refusal::kOverloaded
                              ? !input.traits.administers
                              : input.refusal == Refusal::kNotLeader || input.traits.renews;
    EXPECT_EQ(verdict.concerns_others, expected);
  });
}

TEST(TimeoutStatus, SaysThatAChangeMayHaveHappenedOnlyIfASendIsUnanswered) {
  const std::string address = "a:1";
  for (int bits = 0; bits < 16; ++bits) {
    Request request;
    request.traits.changes = (bits & 1) != 0;
    request.may_have_run = (bits & 2) != 0;
    request.stage = (bits & 4) != 0 ? Stage::kInFlight : Stage::kQueued;
    const bool is_crowded_out = (bits & 8) != 0;
    const absl::Status status =
        TimeoutStatus(request, {.address = address, .is_crowded_out = is_crowded_out});
    const bool is_uncertain = (bits & 1) != 0 && (bits & 6) != 0;
    EXPECT_EQ(KindOf(status), is_uncertain ? ErrorKind::kUncertain : ErrorKind::kRetrySafe) << bits;
    EXPECT_THAT(status.message(), HasSubstr(is_crowded_out ? "overloaded" : "does not answer"));
  }
}

TEST(TimeoutStatus, SilenceIsABetterCauseThanAFullWindow) {
  const std::string address = "a:1";
  const absl::Status status = TimeoutStatus(
      {},
      {.address = address, .trouble = absl::UnavailableError("silent"), .is_crowded_out = true});
  EXPECT_THAT(status.message(), HasSubstr("silent"));
}

}  // namespace
}  // namespace tenure::backends
