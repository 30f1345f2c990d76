// Tests the hold limit of locks and terms, with the code of docs/use/sessions.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/elector.h"
#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tenure/semaphore.h"
#include "tests/client/fixture.h"

namespace tenure::client_internal::hold_limit_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

using absl::Seconds;

std::function<void(int)> send_reminder;
void SendReminder(int invoice, Revision /*token*/) { send_reminder(invoice); }

#include "blocks/hold_limit_send_reminders.inc"

class HoldLimitTest : public ClientTest {
 protected:
  HoldLimitTest() {
    client_ = Coordinator(net_, {.log_record = [this](const LogRecord& line) {
                            if (line.fields.at(0).value == "hold_limit_passed")
                              log_.push_back(line.message);
                          }});
  }
  ~HoldLimitTest() override { client_ = {}; }
  LockGuard Limited() { return Lock(client_, "a", {.hold_limit = Seconds(2)}).value(); }

  std::vector<std::string> log_;
};

TEST_F(HoldLimitTest, WorkOfThePageEndsAfterTheStepThatHangs) {
  std::vector<int> sent;
  send_reminder = [&](int seconds) { world_.RunFor(Seconds(sent.emplace_back(seconds))); };
  EXPECT_OK(SendReminders(client_.mutex("a"), {29, 29, 29}));
  EXPECT_THAT(log_, IsEmpty());
  const absl::Status late = SendReminders(client_.mutex("a"), {31, 1});
  EXPECT_TRUE(absl::IsAborted(late) && IsOwnershipLost(late)) << late;
  EXPECT_THAT(sent, ElementsAre(29, 29, 29, 31));
  EXPECT_THAT(log_, ElementsAre(HasSubstr("did not extend the hold limit of 30s")));
}

TEST_F(HoldLimitTest, LostFiresBeforeTheOnlyRelease) {
  LockGuard guard = Limited();
  std::optional<std::size_t> releases;
  const std::stop_callback on_lost(guard.lost(), [&] { releases = net_->Count<ReleaseLock>(); });
  EXPECT_OK(Lock(rival_, "a"));
  EXPECT_EQ(releases, 0U);
  EXPECT_TRUE(absl::IsNotFound(guard.Unlock()));
  EXPECT_EQ(net_->Count<ReleaseLock>(), 1U);
}

TEST_F(HoldLimitTest, TheClockDecidesWhileTheTimerCannotRun) {
  LockGuard guard = Limited();
  node_.Pause();
  world_.RunFor(Seconds(3));
  EXPECT_TRUE(absl::IsAborted(guard.Extend()));
  EXPECT_FALSE(guard.Valid());
  EXPECT_EQ(guard.remaining(), absl::ZeroDuration());
  Captured<absl::Status> unlocked;
  guard.Unlock(Seconds(5), unlocked.Callback());
  node_.Resume();
  world_.RunFor(Seconds(1));
  EXPECT_TRUE(unlocked.ready() && absl::IsNotFound(*unlocked));
  EXPECT_TRUE(IsFree(rival_, "a"));
  EXPECT_THAT(log_, SizeIs(1));
}

TEST_F(HoldLimitTest, GuardMayBeDestroyedInItsLostCallback) {
  LockGuard guard = Limited();
  const std::stop_callback on_lost(guard.lost(), [&] { guard = {}; });
  EXPECT_OK(Lock(rival_, "a"));
  EXPECT_EQ(net_->Count<ReleaseLock>(), 1U);
}

