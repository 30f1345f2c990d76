// Exactly-once commands and fencing: repeated commands, late commands and stale holders.
#include <string>
#include <utility>

#include "conformance/conformance.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

TEST_P(Conformance, OpenSessionIsIdempotent) {
  RawClient client(one(), {1, 1});
  const SessionId session = client.Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session;
  EXPECT_EQ(client.Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session, session);
  // The same key gets the same session over another connection too, as after a fail-over.
  EXPECT_EQ(RawClient(two(), {1, 1}).Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session, session);
  EXPECT_NE(RawClient(two(), {1, 2}).Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session, session);
}

// L13: a client with another instance key is refused, even if it has the same label.
TEST_P(Conformance, L13_CommandsWithAnotherInstanceKeyAreRefusedDespiteTheSameLabel) {
  const SessionId session =
      RawClient(one(), {1, 1}).Get<SessionOpened>(OpenSession{kTtlNs, "same"}).session;
  RawClient other(two(), {1, 2});
  other.Get<SessionOpened>(OpenSession{kTtlNs, "same"});
  EXPECT_EQ(other.Execute(RenewSession{1}, session).code, ReplyCode::kWrongKey);
  EXPECT_EQ(other.Execute(AcquireLock{"a", 0, ""}, session, 1).code, ReplyCode::kWrongKey);
  EXPECT_EQ(other.Execute(CloseSession{}, session).code, ReplyCode::kWrongKey);
}

// L10: the first unlock took effect, and another client holds the lock now.
TEST_P(Conformance, L10_RepeatedUnlockDoesNotReleaseALaterGrant) {
  RawClient client(one(), {1, 1});
  const SessionId session = client.Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session;
  const Revision token = client.Get<LockGranted>(AcquireLock{"a", 0, ""}, session, 1).token;
  client.Get<LockReleased>(ReleaseLock{"a", token}, session, 2);
  const Guard next = two().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(next);
  // First a resend of the same command, then a new command with the old token.
  client.Get<LockReleased>(ReleaseLock{"a", token}, session, 2);
  EXPECT_EQ(client.Execute(ReleaseLock{"a", token}, session, 3).code, ReplyCode::kNotHeld);
  const absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, next->token());
}

// L12: a resent acquire must not queue behind its own grant.
TEST_P(Conformance, L12_ResentAcquireGetsTheSameTokenAndIsNotQueued) {
  RawClient client(one(), {1, 1});
  const SessionId session = client.Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session;
  const AcquireLock acquire{"a", kWaitForever, ""};
  const Revision token = client.Get<LockGranted>(acquire, session, 1).token;
  EXPECT_EQ(client.Get<LockGranted>(acquire, session, 1).token, token);
  EXPECT_EQ(RawClient(two(), {1, 1}).Get<LockGranted>(acquire, session, 1).token, token);
  const absl::StatusOr<LockDescription> seen = one().mutex("a").Inspect();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->waiting, 0u);
}

// T14: the cancel overtakes its acquire.
TEST_P(Conformance, T14_CancelBeforeItsAcquireLeavesTheLockFree) {
  RawClient client(one(), {1, 1});
  const SessionId session = client.Get<SessionOpened>(OpenSession{kTtlNs, "a"}).session;
  client.Get<WaitCancelled>(CancelWait{1}, session, 2);
  client.Get<WaitCancelled>(AcquireLock{"a", kWaitForever, ""}, session, 1);
  EXPECT_OK(two().mutex("a").Lock({.wait = kPatience}));
}

// L9: a gate that has seen the successor's token refuses the stale holder.
TEST_P(Conformance, L9_FencingGateRefusesAHolderWhoseSessionEnded) {
  constexpr std::uint64_t kSeed = 9;
  FencingGate gate;
  Coordinator third = fixture().Connect({.seed = kSeed});
  absl::StatusOr<Session> session = third.OpenSession();
  ASSERT_OK(session);
  const Guard late = session->mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(late);
  EXPECT_OK(gate.Admit(late->token()));
  EXPECT_OK(gate.Admit(late->token())) << "the same token may be admitted repeatedly";
  // The cluster ends the holder's session, and the holder writes without checking Valid().
  RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, session->id());
  const Guard next = two().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(next);
  EXPECT_OK(gate.Admit(next->token()));
  const absl::Status stale = gate.Admit(late->token());
  EXPECT_EQ(stale.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(KindOf(stale), ErrorKind::kRefused);
  EXPECT_EQ(gate.seen(), next->token());
}

}  // namespace
}  // namespace tenure::conformance
