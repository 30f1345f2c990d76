#include "tests/sim/links/run.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "backends/remote/remote_backend.h"
#include "tenure/testing/world.h"
#include "testing/virtual_link.h"
#include "tests/sim/distant_link.h"
#include "tests/sim/links/topology.h"
#include "tests/sim/links/watched_link.h"
#include "tests/sim/scenario_log.h"

namespace tenure::sim::links {
namespace {

using absl::Milliseconds;
using absl::Seconds;

constexpr absl::Duration kDefaultTtl = Seconds(10);
// The property allows a second. The rest is for the commit.
constexpr absl::Duration kWayMax = Milliseconds(950);
// The limit for a client whose new connections take three such round trips.
constexpr absl::Duration kDistanceMax = Milliseconds(750);
constexpr char kBalancer[] = "balancer:1";
constexpr char kNowhere[] = "nowhere:1";

class Scene {
 public:
  explicit Scene(std::uint64_t seed)
      : world_(seed), members_(world_.Chance(0.6) ? 3 : 5), healthy_(members_, members_ + 3) {
    for (Host host = 0; host < members_; ++host) AddHost(Kind::kReplica);
    for (const Kind kind : {Kind::kNear, Kind::kDistant, Kind::kBalanced}) AddHost(kind);
    healthy_.ApplyTo(world_.network());
    for (Host host = 0; host < members_; ++host) StartMember(host, /*first=*/true);
  }

  ScenarioOutcome Run() {
    for (int round = 0; round < 3 && !log_.failed(); ++round) {
      TakeLocks();
      const std::uint64_t dice = world_.RandomBelow(6);
      if (dice == 0) {
        HangLeader();
      } else if (dice == 1) {
        LoseQuorum();
      } else {
        SickenParts();
      }
      ExpectDirectWays();
    }
    ScenarioOutcome outcome = log_.Outcome();
    for (Process& process : processes_) process.node->Kill();
    return outcome;
  }

 private:
  enum class Kind : std::uint8_t {
    kReplica,
    kNear,
    kDistant,   // up to kDistanceMax away, and a connection takes three round trips
    kBalanced,  // reaches the members only through a load balancer
  };
  struct Process {
    Host host = 0;
    Kind kind = Kind::kNear;
    for_testing::VirtualNode* node = nullptr;
    std::shared_ptr<Traffic> traffic = std::make_shared<Traffic>();
    Coordinator coordinator;
    LockGuard guard;
    std::unique_ptr<Member> member;
  };

  void Expect(bool holds, const Process& process, const auto&... otherwise) {
    log_.Expect(holds, NameOf(process.host), " ", otherwise...);
  }
  absl::Duration Within(absl::Duration most) {
    return world_.RandomDuration(Milliseconds(1), most);
  }
  Host AnyFollower() { return (leader_ + 1 + world_.RandomBelow(members_ - 1)) % members_; }
  std::string NewName() { return absl::StrCat("lock-", ++names_); }

  // ---- The hosts

  void AddHost(Kind kind) {
    Process& process = processes_.emplace_back();
    process.host = processes_.size() - 1;
    process.kind = kind;
    process.node = &world_.AddNode(NameOf(process.host), {.disk = {.durable = true}});
    world_.network().SetLinks(NameOf(process.host), kNowhere, false);
    const absl::Duration distance =
        kind == Kind::kDistant ? Within(kDistanceMax) : absl::ZeroDuration();
    backends::RemoteBackendOptions options{.linger = absl::ZeroDuration(),
                                           .seed = world_.RandomBelow(1U << 30)};
    for (Host member = 0; member < members_; ++member) {
      options.endpoints.push_back(MemberAddressOf(member));
      healthy_.Delay(process.host, member, distance / 2);
      healthy_.Delay(member, process.host, distance / 2);
    }
    if (kind == Kind::kBalanced) options.endpoints = {kBalancer};
    const std::shared_ptr<Loop> loop(std::shared_ptr<void>(), &process.node->loop());
    process.coordinator = Coordinator(
        backends::NewRemoteBackend(loop, LinksOf(process, 2 * distance), options),
        {.session = {.label = NameOf(process.host)}, .seed = 1 + world_.RandomBelow(1U << 30)});
    if (world_.Chance(0.3)) KeepBusy(process);
  }

  LinkFactory LinksOf(Process& process, absl::Duration set_up) {
    const LinkFactory links = DistantLinks(process.node->loop(), set_up,
                                           for_testing::VirtualLinks(world_, *process.node));
    return [this, &process, links](const std::string& address, LinkSink* sink) {
      std::string target = address;
      if (process.kind == Kind::kBalanced) {
        target = address == kBalancer ? MemberAddressOf(balanced_++ % members_) : kNowhere;
      }
      log_.Note(NameOf(process.host), " dials ", target);
      return std::make_unique<WatchedLink>(links(target, sink), process.traffic);
    };
  }

