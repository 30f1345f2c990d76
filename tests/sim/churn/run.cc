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

namespace tenure::sim::churn {
namespace {

using absl::Milliseconds;
using absl::Seconds;

constexpr int kRounds = 5;
constexpr std::size_t kReplicasMax = 8;
constexpr absl::Duration kSettlesWithin = Seconds(40);

class Scene {
 public:
  explicit Scene(std::uint64_t seed)
      : world_(seed), wanted_(world_.Chance(0.7) ? 3 : 5), fleet_(&world_, "pod", wanted_) {
    fleet_.log = [this](const std::string& line) { Note(line); };
    fleet_.dns = [this] { return AnswerOfDns(); };
    if (world_.Chance(0.3)) {
      Visit("rough network");
      world_.network().SetDefaults({.latency_max = Within(Milliseconds(20)),
                                    .loss = 0.02,
                                    .duplication = 0.02,
                                    .reordering = 0.1});
    }
  }

  ScenarioOutcome Run() {
    Begin();
    for (int round = 0; round < kRounds && outcome_.violation.empty(); ++round) {
      PlayRound();
      Judge();
    }
    outcome_.trace_hash = world_.trace_hash();
    ScenarioOutcome outcome = outcome_;
    outsider_node_.Kill();
    return outcome;
  }

 private:
  void Note(const auto&... parts) {
    if (!outcome_.violation.empty()) return;
    outcome_.time_line.push_back(absl::StrCat(absl::FormatDuration(world_.now()), ": ", parts...));
  }
  void Visit(const char* path) {
    Note(path);
    outcome_.marks.Visit(path);
  }
  bool Expect(bool holds, const auto&... otherwise) {
    if (holds || !outcome_.violation.empty()) return holds;
    Note(otherwise...);
    outcome_.violation = outcome_.time_line.back();
    return false;
  }
  absl::Duration Within(absl::Duration most) {
    return world_.RandomDuration(Milliseconds(1), most);
  }
  Pod& AnyOf(const std::vector<Pod*>& pods) { return *pods[world_.RandomBelow(pods.size())]; }

  Pod& Add(std::string address = "") {
    return fleet_.Add({.place = absl::StrCat("host-", world_.RandomBelow(places_)),
                       .has_disk = has_disks_,
                       .address = std::move(address)});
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
    Expect(!fleet_.LeadersStatus().has_value(), "a cluster has begun without an order");
    fleet_.Order(AnyOf(fleet_.Staying()));
    if (!Expect(fleet_.RunUntil([this] { return fleet_.IsSettled(); }, kSettlesWithin),
                "the order has made no cluster"))
      return;
    cluster_ = fleet_.LeadersStatus().value().cluster;
    outsider_ = fleet_.Connect(outsider_node_);
    fleet_.RunFor(Seconds(11));  // the wait for earlier holders
    TakeLock();
    Expect(outsider_.shared_value("mark").Set("kept").ok(), "the first write has failed");
  }

  void TakeLock() {
    guard_ = LockGuard();
    absl::StatusOr<LockGuard> guard = outsider_.mutex("held").Lock({.wait = Seconds(30)});
    if (!Expect(guard.ok(), "the outside client gets no lock: ", guard.status().message())) return;
    Expect(guard->token() > last_token_, "a token has fallen");
    last_token_ = guard->token();
    guard_ = *std::move(guard);
  }

  void Judge() {
    const bool settles = fleet_.RunUntil([this] { return IsAtRest(); }, kSettlesWithin);
    for (const Pod& pod : fleet_.pods()) {
      const auto facts = pod.facts();
      for (const ClusterId& known : {facts.cluster, facts.last_cluster_of_member})
        Expect(known.empty() || known == cluster_, pod.name, " knows a second cluster");
      Expect(!pod.stopped_as_member, pod.name, " had to stop as a member");
      Expect(!pod.member_stopped.has_value() || absl::IsAborted(*pod.member_stopped), pod.name,
             " has lost its member for good");
    }
    if (!Expect(settles, "the voters do not settle")) return;
    fleet_.RunFor(Seconds(1));  // the last change of voters commits
    const absl::StatusOr<StoredValue> mark = outsider_.shared_value("mark").Get(Seconds(10));
    Expect(mark.ok() && mark->bytes == "kept", "the value is lost: ", mark.status().message());
    Expect(guard_.Valid(), "the outside client has lost its lock");
    if (world_.Chance(0.3)) TakeLock();
  }

