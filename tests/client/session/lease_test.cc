// The timing guarantees of a session's lease. Prefixes such as L5 refer to rows of
// tests/pitfalls.md.
#include "client/session/lease.h"

#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/fixture.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

constexpr std::int64_t kSecond = 1'000'000'000;
Instant At(double seconds) {
  const auto ns = static_cast<std::int64_t>(seconds * 1e9);
  return Instant::FromReadings(ns, ns);
}

TEST(LeaseTest, T5_LeaseIsTheTtlShortenedForTheDriftOfBothClocks) {
  Lease lease(0.01);
  EXPECT_TRUE(lease.Over(At(0))) << "a lease is over until Begin()";
  lease.Begin(At(100), 10 * kSecond);
  EXPECT_FALSE(lease.Over(At(100 + 10 * 0.99 / 1.01 - 0.001)));
  EXPECT_TRUE(lease.Over(At(100 + 10 * 0.99 / 1.01 + 0.001)));
}

TEST(LeaseTest, AtLeastThreeRenewalAttemptsFitIntoOneTtl) {
  Lease lease(0.01);
  lease.Begin(At(0), 10 * kSecond);
  int tries = 0;
  for (Instant next = lease.next_attempt(); !lease.Over(next); next = lease.next_attempt()) {
    lease.NewAttempt(next);
    ++tries;
  }
  EXPECT_GE(tries, 3);
  EXPECT_LE(tries, 10);
}

TEST(LeaseTest, OutOfOrderAnswerDoesNotShortenTheLease) {
  Lease lease(0);
  lease.Begin(At(0), 10 * kSecond);
  const std::uint64_t first = lease.NewAttempt(At(3));
  const std::uint64_t second = lease.NewAttempt(At(5));
  lease.Renewed(second, 10 * kSecond, At(5.1));
  lease.Renewed(first, 10 * kSecond, At(5.2));
  EXPECT_EQ(lease.RemainingNs(At(5)), 10 * kSecond);
}

TEST(LeaseTest, AnswerDoesNotShortenTheLeaseAfterAClockHasSteppedBackAndForth) {
  Lease lease(0);
  lease.Begin(At(100), 10 * kSecond);
  const std::uint64_t attempt =
      lease.NewAttempt(Instant::FromReadings(92 * kSecond, 103 * kSecond));
  lease.Renewed(attempt, 10 * kSecond, At(104));
  EXPECT_EQ(lease.RemainingNs(At(104)), 6 * kSecond);
  lease.Renewed(lease.NewAttempt(At(105)), 10 * kSecond, At(106));
  EXPECT_EQ(lease.RemainingNs(At(106)), 9 * kSecond);
}

TEST_F(ClientTest, L5_SuspendLongerThanTheTtlExpiresTheSession) {
  const Session session = Open();
  ASSERT_TRUE(session.Valid());
  node_.JumpClock(tenure::testing::Clock::kBoottime, absl::Seconds(11));
  EXPECT_FALSE(session.Valid()) << "the suspend counts although only CLOCK_BOOTTIME advanced";
  EXPECT_EQ(session.state(), SessionState::kExpired);
}

TEST_F(ClientTest, LeaseExpiresIfOnlyTheMonotonicRawClockPassesTheTtl) {
  const Session session = Open();
  node_.JumpClock(tenure::testing::Clock::kMonotonicRaw, absl::Seconds(11));
  EXPECT_FALSE(session.Valid());
}

TEST_F(ClientTest, L6_LeaseCountsFromWhenTheRenewalWasSent) {
  const Session session = Open();
  SetFate<RenewSession>(Fate::kHoldReply);
  ASSERT_TRUE(world_.RunUntil([&] { return net_->held() == 1; }, absl::Seconds(5)));
  world_.RunFor(absl::Seconds(1));
  net_->Release();
  // The renewal was sent a second ago.
  EXPECT_LT(session.remaining(), absl::Seconds(10 * 0.99 / 1.01 - 0.99));
  EXPECT_GT(session.remaining(), absl::Seconds(8.7));
}

