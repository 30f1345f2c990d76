#include "tests/sim/kept/run.h"

#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "tenure/kept_locks.h"
#include "tenure/lock_set.h"
#include "tests/sim/kept/hint_loser.h"
#include "tests/sim/kept/judge.h"

namespace tenure::sim::kept {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using for_testing::VirtualNode;

constexpr absl::Duration kTtl = Seconds(6);
// Many round trips, and far less than the longest `keep`.
constexpr absl::Duration kPrompt = Milliseconds(100);

class Scene {
 public:
  explicit Scene(std::uint64_t seed) : world_(seed) {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      servers_[i].node = &world_.AddNode(absl::StrCat("n", i + 1), {.disk = {.durable = true}});
      StartMember(servers_[i], /*first=*/true);
    }
    for (std::uint64_t left = 2 + world_.RandomBelow(3); left > 0; --left) AddClient();
  }

  ScenarioOutcome Run() {
    judge_.Expect(clients_[0].coordinator.CheckReady(Seconds(10)).ok(), "no cluster forms");
    for (Client& client : clients_) {
      for (std::uint64_t left = 1 + world_.RandomBelow(2); left > 0; --left) Think(client);
    }
    while (world_.now() < Seconds(40)) Disturb();
    working_ = false;
    world_.RunFor(3 * kTtl);
    for (int probe = 0; probe < 4; ++probe) Probe(absl::StrCat("probe-", probe));
    for (Client& client : clients_) client.locks = KeptLocks();
    world_.RunFor(Seconds(1));
    const absl::StatusOr<LockList> left = clients_[0].coordinator.ListLocks();
    judge_.Expect(left.ok() && left->locks.empty(), "a lock outlives its KeptLocks");
    return judge_.Outcome();
  }

 private:
  struct Server {
    VirtualNode* node = nullptr;
    std::unique_ptr<Member> member;
    GroupLeadership leadership;
  };
  struct Client {
    VirtualNode* node = nullptr;
    Coordinator coordinator;
    absl::Duration keep;
    KeptLocks locks;
    absl::Duration awake_since;
  };

  absl::Duration Within(absl::Duration most) {
    return world_.RandomDuration(Milliseconds(1), most);
  }
  Client& AnyClient() { return clients_[world_.RandomBelow(clients_.size())]; }
  std::string AnyName(const Client& owner) {
    return absl::StrCat(owner.node->name(), "/", world_.RandomBelow(3));
  }

  static void StartMember(Server& server, bool first) {
    server.member = *server.node->StartMember({.id = server.node->name(),
                                               .cluster = "n1=n1:1,n2=n2:1,n3=n3:1",

                                               .assert_new = first});
    server.leadership = server.member->leadership();
  }
  Server& Leader() {
    const auto find = [this] {
      return std::find_if(servers_.begin(), servers_.end(),
                          [](Server& one) { return one.leadership.IsLeader(); });
    };
    judge_.Expect(world_.RunUntil([&] { return find() != servers_.end(); }, Seconds(30)),
                  "no member leads");
    return find() == servers_.end() ? servers_[0] : *find();
  }
  void RestartLeader() {
    judge_.Visit("leader killed");
    Server& leader = Leader();
    leader.node->Kill();
    leader.leadership = {};
    leader.member.reset();
    world_.RunFor(Within(Seconds(2)));
    leader.node->Restart();
    StartMember(leader, /*first=*/false);
  }

  void AddClient() {
    Client& client = clients_.emplace_back();
    client.node = &world_.AddNode(absl::StrCat("c", clients_.size()));
    const auto backend = std::make_shared<HintLoser>(
        client.node->Open("tenure://n1:1,n2:1,n3:1")->backend(), [this] {
          const bool lost = world_.Chance(hint_loss_);
          judge_.Visit(lost ? "hint lost" : "hint");
          return lost;
        });
    client.coordinator =
        Coordinator(backend, {.session = {.ttl = kTtl, .label = client.node->name()},
                              .seed = 1 + world_.RandomBelow(1U << 30)});
    client.keep = world_.Chance(0.5) ? Seconds(30) : Within(Seconds(2));
    client.locks = KeptLocks(client.coordinator,
                             {.keep = client.keep, .locks_max = 1 + world_.RandomBelow(8)});
  }

  // ---- One thread of a client

