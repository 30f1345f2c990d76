// etcd's database is full. It refuses puts, and may have applied one that it refused.
#include <variant>

#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class NoSpace : public FaultTest {
 protected:
  void MakeRoom() {
    etcd.SetFull(false);
    world.RunFor(absl::Seconds(2));
  }

  Coordinator a_ = Connect("a");
};

TEST_F(NoSpace, RefusedGrantThatWasAppliedIsReported) {
  Once("a", Granting(), {Fate::kFullButApplied});
  EXPECT_OK(Lock(a_, "x"));
}

TEST_F(NoSpace, RefusedGrantIsUncertainUntilItsReceiptIsRead) {
  Later<Reply> opened, acquired;
  Command command;
  command.key = {1, 2};
  command.operation = OpenSession{.ttl_ns = absl::ToInt64Nanoseconds(absl::Seconds(30))};
  a_.backend()->Call(command, {}, opened.Callback());
  Settle();
  command.session = std::get<SessionOpened>(opened->result).session;
  command.sequence = 1;
  command.operation = AcquireLock{.name = "x"};
  Once("a", Granting(), {Fate::kFullButApplied});
  Once("a", Calling(Method::kTxn), {Fate::kDelayed});
  a_.backend()->Call(command, {.timeout = absl::Milliseconds(100)}, acquired.Callback());
  Settle();
  EXPECT_TRUE(absl::IsDeadlineExceeded(acquired.status())) << acquired.status();
}

TEST_F(NoSpace, ReleaseOfAReentrantHoldWaitsForRoom) {
  const LockOptions options{.owner = "o", .reentrant = true};
  {
    const Later<LockGuard> outer = Lock(a_, "x", options), inner = Lock(a_, "x", options);
    etcd.SetFull(true);
  }
  Settle();
  MakeRoom();
  EXPECT_THAT(Claims(), IsEmpty());
}

TEST_F(NoSpace, OutcomeInDoubtWaitsForRoom) {
  Later<Begun> begun = BeginAt(a_, "k");
  etcd.SetFull(true);
  Once("a", Putting("!o"), {Fate::kLost});
  EXPECT_FALSE(begun->attempt.Complete("done", absl::Seconds(1)).ok());
  MakeRoom();
  EXPECT_THAT(Claims(), IsEmpty());
  EXPECT_EQ(a_.idempotency("s").Get("k")->response, "done");
}

TEST_F(NoSpace, SessionClosesWhileAReleaseWaitsForRoom) {
  const LockOptions options{.owner = "o", .reentrant = true};
  Later<LockGuard> outer = Lock(a_, "x", options), inner = Lock(a_, "x", options);
  etcd.SetFull(true);
  EXPECT_FALSE(inner->Unlock(absl::Seconds(1)).ok());
  EXPECT_OK(a_.Shutdown());
  EXPECT_THAT(Claims(), IsEmpty());
}

TEST_F(NoSpace, OutcomeIsReadAlthoughTheClockCannotBeStored) {
  Finish(Connect("b"), "k");
  const Later<LockGuard> opens_the_session = Lock(a_, "x");
  world.RunFor(absl::Seconds(5));
  etcd.SetFull(true);
  EXPECT_EQ(BeginAt(a_, "k")->state, Begun::State::kDone);
  EXPECT_TRUE(absl::IsResourceExhausted(BeginAt(a_, "new").status()));
}

}  // namespace
}  // namespace tenure::etcd