TEST_F(HoldLimitTest, LongExtensionLastsUntilTheNextOne) {
  const LockGuard guard = Limited();
  EXPECT_OK(guard.Extend(absl::InfiniteDuration()));
  world_.RunFor(Seconds(61));
  EXPECT_GT(guard.remaining(), Seconds(5));
  EXPECT_LT(guard.remaining(), Seconds(10));
  EXPECT_OK(guard.Extend(Seconds(-1)));
  EXPECT_EQ(guard.remaining(), Seconds(2));
  world_.RunFor(Seconds(2.01));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(HoldLimitTest, TheWaitInTheQueueDoesNotCount) {
  const Guard first = Lock(rival_, "a", {.hold_limit = Seconds(60)});
  EXPECT_EQ(Limited().remaining(), Seconds(2));
}

TEST_F(HoldLimitTest, SetEndsAsAWholeAndLeavesTheSessionsOtherLocks) {
  const Guard other = Lock(client_, "other");
  LockSetGuard set = client_.AcquireAll({{"a"}, {"b"}, {"c"}}, {.hold_limit = Seconds(2)}).value();
  world_.RunFor(Seconds(1.5));
  EXPECT_OK(set.Extend());
  EXPECT_EQ(set.remaining(), Seconds(2));
  EXPECT_OK(set[0].Unlock());
  world_.RunFor(Seconds(1.5));
  EXPECT_OK(set[1].Extend());
  EXPECT_EQ(set[2].remaining(), Seconds(2));
  world_.RunFor(Seconds(3));
  EXPECT_TRUE(set.lost().stop_requested() && IsFree(rival_, "b") && IsFree(rival_, "c"));
  EXPECT_OK(other->Extend());
}

TEST_F(HoldLimitTest, BadLimitsAreRefusedAndNothingIsSent) {
  const auto refused = [](const auto& result) { return absl::IsInvalidArgument(result.status()); };
  for (const absl::Duration bad : {Seconds(0), Seconds(-1)}) {
    EXPECT_TRUE(refused(Lock(client_, "a", {.hold_limit = bad})));
    EXPECT_TRUE(refused(client_.semaphore("s", 2).Acquire({.hold_limit = bad})));
    EXPECT_TRUE(refused(client_.election("e").Campaign({.hold_limit = bad})));
  }
  EXPECT_TRUE(refused(Lock(client_, "a", {.lock_delay = Seconds(1), .hold_limit = Seconds(1)})));
  EXPECT_TRUE(
      refused(Lock(client_, "a", {.owner = "o", .reentrant = true, .hold_limit = Seconds(1)})));
  EXPECT_TRUE(
      refused(client_.AcquireAll({{"a"}}, {.lock_delay = Seconds(1), .hold_limit = Seconds(1)})));
  EXPECT_THAT(net_->sent, IsEmpty());
}

TEST_F(HoldLimitTest, LockWithALimitIsNeitherKeptNorTakenFromTheKeptOnes) {
  const KeptLocks locks(client_);
  locks.Keep(locks.Lock("a").value());
  locks.Keep(locks.Lock("a", {.hold_limit = Seconds(2)}).value());
  EXPECT_EQ(locks.counts().reused, 0U);
  EXPECT_EQ(locks.counts().idle, 0U);
}

TEST_F(HoldLimitTest, HungLeadGetsASuccessorAndCampaignsOnlyAfterItsReturn) {
  const Leadership* hung = nullptr;
  const Elector elector(client_, "e", {.hold_limit = Seconds(2)}, [&](Leadership& leadership) {
    if (std::exchange(hung, &leadership) == nullptr) node_.SleepFor(Seconds(60));
  });
  world_.RunFor(Seconds(1));
  EXPECT_OK(elector.Extend());
  EXPECT_EQ(elector.remaining(), Seconds(2));
  const std::stop_token stop = hung->stop();
  Leadership next;
  rival_.election("e").Campaign({}, [&](absl::StatusOr<Leadership> won) {
    EXPECT_TRUE(!hung->Valid() && stop.stop_requested() && !elector.IsLeader());
    next = std::move(won).value();
  });
  world_.RunFor(Seconds(3));
  EXPECT_TRUE(next.Valid());
  world_.RunFor(Seconds(50));
  EXPECT_EQ(net_->Count<Campaign>(), 1U);
  world_.RunFor(Seconds(10));
  EXPECT_EQ(net_->Count<Campaign>(), 2U);
  EXPECT_TRUE(absl::IsFailedPrecondition(elector.Extend()));
}

TEST_F(HoldLimitTest, LimitResignsATermThatTheDrainTimeoutHasOnlyMadeInvalid) {
  Elector elector(client_, "e", {.drain_timeout = Seconds(1), .hold_limit = Seconds(10)},
                  [&](Leadership&) { node_.SleepFor(Seconds(60)); });
  world_.RunFor(Seconds(1));
  elector.StepDown();
  world_.RunFor(Seconds(5));
  EXPECT_TRUE(absl::IsAborted(elector.Extend()));
  world_.RunFor(Seconds(9));  // that progress still counts
  EXPECT_EQ(net_->Count<Resign>(), 0U);
  world_.RunFor(Seconds(5));
  EXPECT_EQ(net_->Count<Resign>(), 1U);
  EXPECT_THAT(log_, SizeIs(1));
}

}  // namespace
}  // namespace tenure::client_internal::hold_limit_test