  void After(Client& client, absl::Duration delay, absl::AnyInvocable<void()> work) {
    world_.After(delay, [&client, work = std::move(work)]() mutable {
      client.node->loop().Post(std::move(work));
    });
  }
  void Think(Client& client) {
    if (working_) After(client, Within(Milliseconds(100)), [this, &client] { Ask(client); });
  }
  void Ask(Client& client) {
    const bool plain = world_.Chance(0.95);
    const LockOptions options{
        .wait = world_.Chance(0.2) ? absl::ZeroDuration() : Within(Seconds(2)),
        .value = plain ? "" : "v"};
    client.locks.Lock(AnyName(world_.Chance(affinity_) ? client : AnyClient()), options,
                      [this, &client, plain](absl::StatusOr<LockGuard> guard) {
                        if (!guard.ok()) return Think(client);
                        Use(client, std::make_shared<LockGuard>(*std::move(guard)), plain);
                      });
  }
  void Use(Client& client, const std::shared_ptr<LockGuard>& guard, bool plain) {
    const absl::Duration began = world_.now();
    const bool reused = judge_.OnUse(*guard, client.keep, began - client.awake_since);
    judge_.Expect(plain || !reused, "a lock with a value is a kept one");
    const absl::Duration work = Within(world_.Chance(0.02) ? kTtl / 3 : Milliseconds(10));
    // The thread only looks, so the time is right even if its process is paused.
    world_.After(0.95 * kTtl / 3, [this, reused, token = guard->token(), lost = guard->lost()] {
      judge_.Expect(!reused || !lost.stop_requested() || judge_.IsBroken(token),
                    "a reused lock is lost within a third of its TTL");
    });
    After(client, work, [this, &client, guard, plain] {
      const bool keeps = world_.Chance(0.9), downgrades = world_.Chance(0.03);
      judge_.OnEnd(*guard, keeps && plain && !downgrades && !guard->contended().stop_requested());
      if (downgrades) {
        client.coordinator.shared_mutex(guard->name())
            .Downgrade(*guard, Seconds(1), [](const absl::Status&) {});
      }
      keeps ? client.locks.Keep(std::move(*guard)) : void(*guard = LockGuard());
      Think(client);
    });
  }

  // ---- The phases

  void Disturb() {
    Client& client = AnyClient();
    const std::uint64_t dice = world_.RandomBelow(8);
    if (dice == 0) RestartLeader();
    if (dice == 1) {
      judge_.Visit("client paused");
      client.node->Pause();
      world_.RunFor(Within(1.5 * kTtl));
      client.awake_since = world_.now();
      client.node->Resume();
    }
    if (dice == 2 || dice == 3) {
      judge_.Visit(dice == 2 ? "client cut off" : "client cut off from the leader");
      for (Server& server : servers_) {
        if (dice == 2 || &server == &Leader())
          world_.network().SetLinks(client.node->name(), server.node->name() + ":1", false);
      }
      world_.RunFor(Within(1.5 * kTtl));
      world_.network().MendAll();
    }
    if (dice == 4) {
      const std::string name = AnyName(AnyClient());
      judge_.Visit("break");
      judge_.OnBreak(judge_.LastToken(name));
      client.coordinator.BreakLock(name, judge_.LastToken(name), "", Seconds(5),
                                   [](const absl::Status&) {});
    }
    if (dice == 5) hint_loss_ = 0.5 * static_cast<double>(world_.RandomBelow(3));
    world_.RunFor(Within(Seconds(3)));
  }

  // A waiter gets an idle kept lock at once, or after `keep` if the hint is lost. A new connection
  // makes up for a lost hint.
  void Probe(const std::string& name) {
    Client &keeper = clients_[0], &waiter = clients_[1];
    const KeptLocks locks(keeper.coordinator, {.keep = keeper.keep});
    const std::uint64_t dice = world_.RandomBelow(4);
    hint_loss_ = dice < 2 ? 1 : 0;
    locks.Keep(locks.Lock(name, {.wait = Seconds(5)}).value_or(LockGuard()));
    judge_.Expect(locks.counts().idle == 1, "a free lock is not kept");
    bool granted = false;
    const auto note = [&granted](const auto& guard) { granted = guard.ok(); };
    const absl::Duration wait = Seconds(40);
    if (dice == 2) {
      waiter.coordinator.AcquireAll({{"free"}, {name}}, {.wait = wait}, note);
    } else {
      waiter.coordinator.mutex(name).Lock({.wait = wait}, note);
    }
    world_.RunFor(kPrompt);
    if (dice == 0) world_.RunFor(keeper.keep);
    if (dice == 1) {
      hint_loss_ = 0;
      RestartLeader();
      world_.RunFor(Seconds(4));
    }
    judge_.Expect(granted, "a waiter does not get a kept lock in time, in case ", dice);
    if (!granted) world_.RunFor(wait + kTtl);
  }

  for_testing::World world_;
  Judge judge_{world_};
  std::array<Server, 3> servers_;
  const double affinity_ = 0.5 + 0.15 * static_cast<double>(world_.RandomBelow(4));
  double hint_loss_ = 0;
  bool working_ = true;
  std::deque<Client> clients_;
};

}  // namespace

ScenarioOutcome Run(std::uint64_t seed) { return Scene(seed).Run(); }

}  // namespace tenure::sim::kept
