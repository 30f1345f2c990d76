// Short random walks in which nearly every step is a rare one: a loss and its late report, a change
// of voters, a hand-over, a restart with other timeouts. Faults also strike in the middle of
// an exchange, which leaves elections half open. A walk may destroy its cluster, which must stay
// safe.
//
// Chance alone seldom strings seven such steps together. So the search keeps the shortest walk to
// each kind of state, and continues from the one that it has tried least.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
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

enum class Move {
  kWait,
  kWakeOne,
  kCut,
  kLose,
  kReport,
  kRestart,
  kChangeVoters,
  kHandOver,
  kServe,
  kTrim
};

struct Terrain {
  std::uint64_t voters = 3;
  std::uint64_t learners = 0;
  std::uint64_t disks = 0;
  bool timeouts_differ = false;
  std::vector<Move> moves;
};

class Walk {
 public:
  Walk(const Terrain& terrain, std::uint64_t seed) : terrain_(terrain), prng_(seed) {
    Configuration first;
    for (std::uint64_t i = 1; i <= terrain.voters + terrain.learners; ++i) {
      const auto medium = i <= terrain.disks ? Server::Medium::kDisk : Server::Medium::kMemory;
      servers_.push_back({{absl::StrCat("n", i), i}, "host:1", medium});
      (i <= terrain.voters ? first.voters : first.learners).push_back(servers_.back());
    }
    cluster_.on_step = [this](Node& node, const Event&, const Output& out) {
      invariants_.OnStep(node, out);
    };
    for (const Server& server : servers_) {
      Node& node = cluster_.Add({.self = server.id,
                                 .seed = prng_.Next(),
                                 .trim_without_snapshot = false,
                                 .catch_up_bytes_max = 0,
                                 .lease_reads = true});
      node.hard_state.term = 1;
      node.disk.entries.push_back(FirstEntry(std::make_shared<const Configuration>(first)));
      DrawTimeouts(node);
      cluster_.Start(node, Instant{});
    }
    Wake(*cluster_.nodes().front());
    Deliver(kAll);
  }

  void Step(std::uint64_t seed) {
    prng_ = Prng(seed);
    strikes_ = Chance(30);
    Make(terrain_.moves[prng_.Below(terrain_.moves.size())]);
    Deliver(Chance(5) ? prng_.Below(8) : kAll);
  }

  // The kind of the cluster's state: a few facts of each member, without names, indexes and times.
  std::multiset<std::uint64_t> Kind() {
    std::multiset<std::uint64_t> kind;
    for (auto& node : cluster_.nodes()) {
      if (!Runs(*node)) continue;
      const Core& core = *node->core;
      std::uint64_t facts =
          std::ranges::count_if(servers_, [&](const Server& s) { return core.lost(s.id); });
      for (const bool fact :
           {Leads(*node), core.HasLease(cluster_.now()), node->hard_state.vote == node->id(),
            core.term() > invariants_.last_led(), core.term() < invariants_.last_led(),
            core.configuration().joint(), core.configuration().voters.size() % 2 == 0,
            node->id() == cut_off_, core.trimmed_through() > 0, core.receiving_snapshot(),
            node->options.election_timeout_min > absl::Seconds(1)}) {
        facts = 2 * facts + fact;
      }
      kind.insert(facts);
    }
    return kind;
  }

  // Cuts a leader off for as long as it has a lease. The others must elect nobody meanwhile.
  void TryTheLease() {
    const Node* const leader = Pick(Leads);
    if (leader == nullptr) return;
    cut_off_ = leader->id();
    strikes_ = false;
    for (int beats = 0; beats < 10 && leader->core->HasLease(cluster_.now()); ++beats) Beat();
  }
  // Without further faults, nobody leads for long with a majority and without a lease.
  void ExpectLeaseAgain() {
    cut_off_ = {};
    strikes_ = false;
    const auto lacks_lease = [this](const Node& node) {
      return Leads(node) && !node.core->short_handed() && !node.core->HasLease(cluster_.now());
    };
    for (int beats = 0; Pick(lacks_lease) != nullptr && !::testing::Test::HasFailure(); ++beats) {
      ASSERT_LT(beats, 300) << "a leader never gets a lease";
      Beat();
    }
  }

 private:
  using Node = Cluster::Node;
  static constexpr std::uint64_t kAll = 1000;

