#include "tests/sim/churn/run.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/shared_value.h"
#include "tenure/testing/world.h"
#include "tests/sim/churn/fleet.h"
#include "tests/sim/scenario_log.h"

namespace tenure::sim::churn {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using client_internal::ReplicaBoard;
using for_testing::Clock;

constexpr int kRounds = 5;
constexpr int kBlowsOfStorm = 20;
constexpr double kDrift = 0.0099;
constexpr std::size_t kReplicasMax = 8;
constexpr absl::Duration kSettlesWithin = Seconds(40);

class Scene {
 public:
  explicit Scene(std::uint64_t seed)
      : world_(seed), wanted_(world_.Chance(0.7) ? 3 : 5), fleet_(&world_, "pod", wanted_) {
    fleet_.log = [this](const std::string& line) { log_.Note(line); };
    fleet_.dns = [this] { return AnswerOfDns(); };
    if (world_.Chance(0.3)) {
      log_.Visit("rough network");
      world_.network().SetDefaults({.latency_max = Within(Milliseconds(20)),
                                    .loss = 0.02,
                                    .duplication = 0.02,
                                    .reordering = 0.1});
    }
  }

  ScenarioOutcome Run() {
    Begin();
    for (int round = 0; round < kRounds && !log_.failed(); ++round) {
      PlayRound();
      Judge();
    }
    if (!log_.failed()) Storm();
    ScenarioOutcome outcome = log_.Outcome();
    outsider_node_.Kill();
    return outcome;
  }

 private:
  absl::Duration Within(absl::Duration most) {
    return world_.RandomDuration(Milliseconds(1), most);
  }
  Pod& AnyOf(const std::vector<Pod*>& pods) { return *pods[world_.RandomBelow(pods.size())]; }

  Pod& Add(std::string address = "") {
    Pod& pod = fleet_.Add({.place = absl::StrCat("host-", world_.RandomBelow(places_)),
                           .has_disk = has_disks_,
                           .address = std::move(address)});
    if (has_disks_) pod.node->disk().SetLatency(absl::ZeroDuration(), Within(Milliseconds(30)));
    for (const Clock clock : {Clock::kBoottime, Clock::kMonotonicRaw}) {
      if (clocks_drift_) pod.node->SetClockDrift(clock, world_.Chance(0.5) ? kDrift : -kDrift);
    }
    return pod;
  }

  // It may lag, and may show only three addresses.
  std::vector<std::string> AnswerOfDns() {
    if (world_.now() >= dns_cached_until_) {
      dns_cached_ = fleet_.Addresses();
      dns_cached_until_ = world_.now() + dns_ttl_;
    }
    std::vector<std::string> shown = dns_cached_;
    while (dns_is_partial_ && shown.size() > 3)
      shown.erase(shown.begin() + static_cast<std::ptrdiff_t>(world_.RandomBelow(shown.size())));
    return shown;
  }

  // ---- What the run begins with, and what must hold after each round

  void Begin() {
    for (std::uint64_t left = 1 + world_.RandomBelow(kReplicasMax); left > 0; --left) Add();
    fleet_.RunFor(Seconds(5));
    log_.Expect(!fleet_.LeadersStatus().has_value(), "a cluster has begun without an order");
    fleet_.Order(AnyOf(fleet_.Staying()));
    if (!log_.Expect(fleet_.RunUntil([this] { return fleet_.IsSettled(); }, kSettlesWithin),
                     "the order has made no cluster"))
      return;
    cluster_ = fleet_.LeadersStatus().value().cluster;
    outsider_ = fleet_.Connect(outsider_node_);
    fleet_.RunFor(Seconds(11));  // the wait for earlier holders
    TakeLock();
    log_.Expect(outsider_.shared_value("mark").Set("kept").ok(), "the first write has failed");
  }

  void TakeLock() {
    guard_ = LockGuard();
    absl::StatusOr<LockGuard> guard = outsider_.mutex("held").Lock({.wait = Seconds(30)});
    if (!log_.Expect(guard.ok(), "the outside client gets no lock: ", guard.status().message()))
      return;
    log_.Expect(guard->token() > last_token_, "a token has fallen");
    last_token_ = guard->token();
    guard_ = *std::move(guard);
  }

  void Judge() {
    const bool settles = fleet_.RunUntil([this] { return IsAtRest(); }, kSettlesWithin);
    ExpectOneCluster();
    for (const Pod& pod : fleet_.pods()) {
      log_.Expect(!pod.stopped_as_member, pod.name, " had to stop as a member");
      log_.Expect(!pod.member_stopped.has_value() || absl::IsAborted(*pod.member_stopped), pod.name,
                  " has lost its member for good");
    }
    if (!log_.Expect(settles, "the voters do not settle")) return;
    fleet_.RunFor(Seconds(1));  // the last change of voters commits
    const absl::StatusOr<StoredValue> mark = outsider_.shared_value("mark").Get(Seconds(10));
    log_.Expect(mark.ok() && mark->bytes == "kept", "the value is lost: ", mark.status().message());
    log_.Expect(guard_.Valid(), "the outside client has lost its lock");
    ExpectOneHolder();
    if (world_.Chance(0.3)) TakeLock();
  }

