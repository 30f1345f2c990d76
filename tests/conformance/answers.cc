// How clients handle lost or late requests and answers. Prefixes such as L1 refer to rows of
// tests/pitfalls.md.
#include <thread>
#include <utility>

#include "conformance/conformance.h"
#include "conformance/unreliable.h"
#include "tenure/election.h"
#include "tenure/errors.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Fate = Unreliable::Fate;
using Guard = absl::StatusOr<LockGuard>;
using Lead = absl::StatusOr<Leadership>;

absl::StatusOr<Session> Open(Coordinator& client, const BackendCase& backend) {
  return client.OpenSession({.ttl = backend.ShortTtl(), .open_timeout = kPatience});
}

// A client that holds a lock, behind a network whose faults the test controls.
struct Holder {
  Holder(Coordinator& coordinator, const BackendCase& backend)
      : network(coordinator), client(network.Connect()), session(Open(client, backend)) {
    if (session.ok()) held = session->mutex("a").Lock();
  }

  Unreliable network;
  Coordinator client;
  absl::StatusOr<Session> session;
  Guard held = absl::UnavailableError("there is no session");
};

TEST_P(ConformanceWithLeaderCut, L1_DeposedRaftLeaderThatRejoinsExpiresNoSession) {
  Holder holder(one(), GetParam());
  ASSERT_OK(holder.held) << holder.session.status() << holder.held.status();
  fixture().DeposeLeader();
  // The deposed Raft leader has rejoined. Its old lease deadlines must not expire the session, so
  // wait for three more renewals.
  holder.network.AwaitRenewals(holder.session->id(), 3);
  EXPECT_TRUE(holder.held->Valid());
  EXPECT_FALSE(holder.held->lost().stop_requested());
  const absl::StatusOr<LockDescription> seen = two().mutex("a").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, holder.held->token());
}

TEST_P(Conformance, L6_LeaseCountsFromWhenTheRenewalWasSent) {
  Unreliable network(one());
  Coordinator client = network.Connect();
  absl::StatusOr<Session> session = Open(client, GetParam());
  ASSERT_OK(session);
  network.SetPolicy([first = true](const Command& command) mutable {
    if (!Is<RenewSession>(command)) return Fate::kPass;
    return std::exchange(first, false) ? Fate::kHoldReply : Fate::kLoseRequest;
  });
  const Instant sent = network.AwaitHeldRenewal();
  // Hold the answer until half of the TTL is over.
  while (session->remaining() > GetParam().ShortTtl() / 2) std::this_thread::yield();
  const absl::Duration before = session->remaining();
  const Instant answered = one().backend()->loop().Now();
  network.Release();
  const absl::Duration after = session->remaining();
  EXPECT_GT(after, before) << "the renewal extends the lease";
  EXPECT_LT(after, GetParam().ShortTtl() - answered.LeaderElapsed(sent));
}

TEST_P(Conformance, L7_SessionSurvivesOneFailedRenewal) {
  Holder holder(one(), GetParam());
  ASSERT_OK(holder.held) << holder.session.status() << holder.held.status();
  holder.network.LoseFirst<RenewSession>(1, Fate::kLoseRequest);
  holder.network.AwaitRenewals(holder.session->id(), 2);
  EXPECT_TRUE(holder.held->Valid());
  EXPECT_EQ(holder.session->state(), SessionState::kSafe);
  EXPECT_FALSE(holder.held->lost().stop_requested());
}

TEST_P(Conformance, L8_RenewalWhoseAnswerIsLostKeepsTheLease) {
  Holder holder(one(), GetParam());
  ASSERT_OK(holder.held) << holder.session.status() << holder.held.status();
  holder.network.LoseFirst<RenewSession>(2, Fate::kLoseReply);
  holder.network.AwaitRenewals(holder.session->id(), 2);
  EXPECT_TRUE(holder.held->Valid());
  EXPECT_EQ(holder.session->state(), SessionState::kSafe);
}