TEST_F(ClientTest, L7_SessionSurvivesOneFailedRenewal) {
  const Session session = Open();
  Session handle = session;
  std::vector<SessionState> seen;
  handle.Watch([&seen](SessionState state) { seen.push_back(state); });
  SetFateOfFirst<RenewSession>(1, Fate::kLoseRequest);
  world_.RunFor(absl::Seconds(60));
  EXPECT_TRUE(session.Valid());
  EXPECT_EQ(session.state(), SessionState::kSafe);
  EXPECT_EQ(seen, (std::vector<SessionState>{SessionState::kJeopardy, SessionState::kSafe}));
}

TEST_F(ClientTest, L8_RenewalAppliedButAnswerLostKeepsTheLease) {
  const Session session = Open();
  SetFateOfFirst<RenewSession>(2, Fate::kLoseReply);
  world_.RunFor(absl::Seconds(60));
  EXPECT_TRUE(session.Valid());
}

TEST_F(ClientTest, CutOffSessionEntersJeopardyAndThenExpires) {
  const Session session = Open();
  int lost = 0;
  const std::stop_callback on_lost(session.lost(), [&lost] { ++lost; });
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return session.state() == SessionState::kJeopardy; },
                              absl::Seconds(5)));
  EXPECT_TRUE(session.Valid());
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(session.state(), SessionState::kExpired);
  EXPECT_EQ(lost, 1);
  EXPECT_GE(net_->Count<RenewSession>(), 3u);
}

// After a loss of contact, the holder's deadline passes before the cluster's deadline.
TEST_F(ClientTest, HolderIsInvalidBeforeTheNextHolderIsGranted) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  ASSERT_OK(held);
  world_.RunFor(absl::Seconds(17.3));
  CutOff();
  Captured<Guard> next;
  rival_.mutex("a").Lock({}, next.Callback());
  while (!next.ready()) {
    world_.RunFor(absl::Milliseconds(1));
    if (next.ready()) {
      EXPECT_FALSE(held->Valid());
    }
  }
  EXPECT_TRUE(held->lost().stop_requested());
}

TEST_F(ClientTest, RenewalAnswerAfterTheLeaseEndedDoesNotReviveTheSession) {
  const Session session = Open();
  SetFate<RenewSession>(Fate::kHoldReply);
  ASSERT_TRUE(world_.RunUntil([&] { return net_->held() >= 2; }, absl::Seconds(9)));
  node_.Pause();
  world_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(session.Valid());
  while (net_->held() > 0) net_->Release();  // before any timer of the client has run
  EXPECT_FALSE(session.Valid());
  EXPECT_EQ(session.state(), SessionState::kExpired);
  EXPECT_TRUE(session.lost().stop_requested());
  node_.Resume();
  world_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(session.Valid());
}

TEST_F(ClientTest, T3_LateRenewalAnswerExtendsTheLeaseOnlyFromItsOwnSendTime) {
  const Session session = Open();
  SetFate<RenewSession>(Fate::kHoldReply);
  ASSERT_TRUE(world_.RunUntil([&] { return net_->held() == 2; }, absl::Seconds(9)));
  // Two renewals were sent 1.25 s apart. Only the first is answered.
  const absl::Duration before = session.remaining();
  net_->Release();
  const absl::Duration gained = session.remaining() - before;
  EXPECT_NEAR(absl::ToDoubleSeconds(gained), 10.0 / 3, 0.01);
  EXPECT_LT(session.remaining(), absl::Seconds(10 * 0.99 / 1.01 - 1.24));
}

TEST_F(ClientTest, T3_LeaseOfAResentOpenSessionCountsFromTheFirstSend) {
  int times = 3;
  InstanceKey key;
  net_->fate = [&](const Command& command) {
    if (!Is<OpenSession>(command)) return Fate::kPass;
    EXPECT_TRUE(key == InstanceKey() || key == command.key) << "a retry keeps its key";
    key = command.key;
    return times-- > 0 ? Fate::kLoseReply : Fate::kPass;
  };
  const absl::Duration start = world_.now();
  const Session session = Open();
  const absl::Duration took = world_.now() - start;
  EXPECT_GT(took, absl::Milliseconds(100));
  EXPECT_LE(session.remaining(), absl::Seconds(10 * 0.99 / 1.01) - took);
  EXPECT_EQ(rival_.ListSessions()->sessions.size(), 1u);
}

