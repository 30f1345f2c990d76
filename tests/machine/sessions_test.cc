// Sessions: opening, renewing, ending, exactly-once replies, events.
#include <string>
#include <vector>

#include "fixture.h"

namespace tenure::machine {
namespace {

class SessionsTest : public MachineTest {};

TEST_F(SessionsTest, OpenClampsTtlToClusterLimits) {
  Client client;
  client.key = {1, 1};
  const auto granted = [&](std::int64_t ttl_ns) {
    client.key.low++;
    return std::get<SessionOpened>(Execute(client.Unsequenced(OpenSession{ttl_ns, ""})).result)
        .ttl_ns;
  };
  EXPECT_EQ(granted(10 * kSecond), 10 * kSecond);
  EXPECT_EQ(granted(1), machine.limits().ttl_min_ns);
  EXPECT_EQ(granted(kWaitForever), machine.limits().ttl_max_ns);
}

TEST_F(SessionsTest, OpenRefusesInvalidArguments) {
  Client client;
  client.key = {1, 1};
  EXPECT_EQ(Execute(client.Unsequenced(OpenSession{0, ""})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Unsequenced(OpenSession{-1, ""})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Unsequenced(OpenSession{kSecond, std::string(257, 'x')})).code,
            ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Next(OpenSession{kSecond, ""})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(Client().Unsequenced(OpenSession{kSecond, ""})).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.session_count(), 0u);
}

TEST_F(SessionsTest, RetriedOpenReturnsSameSessionWithoutExtendingLease) {
  const Client client = Open(10);
  now += 6 * kSecond;
  EXPECT_EQ(Session(Execute(Client{0, client.key}.Unsequenced(OpenSession{20 * kSecond, ""}))),
            client.session);
  EXPECT_EQ(machine.session_count(), 1u);
  Advance(4);
  EXPECT_EQ(machine.session_count(), 0u);
  EXPECT_NE(Session(Execute(Client{0, client.key}.Unsequenced(OpenSession{kSecond, ""}))),
            client.session);
}

TEST_F(SessionsTest, CommandWithWrongInstanceKeyIsRefused) {
  Client client = Open();
  client.key.low ^= 1;
  EXPECT_EQ(Renew(client).code, ReplyCode::kWrongKey);
  EXPECT_EQ(Close(client).code, ReplyCode::kWrongKey);
  EXPECT_EQ(Acquire(client, "a").code, ReplyCode::kWrongKey);
  EXPECT_EQ(machine.session_count(), 1u);
  EXPECT_EQ(machine.lock_count(), 0u);
}

TEST_F(SessionsTest, T3_RenewalReplyEchoesAttemptNumberAndRepeatedRenewalExtendsLeaseAgain) {
  const Client client = Open(10);
  for (int i = 0; i < 5; ++i) {
    now += 9 * kSecond;
    const Reply reply = Renew(client, 40);
    ASSERT_TRUE(Is<SessionRenewed>(reply));
    EXPECT_EQ(std::get<SessionRenewed>(reply.result).attempt, 40u);
    EXPECT_EQ(std::get<SessionRenewed>(reply.result).ttl_ns, 10 * kSecond);
  }
  EXPECT_EQ(machine.session_count(), 1u);
}

TEST_F(SessionsTest, T4_RenewalAppliedAfterExpiryIsRefused) {
  const Client client = Open(10);
  now += 10 * kSecond;
  EXPECT_EQ(Renew(client).code, ReplyCode::kSessionEnded);
  ASSERT_EQ(EventsFor<SessionEndedEvent>(client).size(), 1u);
  EXPECT_EQ(EventsFor<SessionEndedEvent>(client)[0].reason, SessionEnd::kExpired);
}

TEST_F(SessionsTest, L1_SessionExpiresByEntryTimestampsAndOlderTimestampIsIgnored) {
  const Client client = Open(10);
  now += 9 * kSecond;
  Renew(client);
  // An entry with a much older timestamp, as from an old leader, does not move cluster time back.
  machine.Apply(kSecond, {});
  EXPECT_EQ(machine.now_ns(), 9 * kSecond);
  EXPECT_EQ(machine.session_count(), 1u);
  Advance(9.999);
  EXPECT_EQ(machine.session_count(), 1u);
  Advance(0.001);
  EXPECT_EQ(machine.session_count(), 0u);
}

TEST_F(SessionsTest, L2_NoOpEntriesAndOtherCommandsDoNotExtendLease) {
  // A change of the Raft leader reaches the machine as a no-op entry. Such entries must not extend
  // the holder's lease.
  Client holder = Open(10);
  Client next = Open(60);
  Token(Acquire(holder, "a"));
  ASSERT_TRUE(Is<LockQueued>(Acquire(next, "a", kWaitForever)));
  for (int i = 0; i < 99; ++i) {
    Advance(0.1);
    ASSERT_EQ(Granted(next), 0u);
    // The holder's other commands, such as late retries, do not extend the lease either.
    if (i == 50) {
      Acquire(holder, "b");
    }
  }
  Advance(0.1);
  EXPECT_NE(Granted(next), 0u);
}

TEST_F(SessionsTest, L3_RenewingHolderKeepsLockThroughNoOpEntries) {
  Client holder = Open(10);
  const Revision token = Token(Acquire(holder, "a", 0, "v"));
  for (int i = 0; i < 100; ++i) {
    Advance(5);
    ASSERT_TRUE(Is<SessionRenewed>(Renew(holder)));
  }
  EXPECT_EQ(GetLockState("a").holder.token, token);
}

TEST_F(SessionsTest, SessionsExpireByDueTimeThenId) {
  const Client a = Open(12), b = Open(10), c = Open(10), d = Open(11);
  now += 2 * kSecond;
  Renew(b);  // b's lease now ends at 12 s, like a's
  Advance(30);
  std::vector<SessionId> ended;
  for (const SessionEvent& event : last_events) ended.push_back(event.session);
  EXPECT_EQ(ended, (std::vector<SessionId>{c.session, d.session, a.session, b.session}));
  for (std::size_t i = 1; i < last_events.size(); ++i) {
    EXPECT_GT(last_events[i].revision, last_events[i - 1].revision);
  }
}

TEST_F(SessionsTest, CloseEndsSessionAtOnceAndRetriedCloseSucceeds) {
  Client client = Open();
  EXPECT_TRUE(Is<SessionClosed>(Close(client)));
  ASSERT_EQ(EventsFor<SessionEndedEvent>(client).size(), 1u);
  EXPECT_EQ(EventsFor<SessionEndedEvent>(client)[0].reason, SessionEnd::kClosed);
  EXPECT_TRUE(Is<SessionClosed>(Close(client)));
  EXPECT_TRUE(last_events.empty());
  EXPECT_EQ(Renew(client).code, ReplyCode::kSessionEnded);
  EXPECT_EQ(Acquire(client, "a").code, ReplyCode::kSessionEnded);
  Advance(100);  // the closed session must not also expire
  EXPECT_TRUE(last_events.empty());
}

TEST_F(SessionsTest, L8_RenewalWhoseReplyWasLostStillExtendsLease) {
  const Client client = Open(10);
  now += 5 * kSecond;
  Renew(client, 1);  // applied; suppose that the reply is lost
  now += 8 * kSecond;
  EXPECT_TRUE(Is<SessionRenewed>(Renew(client, 2)));
}

TEST_F(SessionsTest, L12_RetriedAcquireGetsOriginalReplyAndChangesNothing) {
  Client client = Open();
  const Command acquire = client.Next(AcquireLock{"a", kWaitForever, ""});
  const Revision token = Token(Execute(acquire));
  const Revision revision = machine.revision();
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Token(Execute(acquire)), token);
  EXPECT_EQ(machine.revision(), revision);
  EXPECT_EQ(GetLockState("a").waiting, 0u);

