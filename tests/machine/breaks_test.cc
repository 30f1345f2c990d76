// Lock delays after a loss, and administrators breaking locks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shares_fixture.h"

namespace tenure::machine {
namespace {

TEST_F(SharesTest, ExpiredHolderDelaysNextGrant) {
  Client a = Open(5), b = Open(60), c = Open(60);
  Token(Delayed(a, 10 * kSecond));
  Lock(b);
  Pass(5);
  EXPECT_EQ(Granted(b), 0u);
  const Reply tried = Lock(c, 0);
  ASSERT_TRUE(Is<LockHeld>(tried));
  EXPECT_EQ(std::get<LockHeld>(tried.result).held_back_ns, 10 * kSecond);
  EXPECT_NE(Look("x").delay, 0u);
  EXPECT_EQ(std::get<LockHeld>(tried.result).delay, Look("x").delay);
  Pass(9.9);
  EXPECT_EQ(Granted(b), 0u);
  Pass(0.1);
  EXPECT_NE(Granted(b), 0u);
}

TEST_F(SharesTest, ReleaseAndCloseStartNoDelay) {
  Client a = Open(5), b = Open(60), c = Open(60);
  const Revision token = Token(Delayed(a, 10 * kSecond));
  Delayed(b, 10 * kSecond);
  Release(a, "x", token);
  EXPECT_NE(Granted(b), 0u);
  Lock(c);
  Close(b);
  EXPECT_NE(Granted(c), 0u);
}

TEST_F(SharesTest, DelayAppliesToQueuedGrantAndEndsWithoutWaiters) {
  Client a = Open(60), b = Open(5), c = Open(60);
  const Revision token = Token(Lock(a));
  Delayed(b, 10 * kSecond);
  Release(a, "x", token);
  EXPECT_NE(Granted(b), 0u);
  Pass(5);
  EXPECT_TRUE(Is<LockHeld>(Lock(c, 0)));
  EXPECT_EQ(machine.lock_count(), 1u);
  Pass(10);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_TRUE(Is<LockGranted>(Lock(c, 0)));
  EXPECT_EQ(Do(c.Next(Make(LockMode::kShared, -1))).code, ReplyCode::kInvalid);
  AcquireLock bad = Make(LockMode::kShared, 0);
  bad.delay_ns = 1;
  EXPECT_EQ(Do(c.Next(bad)).code, ReplyCode::kInvalid);
  bad = Make(LockMode::kExclusive, 0);
  bad.delay_ns = 3600 * kSecond + 1;
  EXPECT_EQ(Do(c.Next(bad)).code, ReplyCode::kInvalid) << "a mistake would last";
}

TEST_F(SharesTest, AdministratorEndsDelayAndBreakIsRecorded) {
  Client a = Open(5, "a"), b = Open(60), admin = Open(60, "root@ops");
  EXPECT_EQ(Break(admin, 0).code, ReplyCode::kAbsent);
  const Revision token = Token(Delayed(a, 100 * kSecond));
  EXPECT_EQ(Look("x").delay, 0u);
  Lock(b);
  Pass(5);
  Pass(10);
  const Revision delay = Look("x").delay;
  EXPECT_GT(delay, token);
  EXPECT_EQ(Look("x").delay_left_ns, 90 * kSecond);
  EXPECT_EQ(Break(admin, token).code, ReplyCode::kAbsent);
  EXPECT_EQ(Break(admin, 0).code, ReplyCode::kAbsent);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, delay)));
  EXPECT_GT(Granted(b), delay);
  EXPECT_EQ(Look("x").delay, 0u);
  EXPECT_EQ(Look("x").delay_left_ns, 0);
  const BreakRecord record = Look("x").broken;
  EXPECT_EQ(record.token, delay);
  EXPECT_EQ(record.session, 0u);
  EXPECT_NE(record.by.find("ended by root@ops (session "), std::string::npos) << record.by;
  EXPECT_NE(record.by.find("stuck"), std::string::npos) << record.by;
  EXPECT_EQ(Break(admin, delay).code, ReplyCode::kAbsent) << "once";
  EXPECT_EQ(Look("x").holder.session, b.session);
  Pass(100);
}

// Ending a delay removes its timer, so that timer cannot cut the next delay short.
TEST_F(SharesTest, DelayAfterEndedDelayLastsItsFullTime) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, Token(Delayed(a, 10 * kSecond)))));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, Look("x").delay)));
  EXPECT_EQ(machine.lock_count(), 0u) << "nobody waits";
  EXPECT_EQ(Look("x").broken.session, 0u) << "and it is on record still";
  EXPECT_NE(Look("x").broken.revision, 0u);
  Pass(5);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, Token(Delayed(b, 10 * kSecond)))));
  Lock(a);
  Pass(9.9);
  EXPECT_EQ(Granted(a), 0u);
  Pass(0.1);
  EXPECT_NE(Granted(a), 0u);
}

TEST_F(SharesTest, BreakNotifiesHolderAndIsRecorded) {
  Client a = Open(60, "a"), b = Open(60), admin = Open(60, "root@ops");
  const Revision token = Token(Lock(a));
  Lock(b);
  EXPECT_EQ(Break(admin, token + 1).code, ReplyCode::kAbsent);
  Pass(3);
  EXPECT_TRUE(Is<LockBroken>(Break(admin, token)));
  ASSERT_EQ(Told<LockLostEvent>(a).size(), 1u);
  EXPECT_EQ(Told<LockLostEvent>(a)[0].token, token);
  EXPECT_EQ(Told<LockLostEvent>(a)[0].by, Look("x").broken.by);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_EQ(Release(a, "x", token).code, ReplyCode::kNotHeld);
  EXPECT_EQ(Break(admin, token).code, ReplyCode::kAbsent) << "once";
  const Reply journal = Do(admin.Next(Observe{ObjectKind::kLock, "x", 0}));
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
  const Revision one = Got(Share(a)).token;
  Got(Share(b));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, one)));
  EXPECT_EQ(Told<LockLostEvent>(a).size(), 1u);
  EXPECT_TRUE(Told<LockLostEvent>(b).empty());
  EXPECT_EQ(Look("x").shares, 1u);
}

TEST_F(SharesTest, TermsAndAttemptsCanBeBrokenToo) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  const Revision term = Token(Do(a.Next(Campaign{"x", kWaitForever, "", 0})));
  Do(b.Next(Campaign{"x", kWaitForever, "", 0}));
  EXPECT_TRUE(Is<LockBroken>(Break(admin, term, ObjectKind::kElection)));
  EXPECT_EQ(Told<LockLostEvent>(a).size(), 1u);
  EXPECT_TRUE(Told<LockLostEvent>(b).empty()) << "E5: it had not led";
  EXPECT_NE(Granted(b), 0u);
  Begin begin;
  begin.key = "x";
  const Reply started = Do(a.Next(begin));
  const Revision token = std::get<AttemptStarted>(started.result).token;
  EXPECT_TRUE(Is<LockBroken>(Break(admin, token, ObjectKind::kOperation)));
  EXPECT_EQ(Told<LockLostEvent>(a).at(0).name, "x");
  EXPECT_TRUE(Is<AttemptStarted>(Do(b.Next(begin))));
}

}  // namespace
}  // namespace tenure::machine
