// Elections: campaigns, hand-overs and observers.
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/election.h"
#include "tenure/errors.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Lead = absl::StatusOr<Leadership>;
using NewsOr = absl::StatusOr<News>;
using ::testing::HasSubstr;

// Wins the uncontested election "e".
Leadership Win(Coordinator& coordinator, const std::string& value) {
  Lead lead = coordinator.election("e").Campaign(value);
  EXPECT_OK(lead);
  return lead.ok() ? *std::move(lead) : Leadership();
}

// Waits until the election "e" has `count` waiting candidates.
void AwaitCandidates(Coordinator& coordinator, std::size_t count) {
  for (;;) {
    const auto seen = coordinator.election("e").Describe(kPatience);
    ASSERT_OK(seen);
    if (seen->waiting == count) return;
  }
}

TEST_P(Conformance, NextCandidateIsElectedWhenTheLeaderResigns) {
  Leadership first = Win(one(), "one");
  EXPECT_TRUE(first.Valid());
  EXPECT_EQ(first.name(), "e");
  const Lead refused = two().election("e").Campaign({.wait = absl::ZeroDuration()});
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kAborted) << refused.status();
  EXPECT_THAT(refused.status().message(), HasSubstr("e is led by"));
  Awaited<Lead> second;
  two().election("e").Campaign({.value = "two"}, second.Callback());
  AwaitCandidates(one(), 1);
  EXPECT_FALSE(second.IsReady());
  const Revision term = first.term();
  EXPECT_OK(first.Resign(kPatience));
  EXPECT_FALSE(first.Valid());
  const Lead next = second.Get();
  ASSERT_OK(next);
  EXPECT_GT(next->term(), term);
  const auto seen = one().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->leader.token, next->term());
  EXPECT_EQ(seen->leader.value, "two");
}

TEST_P(Conformance, ElectionAndLockWithTheSameNameAreIndependent) {
  const absl::StatusOr<LockGuard> lock = one().mutex("e").Lock({.wait = kPatience});
  ASSERT_OK(lock);
  const Leadership lead = Win(one(), "");
  EXPECT_GT(lead.term(), lock->token()) << "tokens and terms share one sequence";
}

TEST_P(Conformance, HigherPriorityIsElectedFirst) {
  Leadership leader = Win(one(), "one");
  std::vector<Awaited<Lead>> waits(3);
  const std::uint32_t priorities[] = {1, 9, 9};
  for (std::size_t i = 0; i < 3; ++i) {
    two().election("e").Campaign({.value = std::to_string(i), .priority = priorities[i]},
                                 waits[i].Callback());
    AwaitCandidates(one(), i + 1);
  }
  const auto seen = one().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  ASSERT_EQ(seen->candidates.size(), 3u);
  EXPECT_EQ(seen->candidates[0].value, "1");
  EXPECT_EQ(seen->candidates[2].value, "0");
  EXPECT_TRUE(leader.Valid()) << "a higher priority does not depose the leader";
  leader = Leadership();
  for (const std::size_t next : {std::size_t{1}, std::size_t{2}, std::size_t{0}}) {
    Lead lead = waits[next].Get();
    ASSERT_OK(lead);
    for (const std::size_t later : {std::size_t{1}, std::size_t{2}, std::size_t{0}}) {
      EXPECT_TRUE(later != 0 || next == 0 || !waits[later].IsReady());
    }
    EXPECT_OK(lead->Resign(kPatience));
  }
}

TEST_P(Conformance, LeaderHandsOverToTheChosenCandidate) {
  Leadership leader = Win(one(), "one");
  std::vector<Awaited<Lead>> waits(2);
  for (std::size_t i = 0; i < 2; ++i) {
    two().election("e").Campaign({.value = std::to_string(i)}, waits[i].Callback());
    AwaitCandidates(one(), i + 1);
  }
  const auto seen = one().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  Candidate unknown = seen->candidates[1];
  unknown.campaign += 1000;
  EXPECT_EQ(leader.HandOver(unknown, kPatience).code(), absl::StatusCode::kNotFound);
  EXPECT_TRUE(leader.Valid());
  EXPECT_OK(leader.HandOver(seen->candidates[1], kPatience));
  EXPECT_FALSE(leader.Valid());
  const Lead next = waits[1].Get();
  ASSERT_OK(next);
  EXPECT_FALSE(waits[0].IsReady());
}