  bool Chance(std::uint64_t percent) { return prng_.Below(100) < percent; }
  static bool Runs(const Node& node) { return node.core.has_value(); }
  static bool Leads(const Node& node) { return Runs(node) && node.core->role() == Role::kLeader; }
  // A random node that `fits`. Null if there is none.
  Node* Pick(const auto& fits) {
    Node* picked = nullptr;
    std::uint64_t count = 0;
    for (auto& node : cluster_.nodes()) {
      if (fits(*node) && prng_.Below(++count) == 0) picked = node.get();
    }
    return picked;
  }
  const Server& ServerOf(const Node& node) const { return servers_[node.id().incarnation - 1]; }
  void DrawTimeouts(Node& node) {
    node.options.election_timeout_min =
        absl::Milliseconds(terrain_.timeouts_differ && Chance(50) ? 2000 : 300);
    node.options.election_timeout_max = 2 * node.options.election_timeout_min;
  }

  // Completes all writes, and delivers up to `count` messages.
  void Deliver(std::uint64_t count) {
    for (auto& flights = cluster_.flights(); !::testing::Test::HasFailure(); --count) {
      for (auto& node : cluster_.nodes()) {
        while (!node->writes.empty()) cluster_.CompleteWrite(*node);
      }
      if (count == 0 || flights.empty()) return;
      Cluster::Flight flight = std::move(flights.front());
      flights.pop_front();
      if (flight.from != cut_off_ && flight.to != cut_off_) {
        cluster_.Deliver(flight);
        MaybeStrike(flight);
      } else if (Chance(20)) {
        late_.push_back(std::move(flight));
      }
    }
  }
  // Right after a rare message, one of its two ends may be cut off or lost.
  void MaybeStrike(const Cluster::Flight& flight) {
    const Message& message = flight.message;
    const bool usual = std::holds_alternative<AppendRequest>(message) ||
                       std::holds_alternative<AppendResponse>(message);
    if (usual || !strikes_ || !Chance(30)) return;
    const MemberId& victim = Chance(50) ? flight.from : flight.to;
    if (Chance(70)) {
      cut_off_ = victim;
    } else {
      Lose(*cluster_.Find(victim));
    }
  }
  // The member stops, and its name starts without data. Restart() can bring a disk back.
  void Lose(Node& node) {
    cluster_.Crash(node);
    invariants_.lost.insert(node.id());
    Report(node.id());
  }
  void Report(const MemberId& lost) {
    for (auto& node : cluster_.nodes()) {
      if (Runs(*node) && Chance(60)) cluster_.Step(*node, AttestLost{lost});
    }
  }
  // Time passes until that node's deadline. All others are paused meanwhile.
  void Wake(Node& node) {
    cluster_.set_now_ns(std::max(cluster_.now_ns(), node.deadline.boottime_ns()));
    cluster_.Step(node, Timer{});
  }

  // ---- The steps

  void Make(Move move) {
    switch (move) {
      case Move::kWait:
        for (std::uint64_t beats = 1 + prng_.Below(8); beats > 0; --beats) Beat();
        return;
      case Move::kWakeOne:
        if (Node* node =
                Pick([](const Node& n) { return n.deadline != Instant::InfiniteFuture(); }))
          Wake(*node);
        return;
      case Move::kCut:
        cut_off_ = Chance(80) ? servers_[prng_.Below(servers_.size())].id : MemberId();
        std::ranges::move(std::exchange(late_, {}), std::back_inserter(cluster_.flights()));
        return;
      case Move::kLose:
        if (Node* node = Pick(Runs)) Lose(*node);
        return;
      case Move::kReport:
        for (const MemberId& id : invariants_.lost) Report(id);
        return;
      case Move::kRestart:
        return Restart();
      case Move::kChangeVoters:
        return ChangeVoters();
      case Move::kHandOver:
        return HandOver();
      case Move::kServe:
        return Serve();
      case Move::kTrim:
        return Trim();
    }
  }
  void Beat() {
    cluster_.set_now_ns(cluster_.now_ns() + 100 * kMs);
    for (auto& node : cluster_.nodes()) {
      if (cluster_.now().Reached(node->deadline)) cluster_.Step(*node, Timer{});
    }
    Deliver(kAll);
  }
  void Restart() {
    Node* const node =
        Pick([this](const Node& n) { return ServerOf(n).medium == Server::Medium::kDisk; });
    if (node == nullptr) return;
    cluster_.Crash(*node);
    DrawTimeouts(*node);
    cluster_.Start(*node, cluster_.now() + node->options.election_timeout_max);
  }
  // Mostly adds voters, and sometimes removes one.
  void ChangeVoters() {
    Node* const leader = Pick(Leads);
    if (leader == nullptr) return;
    Configure next;
    for (const Server& server : servers_)
      (Chance(80) ? next.voters : next.learners).push_back(server);
    cluster_.Step(*leader, next);
  }
  void HandOver() {
    if (Node* leader = Pick(Leads))
      cluster_.Step(*leader, Transfer{Chance(50) ? Pick(Runs)->id() : MemberId()});
  }
  void Serve() {
    Node* const leader = Pick(Leads);
    if (leader == nullptr) return;
    invariants_.OnRead(++last_read_);
    cluster_.Step(*leader, Read{last_read_});
    cluster_.Step(*leader, Propose{Bytes("x")});
  }
  // A member that is cut off then needs a snapshot.
  void Trim() {
    Node* const leader = Pick(Leads);
    if (leader == nullptr) return;
    cluster_.Step(*leader, Propose{Bytes(std::string(64 << 10, 'x'))});
    Deliver(kAll);
    if (Runs(*leader)) cluster_.TakeSnapshot(*leader);
  }