  Client other = Open();
  const Command wait = other.Next(AcquireLock{"a", kWaitForever, ""});
  EXPECT_EQ(std::get<LockQueued>(Execute(wait).result).ahead, 0u);
  EXPECT_EQ(std::get<LockQueued>(Execute(wait).result).ahead, 0u);
  EXPECT_EQ(GetLockState("a").waiting, 1u);
}

TEST_F(SessionsTest, L15_RetriedReleaseSucceedsAgain) {
  Client client = Open();
  const Revision token = Token(Acquire(client, "a"));
  const Command release = client.Next(ReleaseLock{"a", token});
  EXPECT_TRUE(Is<LockReleased>(Execute(release)));
  EXPECT_TRUE(Is<LockReleased>(Execute(release)));
  EXPECT_NE(Token(Acquire(client, "a")), token);
}

TEST_F(SessionsTest, RetryOfFailedTryGetsOriginalReplyEvenIfLockIsNowFree) {
  Client holder = Open(), client = Open();
  const Revision token = Token(Acquire(holder, "a"));
  const Command attempt = client.Next(AcquireLock{"a", 0, ""});
  EXPECT_TRUE(Is<LockHeld>(Execute(attempt)));
  Release(holder, "a", token);
  EXPECT_TRUE(Is<LockHeld>(Execute(attempt))) << "the retry was executed again";
}

TEST_F(SessionsTest, AcknowledgedCommandIsNeverExecutedAgain) {
  Client client = Open();
  const Command first = client.Next(AcquireLock{"a", 0, ""});
  const Revision token = Token(Execute(first));
  client.acknowledged_through = 1;
  Release(client, "a", token);
  EXPECT_EQ(Execute(first).code, ReplyCode::kForgotten);
  EXPECT_EQ(machine.lock_count(), 0u);

  // The floor is the sequence up to which everything is acknowledged. Sequences above it can be
  // acknowledged singly, in any order. The floor rises once the gap is closed.
  Command renew = client.Unsequenced(RenewSession{1});
  renew.acknowledged = {5, 4};
  Execute(renew);
  EXPECT_EQ(Execute(client.Make(AcquireLock{"b", 0, ""}, 5)).code, ReplyCode::kForgotten);
  EXPECT_EQ(Execute(client.Make(AcquireLock{"b", 0, ""}, 4)).code, ReplyCode::kForgotten);
  EXPECT_TRUE(Is<LockGranted>(Execute(client.Make(AcquireLock{"b", 0, ""}, 3))));
  renew.acknowledged = {2, 3};
  Execute(renew);
  for (Sequence s = 1; s <= 5; ++s) {
    EXPECT_EQ(Execute(client.Make(AcquireLock{"c", 0, ""}, s)).code, ReplyCode::kForgotten);
  }
  EXPECT_TRUE(Is<LockGranted>(Execute(client.Make(AcquireLock{"c", 0, ""}, 6))));
}

TEST_F(SessionsTest, X4_SequenceNumberTooFarAheadOfAcknowledgementsIsRefused) {
  Genesis genesis;
  genesis.limits.window = 4;
  Start(genesis);
  Client client = Open();
  const auto attempt = [&](Sequence sequence) {
    return Execute(client.Make(AcquireLock{"a" + std::to_string(sequence), 0, ""}, sequence));
  };
  EXPECT_TRUE(Is<LockGranted>(attempt(4)));
  EXPECT_EQ(attempt(5).code, ReplyCode::kLimit);
  EXPECT_NE(attempt(5).message, "");
  EXPECT_EQ(attempt(~Sequence{0}).code, ReplyCode::kLimit);
  client.acknowledged_through = 1;
  EXPECT_TRUE(Is<LockGranted>(attempt(5)));
  EXPECT_EQ(attempt(6).code, ReplyCode::kLimit);
  client.acknowledged_through = ~Sequence{0};
  EXPECT_EQ(attempt(6).code, ReplyCode::kForgotten);
}

TEST_F(SessionsTest, X4_OpenBeyondSessionLimitIsRefusedUntilOneCloses) {
  Genesis genesis;
  genesis.limits.sessions_max = 2;
  Start(genesis);
  const Client a = Open();
  Open();
  const Reply refused = Execute(Client{0, {9, 9}}.Unsequenced(OpenSession{kSecond, ""}));
  EXPECT_EQ(refused.code, ReplyCode::kLimit);
  EXPECT_NE(refused.message, "");
  Close(a);
  EXPECT_TRUE(Is<SessionOpened>(Execute(Client{0, {9, 9}}.Unsequenced(OpenSession{kSecond, ""}))));
}

TEST_F(SessionsTest, RetryAfterSessionExpiredGetsOriginalReplyWithoutExecutingAgain) {
  Client client = Open(10);
  const Command acquire = client.Next(AcquireLock{"a", 0, ""});
  const Revision token = Token(Execute(acquire));
  Advance(10);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_EQ(Token(Execute(acquire)), token);
  EXPECT_EQ(machine.lock_count(), 0u) << "the retry was executed again";
  EXPECT_EQ(Acquire(client, "a").code, ReplyCode::kSessionEnded);
  // The machine keeps only a limited number of ended sessions. After 2000 more have ended, the
  // retry no longer gets its reply.
  for (int i = 0; i < 2000; ++i) Close(Open());
  EXPECT_EQ(Execute(acquire).code, ReplyCode::kSessionEnded);
}

TEST_F(SessionsTest, OldestEndedSessionIsForgottenWhenTooManyRepliesAreStored) {
  const auto end_with_replies = [this](int count) {
    Client client = Open(60);
    for (int i = 0; i < count; ++i) Release(client, "x", 1);
    Close(client);
    return client;
  };
  const Client first = end_with_replies(8000), second = end_with_replies(8000);
  EXPECT_TRUE(Is<SessionClosed>(Close(first)));
  end_with_replies(1000);
  EXPECT_EQ(Close(first).code, ReplyCode::kSessionEnded);
  EXPECT_TRUE(Is<SessionClosed>(Close(second)));
}

TEST_F(SessionsTest, CommandWithWrongSequenceNumberMachineVersionOrTypeIsRefused) {
  Client client = Open();
  EXPECT_EQ(Execute(client.Unsequenced(AcquireLock{"a", 0, ""})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Unsequenced(ReleaseLock{"a", 1})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Unsequenced(CancelWait{1})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Next(RenewSession{1})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Next(CloseSession{})).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(client.Unsequenced(GetLock{"a"})).code, ReplyCode::kInvalid);
  Command command = client.Next(AcquireLock{"a", 0, ""});
  command.machine_version = kMachineVersion + 1;
  EXPECT_EQ(Execute(command).code, ReplyCode::kVersion);
  command.machine_version = 0;
  EXPECT_EQ(Execute(command).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.Query(GetStatus{}).code, ReplyCode::kInvalid);
  EXPECT_EQ(machine.Query(CloseSession{}).code, ReplyCode::kInvalid);
}

TEST_F(SessionsTest, EventsAreKeptUntilTheyAreAcknowledged) {
  Client holder = Open(), waiter = Open();
  std::vector<Revision> tokens;
  for (const char* name : {"a", "b", "c"}) {
    const Revision token = Token(Acquire(holder, name));
    Acquire(waiter, name, kWaitForever);
    Release(holder, name, token);
    tokens.push_back(Granted(waiter));
  }
  std::vector<SessionEvent> all = machine.EventsAfter(waiter.session, 0);
  ASSERT_EQ(all.size(), 3u);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(all[i].revision, tokens[i]);
    EXPECT_EQ(std::get<LockGrantedEvent>(all[i].body).acquire, i + 1);
  }
  EXPECT_EQ(machine.EventsAfter(waiter.session, tokens[1]).size(), 1u);
  waiter.events_seen_through = tokens[0];
  Renew(waiter);
  EXPECT_EQ(machine.EventsAfter(waiter.session, 0).size(), 2u);
  Close(waiter);
  all = machine.EventsAfter(waiter.session, 5);
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].revision, machine.revision());
  EXPECT_EQ(std::get<SessionEndedEvent>(all[0].body).reason, SessionEnd::kClosed);
  all = machine.EventsAfter(12345678, 99999999);
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].revision, 100000000u);
  EXPECT_EQ(std::get<SessionEndedEvent>(all[0].body).reason, SessionEnd::kUnknown);
}