TEST_P(Conformance, L11_WaitFailsWhenItsSessionIsClosedAndIsNeverGranted) {
  constexpr std::uint64_t kSeed = 11;
  Coordinator doomed = fixture().Connect({.seed = kSeed});
  absl::StatusOr<Session> session = doomed.OpenSession();
  ASSERT_OK(session);
  Guard held = one().mutex("a").Lock();
  ASSERT_OK(held);
  Awaited<Guard> waited;
  session->mutex("a").Lock({}, waited.Callback());
  while (one().mutex("a").Inspect(kPatience)->waiting == 0) std::this_thread::yield();
  RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, session->id());
  EXPECT_EQ(waited.Get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(one().mutex("a").Inspect(kPatience)->waiting, 0u);
  EXPECT_OK(held->Unlock(kPatience));
  EXPECT_EQ(one().mutex("a").Inspect(kPatience)->holder.token, 0u)
      << "the lock went to the closed session";
}

TEST_P(Conformance, L15_UnlockIsResentAfterLostMessagesEvenPastItsTimeout) {
  Unreliable network(one());
  Coordinator client = network.Connect();
  Guard held = client.mutex("a").Lock();
  ASSERT_OK(held);
  network.LoseFirst<ReleaseLock>(3, Fate::kLoseRequest);
  EXPECT_OK(held->Unlock(kPatience));
  Guard next = two().mutex("a").TryLock();
  ASSERT_OK(next);
  EXPECT_OK(next->Unlock(kPatience));
  // The release also continues after its caller has timed out, with lost requests or lost replies.
  for (const Fate fate : {Fate::kLoseRequest, Fate::kLoseReply}) {
    held = client.mutex("a").Lock();
    ASSERT_OK(held);
    network.Lose<ReleaseLock>(fate);
    EXPECT_EQ(KindOf(held->Unlock(absl::Milliseconds(300))), ErrorKind::kUncertain);
    EXPECT_FALSE(held->Valid());
    network.SetPolicy(nullptr);
    const Guard free = client.mutex("a").Lock({.wait = kPatience});
    EXPECT_OK(free) << free.status() << ": the timed-out release never took effect";
  }
}

TEST_P(Conformance, L16_ClosedSessionSendsNoMoreRenewals) {
  Unreliable network(one());
  Coordinator client = network.Connect();
  absl::StatusOr<Session> ended = Open(client, GetParam());
  absl::StatusOr<Session> other = Open(client, GetParam());
  ASSERT_OK(ended);
  ASSERT_OK(other);
  const SessionId session = ended->id();
  network.AwaitRenewals(session, 1);
  EXPECT_OK(ended->Close(kPatience));
  const auto renewals = [&] {
    int count = 0;
    for (const auto& renewal : network.renewals()) count += renewal.session == session ? 1 : 0;
    return count;
  };
  const int before = renewals();
  // Wait for two renewals of the session that is still open.
  network.AwaitRenewals(other->id(), 2);
  EXPECT_EQ(renewals(), before);
}

// The old leader receives no event, and its successor proclaims the same value.
TEST_P(Conformance, E1_ExpiredLeaderIsInvalidEvenIfItsSuccessorProclaimsTheSameValue) {
  Unreliable network(one());
  Coordinator client = network.Connect();
  absl::StatusOr<Session> session = Open(client, GetParam());
  ASSERT_OK(session);
  const Lead leader = session->election("e").Campaign({.value = "same name", .wait = kPatience});
  ASSERT_OK(leader);
  network.LoseEvents();
  network.Lose<RenewSession>(Fate::kLoseRequest);
  Awaited<Lead> next;
  two().election("e").Campaign({.value = "same name"}, next.Callback());
  Awaited<int> lost;
  const std::stop_callback on_lost(leader->lost(), [&] { lost.Callback()(1); });
  lost.Get();
  EXPECT_FALSE(leader->Valid());
  const Lead successor = next.Get();
  ASSERT_OK(successor);
  EXPECT_GT(successor->term(), leader->term());
  EXPECT_FALSE(leader->Valid());
  const auto seen = two().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->leader.value, "same name");
  EXPECT_EQ(seen->leader.token, successor->term());
}

}  // namespace
}  // namespace tenure::conformance
