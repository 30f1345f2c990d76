// Tests lock delays, which block the next grant after a holder expired or was broken, and tests
// administrators breaking locks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shares_fixture.h"

namespace tenure::machine {
namespace {

TEST_F(SharesTest, LockDelayPostponesNextGrantAfterHolderExpires) {
  Client a = Open(5), b = Open(60), c = Open(60);
  Token(Delayed(a, 10 * kSecond));
  Lock(b);
  Advance(5);
  EXPECT_EQ(Granted(b), 0u);
  const Reply tried = Lock(c, 0);
  ASSERT_TRUE(Is<LockHeld>(tried));
  EXPECT_EQ(std::get<LockHeld>(tried.result).held_back_ns, 10 * kSecond);
  EXPECT_NE(GetLockState("x").delay, 0u);
  EXPECT_EQ(std::get<LockHeld>(tried.result).delay, GetLockState("x").delay);
  Advance(9.9);
  EXPECT_EQ(Granted(b), 0u);
  Advance(0.1);
  EXPECT_NE(Granted(b), 0u);
}

TEST_F(SharesTest, ReleaseAndSessionCloseStartNoLockDelay) {
  Client a = Open(5), b = Open(60), c = Open(60);
  const Revision token = Token(Delayed(a, 10 * kSecond));
  Delayed(b, 10 * kSecond);
  Release(a, "x", token);
  EXPECT_NE(Granted(b), 0u);
  Lock(c);
  Close(b);
  EXPECT_NE(Granted(c), 0u);
}

TEST_F(SharesTest, LockDelayWorksForQueuedAcquireExpiresWithoutWaitersAndRejectsBadValues) {
  Client a = Open(60), b = Open(5), c = Open(60);
  const Revision token = Token(Lock(a));
  Delayed(b, 10 * kSecond);
  Release(a, "x", token);
  EXPECT_NE(Granted(b), 0u);
  Advance(5);
  EXPECT_TRUE(Is<LockHeld>(Lock(c, 0)));
  EXPECT_EQ(machine.lock_count(), 1u);
  Advance(10);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_TRUE(Is<LockGranted>(Lock(c, 0)));
  EXPECT_EQ(Execute(c.Next(Make(LockMode::kShared, -1))).code, ReplyCode::kInvalid);
  AcquireLock bad = Make(LockMode::kShared, 0);
  bad.delay_ns = 1;
  EXPECT_EQ(Execute(c.Next(bad)).code, ReplyCode::kInvalid);
  bad = Make(LockMode::kExclusive, 0);
  bad.delay_ns = 3600 * kSecond + 1;
  EXPECT_EQ(Execute(c.Next(bad)).code, ReplyCode::kInvalid) << "a delay lasts an hour at most";
}

TEST_F(SharesTest, AdministratorEndsLockDelayAndBreakIsRecorded) {
  Client a = Open(5, "a"), b = Open(60), admin = Open(60, "root@ops");
  EXPECT_EQ(Break(admin, 0).code, ReplyCode::kAbsent);
  const Revision token = Token(Delayed(a, 100 * kSecond));
  EXPECT_EQ(GetLockState("x").delay, 0u);
  Lock(b);
  Advance(5);
  Advance(10);
  const Revision delay = GetLockState("x").delay;
  EXPECT_GT(delay, token);
  EXPECT_EQ(GetLockState("x").delay_left_ns, 90 * kSecond);
  EXPECT_EQ(Break(admin, token).code, ReplyCode::kAbsent);
  EXPECT_EQ(Break(admin, 0).code, ReplyCode::kAbsent);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, delay)));
  EXPECT_GT(Granted(b), delay);
  EXPECT_EQ(GetLockState("x").delay, 0u);
  EXPECT_EQ(GetLockState("x").delay_left_ns, 0);
  const BreakRecord record = GetLockState("x").broken;
  EXPECT_EQ(record.token, delay);
  EXPECT_EQ(record.session, 0u);
  EXPECT_NE(record.by.find("ended by root@ops (session "), std::string::npos) << record.by;
  EXPECT_NE(record.by.find("stuck"), std::string::npos) << record.by;
  EXPECT_EQ(Break(admin, delay).code, ReplyCode::kAbsent) << "a second break must fail";
  EXPECT_EQ(GetLockState("x").holder.session, b.session);
  Advance(100);
}