  // A busy client notices a fault at once, and an idle one only at its next renewal.
  void KeepBusy(Process& process) {
    world_.After(Within(Milliseconds(600)), [this, &process] {
      process.node->loop().Post([this, &process] {
        process.coordinator.mutex(NewName()).Lock({.wait = Seconds(2)}, [](const auto&) {});
        KeepBusy(process);
      });
    });
  }

  void StartMember(Host host, bool first) {
    std::vector<std::string> list(members_);
    for (Host each = 0; each < members_; ++each) {
      list[each] = absl::StrCat(NameOf(each), "=", MemberAddressOf(each));
    }
    MemberOptions options{
        .id = NameOf(host), .cluster = absl::StrJoin(list, ","), .assert_new = first};
    options.on_new_leader = [this, host](const std::string& address) {
      processes_[host].coordinator.backend()->SuggestLeader(address);
      if (address != MemberAddressOf(host)) return;
      log_.Note(NameOf(host), " leads");
      leader_ = host;
      ++elections_;
    };
    processes_[host].member = *processes_[host].node->StartMember(std::move(options));
  }

  // ---- What each round begins and ends with

  LockGuard ExpectLock(Process& process, absl::Duration wait) {
    absl::StatusOr<LockGuard> guard = process.coordinator.mutex(NewName()).Lock({.wait = wait});
    Expect(guard.ok(), process, "gets no lock: ", guard.status().message());
    return std::move(guard).value_or(LockGuard());
  }

  void TakeLocks() {
    for (Process& process : processes_) {
      process.guard = LockGuard();
      const absl::Status ready = process.coordinator.CheckReady(Seconds(20));
      Expect(ready.ok(), process, "finds no leader: ", ready.message());
      process.guard = ExpectLock(process, Seconds(20));
    }
    world_.RunFor(Seconds(1) + Within(kDefaultTtl / 3));
  }

  void ExpectDirectWays() {
    log_.Note("all is repaired");
    healthy_.ApplyTo(world_.network());
    world_.RunFor(Seconds(20));
    for (Process& process : processes_) {
      if (process.kind == Kind::kBalanced || !process.guard.Valid()) continue;
      Expect(!process.traffic->last_write_was_forwarded, process, "stays with a forwarder");
      Expect(process.traffic->open == 1, process, "has ", process.traffic->open, " connections");
    }
  }

  // ---- The rounds

  void SickenParts() {
    const int elections = elections_;
    const bool one_by_one = world_.Chance(0.3);
    Topology sick = healthy_;
    for (std::uint64_t left = 1 + world_.RandomBelow(one_by_one ? 3 : 2 * members_); left > 0;
         --left) {
      AddFault(sick);
      sick.ApplyTo(world_.network());
      if (one_by_one) world_.RunFor(Within(Seconds(5)));
    }
    world_.RunFor(1.5 * kDefaultTtl);
    Expect(elections_ == elections, processes_[leader_], "has replaced a leader with a quorum");
    for (Process& process : processes_) {
      const absl::Duration way = sick.BestWay(process.host, leader_);
      if (way > kWayMax) continue;
      // A lease has room for only one search of a distant client.
      if (process.kind == Kind::kDistant && (one_by_one || way > kDistanceMax)) continue;
      Expect(process.guard.Valid(), process, "has lost its lock");
      ExpectLock(process, Seconds(5));
      if (process.traffic->last_write_was_forwarded) log_.Visit("forwarded");
      ExpectReady(process, sick);
    }
  }

  void AddFault(Topology& sick) {
    const bool breaks = world_.Chance(0.6);
    const absl::Duration delay = breaks ? absl::InfiniteDuration() : Within(Seconds(8));
    const bool both_ways = world_.Chance(0.5);
    const bool whole_member = world_.Chance(0.25);
    const Host member = whole_member || world_.Chance(0.4) ? AnyFollower() : leader_;
    const Host other = world_.RandomBelow(processes_.size());
    const bool outwards = world_.Chance(0.5);
    Topology worse = sick;
    for (Host host = 0; host < processes_.size(); ++host) {
      if (!whole_member && host != other) continue;
      if (both_ways || outwards) worse.Delay(member, host, delay);
      if (both_ways || !outwards) worse.Delay(host, member, delay);
    }
    if (!worse.HasFastQuorum(leader_)) return;
    sick = std::move(worse);
    if (whole_member) {
      log_.Visit(breaks ? "member cut off" : "slow member");
    } else if (breaks) {
      log_.Visit(both_ways ? "broken link" : "one-way link");
    } else {
      log_.Visit("slow link");
    }
    log_.Note(NameOf(member), both_ways || !outwards ? " <" : " ",
              both_ways || outwards ? "-> " : "- ", whole_member ? "all" : NameOf(other), " takes ",
              absl::FormatDuration(delay));
  }