  const Terrain& terrain_;
  Prng prng_;
  Cluster cluster_;
  Invariants invariants_{&cluster_};
  std::vector<Server> servers_;
  bool strikes_ = false;
  MemberId cut_off_;
  std::vector<Cluster::Flight> late_;  // these arrive when the cut changes
  ReadId last_read_ = 0;
};

// The parameter multiplies the number of walks. --gtest_random_seed=N gives another search.
class RandomWalk : public ::testing::TestWithParam<int> {
 protected:
  void Search(const Terrain& terrain, int walks) {
    using Path = std::vector<std::uint64_t>;  // the seed of the start, and those of the steps
    std::map<std::multiset<std::uint64_t>, Path> shortest;
    std::multimap<int, const Path*> by_tries;
    for (int i = 0; i < (tenure::testing::kSanitized ? 30 : walks * GetParam()) && !HasFailure();
         ++i) {
      SCOPED_TRACE(absl::StrCat("walk ", i));
      Path path = {prng_.Next()};
      if (i % 10 != 0) {
        auto least = by_tries.extract(by_tries.begin());
        path = *least.mapped();
        ++least.key();
        by_tries.insert(std::move(least));
      }
      Walk walk(terrain, path.front());
      for (std::size_t step = 1; step < path.size(); ++step) walk.Step(path[step]);
      for (int step = 0; step < 5 && !HasFailure(); ++step) {
        walk.Step(path.emplace_back(prng_.Next()));
        const auto [known, is_new] = shortest.try_emplace(walk.Kind(), path);
        if (is_new) by_tries.emplace(0, &known->second);
        if (path.size() <= known->second.size()) known->second = path;
      }
      if (terrain.timeouts_differ) walk.TryTheLease();
      walk.ExpectLeaseAgain();
    }
    EXPECT_GT(shortest.size(), 10u);
  }

 private:
  Prng prng_{static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed))};
};

TEST_P(RandomWalk, VotersChangeAndAreLost) {
  using enum Move;
  Search({.voters = 2, .learners = 1, .moves = {kWakeOne, kCut, kLose, kChangeVoters, kHandOver}},
         800);
}

TEST_P(RandomWalk, LostDisksReturn) {
  using enum Move;
  Search({.voters = 2, .disks = 2, .moves = {kWakeOne, kLose, kReport, kRestart, kServe}}, 50);
}

TEST_P(RandomWalk, HandOversFail) {
  using enum Move;
  Search({.moves = {kWait, kCut, kLose, kHandOver, kServe}}, 250);
}

TEST_P(RandomWalk, TimeoutsDifferAndChange) {
  using enum Move;
  Search({.disks = 3, .timeouts_differ = true, .moves = {kWait, kWakeOne, kCut, kRestart}}, 30);
}

TEST_P(RandomWalk, SnapshotsTravelBetweenDifferentTimeouts) {
  using enum Move;
  // Here a search finds a fault early or never, so several short ones find more.
  for (int i = 0; i < 8 && !HasFailure(); ++i)
    Search({.timeouts_differ = true, .moves = {kWakeOne, kCut, kTrim}}, 60);
}

TEST_P(RandomWalk, AllStepsInAMixedCluster) {
  using enum Move;
  Search(
      {4,
       1,
       2,
       true,
       {kWait, kWakeOne, kCut, kLose, kReport, kRestart, kChangeVoters, kHandOver, kServe, kTrim}},
      20);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomWalk, ::testing::Values(1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, RandomWalk, ::testing::Values(10));

}  // namespace
}  // namespace tenure::raft
