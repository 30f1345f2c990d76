// The error messages of refused and timed-out calls.
#include "client/errors/describe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace tenure::client_internal {
namespace {

using ::testing::HasSubstr;

LockHolder HostThree() { return {7, 9, "host-3", "", 1'500'000'000}; }

TEST(DescribeTest, AttemptMessageSaysWhatBlocksTheKey) {
  EXPECT_EQ(DescribeAttempt({.holder = HostThree(), .ahead = 1}),
            "it is being run by host-3 (session 7, token 9) for 1.5 s; 1 waiter ahead of you");
  EXPECT_EQ(DescribeAttempt({}), "no attempt is running; no waiters ahead of you");
  EXPECT_THAT(DescribeAttempt({.held_back_ns = 1}), HasSubstr("this cluster is new"));
  EXPECT_THAT(DescribeAttempt({.held_back_ns = 1, .delay = 5}), HasSubstr("lock_delay"));
}

TEST(DescribeTest, LockMessageSaysWhatBlocksTheLock) {
  const auto tried = [](const LockHeld& held) {
    return std::string(HeldStatus("a", /*is_election=*/false, held).message());
  };
  EXPECT_EQ(tried({.holder = HostThree(), .waiting = 2}),
            "a is held by host-3 (session 7, token 9) for 1.5 s; 2 waiters ahead of you");
  EXPECT_EQ(tried({.name = "b"}),
            "a was not acquired: b is being handed over; no waiters ahead of you");
  EXPECT_THAT(tried({.held_back_ns = 1}), HasSubstr("this cluster is new"));
  EXPECT_THAT(tried({.held_back_ns = 1, .delay = 5}), HasSubstr("lock_delay"));

  const auto waited = [](const LockQueued& queued) {
    return WaitTimedOutStatus("a", /*is_election=*/true, absl::Seconds(1), queued).ToString();
  };
  EXPECT_THAT(waited({.holder = HostThree()}), HasSubstr("a was led by host-3"));
  EXPECT_THAT(waited({}), HasSubstr("a was being handed over"));
  EXPECT_THAT(waited({.held_back_ns = 1}), HasSubstr("this cluster is new"));
}

TEST(DescribeTest, ReleaseInAnEndedSessionReturnsNotFound) {
  const auto code = [](ReplyCode refusal) {
    return RefusalStatus(ReleaseLock{"a", 9}, Reply{.code = refusal}).code();
  };
  EXPECT_EQ(code(ReplyCode::kSessionEnded), absl::StatusCode::kNotFound);
  EXPECT_EQ(code(ReplyCode::kWrongKey), absl::StatusCode::kPermissionDenied);
}

TEST(DescribeTest, NameOfALockSetListsAtMostThreeLocks) {
  EXPECT_EQ(NameOf(AcquireAll{{{"a"}, {"b"}, {"c"}}}), "a + b + c");
  EXPECT_EQ(NameOf(AcquireAll{{{"a"}, {"b"}, {"c"}, {"d"}, {"e"}}}), "a + b + c + 2 more");
}

}  // namespace
}  // namespace tenure::client_internal