  // What Replica::readiness asks, with its default timeout, on a host whose link is well.
  void ExpectReady(Process& process, const Topology& sick) {
    if (process.kind == Kind::kBalanced ||
        sick.RoundTrip(process.host, leader_) > absl::ZeroDuration()) {
      return;
    }
    const absl::Status ready = process.coordinator.CheckReady(Seconds(1));
    Expect(ready.ok(), process, "is not ready: ", ready.message());
    if (process.member == nullptr) return;
    const absl::StatusOr<ClusterStatus> own = process.member->coordinator().Status(Seconds(1));
    const std::string why = own.ok() ? WhyNotReady(*own) : own.status().ToString();
    Expect(why.empty(), process, "has a member that is not ready: ", why);
  }

  // A replica learns the successor from its member, also if it only waits for a lock.
  void HangLeader() {
    Process& hung = processes_[leader_];
    Process& holder = processes_[(leader_ + 1) % members_];
    Process& waiter = processes_[(leader_ + 2) % members_];
    LockGuard held = ExpectLock(holder, Seconds(5));
    const auto granted = std::make_shared<bool>(false);
    waiter.coordinator.mutex(held.name()).Lock({.wait = Seconds(20)}, [granted](const auto& guard) {
      *granted = guard.ok();
    });
    world_.RunFor(Milliseconds(100));
    log_.Visit("hung leader");
    hung.node->Pause();
    held = LockGuard();
    world_.RunUntil([&] { return leader_ != hung.host; }, kDefaultTtl);
    world_.RunFor(Milliseconds(200));
    Expect(*granted, waiter, "still waits for a lock that the new leader could grant");
    world_.RunFor(kDefaultTtl);
    for (const Process& process : processes_) {
      if (&process != &hung) Expect(process.guard.Valid(), process, "has lost its lock");
    }
    hung.node->Resume();
  }

  // The members lose each other, and some followers stop.
  void LoseQuorum() {
    log_.Visit("no leader");
    SetMemberLinks(false);
    const Host stopped = AnyFollower();
    if (world_.Chance(0.5)) processes_[stopped].member.reset();
    const auto answers = std::make_shared<std::vector<bool>>(processes_.size());
    world_.RunFor(Seconds(1));  // the leader steps down
    for (Process& process : processes_) {
      process.coordinator.CheckReady(
          absl::Minutes(1),
          [answers, host = process.host](const absl::Status&) { (*answers)[host] = true; });
    }
    world_.RunFor(Seconds(3));
    for (Process& process : processes_) process.traffic->dials = process.traffic->pings = 0;
    constexpr int kWatchedS = 20;
    world_.RunFor(Seconds(kWatchedS));
    for (const Process& process : processes_) {
      const Traffic& traffic = *process.traffic;
      Expect(traffic.dials <= kWatchedS + 1, process, "dials ", traffic.dials, " times");
      Expect(traffic.pings >= kWatchedS, process, "pings only ", traffic.pings, " times");
    }

    const int elections = elections_;
    SetMemberLinks(true);
    world_.RunUntil([&] { return elections_ > elections; }, Seconds(30));
    world_.RunFor(Seconds(1));
    for (const Process& process : processes_) {
      if (process.kind == Kind::kDistant) continue;
      Expect((*answers)[process.host], process, "has not found the new leader");
    }
    if (processes_[stopped].member == nullptr) StartMember(stopped, /*first=*/false);
  }

  void SetMemberLinks(bool up) {
    for (Host a = 0; a < members_; ++a) {
      for (Host b = 0; b < a; ++b) {
        world_.network().SetLinks(MemberAddressOf(a), MemberAddressOf(b), up);
      }
    }
  }

  for_testing::World world_;
  ScenarioLog log_{&world_};
  const std::size_t members_;
  Topology healthy_;
  Host leader_ = 0;
  int elections_ = 0;
  int names_ = 0;
  std::size_t balanced_ = 0;  // the connections that the load balancer has passed on
  std::deque<Process> processes_;
};

}  // namespace

ScenarioOutcome Run(std::uint64_t seed) { return Scene(seed).Run(); }

}  // namespace tenure::sim::links