  // Each replica hears the leader, and only the voters have a cluster.
  bool IsAtRest() {
    using client_internal::ReplicaBoard;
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
    if (!Expect(fleet_.RunUntil([this] { return IsAtRest(); }, kSettlesWithin), "no rest")) return;
    if (world_.Chance(0.3)) {
      Visit("stray order");
      fleet_.Order(AnyOf(fleet_.Staying()));
    }
    const std::vector<Pod*> voters = fleet_.Voters();
    // A dead voter that had no successor still counts, so no further one may fail.
    if (fleet_.LeadersStatus().value().members.size() > voters.size())
      return world_.Chance(0.5) ? Scale() : Roll();
    const std::uint64_t dice = world_.RandomBelow(voters.size() >= 3 ? 8 : 4);
    if (dice == 0) return Roll();
    if (dice == 1) return SwitchOver(nullptr);
    if (dice == 2) return Scale();
    if (dice == 3) return voters.size() == 1 ? Scale() : RestartInPlace(AnyOf(voters));
    if (dice == 4) return SwitchOver(&AnyOf(voters));
    if (dice == 5) return Crash(AnyOf(voters));
    if (dice == 6) return CutOff(AnyOf(voters));
    Pause(AnyOf(voters));
  }

  void AwaitReady(const std::vector<Pod*>& pods) {
    const auto is_ready = [](Pod* pod) {
      return pod->facts().HearsLeader(pod->node->loop().Now());
    };
    Expect(fleet_.RunUntil([&] { return std::ranges::all_of(pods, is_ready); }, kSettlesWithin),
           "a new replica does not find the cluster");
  }

  void Roll() {
    Visit("rolling update");
    for (std::vector<Pod*> old = fleet_.Staying(); !old.empty();) {
      AwaitReady({&Add()});
      Pod& next = AnyOf(old);
      std::erase(old, &next);
      fleet_.Terminate(next);
      fleet_.RunFor(Within(Seconds(2)));
    }
  }

  void SwitchOver(Pod* crashes) {
    Visit(crashes == nullptr ? "blue-green" : "blue-green with a crash");
    const std::vector<Pod*> blue = fleet_.Staying();
    std::vector<Pod*> green(1 + world_.RandomBelow(kReplicasMax));
    for (Pod*& pod : green) pod = &Add();
    AwaitReady(green);
    // The voters may have changed meanwhile, and their number may have grown.
    fleet_.RunUntil([this] { return fleet_.IsSettled(); }, kSettlesWithin);
    if (crashes != nullptr) fleet_.Kill(*crashes);
    for (Pod* const pod : blue) fleet_.Terminate(*pod);
  }

  void Scale() {
    const std::size_t count = 1 + world_.RandomBelow(kReplicasMax);
    Visit(count < fleet_.Staying().size() ? "scale down" : "scale up");
    while (fleet_.Staying().size() > count) fleet_.Terminate(AnyOf(fleet_.Staying()));
    while (fleet_.Staying().size() < count) Add();
  }

  void RestartInPlace(Pod& voter) {
    Visit("restart in place");
    fleet_.Kill(voter);
    fleet_.RunFor(Within(fleet_.Staying().size() == 1 ? Seconds(1) : Seconds(8)));
    fleet_.Restart(voter);
  }

  // Death alone never shrinks the cluster, so a successor has to come.
  void Crash(Pod& voter) {
    const bool reuses_address = world_.Chance(0.5);
    Visit(reuses_address ? "crash, and the address is reused" : "crash");
    fleet_.Kill(voter);
    fleet_.RunFor(Within(Seconds(6)));
    Add(reuses_address ? voter.options.address : "");
  }

  void CutOff(Pod& voter) {
    Visit("cut off");
    world_.network().Isolate(*voter.node);
    fleet_.RunFor(Within(Seconds(90)));
    world_.network().MendAll();
  }

  void Pause(Pod& voter) {
    Visit("pause");
    voter.node->Pause();
    fleet_.RunFor(Within(Seconds(15)));
    voter.node->Resume();
  }

  for_testing::World world_;
  ScenarioOutcome outcome_;
  const int wanted_;
  const std::uint64_t places_ = 1 + world_.RandomBelow(4);
  const bool has_disks_ = world_.Chance(0.3);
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