// The administrator ends the first delay early. That must remove its timer, or the timer would cut
// the next delay short.
TEST_F(SharesTest, LockDelayLastsFullTimeAfterAdministratorEndedPreviousDelay) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, Token(Delayed(a, 10 * kSecond)))));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, GetLockState("x").delay)));
  EXPECT_EQ(machine.lock_count(), 0u) << "a lock without holder, delay or waiters is not counted";
  EXPECT_EQ(GetLockState("x").broken.session, 0u) << "the break is still recorded";
  EXPECT_NE(GetLockState("x").broken.revision, 0u);
  Advance(5);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, Token(Delayed(b, 10 * kSecond)))));
  Lock(a);
  Advance(9.9);
  EXPECT_EQ(Granted(a), 0u);
  Advance(0.1);
  EXPECT_NE(Granted(a), 0u);
}

TEST_F(SharesTest, BreakingLockNotifiesHolderAndIsRecordedInHistory) {
  Client a = Open(60, "a"), b = Open(60), admin = Open(60, "root@ops");
  const Revision token = Token(Lock(a));
  Lock(b);
  EXPECT_EQ(Break(admin, token + 1).code, ReplyCode::kAbsent);
  Advance(3);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, token)));
  ASSERT_EQ(EventsFor<LockLostEvent>(a).size(), 1u);
  EXPECT_EQ(EventsFor<LockLostEvent>(a)[0].token, token);
  EXPECT_EQ(EventsFor<LockLostEvent>(a)[0].by, GetLockState("x").broken.by);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_EQ(Release(a, "x", token).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Break(admin, token).code, ReplyCode::kAbsent) << "a second break must fail";
  const Reply journal = Execute(admin.Next(Observe{ObjectKind::kLock, "x", 0}));
  ASSERT_TRUE(Is<Observed>(journal));
  const Change& change = std::get<Observed>(journal.result).changes.at(0);
  EXPECT_EQ(change.kind, ChangeKind::kBroken);
  EXPECT_EQ(change.token, token);
  EXPECT_EQ(change.label, "a");
  EXPECT_EQ(change.at_ns, 3 * kSecond);
  EXPECT_NE(change.value.find("root@ops"), std::string::npos) << change.value;
  EXPECT_NE(change.value.find("stuck"), std::string::npos) << change.value;
}

TEST_F(SharesTest, BreakingOneShareKeepsTheOthers) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  const Revision one = GrantOf(Share(a)).token;
  GrantOf(Share(b));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, one)));
  EXPECT_EQ(EventsFor<LockLostEvent>(a).size(), 1u);
  EXPECT_TRUE(EventsFor<LockLostEvent>(b).empty());
  EXPECT_EQ(GetLockState("x").shares, 1u);
}

TEST_F(SharesTest, BreakAlsoEndsElectionLeadershipAndIdempotencyKeyAttempt) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  const Revision term = Token(Execute(a.Next(Campaign{"x", kWaitForever, "", 0})));
  Execute(b.Next(Campaign{"x", kWaitForever, "", 0}));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, term, ObjectKind::kElection)));
  EXPECT_EQ(EventsFor<LockLostEvent>(a).size(), 1u);
  EXPECT_TRUE(EventsFor<LockLostEvent>(b).empty()) << "E5: b never led, so it loses nothing";
  EXPECT_NE(Granted(b), 0u);
  Begin begin;
  begin.key = "x";
  const Reply started = Execute(a.Next(begin));
  const Revision token = std::get<AttemptStarted>(started.result).token;
  EXPECT_TRUE(Is<LockBroken>(Break(admin, token, ObjectKind::kOperation)));
  EXPECT_EQ(EventsFor<LockLostEvent>(a).at(0).name, "x");
  EXPECT_TRUE(Is<AttemptStarted>(Execute(b.Next(begin))));
}

}  // namespace
}  // namespace tenure::machine
