// Tests the guarantees that a cluster of processes gives to client processes under faults.
#include "tests/process/cluster.h"

#include <signal.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "examples/journal.h"
#include "gmock/gmock.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

class ClusterTest : public ProcessTest {
 protected:
  // Starts a client that increments the file "counter" under the lock "counter" until SIGTERM.
  Process Client(const Cluster& cluster, int number, std::vector<std::string> flags = {}) {
    std::vector<std::string> command = {
        TENURE_BIN_DIR "/count_under_lock", "--at=tenure://" + cluster.endpoints(),
        "--counter=" + Path("counter"), "--journal=" + Journal(number)};
    command.insert(command.end(), flags.begin(), flags.end());
    return Process(command);
  }
  std::string Journal(int number) const { return Path(absl::StrCat("journal.", number)); }
  std::int64_t Counter() const { return examples::ReadCounter(Path("counter")); }
};

void ExpectNoFaults(const std::vector<examples::Section>& sections, std::int64_t counter) {
  const examples::Faults faults = examples::FindFaults(sections, counter);
  EXPECT_EQ(faults.overlaps, 0);
  EXPECT_EQ(faults.token_regressions, 0);
  EXPECT_EQ(faults.lost, 0);
}

// L3 with real processes: a lock's holder and waiters survive the death of the leader.
TEST_F(ClusterTest, L3_T9_CounterUnderLockStaysExactAndTokensRiseWhenRaftLeaderIsKilled) {
  Cluster cluster({.flags = {"--ttl-max=1h"}});
  constexpr int kClients = 5;
  std::vector<Process> clients;
  std::vector<std::string> journals;
  for (int i = 0; i < kClients; ++i) {
    clients.push_back(Client(cluster, i, {i % 2 == 0 ? "--ttl-s=10" : "--ttl-s=3600"}));
    journals.push_back(Journal(i));
  }
  ASSERT_TRUE(EventuallyReaches(100, [&] { return Counter(); })) << clients[0].err();
  const int leader = cluster.AwaitLeader();
  cluster.member(leader).Kill();
  const std::int64_t killed_us = examples::NowUs();
  const std::int64_t before = Counter();
  ASSERT_TRUE(EventuallyReaches(before + 100, [&] { return Counter(); })) << clients[0].err();
  for (const Process& client : clients) client.Signal(SIGTERM);
  for (Process& client : clients) {
    const Result result = client.Wait();
    EXPECT_EQ(result.status, 0) << result.err;
  }

  // The clients closed their sessions, so even those with a lease of an hour are gone.
  EXPECT_TRUE(Eventually([&] { return cluster.Status()["sessions"] == 0; }));
  const std::vector<examples::Section> sections = examples::ReadJournals(journals);
  ExpectNoFaults(sections, Counter());
  EXPECT_LT(sections.front().begin_us, killed_us);
  EXPECT_GT(sections.back().begin_us, killed_us);
  EXPECT_NE(cluster.AwaitLeader(cluster.AllBut(leader), leader), -1);

  // T9: the surviving members reach the same state from the same entries.
  nlohmann::json one;
  nlohmann::json other;
  ASSERT_TRUE(Eventually([&] {
    one = cluster.Status(cluster.AllBut(leader)[0]);
    other = cluster.Status(cluster.AllBut(leader)[1]);
    return one["applied"] == other["applied"];
  })) << one
      << other;
  EXPECT_EQ(one["state_hash"], other["state_hash"]);
}

// L1: a Raft leader that was paused for longer than a client's lease must not expire that lease
// when it resumes.
TEST_F(ClusterTest, L1_RaftLeaderPausedLongerThanLeaseRevokesNoLockWhenItResumes) {
  Cluster cluster;
  // The holder would exit with 76 if its lease were lost. The TTL of 5 s gives it enough time to
  // find the new Raft leader and renew.
  Process holder =
      Tenure({"lock", "a", "--ttl=5s", "--", "sh", "-c", "echo $TENURE_FENCING_TOKEN; cat"},
             cluster.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("\n"));
  const int old_leader = cluster.AwaitLeader();
  cluster.member(old_leader).Pause();
  const int new_leader = cluster.AwaitLeader(cluster.AllBut(old_leader), old_leader);
  // Keeps the old leader paused for longer than the lease, measured in cluster time.
  const double until = cluster.Status(new_leader)["cluster_time_seconds"].get<double>() + 6;
  const auto has_passed = [&](int member) {
    return cluster.Status(member)["cluster_time_seconds"].get<double>() > until;
  };
  ASSERT_TRUE(Eventually([&] { return has_passed(new_leader); }))
      << until << cluster.Status(new_leader) << holder.err();
  cluster.member(old_leader).Resume();
  cluster.AwaitLeader();
  ASSERT_TRUE(Eventually([&] { return has_passed(old_leader); }));
  EXPECT_TRUE(holder.running());
  EXPECT_EQ(absl::StrCat(cluster.Lock("a")["holder"]["token"].get<std::int64_t>(), "\n"),
            holder.out());
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
}

// L9: a client that is paused past its lease reports the loss and skips its write. Its time as the
// holder ends before its successor's begins.
TEST_F(ClusterTest, L9_ClientPausedPastItsLeaseLosesLockAndDoesNotWrite) {
  Cluster cluster({.members = 1});
  Process paused = Client(cluster, 0, {"--ttl-s=1", "--hold-ms=600000", "--verbose"});
  ASSERT_TRUE(paused.AwaitOut("holds"));
  paused.Pause();
  Process successor = Client(cluster, 1);
  ASSERT_TRUE(Eventually([&] { return Counter() >= 3; })) << successor.err();
  paused.Resume();
  const Result lost = paused.Wait();
  EXPECT_EQ(lost.status, 76);
  EXPECT_THAT(lost.err, HasSubstr("lost the lock"));
  successor.Signal(SIGTERM);
  EXPECT_EQ(successor.Wait().status, 0);

  const std::vector<examples::Section> sections = examples::ReadJournals({Journal(0), Journal(1)});
  ExpectNoFaults(sections, Counter());
  EXPECT_EQ(sections.front().count, 0);
}

}  // namespace
}  // namespace tenure::process
