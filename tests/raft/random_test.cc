// Random runs of whole clusters with fixed seeds. They include lost, duplicated and reordered
// messages, partitions, crashes that drop pending writes, restarts, slow and failing disks, changes
// of members, hand-overs, snapshots and their loading. After every step the test checks the
// properties in figure 3.2 of Ongaro's dissertation, and this core's further guarantees.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/prng.h"
#include "tests/raft/cluster.h"
#include "tests/raft/invariants.h"
#include "tests/raft/values.h"
#include "tests/support/sanitized.h"

namespace tenure::raft {
namespace {

class RandomRun {
 public:
  explicit RandomRun(std::uint64_t seed) : prng_(seed), invariants_(&cluster_) {
    const std::size_t sizes[] = {1, 2, 3, 3, 3, 5};
    const std::size_t size = sizes[prng_.Below(6)];
    loss_ = prng_.Below(2) == 0 ? 0 : prng_.Below(20);
    repeat_ = prng_.Below(2) == 0 ? 0 : prng_.Below(10);
    delay_ns_ = static_cast<std::int64_t>(1 + prng_.Below(60)) * kMs;
    write_percent_ = 5 + prng_.Below(90);
    turns_per_fault_ = 20 + prng_.Below(150);
    std::vector<MemberId> ids;
    for (std::size_t i = 1; i <= size; ++i) ids.push_back({absl::StrCat("n", i), 100 + i});
    auto voters = Voters(ids);
    const std::size_t spares = prng_.Below(3);
    for (std::size_t i = 1; i <= spares; ++i) ids.push_back({absl::StrCat("s", i), 200 + i});
    const bool trim = prng_.Below(2) == 0;
    large_states_ = seed % 7 >= 4;
    for (const MemberId& id : ids) {
      Options options;
      options.self = id;
      options.trim_without_snapshot = trim;
      options.lease_reads = seed % 3 == 0;
      options.priority = seed % 5 == 0 ? static_cast<std::uint32_t>(prng_.Below(3)) : 0;
      options.seed = prng_.Next();
      options.append_entries_max = 1 + prng_.Below(8);
      options.append_bytes_max = 20000;
      if (seed % 4 >= 2) options.spare_delay = absl::Milliseconds(30);
      // Half the runs keep the large default limit on unanswered appends, because a small limit
      // would hide a storm of retransmissions.
      if (seed % 2 == 0) options.inflight_appends_max = 1 + prng_.Below(6);
      if (large_states_) {
        options.apply_bytes_max = 1 + prng_.Below(8000);
        options.catch_up_bytes_max = prng_.Below(100'000);
        options.keeps_received_snapshots = prng_.Below(2) == 0;
      }
      Cluster::Node& node = cluster_.Add(options);
      node.hard_state.term = 1;
      if (id.incarnation < 200) node.disk.entries.push_back(FirstEntry(voters));
    }
    cluster_.on_step = [this](Cluster::Node& node, const Event&, const Output& out) {
      invariants_.OnStep(node, out);
      if (out.install.has_value() && out.install->last && !node.options.keeps_received_snapshots)
        unreadable_[&node] = out.install->snapshot.index;
      if (!loading_.contains(&node)) return;
      ASSERT_TRUE(out.committed.empty()) << "commits while it loads";
      ASSERT_TRUE(node.core->role() == Role::kFollower || node.core->role() == Role::kStopped);
    };
    cluster_.on_send = [this](Cluster::Node& node, Cluster::Flight& flight) {
      return Schedule(node, flight);
    };
    for (auto& node : cluster_.nodes()) cluster_.Start(*node, Instant{});
  }

  void Run(int turns) {
    for (int i = 0; i < turns && !::testing::Test::HasFatalFailure(); ++i) {
      Turn();
      if (prng_.Below(turns_per_fault_) == 0) InjectFault();
    }
    if (!::testing::Test::HasFatalFailure()) Heal();
  }

  const Invariants& invariants() const { return invariants_; }
  std::uint64_t digest() const { return digest_; }

 private:
  bool Schedule(Cluster::Node& node, Cluster::Flight& flight) {
    invariants_.OnSend(node, flight.message);
    if (const auto* vote = std::get_if<VoteResponse>(&flight.message)) {
      invariants_.OnVote(flight.from, flight.to, *vote);
    }
    if (const auto* chunk = std::get_if<SnapshotRequest>(&flight.message)) {
      EXPECT_NE(chunk->snapshot.index, unreadable_[&node]) << "sends a snapshot that it lacks";
    }
    digest_ = digest_ * 31 + flight.message.index() + static_cast<std::uint64_t>(cluster_.now_ns());
    if (cut_.count({flight.from.name, flight.to.name}) != 0) return false;
    if (prng_.Below(100) < loss_) return false;
    flight.due_ns = cluster_.now_ns() + 1 +
                    static_cast<std::int64_t>(prng_.Below(static_cast<std::uint64_t>(delay_ns_)));
    if (prng_.Below(100) < repeat_) {
      Cluster::Flight copy = flight;  // a duplicate, which may arrive very late
      copy.due_ns += static_cast<std::int64_t>(prng_.Below(20)) * delay_ns_;
      cluster_.flights().push_back(std::move(copy));
    }
    return true;
  }

  // A few milliseconds pass: messages arrive, disks sync, timers fire and clients send requests.
  void Turn() {
    cluster_.set_now_ns(cluster_.now_ns() + static_cast<std::int64_t>(1 + prng_.Below(4)) * kMs);
    auto& flights = cluster_.flights();
    ASSERT_LT(flights.size(), 3000u) << "a storm of messages";
    std::vector<Cluster::Flight> due;
    for (std::size_t i = 0; i < flights.size();) {
      if (flights[i].due_ns > cluster_.now_ns()) {
        ++i;
        continue;
      }
      due.push_back(std::move(flights[i]));
      flights.erase(flights.begin() + static_cast<std::ptrdiff_t>(i));
    }
    std::stable_sort(due.begin(), due.end(),
                     [](const auto& a, const auto& b) { return a.due_ns < b.due_ns; });
    for (auto& flight : due) cluster_.Deliver(std::move(flight));
    for (auto& node : cluster_.nodes()) {
      if (!node->core.has_value()) continue;
      while (!node->writes.empty() && prng_.Below(100) < write_percent_) {
        cluster_.CompleteWrite(*node);
      }
      if (prng_.Below(4) != 0) cluster_.ApplyAll(*node);
      if (cluster_.now().Reached(node->deadline)) cluster_.Step(*node, Timer{});
      if (node->core->snapshot_wanted() || prng_.Below(500) == 0) cluster_.TakeSnapshot(*node);
      if (clients_ && prng_.Below(5) == 0) SendClientRequest(*node);
      if (large_states_) MaybeBeginOrEndLoading(*node);
    }
  }

  void MaybeBeginOrEndLoading(Cluster::Node& node) {
    if (loading_.contains(&node)) {
      if (clients_ && prng_.Below(100) != 0) return;
      loading_.erase(&node);
      cluster_.Step(node, Loading{false});
    } else if (clients_ && node.core->role() == Role::kFollower && prng_.Below(500) == 0) {
      loading_.insert(&node);
      cluster_.Step(node, Loading{true});
    }
  }

  void SendClientRequest(Cluster::Node& node) {
    if (node.core->role() != Role::kLeader && prng_.Below(10) != 0) return;
    if (prng_.Below(3) == 0) {
      invariants_.OnRead(++last_read_);
      cluster_.Step(node, Read{last_read_});
      return;
    }
    for (std::uint64_t i = prng_.Below(8); i > 0; --i) {
      auto payload = std::make_shared<const std::string>(prng_.Below(3000), 'x');
      cluster_.Step(node, Propose{std::move(payload), cluster_.now_ns()});
    }
  }

  void InjectFault() {
    auto& nodes = cluster_.nodes();
    Cluster::Node* chosen = nodes[prng_.Below(nodes.size())].get();
    for (auto& other : nodes) {  // prefer the leader, whose faults matter most
      const bool leads = other->core.has_value() && other->core->role() == Role::kLeader;
      if (leads && prng_.Below(2) == 0) chosen = other.get();
    }
    Cluster::Node& node = *chosen;
    switch (prng_.Below(10)) {
      case 0:
      case 1:
        if (node.core.has_value()) {
          cluster_.Crash(node);
        } else {
          Restart(node);
        }
        return;
      case 2:
        if (node.core.has_value() && prng_.Below(3) == 0) {
          cluster_.Step(node, WriteFailed{});
          EXPECT_EQ(node.core->role(), Role::kStopped);
          cluster_.Crash(node);
        }
        return;
      case 3:
        for (auto& other : nodes) {
          if (prng_.Below(2) == 0) cut_.insert({node.id().name, other->id().name});
          if (prng_.Below(2) == 0) cut_.insert({other->id().name, node.id().name});
        }
        return;
      case 4:
        cut_.clear();
        return;
      case 5:
      case 6:
        if (Cluster::Node* leader = Leader()) Reconfigure(*leader);
        return;
      case 7:
        if (Cluster::Node* leader = Leader()) {
          Transfer transfer;
          if (prng_.Below(2) == 0) transfer.target = nodes[prng_.Below(nodes.size())]->id();
          if (cluster_.Step(*leader, transfer).refused.ok()) ++transfers;
        }
        return;
      default:
        write_percent_ = 5 + prng_.Below(95);
    }
  }

  // The state of each member, for failure messages.
  std::string Describe() {
    std::string text;
    for (auto& node : cluster_.nodes()) {
      const Core& core = *node->core;
      absl::StrAppend(&text, node->id().name, " role ", static_cast<int>(core.role()), " term ",
                      core.term(), " last ", core.last_index(), "/",
                      node->memory.TermAt(core.last_index()), " commit ", core.commit_index(),
                      " trimmed ", node->memory.trimmed_through, " members since ",
                      core.configuration_index(), ":");
      for (const Server& server : core.configuration().voters) {
        absl::StrAppend(&text, " ", server.id.name);
      }
      for (const Server& server : core.configuration().voters_outgoing) {
        absl::StrAppend(&text, " -", server.id.name);
      }
      absl::StrAppend(&text, "\n");
    }
    return text;
  }

  Cluster::Node* Leader() {
    Cluster::Node* leader = nullptr;
    for (auto& node : cluster_.nodes()) {
      if (!node->core.has_value() || node->core->role() != Role::kLeader) continue;
      if (leader == nullptr || node->core->term() > leader->core->term()) leader = node.get();
    }
    return leader;
  }

  void Reconfigure(Cluster::Node& node) {
    Configure configure;
    for (auto& other : cluster_.nodes()) {
      const Server server{other->id(), other->id().name + ":7400"};
      const std::uint64_t what = prng_.Below(6);
      if (what < 4) configure.voters.push_back(server);
      if (what == 4) configure.learners.push_back(server);
    }
    const Output out = cluster_.Step(node, configure);
    if (out.proposed.has_value()) ++changes;
  }

  void Restart(Cluster::Node& node) {
    loading_.erase(&node);
    unreadable_.erase(&node);
    cluster_.Start(node, cluster_.now() + node.options.election_timeout_max);
  }

  // Ends all faults and runs for some seconds. Then checks that there is one leader, and that all
  // members have committed the same log.
  void Heal() {
    cut_.clear();
    loss_ = repeat_ = 0;
    write_percent_ = 95;
    delay_ns_ = 2 * kMs;
    for (auto& node : cluster_.nodes()) {
      if (!node->core.has_value()) Restart(*node);
    }
    for (int i = 0; i < 1500; ++i) Turn();  // about four seconds
    clients_ = false;
    for (int i = 0; i < 2000; ++i) Turn();
    std::size_t leaders = 0;
    const Configuration* members = nullptr;
    for (auto& node : cluster_.nodes()) {
      leaders += node->core->role() == Role::kLeader;
      if (node->core->role() == Role::kLeader) members = &node->core->configuration();
    }
    ASSERT_EQ(leaders, 1u) << Describe();
    ASSERT_FALSE(members->joint());
    for (auto& node : cluster_.nodes()) {
      if (!Invariants::Names(*members, node->id())) continue;  // skips removed members
      ASSERT_EQ(node->core->commit_index(), invariants_.committed()) << node->id().name;
      ASSERT_EQ(node->core->last_index(), invariants_.committed()) << node->id().name;
    }
  }

 public:
  int changes = 0;
  int transfers = 0;

 private:
  Prng prng_;
  Cluster cluster_;
  Invariants invariants_;
  std::uint64_t loss_ = 0;
  std::uint64_t repeat_ = 0;
  std::int64_t delay_ns_ = 0;
  std::uint64_t write_percent_ = 0;
  std::uint64_t turns_per_fault_ = 1;  // turns between two faults, on average
  bool clients_ = true;
  bool large_states_ = false;  // members apply in steps, and take time to load snapshots
  std::set<const Cluster::Node*> loading_;
  std::map<const Cluster::Node*, Index> unreadable_;  // see Options::keeps_received_snapshots
  std::set<std::pair<std::string, std::string>> cut_;
  ReadId last_read_ = 0;
  std::uint64_t digest_ = 0;
};

constexpr int kSeedsPerCase = tenure::testing::kSanitized ? 5 : 20;

class RandomCluster : public ::testing::TestWithParam<int> {};

TEST_P(RandomCluster, RaftSafetyInvariantsHoldUnderRandomFaults) {
  Index committed = 0;
  int reads = 0;
  int leaders = 0;
  int trims = 0;
  int truncations = 0;
  int installs = 0;
  int joint_steps = 0;
  int changes = 0;
  int transfers = 0;
  for (int i = 0; i < kSeedsPerCase; ++i) {
    const int seed = GetParam() * kSeedsPerCase + i;
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    RandomRun run(static_cast<std::uint64_t>(seed));
    run.Run(2500);
    if (HasFailure()) return;
    committed += run.invariants().committed();
    reads += run.invariants().reads_served;
    leaders += run.invariants().leaders();
    trims += run.invariants().trims;
    truncations += run.invariants().truncations;
    installs += run.invariants().installs;
    joint_steps += run.invariants().joint_steps;
    changes += run.changes;
    transfers += run.transfers;
  }
  RecordProperty("committed", static_cast<int>(committed));
  EXPECT_GT(committed, 0u);
  // A sanitizer build runs too few seeds to reach the counts below.
  if (tenure::testing::kSanitized) return;
  // Checks that the random runs produced enough of each kind of event to be meaningful.
  EXPECT_GT(committed, 1000u);
  EXPECT_GT(reads, 500);
  EXPECT_GT(leaders, kSeedsPerCase);
  EXPECT_GT(trims, 5);
  EXPECT_GT(truncations, 0);
  EXPECT_GT(installs, 0);
  EXPECT_GT(joint_steps, 25);
  EXPECT_GT(changes, 5);
  EXPECT_GT(transfers, 1);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomCluster, ::testing::Range(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, RandomCluster, ::testing::Range(1, 16));

TEST(RandomRunTest, SameSeedGivesSameRun) {
  RandomRun a(4711);
  RandomRun b(4711);
  a.Run(500);
  b.Run(500);
  EXPECT_EQ(a.digest(), b.digest());
}

}  // namespace
}  // namespace tenure::raft
