// A member receives a part of a snapshot, and then catches up from another leader's log.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using testing::World;

void SendAcquires(Caller& caller, Session& session, int commands, const std::string& prefix) {
  std::vector<ClientRequest> requests;
  for (int i = 0; i < commands; ++i) {
    Command command = session.Acquire(prefix + std::to_string(session.last), absl::ZeroDuration());
    std::get<AcquireLock>(command.operation).value = std::string(4000, 'v');
    command.acknowledged_through = command.sequence - 1;
    requests.push_back({.id = caller.NextId(),
                        .kind = RequestKind::kWrite,
                        .command = machine::EncodeCommand(command)});
  }
  caller.SendMany(std::move(requests));
}

// Kills member `lost` under load and restarts it. True if it catches up and the leader refuses no
// command.
bool CatchesUp(World& world, Cluster& cluster, int leader, int lost) {
  cluster.Kill(lost);
  auto more = Caller::Port(cluster, leader);
  Session t = OpenSessionOn(*more, absl::Seconds(59), 2);
  int refused = 0;
  for (int i = 0; i < 150; ++i) {  // writes 24 MB in all, more than log_bytes_max
    SendAcquires(*more, t, 40, "t");
    world.RunFor(absl::Milliseconds(100));
  }
  for (const auto& [id, reply] : more->replies) {
    if (reply.refusal != Refusal::kNone) ++refused;
  }
  cluster.Restart(lost);
  world.RunFor(absl::Seconds(60));
  const bool back = cluster.Status(lost).applied + 10 > cluster.Status(leader).applied;
  const auto last = more->Await(more->Write(t.Acquire("z", absl::ZeroDuration())));
  return back && refused == 0 && last.refusal == Refusal::kNone;
}

// Returns a negative number if the seed did not produce a partly received snapshot. Otherwise
// returns 1 if the last restarted member caught up and no command was refused, and 2 if not.
int RunScenario(std::uint64_t seed) {
  World world(seed);
  int leader = -1, slow = -1, away = -1;
  int chunks = 0;
  ClusterOptions options;
  options.change = [](MemberOptions& o) {
    o.snapshot_log_bytes = 400'000;
    o.log_bytes_max = 16 << 20;
  };
  Cluster* c = nullptr;
  options.on_send = [&](int i, const Envelope& envelope) {
    const auto* message = std::get_if<raft::Message>(&envelope.body);
    if (message == nullptr || i != leader) return;
    const auto* request = std::get_if<raft::SnapshotRequest>(message);
    if (request != nullptr && envelope.to.name == c->name(away)) ++chunks;
  };
  Cluster cluster(world, std::move(options));
  c = &cluster;
  cluster.StartAll();
  if (!cluster.AwaitConverged()) return -1;
  const int a = cluster.Leader();
  slow = Other(cluster, a);
  away = Other(cluster, slow);
  if (away == a) return -2;
  auto caller = Caller::Port(cluster, a);
  Session s = OpenSessionOn(*caller, absl::Seconds(59), 1);
  for (int i = 0; i < 60; ++i) {
    SendAcquires(*caller, s, 40, "k");
    world.RunFor(absl::Milliseconds(50));
  }
  // One follower's disk is slow, so its own snapshot takes a while, even in large pieces.
  cluster.machine(slow).disk().SetLatency(absl::Milliseconds(280), absl::Milliseconds(290));
  const int before = static_cast<int>(world.RandomBelow(40));
  for (int i = 0; i < before; ++i) {
    SendAcquires(*caller, s, 20, "k");
    world.RunFor(absl::Milliseconds(30));
  }
  cluster.Isolate(away, true);
  const int during = 11 + static_cast<int>(world.RandomBelow(14));
  for (int i = 0; i < during; ++i) {
    SendAcquires(*caller, s, 20, "k");
    world.RunFor(absl::Milliseconds(30));
  }
  leader = a;
  cluster.Isolate(away, false);
  if (!world.RunUntil([&] { return chunks > 0; }, absl::Milliseconds(300))) return -3;
  world.RunFor(absl::Milliseconds(1));  // the first piece arrives
  leader = -1;
  caller.reset();
  cluster.Kill(a);  // in the middle of the snapshot
  if (!cluster.AwaitConverged()) return -4;
  if (cluster.Logged(away, "installed the leader's snapshot")) return -5;
  cluster.machine(slow).disk().SetLatency(absl::ZeroDuration(), absl::ZeroDuration());
  // `away` has caught up from the next leader's log. The killed member is replaced.
  cluster.Restart(a);
  if (!cluster.AwaitConverged()) return -6;
  world.RunFor(absl::Seconds(3));
  // `away` becomes the leader. Then `slow` is killed and restarts without its data.
  auto operator_ = Caller::Port(cluster, cluster.Leader());
  if (cluster.Leader() != away) {
    operator_->Change(MemberAction::kTransfer, cluster.name(away));
    if (!world.RunUntil([&] { return cluster.Leader() == away; }, absl::Seconds(5))) return -7;
  }
  operator_.reset();
  return CatchesUp(world, cluster, away, slow) ? 1 : 2;
}

// It takes two minutes under a sanitizer.
TEST(AbandonedSnapshotTest, MemberWithAPartialSnapshotLaterLeadsAndLetsOthersCatchUp_NoSanitizer) {
  int reached = 0;
  for (std::uint64_t seed = 1; seed <= 200 && reached < 1; ++seed) {
    const int outcome = RunScenario(seed);
    if (outcome <= 0) continue;
    ++reached;
    EXPECT_EQ(outcome, 1) << "seed " << seed;
  }
  EXPECT_EQ(reached, 1) << "no seed produced a partly received snapshot";
}

}  // namespace
}  // namespace tenure::member