TEST_F(SessionsTest, ListSessionsReturnsLiveSessionsInPagesSortedById) {
  std::vector<Client> clients;
  for (int i = 0; i < 5; ++i) clients.push_back(Open(10 + i, "host:" + std::to_string(i)));
  Acquire(clients[1], "a");
  Acquire(clients[1], "a", kWaitForever);
  Close(clients[2]);
  now += 3 * kSecond;
  Apply({});
  const auto page = [&](SessionId after, std::uint32_t limit) {
    return std::get<SessionList>(machine.Query(ListSessions{after, limit}).result);
  };
  const SessionList first = page(0, 2);
  ASSERT_EQ(first.sessions.size(), 2u);
  EXPECT_TRUE(first.more);
  EXPECT_EQ(first.sessions[0].session, clients[0].session);
  EXPECT_EQ(first.sessions[1].locks, 1u);
  EXPECT_EQ(first.sessions[1].waits, 1u);
  EXPECT_EQ(first.sessions[1].label, "host:1");
  EXPECT_EQ(first.sessions[1].expires_in_ns, 8 * kSecond);
  const SessionList second = page(first.sessions[1].session, 2);
  ASSERT_EQ(second.sessions.size(), 2u);
  EXPECT_FALSE(second.more);
  EXPECT_EQ(second.sessions[0].session, clients[3].session);
}

