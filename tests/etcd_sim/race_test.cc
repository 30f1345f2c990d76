// A Txn meets another state than the one that it was decided for, or answers change their order.
#include "protocol/first_revision.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/etcd_sim/go_mutex.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class Race : public FaultTest {
 protected:
  Revision TokenOf(const std::string& name) { return c_.mutex(name).Inspect()->holder.token; }

  Coordinator a_ = Connect("a"), b_ = Connect("b"), c_ = Connect("c");
};

TEST_F(Race, TryMeetsAHolder) {
  const Later<LockGuard> held = Lock(a_, "x");
  EXPECT_TRUE(absl::IsAborted(b_.mutex("x").TryLock().status()));
}

TEST_F(Race, TryMeetsAWaiterWhoseTurnHasCome) {
  Later<LockGuard> first = Lock(a_, "x"), second = Lock(b_, "x");
  Once("b", Granting(), {Fate::kDelayed});
  ASSERT_OK(first->Unlock());
  EXPECT_TRUE(absl::IsAborted(c_.mutex("x").TryLock().status()));
  Land();
  EXPECT_OK(second);
}

TEST_F(Race, TryMeetsAGoClient) {
  const GoMutex go(*this, "x");
  EXPECT_TRUE(absl::IsAborted(a_.mutex("x").TryLock().status()));
}

TEST_F(Race, WaiterMeetsAGoClient) {
  Later<LockGuard> first = Lock(a_, "x"), second = Lock(b_, "x");
  GoMutex go(*this, "x");
  EXPECT_FALSE(go.Holds());
  ASSERT_OK(first->Unlock());
  Settle();
  EXPECT_TRUE(go.Holds());
  EXPECT_TRUE(second.pending());
  go.Unlock();
  Settle();
  EXPECT_OK(second);
}

TEST_F(Race, OnlyOneCandidateIsChosenBehindAGoClient) {
  GoMutex go(*this, "e");
  Later<Leadership> low, high;
  Once("a", Putting("!c/"), {Fate::kDelayed});
  a_.election("e").Campaign({}, low.Callback());
  Settle();
  b_.election("e").Campaign({.priority = 1}, high.Callback());
  Settle();
  Land();
  go.Unlock();
  Settle();
  EXPECT_OK(high);
  EXPECT_TRUE(low.pending());
}

TEST_F(Race, ChosenRequestsGetDistinctSeats) {
  GoMutex go(*this, "x");
  Later<LockGuard> one, other;
  a_.semaphore("x", 2).Acquire({}, one.Callback());
  b_.semaphore("x", 2).Acquire({}, other.Callback());
  Settle();
  Once("a", Granting(), {Fate::kDelayed});
  go.Unlock();
  Settle();
  Land();
  EXPECT_NE(one->seats(), other->seats());
}

TEST_F(Race, ReaderMeetsNoReaderToJoin) {
  absl::StatusOr<LockGuard> first = a_.shared_mutex("x").LockShared();
  Once("b", Granting(), {Fate::kServed});  // the guess that the lock is free
  Once("b", Granting(), {Fate::kDelayed});
  Later<LockGuard> second;
  b_.shared_mutex("x").LockShared({}, second.Callback());
  Settle();
  ASSERT_OK(first->Unlock());
  Land();
  EXPECT_EQ(second->fence(), second->token());
}

TEST_F(Race, GrantsAreAnsweredOutOfOrder) {
  Later<LockGuard> x = Lock(b_, "x"), y = Lock(b_, "y");
  Later<LockGuard> older = Lock(a_, "x"), newer = Lock(a_, "y");
  Once("a", Granting(), {Fate::kAnswerDelayed});
  ASSERT_OK(x->Unlock());
  Settle();
  ASSERT_OK(y->Unlock());
  Settle();
  ASSERT_TRUE(older.pending());
  ASSERT_OK(newer);
  Land();
  ASSERT_OK(older);
  EXPECT_LT(older->token(), newer->token());
}