TEST_F(ClientTest, SlowOpenSessionRenewsTheLeaseBeforeItReturnsTheSession) {
  CutOff();
  Captured<absl::StatusOr<Session>> opened;
  client_.OpenSession({.open_timeout = absl::Minutes(1)}, opened.Callback());
  world_.RunFor(absl::Seconds(30));
  Heal();
  ASSERT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Seconds(5)));
  ASSERT_OK(*opened);
  EXPECT_GT((*opened)->remaining(), absl::Seconds(9));
  world_.RunFor(absl::Seconds(30));
  EXPECT_TRUE((*opened)->Valid());
}

// Regression test for a bug that tenure_sim found: while the session was being opened, its timer
// fired endlessly at the deadline of the expired lease.
TEST_F(ClientTest, OpenSessionWhoseLeaseExpiresAwaitsItsRenewalWithoutBusyLooping) {
  SetFate<OpenSession>(Fate::kHoldReply);
  Captured<absl::StatusOr<Session>> opened;
  client_.OpenSession({.ttl = absl::Seconds(10), .open_timeout = absl::Minutes(2)},
                      opened.Callback());
  world_.RunFor(absl::Seconds(8));
  SetFate<RenewSession>(Fate::kHold);
  net_->hold_events = true;
  net_->Release();  // the lease is nearly over, so a renewal follows, and hangs
  const std::uint64_t before = world_.events();
  world_.RunUntil([&] { return world_.events() > before + 10'000; }, absl::Seconds(30));
  EXPECT_LT(world_.events() - before, 2000u) << "the session's timer fires in a busy loop";
  EXPECT_FALSE(opened.ready());
}

// Regression test for a bug that tenure_sim found: in this case, the callback of OpenSession()
// never ran.
TEST_F(ClientTest, OpeningFailsIfTheClusterHasAlreadyEndedTheSession) {
  SetFate<OpenSession>(Fate::kHoldReply);
  Captured<absl::StatusOr<Session>> opened;
  client_.OpenSession({.ttl = absl::Seconds(2), .open_timeout = absl::Minutes(2)},
                      opened.Callback());
  world_.RunFor(absl::Seconds(5));  // the session expires before the client gets the reply
  SetFate<RenewSession>(Fate::kHold);
  net_->Release();
  world_.RunFor(absl::Seconds(5));
  ASSERT_TRUE(opened.ready());
  EXPECT_EQ(opened->status().code(), absl::StatusCode::kUnavailable);
}

TEST_F(ClientTest, OpenSessionReturnsUnavailableAtItsTimeoutIfTheClusterIsUnreachable) {
  CutOff();
  Captured<absl::StatusOr<Session>> opened;
  client_.OpenSession({.open_timeout = absl::Seconds(3)}, opened.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Seconds(3.6)));
  EXPECT_EQ(opened->status().code(), absl::StatusCode::kUnavailable) << opened->status();
}

// ---- Cancelling OpenSession() while its request, its reply or its first renewal is delayed

class CancelledOpening : public ClientTest {
 protected:
  // Starts to open a session, and cancels after one second.
  void OpenAndCancel() {
    client_.OpenSession({.ttl = absl::Minutes(1), .cancel = stop_.get_token()}, opened_.Callback());
    world_.RunFor(absl::Seconds(1));
    EXPECT_FALSE(opened_.ready());
    stop_.request_stop();
    ASSERT_TRUE(opened_.ready()) << "the cancel must run the callback at once";
    EXPECT_EQ(opened_->status().code(), absl::StatusCode::kCancelled) << opened_->status();
  }
  std::size_t Sessions() { return rival_.ListSessions()->sessions.size(); }

  std::stop_source stop_;
  Captured<absl::StatusOr<Session>> opened_;
};

TEST_F(CancelledOpening, SessionIsClosedWhenTheLateReplyArrives) {
  SetFateOfFirst<OpenSession>(1, Fate::kHoldReply);
  OpenAndCancel();
  EXPECT_EQ(Sessions(), 1u) << "the cluster has opened the session";
  net_->Release();
  EXPECT_EQ(Sessions(), 0u);
  EXPECT_EQ(net_->Count<OpenSession>(), 1u);
}

TEST_F(CancelledOpening, SessionIsClosedIfTheRequestArrivesAfterTheCancel) {
  SetFateOfFirst<OpenSession>(1, Fate::kHold);
  OpenAndCancel();
  EXPECT_EQ(Sessions(), 0u);
  net_->Release();
  EXPECT_EQ(Sessions(), 0u);
  EXPECT_EQ(net_->Count<CloseSession>(), 1u);
}

TEST_F(CancelledOpening, RequestIsNotResent) {
  CutOff();
  OpenAndCancel();
  const std::size_t sent = net_->Count<OpenSession>();
  EXPECT_GT(sent, 1u);
  Heal();
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(net_->Count<OpenSession>(), sent);
  EXPECT_EQ(Sessions(), 0u);
}

// The lease is nearly over when the reply arrives, so the opening waits for a renewal.
TEST_F(CancelledOpening, CancelDuringTheFirstRenewalClosesTheSession) {
  SetFate<OpenSession>(Fate::kHoldReply);
  client_.OpenSession({.ttl = absl::Seconds(10), .cancel = stop_.get_token()}, opened_.Callback());
  world_.RunFor(absl::Seconds(8));
  SetFate<RenewSession>(Fate::kHoldReply);
  net_->Release();
  EXPECT_FALSE(opened_.ready());
  stop_.request_stop();
  ASSERT_TRUE(opened_.ready());
  EXPECT_EQ(opened_->status().code(), absl::StatusCode::kCancelled) << opened_->status();
  EXPECT_EQ(Sessions(), 0u) << "the client knows the session's id, so it closes it at once";
  net_->Release();
  EXPECT_EQ(net_->Count<CloseSession>(), 1u);
}

TEST_F(CancelledOpening, CancelAfterTheAnswerKeepsTheSession) {
  client_.OpenSession({.cancel = stop_.get_token()}, [&](absl::StatusOr<Session> opened) {
    stop_.request_stop();
    opened_.Callback()(std::move(opened));
  });
  ASSERT_TRUE(opened_.ready());
  ASSERT_OK(*opened_);
  EXPECT_TRUE((*opened_)->Valid());
  EXPECT_EQ(Sessions(), 1u);
}

// T4: only the state machine's reply or the holder's own deadline ends a session.
TEST_F(ClientTest, T4_FailedRenewalsDoNotEndTheSession) {
  const Session session = Open();
  int renewals = 0;
  net_->fate = [&](const Command& command) {
    if (!Is<RenewSession>(command)) return Fate::kPass;
    static constexpr Fate kInTurn[] = {Fate::kLoseRequest, Fate::kTimeOut, Fate::kRefuse,
                                       Fate::kPass};
    return kInTurn[renewals++ % 4];
  };
  world_.RunFor(absl::Minutes(5));
  EXPECT_GT(renewals, 20);
  EXPECT_TRUE(session.Valid());
}

TEST_F(ClientTest, T4_RenewalAnsweredWithSessionEndedEndsTheSession) {
  const Session session = Open();
  // The cluster's fast clock expires the session before the first renewal, and no event arrives.
  net_->hold_events = true;
  server_.SetClockDrift(tenure::testing::Clock::kBoottime, 9);
  server_.SetClockDrift(tenure::testing::Clock::kMonotonicRaw, 9);
  ASSERT_TRUE(world_.RunUntil([&] { return session.lost().stop_requested(); }, absl::Seconds(4)));
  EXPECT_EQ(session.state(), SessionState::kExpired);
  EXPECT_EQ(net_->Count<CloseSession>(), 0u) << "there is nothing left to close";
}

TEST_F(ClientTest, ClientClosesASessionThatExpiredByItsOwnClock) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  node_.JumpClock(tenure::testing::Clock::kBoottime, absl::Seconds(11));
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(net_->Count<CloseSession>(), 1u);
  EXPECT_TRUE(IsFree(rival_, "a")) << "others need not wait for the cluster's clock";
}