  void ExpectOneCluster() {
    for (const Pod& pod : fleet_.pods()) {
      const ReplicaBoard::Facts facts = pod.facts();
      for (const ClusterId& known : {facts.cluster, facts.last_cluster_of_member})
        log_.Expect(known.empty() || known == cluster_, pod.name, " knows a second cluster");
    }
  }

  void ExpectOneHolder() {
    Pod& rival = AnyOf(fleet_.Staying());
    const absl::StatusOr<LockGuard> second = rival.coordinator.mutex("held").TryLock();
    log_.Expect(!second.ok() || !second->Valid() || !guard_.Valid(), rival.name,
                " is a second holder");
  }

  // Each replica hears the leader, and only the voters have a cluster.
  bool IsAtRest() {
    if (!fleet_.IsSettled()) return false;
    const std::vector<Pod*> voters = fleet_.Voters();
    return std::ranges::all_of(fleet_.Staying(), [&](Pod* pod) {
      const ReplicaBoard::Facts facts = pod->facts();
      const bool is_in_cluster = facts.member == ReplicaBoard::Member::kInCluster;
      return facts.HearsLeader(pod->node->loop().Now()) &&
             is_in_cluster == std::ranges::contains(voters, pod);
    });
  }

  // ---- The rounds

  void PlayRound() {
    fleet_.RunFor(Within(Seconds(12)));
    if (!log_.Expect(fleet_.RunUntil([this] { return IsAtRest(); }, kSettlesWithin), "no rest"))
      return;
    if (world_.Chance(0.3)) {
      log_.Visit("stray order");
      fleet_.Order(AnyOf(fleet_.Staying()));
    }
    const std::vector<Pod*> voters = fleet_.Voters();
    // A dead voter that had no successor still counts, so no further one may fail.
    if (fleet_.LeadersStatus().value().members.size() > voters.size())
      return world_.Chance(0.5) ? Scale() : Roll();
    if (voters.size() >= 3 && world_.Chance(0.55)) return Sicken(AnyOf(voters));
    const std::uint64_t dice = world_.RandomBelow(6);
    if (dice == 0) return Roll();
    if (dice == 1) return SwitchOver(nullptr);
    if (dice == 2) return StopAllFirst();
    if (dice == 3) return LoseSuccessor(AnyOf(voters));
    if (dice == 4 && voters.size() > 1) return RestartInPlace(AnyOf(voters));
    Scale();
  }

  void Sicken(Pod& voter) {
    const std::uint64_t dice = world_.RandomBelow(has_disks_ ? 7 : 5);
    if (dice == 0) return SwitchOver(&voter);
    if (dice == 1) return Crash(voter);
    if (dice == 2) return CutOff(voter);
    if (dice == 3) return Pause(voter);
    if (dice == 4) return RollBesideCutOff(voter);
    if (dice == 5) return StallDisk(voter);
    WipeDisk(voter);
  }

  void AwaitReady(const std::vector<Pod*>& pods) {
    const auto is_ready = [](Pod* pod) {
      return pod->facts().HearsLeader(pod->node->loop().Now());
    };
    log_.Expect(
        fleet_.RunUntil([&] { return std::ranges::all_of(pods, is_ready); }, kSettlesWithin),
        "a new replica does not find the cluster");
  }

  void Roll() {
    log_.Visit("rolling update");
    Replace(fleet_.Staying());
  }

  void Replace(std::vector<Pod*> old) {
    while (!old.empty()) {
      AwaitReady({&Add()});
      Pod& next = AnyOf(old);
      std::erase(old, &next);
      fleet_.Terminate(next);
      fleet_.RunFor(Within(Seconds(2)));
    }
  }

  void SwitchOver(Pod* crashes) {
    log_.Visit(crashes == nullptr ? "blue-green" : "blue-green with a crash");
    const std::vector<Pod*> blue = fleet_.Staying();
    std::vector<Pod*> green(1 + world_.RandomBelow(kReplicasMax));
    for (Pod*& pod : green) pod = &Add();
    AwaitReady(green);
    // The voters may have changed meanwhile, and their number may have grown.
    fleet_.RunUntil([this] { return fleet_.IsSettled(); }, kSettlesWithin);
    if (crashes != nullptr) fleet_.Kill(*crashes);
    for (Pod* const pod : blue) fleet_.Terminate(*pod);
  }

  // One voter has time to wait for the successors, and the other replicas have little.
  void StopAllFirst() {
    log_.Visit("all stop before the successors start");
    const Pod* const patient = &AnyOf(fleet_.Voters());
    const std::vector<Pod*> blue = fleet_.Staying();
    for (Pod* const pod : blue) fleet_.Terminate(*pod, pod == patient ? Seconds(60) : Seconds(8));
    fleet_.RunFor(Within(Seconds(15)));
    for (std::size_t left = blue.size(); left > 0; --left) Add();
  }