TEST_F(Race, BreakComesBeforeTheAnswerToAGrant) {
  Once("a", Granting(), {Fate::kAnswerDelayed});
  Later<LockGuard> guard = Lock(a_, "x");
  ASSERT_OK(c_.BreakLock("x", TokenOf("x"), "test"));
  Settle();
  Land();
  EXPECT_TRUE(absl::IsAborted(guard->status())) << guard->status();
}

TEST_F(Race, BreakComesBeforeAWaiterKnowsOfItsGrant) {
  Later<LockGuard> first = Lock(b_, "x"), second = Lock(a_, "x");
  Once("a", Granting(), {.kind = Fate::kAnswerLost, .silent = true});
  ASSERT_OK(first->Unlock());
  Settle();
  const Revision token = TokenOf("x");
  ASSERT_OK(c_.BreakLock("x", token, "test"));
  world.RunFor(absl::Seconds(2));
  EXPECT_EQ(second->token(), token);
  EXPECT_TRUE(absl::IsAborted(second->status())) << second->status();
}

TEST_F(Race, TryFollowsASlowRelease) {
  Once("a", Deleting("!h/"), {Fate::kDelayed, absl::Milliseconds(500)});
  ASSERT_OK(a_.mutex("x").TryLock());
  EXPECT_OK(a_.mutex("x").TryLock());
}

TEST_F(Race, TokensExceedThoseOfAnEarlierTenureCluster) {
  const Revision earlier = *FirstRevisionAt(WallClock() - absl::Seconds(1));
  EXPECT_GT(Lock(a_, "x")->token(), earlier);
}

// Lets a longer name under "jobs/" be taken just before each grant that the client `a` tries.
class BusyFolder : public Race {
 protected:
  BusyFolder() {
    Always("a",
           [this](const Sent& sent) {
             if (sent.Puts("jobs!h/"))
               longer_.emplace_back(scene_, absl::StrCat("jobs/", longer_.size()));
             return false;
           },
           {});
  }
  Scene& scene_ = *this;
  std::list<GoMutex> longer_;
};

TEST_F(BusyFolder, TryGetsAFreeLock) { EXPECT_OK(a_.mutex("jobs").TryLock()); }

TEST_F(BusyFolder, ReaderJoinsATryThatIsChosen) {
  Always("a", [this](const Sent& sent) { return sent.Puts("!h/") && !KeysWith("!c/").empty(); },
         {Fate::kDelayed});
  Later<LockGuard> chosen;
  a_.shared_mutex("jobs").LockShared({.wait = absl::ZeroDuration()}, chosen.Callback());
  ASSERT_TRUE(world.RunUntil([this] { return !KeysWith("!c/").empty(); }, absl::Seconds(1)));
  const absl::StatusOr<LockGuard> second = b_.shared_mutex("jobs").TryLockShared();
  EXPECT_OK(second);
  EndAlways();
  Land();
  world.RunFor(absl::Seconds(1));
  EXPECT_OK(chosen);
}

TEST_F(BusyFolder, TryThatIsChosenBehindAGoClientLeaves) {
  std::optional<GoMutex> go;
  Once("a",
       [&](const Sent& sent) { return sent.Puts("!c/") && (go.emplace(scene_, "jobs"), true); },
       {Fate::kLate});
  EXPECT_TRUE(absl::IsAborted(a_.mutex("jobs").TryLock().status()));
  go->Unlock();
  Land();
  EXPECT_THAT(Claims(), IsEmpty());
}

TEST_F(BusyFolder, TryThatTimesOutWhileItIsChosenLeaves) {
  Always("a",
         [this](const Sent& sent) {
           return !KeysWith("!c/").empty() && sent.method == Method::kTxn && !Writes(sent.txn) &&
                  absl::StrContains(sent.bytes, "jobs!");
         },
         {Fate::kLost});
  EXPECT_FALSE(a_.mutex("jobs").TryLock().status().ok());
  EndAlways();
  world.RunFor(absl::Seconds(2));
  EXPECT_THAT(Claims(), IsEmpty());
}