// Handles may be destroyed in any order, even in a callback that runs inline.
TEST_F(ClientTest, InlineCallbackOfARefusedCallMayDestroyTheLastHandle) {
  std::stop_source stop;
  std::optional<Coordinator> last(std::in_place, machine_);
  bool called = false;
  last->OpenSession({.ttl = absl::ZeroDuration(), .cancel = stop.get_token()},
                    [&](absl::StatusOr<Session> session) {
                      EXPECT_FALSE(session.ok());
                      last.reset();
                      called = true;
                    });
  EXPECT_TRUE(called);
  last.emplace(machine_, CoordinatorOptions{.session = {.ttl = absl::ZeroDuration()}});
  auto mutex = std::make_unique<Mutex>(last->mutex("a"));
  last.reset();
  mutex->Lock({.cancel = stop.get_token()}, [&](Guard guard) {
    EXPECT_FALSE(guard.ok());
    mutex.reset();
  });
  EXPECT_EQ(mutex, nullptr);
}

// The client must let the session expire in the cluster. A CloseSession would count as a clean
// release, and the cluster would skip the lock_delay.
TEST_F(ClientTest, ClientSendsNoCloseForAnExpiredSessionSoThatItsLockDelayApplies) {
  for (const bool several : {false, true}) {
    Session session = Open();
    const std::string name = several ? "s" : "m";
    Captured<Guard> one;
    Captured<absl::StatusOr<LockSetGuard>> set;
    if (several) {
      session.AcquireAll({{name}}, {.lock_delay = absl::Hours(1)}, set.Callback());
      ASSERT_TRUE(world_.RunUntil([&] { return set.ready(); }, absl::Seconds(5)));
      ASSERT_OK(*set);
    } else {
      session.mutex(name).Lock({.lock_delay = absl::Hours(1)}, one.Callback());
      ASSERT_TRUE(world_.RunUntil([&] { return one.ready(); }, absl::Seconds(5)));
      ASSERT_OK(*one);
    }
    node_.JumpClock(tenure::testing::Clock::kBoottime, absl::Seconds(11));
    world_.RunFor(absl::Milliseconds(1));
    EXPECT_EQ(session.state(), SessionState::kExpired);
    EXPECT_EQ(net_->Count<CloseSession>(), 0u);
    world_.RunFor(absl::Seconds(30));
    EXPECT_FALSE(IsFree(rival_, name)) << "the lock_delay applies, because the holder was lost";
  }
}