TEST_P(Conformance, CampaignEndsOnCancelTimeoutOrInvalidArgument) {
  const Leadership leader = Win(one(), "one");
  std::stop_source stop;
  Awaited<Lead> waiting;
  two().election("e").Campaign({.cancel = stop.get_token()}, waiting.Callback());
  stop.request_stop();
  EXPECT_EQ(waiting.Get().status().code(), absl::StatusCode::kCancelled);
  const Lead late = two().election("e").Campaign({.wait = absl::Milliseconds(1)});
  EXPECT_FALSE(late.ok());
  EXPECT_EQ(two().election("e").Campaign({.wait = -kPatience}).status().code(),
            absl::StatusCode::kAborted);
  EXPECT_EQ(two().election("e").Campaign({.wait = kPatience, .priority = 256}).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(two().election("").Campaign({.wait = kPatience}).status().code(),
            absl::StatusCode::kInvalidArgument);
}

TEST_P(Conformance, ObserverReportsEachChangeInOrder) {
  Observer observer = two().election("e").Observe();
  const NewsOr first = observer.Next(kPatience);
  ASSERT_OK(first);
  EXPECT_TRUE(first->initial);
  EXPECT_EQ(first->holder.session, 0u);
  const NewsOr nothing = observer.Next(absl::ZeroDuration());
  EXPECT_EQ(nothing.status().code(), absl::StatusCode::kAborted) << nothing.status();
  {
    Leadership leader = Win(one(), "a");
    EXPECT_OK(leader.Proclaim("b", kPatience));
    EXPECT_OK(leader.Proclaim("c", kPatience));
    EXPECT_OK(leader.Resign(kPatience));
  }
  const ChangeKind kinds[] = {ChangeKind::kGranted, ChangeKind::kValue, ChangeKind::kValue,
                              ChangeKind::kReleased};
  const char* const values[] = {"a", "b", "c", ""};
  Revision last = first->change.revision;
  Revision middle = 0;
  for (std::size_t i = 0; i < 4; ++i) {
    const NewsOr news = observer.Next(kPatience);
    ASSERT_OK(news);
    EXPECT_FALSE(news->initial);
    EXPECT_FALSE(news->gap);
    EXPECT_EQ(news->change.kind, kinds[i]) << i;
    EXPECT_EQ(news->holder.value, values[i]) << i;
    EXPECT_GT(news->change.revision, last);
    last = news->change.revision;
    EXPECT_EQ(observer.revision(), last);
    if (i == 1) middle = last;
  }
  // A second observer resumes from a revision that the first has reported.
  Observer later = one().election("e").Observe(middle);
  const NewsOr again = later.Next(kPatience);
  ASSERT_OK(again);
  EXPECT_EQ(again->change.value, "c");
}

TEST_P(ConformanceWithOwnChanges, ObserverThatFallsFarBehindReportsAGapAndCatchesUp) {
  Observer observer = two().election("e").Observe();
  ASSERT_OK(observer.Next(kPatience));
  Leadership leader = Win(one(), "0");
  for (int i = 1; i <= 40; ++i) ASSERT_OK(leader.Proclaim(std::to_string(i), kPatience));
  const NewsOr news = observer.Next(kPatience);
  ASSERT_OK(news);
  EXPECT_TRUE(news->gap);
  NewsOr last = news;
  while (last->holder.value != "40") {
    last = observer.Next(kPatience);
    ASSERT_OK(last);
    EXPECT_FALSE(last->gap);
  }
}

TEST_P(Conformance, DestroyingAnObserverCancelsItsPendingNext) {
  Awaited<NewsOr> waiting;
  {
    Observer observer = two().election("e").Observe();
    ASSERT_OK(observer.Next(kPatience));
    observer.Next(absl::InfiniteDuration(), waiting.Callback());
    EXPECT_EQ(observer.Next(kPatience).status().code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_FALSE(waiting.IsReady());
  }
  EXPECT_EQ(waiting.Get().status().code(), absl::StatusCode::kCancelled);
}

TEST_P(Conformance, ObserverMissesNoChangeAfterACancelledNext) {
  Leadership leader = Win(one(), "a");
  Observer observer = two().election("e").Observe();
  ASSERT_OK(observer.Next(kPatience));
  std::stop_source stop;
  Awaited<NewsOr> waiting;
  observer.Next(absl::InfiniteDuration(), stop.get_token(), waiting.Callback());
  EXPECT_FALSE(waiting.IsReady());
  stop.request_stop();
  EXPECT_EQ(waiting.Get().status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(observer.Next(kPatience, stop.get_token()).status().code(),
            absl::StatusCode::kCancelled);
  EXPECT_OK(leader.Proclaim("b", kPatience));
  const NewsOr reported = observer.Next(kPatience, std::stop_token());
  ASSERT_OK(reported);
  EXPECT_EQ(reported->change.value, "b");
}

// E2: a late Resign or Proclaim of an earlier leader must not affect the successor's leadership.
TEST_P(Conformance, E2_LateResignOrProclaimDoesNotAffectTheSuccessor) {
  RawClient late(one(), {1, 1});
  const SessionId session = late.Get<SessionOpened>(OpenSession{kTtlNs, "late"}).session;
  const Revision term = late.Get<LockGranted>(Campaign{"e", 0, "", 0}, session, 1).token;
  late.Get<LockReleased>(Resign{"e", term}, session, 2);
  const Leadership next = Win(two(), "next");
  late.Get<LockReleased>(Resign{"e", term}, session, 2);
  EXPECT_EQ(late.Execute(Resign{"e", term}, session, 3).code, ReplyCode::kNotHeld);
  EXPECT_EQ(late.Execute(Proclaim{"e", term, "late"}, session, 4).code, ReplyCode::kNotHeld);
  const auto seen = one().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->leader.token, next.term());
  EXPECT_EQ(seen->leader.value, "next");
}

// E4: a resent campaign gets the same election term, even over another connection.
TEST_P(Conformance, E4_ResentCampaignGetsTheSameElectionTermAndIsNotQueued) {
  RawClient client(one(), {1, 1});
  const SessionId session = client.Get<SessionOpened>(OpenSession{kTtlNs, "twice"}).session;
  const Campaign campaign{"e", kWaitForever, "", 0};
  const Revision term = client.Get<LockGranted>(campaign, session, 1).token;
  EXPECT_EQ(client.Get<LockGranted>(campaign, session, 1).token, term);
  EXPECT_EQ(RawClient(two(), {1, 1}).Get<LockGranted>(campaign, session, 1).token, term);
  const auto seen = one().election("e").Describe(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->leader.token, term);
  EXPECT_EQ(seen->waiting, 0u);
}

// E5: lost() fires once for a leader. A candidate only gets an error.
TEST_P(Conformance, E5_SessionLossFiresLostOnceForTheLeaderAndFailsTheCandidate) {
  constexpr std::uint64_t kSeed = 5;
  Coordinator doomed = fixture().Connect({.seed = kSeed});
  absl::StatusOr<Session> session = doomed.OpenSession();
  ASSERT_OK(session);
  Lead leader = session->election("e").Campaign({.wait = kPatience});
  ASSERT_OK(leader);
  Awaited<Lead> candidate;
  session->election("e").Campaign({}, candidate.Callback());
  std::atomic<int> losses = 0;
  Awaited<int> lost;
  const std::stop_callback on_lost(leader->lost(), [&] {
    ++losses;
    lost.Callback()(1);
  });
  // The cluster ends the leader's session.
  RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, session->id());
  lost.Get();
  EXPECT_EQ(candidate.Get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(leader->Valid());
  *leader = Leadership();
  EXPECT_EQ(losses, 1);
  // Resigning does not fire lost().
  Leadership other = Win(two(), "");
  const std::stop_callback never(other.lost(), [&losses] { ++losses; });
  EXPECT_OK(other.Resign(kPatience));
  EXPECT_EQ(losses, 1);
}

TEST_P(Conformance, ElectionRunCampaignsAgainAfterEachLeadershipUntilStopped) {
  std::stop_source stop;
  int rounds = 0;
  Revision last = 0;
  const absl::Status ran = one().election("e").Run({.value = "again", .cancel = stop.get_token()},
                                                   [&](Leadership& leadership) {
                                                     EXPECT_TRUE(leadership.Valid());
                                                     EXPECT_GT(leadership.term(), last);
                                                     last = leadership.term();
                                                     if (++rounds == 3) stop.request_stop();
                                                   });
  EXPECT_OK(ran);
  EXPECT_EQ(rounds, 3);
  EXPECT_EQ(one().election("").Run({}, [](Leadership&) {}).code(),
            absl::StatusCode::kInvalidArgument);
}

// E4, E5: lost() fires once, for the leadership that was lost. Then Run() wins the election again.
TEST_P(Conformance, E5_ElectionRunFiresLostOnceOnSessionLossAndThenWinsAgain) {
  constexpr std::uint64_t kSeed = 45;
  Coordinator doomed = fixture().Connect({.seed = kSeed});
  std::stop_source stop;
  std::atomic<int> losses = 0;
  Awaited<SessionId> leads;
  std::vector<Revision> terms;
  std::thread closer([&] {
    // The cluster ends the leader's session.
    RawClient(two(), FirstKey(kSeed)).Get<SessionClosed>(CloseSession{}, leads.Get());
  });
  const absl::Status ran = doomed.election("e").Run(
      {.value = "again", .cancel = stop.get_token()}, [&](Leadership& leadership) {
        terms.push_back(leadership.term());
        if (terms.size() == 2) {
          EXPECT_TRUE(leadership.Valid());
          stop.request_stop();
          return;
        }
        Awaited<int> lost;
        const std::stop_callback on_lost(leadership.lost(), [&] {
          ++losses;
          lost.Callback()(1);
        });
        const auto seen = one().election("e").Describe(kPatience);
        ASSERT_OK(seen);
        EXPECT_EQ(seen->leader.token, leadership.term());
        leads.Callback()(seen->leader.session);
        lost.Get();
        EXPECT_FALSE(leadership.Valid());
      });
  closer.join();
  EXPECT_OK(ran);
  ASSERT_EQ(terms.size(), 2u);
  EXPECT_GT(terms[1], terms[0]);
  EXPECT_EQ(losses, 1);
}

// Run() wins three times. The callback drops the first leadership, hands the second to the test's
// thread, and stops Run() during the third.
TEST_P(Conformance, CallbackElectionRunCampaignsAgainAfterEachLeadershipUntilStopped) {
  std::stop_source stop;
  std::vector<Revision> terms;
  Awaited<Leadership> second;
  Awaited<bool> resigned;
  Election::Again after_second;
  Awaited<absl::Status> ran;
  one().election("e").Run(
      {.value = "again", .cancel = stop.get_token()},
      [&](Leadership leadership, Election::Again again) {
        EXPECT_TRUE(leadership.Valid());
        terms.push_back(leadership.term());
        if (terms.size() == 1) return;  // destroys `leadership` and `again`: Run() goes on
        if (terms.size() == 3) {
          stop.request_stop();
          return std::move(again)();
        }
        after_second = std::move(again);
        second.Callback()(std::move(leadership));
      },
      ran.Callback());
  Leadership kept = second.Get();
  Lead other = two().election("e").Campaign({.wait = absl::ZeroDuration()});
  EXPECT_EQ(other.status().code(), absl::StatusCode::kAborted)
      << "the second leadership is still held";
  EXPECT_OK(kept.Resign(kPatience));
  std::move(after_second)();
  EXPECT_OK(ran.Get());
  ASSERT_EQ(terms.size(), 3u);
  EXPECT_GT(terms[1], terms[0]);
  EXPECT_GT(terms[2], terms[1]);
  Awaited<absl::Status> refused;
  one().election("").Run({}, [](const Leadership&, Election::Again) {}, refused.Callback());
  EXPECT_EQ(refused.Get().code(), absl::StatusCode::kInvalidArgument);
}

TEST_P(Conformance, EachElectionCallHasACallbackForm) {
  Awaited<Lead> won;
  one().election("e").Campaign({.value = "a", .wait = kPatience}, won.Callback());
  Lead leader = won.Get();
  ASSERT_OK(leader);
  EXPECT_EQ(leader->value(), "a");
  Awaited<absl::Status> proclaimed;
  leader->Proclaim("b", kPatience, proclaimed.Callback());
  EXPECT_OK(proclaimed.Get());
  EXPECT_EQ(leader->value(), "b");
  Awaited<Lead> next;
  two().election("e").Campaign({.value = "c"}, next.Callback());
  AwaitCandidates(one(), 1);
  Awaited<absl::StatusOr<ElectionDescription>> described;
  one().election("e").Describe(kPatience, described.Callback());
  const auto seen = described.Get();
  ASSERT_OK(seen);
  Awaited<absl::Status> handed;
  leader->HandOver(seen->candidates.at(0), kPatience, handed.Callback());
  EXPECT_OK(handed.Get());
  EXPECT_FALSE(leader->Valid());
  Lead successor = next.Get();
  ASSERT_OK(successor);
  EXPECT_EQ(successor->value(), "c");
  Awaited<absl::Status> resigned;
  successor->Resign(kPatience, resigned.Callback());
  EXPECT_OK(resigned.Get());
  Observer observer = two().election("e").Observe();
  Awaited<NewsOr> next_news;
  observer.Next(kPatience, next_news.Callback());
  const NewsOr news = next_news.Get();
  ASSERT_OK(news);
  EXPECT_EQ(news->holder.session, 0u);
}

TEST_P(Conformance, ListElectionsReturnsPagesInNameOrder) {
  std::vector<Lead> leads;
  for (const char* name : {"b", "a", "c"}) {
    leads.push_back(one().election(name).Campaign({.value = name, .wait = kPatience}));
    ASSERT_OK(leads.back());
  }
  const auto page = two().ListElections("", 2, kPatience);
  ASSERT_OK(page);
  ASSERT_EQ(page->elections.size(), 2u);
  EXPECT_EQ(page->elections[0].name, "a");
  EXPECT_TRUE(page->more);
  Awaited<absl::StatusOr<ElectionList>> next;
  two().ListElections("b", 2, kPatience, next.Callback());
  const auto rest = next.Get();
  ASSERT_OK(rest);
  ASSERT_EQ(rest->elections.size(), 1u);
  EXPECT_EQ(rest->elections[0].leader.value, "c");
}

TEST_P(Conformance, EmptyElectionHandlesRefuseAllCalls) {
  EXPECT_EQ(Election().Campaign().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Leadership().Resign().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Leadership().Proclaim("x").code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Leadership().HandOver(Candidate()).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Leadership().value(), "");
  EXPECT_EQ(Observer().Next().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(Leadership().Valid());
  Awaited<absl::Status> ran;
  Election().Run({}, [](const Leadership&, Election::Again) {}, ran.Callback());
  EXPECT_EQ(ran.Get().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Coordinator().election("e").Describe().status().code(),
            absl::StatusCode::kFailedPrecondition);
}

// A forked child's copy of a Leadership is invalid, and destroying the copy does not resign.
TEST_P(Conformance, ForkedChildCannotUseOrResignTheParentsLeadership) {
  Coordinator third = fixture().Connect();
  Lead leader = third.election("e").Campaign({.value = "parent", .wait = kPatience});
  ASSERT_OK(leader);
  Observer observer = third.election("e").Observe();
  ASSERT_OK(observer.Next(kPatience));
  const pid_t child = fork();
  if (child == 0) {
    alarm(kPatienceSeconds);
    const auto refused = absl::StatusCode::kFailedPrecondition;
    absl::Status proclaimed;
    leader->Proclaim("child", kPatience,
                     [&](absl::Status status) { proclaimed = std::move(status); });
    const bool answers = !leader->Valid() && proclaimed.code() == refused &&
                         leader->Proclaim("child").code() == refused &&
                         leader->HandOver(Candidate()).code() == refused &&
                         third.election("e").Campaign().status().code() == refused &&
                         third.election("e").Describe().status().code() == refused &&
                         third.election("e").Run({}, [](Leadership&) {}).code() == refused &&
                         observer.Next().status().code() == refused &&
                         leader->Resign().code() == refused;
    *leader = Leadership();
    observer = Observer();
    third = Coordinator();
    _exit(answers ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFEXITED(status)) << "status " << status;
  EXPECT_TRUE(WEXITSTATUS(status) == 0) << "status " << status;
  EXPECT_TRUE(leader->Valid());
  EXPECT_EQ(two().election("e").Campaign({.wait = absl::ZeroDuration()}).status().code(),
            absl::StatusCode::kAborted);
  EXPECT_OK(leader->Resign(kPatience));
}

// E3: an unanswered renewal does not extend the lease.
TEST_P(ConformanceWithOutage, E3_LeadershipEndsAtItsOwnDeadlineDuringAnOutage) {
  Coordinator third = fixture().Connect();
  absl::StatusOr<Session> session = third.OpenSession({.ttl = GetParam().ShortTtl()});
  ASSERT_OK(session);
  const Lead leader = session->election("e").Campaign({.wait = kPatience});
  ASSERT_OK(leader);
  Awaited<int> lost;
  const std::stop_callback on_lost(leader->lost(), [&] { lost.Callback()(1); });
  fixture().TakeDown();
  lost.Get();
  EXPECT_FALSE(leader->Valid());
}

TEST_P(ConformanceWithLeaderKill, ElectionLeaderKeepsItsLeadershipWhenTheRaftLeaderDies) {
  Leadership leader = Win(one(), "a");
  Observer observer = two().election("e").Observe();
  const NewsOr first = observer.Next(kPatience);
  ASSERT_OK(first);
  EXPECT_EQ(first->holder.token, leader.term());
  Awaited<NewsOr> news;
  observer.Next(absl::InfiniteDuration(), news.Callback());
  Awaited<Lead> candidate;
  two().election("e").Campaign({.value = "b"}, candidate.Callback());
  AwaitCandidates(one(), 1);
  fixture().KillLeader();
  EXPECT_TRUE(leader.Valid());
  EXPECT_OK(leader.Proclaim("still a", kPatience));
  NewsOr reported = news.Get();
  ASSERT_OK(reported);
  EXPECT_EQ(reported->holder.value, "still a");
  const Revision term = leader.term();
  EXPECT_OK(leader.Resign(kPatience));
  const Lead next = candidate.Get();
  ASSERT_OK(next);
  EXPECT_GT(next->term(), term);
  reported = observer.Next(kPatience);
  ASSERT_OK(reported);
  EXPECT_EQ(reported->change.kind, ChangeKind::kReleased);
  reported = observer.Next(kPatience);
  ASSERT_OK(reported);
  EXPECT_EQ(reported->holder.value, "b");
}

}  // namespace
}  // namespace tenure::conformance