// The call fails before its timeout. So the client cancels only if the backend reports a doubt.
TEST_F(BusyFolder, TryThatIsDeniedWhileItIsChosenLeaves) {
  Once("a",
       [this](const Sent& sent) {
         return !KeysWith("!c/").empty() && sent.method == Method::kTxn &&
                absl::StrContains(sent.bytes, "jobs!");
       },
       {Fate::kDenied});
  EXPECT_FALSE(a_.mutex("jobs").TryLock().status().ok());
  world.RunFor(absl::Seconds(2));
  EXPECT_THAT(Claims(), IsEmpty());
}

TEST_F(Race, CandidatesBehindAGoLeaderKeepTheirPrioritiesAndTheirOrder) {
  GoMutex go(*this, "e");
  Later<Leadership> first, second, high;
  a_.election("e").Campaign({}, first.Callback());
  Settle();
  b_.election("e").Campaign({}, second.Callback());
  Settle();
  c_.election("e").Campaign({.priority = 1}, high.Callback());
  world.RunFor(absl::Seconds(1));
  go.Unlock();
  for (Later<Leadership>* next : {&high, &first, &second}) {
    Settle();
    ASSERT_OK(*next);
    EXPECT_OK((*next)->Resign());
  }
}

TEST_F(Race, ObservedTermsRiseBesideGoCandidates) {
  Observer observer = c_.election("e").Observe();
  ASSERT_OK(observer.Next());
  GoMutex before(*this, "e");
  Later<Leadership> between;
  a_.election("e").Campaign({}, between.Callback());
  Settle();
  GoMutex after(*this, "e");
  before.Unlock();
  Settle();
  ASSERT_OK(between->Resign());
  after.Unlock();
  Revision last = 0;
  for (int term = 0; term < 3; ++term) {
    const Revision granted = observer.Next()->change.token;
    EXPECT_GT(granted, std::exchange(last, granted));
    EXPECT_EQ(observer.Next()->change.token, granted);
  }
}

TEST_F(Race, WaiterGetsTheOutcomeAlthoughItsLeavingIsUnanswered) {
  Later<Begun> first = BeginAt(a_, "k"), second = BeginAt(b_, "k", {.wait = absl::Minutes(10)});
  // The repeated write fails, because the session has moved meanwhile.
  Once("b", Deleting("!w/"), {Fate::kAnswerLost});
  Always("b", Deleting("!w/"), {Fate::kLost});
  ASSERT_OK(first->attempt.Complete("paid"));
  etcd.ChangeLeader();
  world.RunFor(absl::Seconds(12));
  EndAlways();
  world.RunFor(absl::Seconds(2));
  ASSERT_OK(second);
  EXPECT_EQ(second->state, Begun::State::kDone);
}

// One thread cancels a request that another one has numbered, but not yet handed to the backend.
TEST_F(Race, CancelOvertakesItsRequest) {
  const Later<LockGuard> held = Lock(b_, "x");
  Later<Reply> opened, cancelled, asked;
  Command command{.key = {1, 2},
                  .operation = OpenSession{absl::ToInt64Nanoseconds(absl::Seconds(30))}};
  a_.backend()->Call(command, {}, opened.Callback());
  Settle();
  command.session = std::get<SessionOpened>(opened->result).session;
  const auto send = [&](Sequence sequence, Operation operation, Later<Reply>& reply) {
    command.sequence = sequence;
    command.operation = std::move(operation);
    a_.backend()->Call(command, {}, reply.Callback());
    Settle();
  };
  Once("a", Putting("/receipt/"), {Fate::kDelayed});
  send(2, CancelWait{1}, cancelled);
  send(1, AcquireLock{"x", kWaitForever}, asked);
  Land();
  EXPECT_TRUE(std::holds_alternative<WaitCancelled>(cancelled->result));
  EXPECT_TRUE(std::holds_alternative<WaitCancelled>(asked->result));
  EXPECT_THAT(KeysWith("!w/"), IsEmpty());
}

}  // namespace
}  // namespace tenure::etcd