// A holder wakes up after its lease, and unlocks, closes or drops its handles before any timer has
// run. Its earlier work may still be in flight, so the lock_delay must apply.
TEST_F(ClientTest, LockDelayAppliesIfAnExpiredHolderReleasesBeforeItsTimerFires) {
  for (const int ends : {0, 1, 2}) {
    const std::string name = "a" + std::to_string(ends);
    Session session = Open();
    Guard held = Lock(session, name, {.lock_delay = absl::Hours(1)});
    node_.Pause();
    world_.RunFor(absl::Seconds(9.9));  // past the client's deadline, but before the cluster's
    node_.Resume();
    EXPECT_FALSE(held->Valid());
    Captured<absl::Status> status;
    if (ends == 0) held->Unlock(absl::Seconds(1), status.Callback());
    if (ends == 1) session.Close(absl::Seconds(1), status.Callback());
    const bool asked = ends < 2;
    EXPECT_TRUE(!asked || status->code() == absl::StatusCode::kNotFound);
    *held = LockGuard();
    session = Session();
    EXPECT_FALSE(IsFree(rival_, name));
    world_.RunFor(absl::Seconds(30));
    EXPECT_FALSE(IsFree(rival_, name)) << "the lock_delay applies, because the holder was lost";
  }
}

TEST_F(ClientTest, L16_ClosedOrDestroyedSessionSendsNoMoreRenewals) {
  Session session = Open();
  world_.RunFor(absl::Seconds(30));
  Captured<absl::Status> closed;
  session.Close(absl::Seconds(5), closed.Callback());
  ASSERT_TRUE(closed.ready());
  EXPECT_OK(*closed);
  const std::size_t sent = net_->sent.size();
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(net_->sent.size(), sent);
  EXPECT_FALSE(session.lost().stop_requested());

  {
    const Session gone = Open();
  }
  const std::size_t then = net_->sent.size();
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(net_->sent.size(), then);
}