  void LoseSuccessor(Pod& voter) {
    log_.Visit("a successor crashes");
    Add();
    AwaitReady({&Add()});
    fleet_.RunUntil([this] { return IsAtRest(); }, kSettlesWithin);
    const std::vector<Pod*> voters = fleet_.Voters();
    fleet_.Terminate(voter);
    if (!std::ranges::contains(voters, &voter)) return;
    Pod* successor = nullptr;
    const auto has_joined = [&] {
      for (Pod* const pod : fleet_.Staying()) {
        const bool is_in_cluster = pod->facts().member == ReplicaBoard::Member::kInCluster;
        if (is_in_cluster && !std::ranges::contains(voters, pod)) successor = pod;
      }
      return successor != nullptr;
    };
    // Event by event, so that the crash comes before the promotion.
    if (world_.RunUntil(has_joined, Seconds(2))) fleet_.Kill(*successor);
    Add();
  }

  void Scale() {
    const std::size_t count = 1 + world_.RandomBelow(kReplicasMax);
    log_.Visit(count < fleet_.Staying().size() ? "scale down" : "scale up");
    while (fleet_.Staying().size() > count) fleet_.Terminate(AnyOf(fleet_.Staying()));
    while (fleet_.Staying().size() < count) Add();
  }

  void RestartInPlace(Pod& voter) {
    log_.Visit("restart in place");
    fleet_.Kill(voter);
    fleet_.RunFor(Within(fleet_.Staying().size() == 1 ? Seconds(1) : Seconds(8)));
    fleet_.Restart(voter);
  }

  // Death alone never shrinks the cluster, so a successor has to come.
  void Crash(Pod& voter) {
    const bool reuses_address = world_.Chance(0.5);
    log_.Visit(reuses_address ? "crash, and the address is reused" : "crash");
    fleet_.Kill(voter);
    fleet_.RunFor(Within(Seconds(6)));
    Add(reuses_address ? voter.options.address : "");
  }

  void CutOff(Pod& voter) {
    log_.Visit("cut off");
    world_.network().Isolate(*voter.node);
    fleet_.RunFor(Within(Seconds(90)));
    world_.network().MendAll();
  }

  void RollBesideCutOff(Pod& voter) {
    log_.Visit("rolling update while a voter is cut off");
    std::vector<Pod*> others = fleet_.Staying();
    std::erase(others, &voter);
    world_.network().Isolate(*voter.node);
    Replace(std::move(others));
    world_.network().MendAll();
  }

  void Pause(Pod& voter) {
    const bool suspends = world_.Chance(0.5);
    log_.Visit(suspends ? "suspend" : "pause");
    suspends ? voter.node->Suspend() : voter.node->Pause();
    fleet_.RunFor(Within(Seconds(15)));
    voter.node->Resume();
  }

  void StallDisk(Pod& voter) {
    log_.Visit("disk stalls");
    voter.node->disk().Stall();
    fleet_.RunFor(Within(Seconds(30)));
    voter.node->disk().Resume();
  }

  void WipeDisk(Pod& voter) {
    log_.Visit("restart with an empty disk");
    fleet_.Kill(voter);
    voter.node->disk().Wipe();
    fleet_.Restart(voter);
  }

  // ---- The end: faults in any number, which may lose the state

  void Storm() {
    log_.Visit("storm");
    for (int blow = 0; blow < kBlowsOfStorm && !log_.failed(); ++blow) {
      if (fleet_.Staying().empty()) Add();
      Strike(AnyOf(fleet_.Staying()));
      fleet_.RunFor(Within(Seconds(3)));
      ExpectOneCluster();
    }
    world_.network().MendAll();
    if (!fleet_.Staying().empty()) ExpectOneHolder();
  }

  void Strike(Pod& pod) {
    const std::uint64_t dice = world_.RandomBelow(8);
    if (dice == 0) return fleet_.Terminate(pod, Within(Seconds(10)));
    if (dice == 1) return fleet_.Kill(pod);
    if (dice == 2) return world_.network().Isolate(*pod.node);
    if (dice == 3) return world_.network().MendAll();
    if (dice == 4) {
      fleet_.Kill(pod);
      return fleet_.Restart(pod);
    }
    // An order to a replica that has never reached the cluster is the operator's mistake.
    if (dice == 5 && !pod.facts().known_cluster().empty()) return fleet_.Order(pod);
    Add();
  }

  for_testing::World world_;
  ScenarioLog log_{&world_};
  const int wanted_;
  const std::uint64_t places_ = 1 + world_.RandomBelow(4);
  const bool has_disks_ = world_.Chance(0.3);
  const bool clocks_drift_ = world_.Chance(0.5);
  const bool dns_is_partial_ = world_.Chance(0.3);
  const absl::Duration dns_ttl_ = world_.Chance(0.3) ? Within(Seconds(5)) : absl::ZeroDuration();
  std::vector<std::string> dns_cached_;
  absl::Duration dns_cached_until_;
  Fleet fleet_;

  ClusterId cluster_;
  for_testing::VirtualNode& outsider_node_ = world_.AddNode("outsider");
  Coordinator outsider_;
  LockGuard guard_;
  Revision last_token_ = 0;
};

}  // namespace

ScenarioOutcome Run(std::uint64_t seed) { return Scene(seed).Run(); }

}  // namespace tenure::sim::churn