TEST_F(SessionsTest, L22_RevisionsStartAboveFirstRevisionOfGenesis) {
  Genesis genesis;
  genesis.first_revision = Revision{200'000'000} << 22;
  Start(genesis);
  Client client = Open();
  EXPECT_GT(client.session, genesis.first_revision);
  EXPECT_GT(Token(Acquire(client, "a")), client.session);
}

TEST_F(SessionsTest, StartRefusesInvalidOrSecondGenesis) {
  const auto status = [](auto change) {
    Genesis genesis;
    change(genesis);
    return Machine().Start(genesis, 0).code();
  };
  EXPECT_EQ(status([](Genesis&) {}), absl::StatusCode::kOk);
  EXPECT_EQ(status([](Genesis& g) { g.machine_version = 0; }), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(status([](Genesis& g) { g.first_revision = Revision{1} << 53; }),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(status([](Genesis& g) { g.limits.ttl_min_ns = 0; }),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(status([](Genesis& g) { g.limits.cleanup_per_entry = 0; }),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(machine.Start({}, 0).code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(SessionsTest, MachineHasNextDeadlineOnlyWhileSessionIsOpen) {
  EXPECT_FALSE(machine.HasDeadline());
  const Client client = Open();
  EXPECT_TRUE(machine.HasDeadline());
  Close(client);
  EXPECT_FALSE(machine.HasDeadline());
}

}  // namespace
}  // namespace tenure::machine