TEST_F(ClientTest, L17_DestructorsDoNotWaitForTheCluster) {
  Session session = Open();
  Guard held = Lock(session, "a");
  Captured<Guard> waiting;
  session.mutex("a").Lock({}, waiting.Callback());
  CutOff(Fate::kHold);
  Captured<Guard> unanswered;
  session.mutex("b").Lock({}, unanswered.Callback());
  Captured<Guard> unopened;
  client_.mutex("c").Lock({}, unopened.Callback());
  Captured<absl::StatusOr<Session>> opening;
  client_.OpenSession({}, opening.Callback());
  // No virtual time passes while the handles are destroyed, so the destructors cannot have waited.
  session = Session();
  *held = LockGuard();
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(unanswered->status().code(), absl::StatusCode::kFailedPrecondition);
  client_ = Coordinator();
  EXPECT_EQ(unopened->status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(opening->status().code(), absl::StatusCode::kCancelled);
  EXPECT_GE(net_->Count<CloseSession>(), 1u);
  // Late answers find no caller, and the client closes the sessions that they opened.
  Heal();
  while (net_->held() > 0) net_->Release();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(rival_.ListSessions()->sessions.size(), 0u);
}

// The local backend does not count the hour for which its process was paused.
TEST_F(ClientTest, LocalBackendDoesNotCountItsOwnPauseTowardsSessionExpiry) {
  const Session session = Open();
  server_.Pause();
  node_.Pause();
  world_.RunFor(absl::Hours(1));
  server_.Resume();
  world_.RunFor(absl::Milliseconds(1));
  const absl::StatusOr<SessionList> sessions = rival_.ListSessions();
  ASSERT_EQ(sessions->sessions.size(), 1u);
  EXPECT_GT(sessions->sessions[0].expires_in_ns, 9 * kSecond);
}

TEST_F(ClientTest, LocalBackendExpiresAnUnrenewedSessionAfterItsTtl) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  CutOff();
  const absl::Duration start = world_.now();
  const Guard next = Lock(rival_, "a");
  ASSERT_OK(next);
  EXPECT_GE(world_.now() - start, absl::Seconds(9));
  EXPECT_LE(world_.now() - start, absl::Seconds(10.2));
}

TEST_F(ClientTest, TtlReturnsTheGrantedTtl) {
  EXPECT_EQ(Session().ttl(), absl::ZeroDuration());
  const Session asked = Open({.ttl = absl::Seconds(7)});
  EXPECT_EQ(asked.ttl(), absl::Seconds(7));
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(asked.ttl(), absl::Seconds(7));
  EXPECT_EQ(Open({.ttl = absl::Hours(1)}).ttl(), absl::Minutes(1));
}

TEST(LeaseTest, FailedRenewalIsNotCountedAsUnansweredWhenTheNextRenewalIsSent) {
  Lease lease(0.01);
  lease.Begin(At(0), 10 * kSecond);
  const std::uint64_t slow = lease.NewAttempt(At(3));
  lease.Failed(lease.NewAttempt(At(4)), At(4));
  EXPECT_TRUE(lease.in_jeopardy());
  lease.Renewed(slow, 10 * kSecond, At(5));
  lease.NewAttempt(At(7));
  EXPECT_FALSE(lease.in_jeopardy());
}

TEST(LeaseTest, FailedRenewalCausesJeopardyAndFasterRenewalsUntilOneSucceeds) {
  Lease lease(0);
  lease.Begin(At(0), 24 * kSecond);
  lease.Failed(lease.NewAttempt(At(8)), At(9));
  EXPECT_TRUE(lease.in_jeopardy());
  EXPECT_EQ(lease.next_attempt(), At(8 + 3));
  lease.Renewed(lease.NewAttempt(At(11)), 24 * kSecond, At(12));
  EXPECT_FALSE(lease.in_jeopardy());
  EXPECT_EQ(lease.next_attempt(), At(11 + 8));
}

TEST(LeaseTest, OnlyTheLossOfTheNewestRenewalBringsTheNextOneForward) {
  Lease lease(0);
  lease.Begin(At(0), 64 * kSecond);
  const std::uint64_t older = lease.NewAttempt(At(22));
  const std::uint64_t newest = lease.NewAttempt(At(30));
  lease.Lost(older, At(30));
  EXPECT_EQ(lease.next_attempt(), At(30 + 8));
  lease.Lost(newest, At(30));
  EXPECT_EQ(lease.next_attempt(), At(30 + 1));
  EXPECT_EQ(lease.deadline(), At(64));
}

}  // namespace
}  // namespace tenure::client_internal
