// Clock jumps and suspends that affect both members and clients. Prefixes such as L4 refer to rows
// of tests/pitfalls.md.
#include <memory>
#include <thread>
#include <utility>

#include "conformance/clocks.h"
#include "conformance/conformance.h"
#include "conformance/unreliable.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

// The wall clock jumps forward and back by more than any TTL.
TEST_P(Conformance, L4_WallClockJumpsNeitherEndNorExtendALease) {
  const absl::Duration ttl = GetParam().ShortTtl();
  Unreliable network(one());
  Coordinator client = network.Connect();
  absl::StatusOr<Session> session = client.OpenSession({.ttl = ttl, .open_timeout = kPatience});
  ASSERT_OK(session);
  const Guard held = session->mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  const auto begun =
      two().idempotency("s").Begin("k", "f", {.wait = kPatience, .deadline = absl::Minutes(10)});
  ASSERT_OK(begun);
  Awaited<Guard> waited;
  two().mutex("a").Lock({.wait = absl::Minutes(10)}, waited.Callback());

  // This client takes a lock and then crashes.
  RawClient dead(two(), {4, 4});
  const Instant opened = two().backend()->loop().Now();
  const SessionId left =
      dead.Get<SessionOpened>(OpenSession{absl::ToInt64Nanoseconds(ttl), "dead"}).session;
  const Revision token = dead.Get<LockGranted>(AcquireLock{"b", 0, ""}, left, 1).token;

  WallClock wall_clock;
  wall_clock.Set(absl::Hours(1));
  network.AwaitRenewals(session->id(), 1);
  EXPECT_TRUE(held->Valid());
  EXPECT_TRUE(begun->attempt.Valid());
  EXPECT_FALSE(waited.IsReady());
  wall_clock.Set(-absl::Hours(48));
  Guard next = two().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(next);
  EXPECT_GT(next->token(), token);
  EXPECT_GT(two().backend()->loop().Now().HolderElapsedNs(opened),
            absl::ToInt64Nanoseconds(ttl) * 98 / 100)
      << "the crashed client's lease ended early";
  EXPECT_TRUE(held->Valid());
  EXPECT_FALSE(waited.IsReady());
  const auto seen = one().mutex("a").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, held->token());
  EXPECT_EQ(seen->waiting, 1u);
}

// A holder that wakes up after its lease detects the loss by its own clock, before any message.
TEST_P(Conformance, L5_HolderSuspendedPastItsLeaseLosesTheLock) {
  const absl::Duration ttl = absl::Minutes(1);
  Unreliable network(one());
  Coordinator client = network.Connect();
  const auto closes = std::make_shared<OneShotEvent>();
  network.SetPolicy([closes](const Command& command) {
    if (Is<CloseSession>(command)) closes->Set();
    return Unreliable::Fate::kPass;
  });
  absl::StatusOr<Session> session = client.OpenSession({.ttl = ttl, .open_timeout = kPatience});
  ASSERT_OK(session);
  const Guard held = session->mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  ASSERT_TRUE(held->Valid());
  SimulateSuspend(ttl);
  EXPECT_FALSE(held->Valid());
  EXPECT_EQ(session->state(), SessionState::kExpired);
  EXPECT_EQ(session->remaining(), absl::ZeroDuration());
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [notify = lost.Callback()] { notify(1); });
  lost.Get();
  // The cluster does not count the suspend, and would keep the lock for another TTL. The lock
  // becomes free sooner, because the holder's client closes its expired session.
  EXPECT_TRUE(closes->Await());
  const Guard next = two().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(next);
  EXPECT_GT(next->token(), held->token());
  EXPECT_FALSE(held->Valid());
}

}  // namespace
}  // namespace tenure::conformance
