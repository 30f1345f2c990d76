// Candidates of Tenure and of client-go share one Lease, under random faults. Each seed gives the
// same run. TENURE_K8S_SEEDS=FIRST,COUNT tries others.
#include <array>
#include <cstdlib>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "backends/k8s/lease.h"
#include "client/core/wait_watch.h"
#include "gtest/gtest.h"
#include "tests/k8s_sim/fake_server.h"
#include "tests/k8s_sim/go_candidate.h"
#include "tests/support/sanitized.h"

namespace tenure::k8s {
namespace {

using absl::Milliseconds;
using absl::Seconds;

constexpr absl::Duration kLongestTtl = Seconds(8);

class Simulation {
 public:
  explicit Simulation(std::uint64_t seed) : world_(seed) {
    server_.script = [this](const Sent& sent) {
      const Fate fate = FateOf(sent);
      if (sent.verb == "put" && fate.there != absl::InfiniteDuration()) DisturbsFor(fate.there);
      return fate;
    };
    server_.on_write = [this](const Json& lease) { CheckWrite(*Lease::Parse(lease.dump())); };
    for (const char* const name : {"a", "b", "c"})
      Start(players_.emplace_back(world_.AddNode(name)));
    if (world_.Chance(0.6)) go_.emplace(server_, world_.AddNode("go"), "e");
  }
  ~Simulation() {
    for (Player& player : players_) Kill(player);
  }

  // The first violation, or nothing.
  std::string Run() {
    while (violation_.empty() && world_.now() < Seconds(400)) {
      world_.Chance(0.02) ? FailForAll() : world_.Chance(0.03) ? AwaitProgress() : Disturb();
      Pass(world_.RandomDuration(Milliseconds(50), Seconds(4)));
    }
    calm_ = true;
    const auto agreed = [this] {
      return !Check() || std::ranges::any_of(players_, [this](const Player& leader) {
        return leader.term.Valid() && std::ranges::all_of(players_, [&](const Player& each) {
                 return each.heard == leader.term.term();
               });
      });
    };
    Pass(Seconds(10));
    if (go_) go_->GiveUp();
    if (!world_.RunUntil(agreed, Seconds(45)))
      Violate("no leader is known to all after the faults");
    return violation_;
  }
  int terms() const { return terms_; }

 private:
  struct Player {
    explicit Player(for_testing::VirtualNode& own) : node(own) {}
    for_testing::VirtualNode& node;
    Coordinator coordinator;
    Observer observer;
    Leadership term;
    TimerHandle again;
    std::stop_source cancel;
    Revision heard = 0, highest_heard = 0;
    int life = 0;
  };
  struct Outage {
    Fate fate;
    bool only_writes;
  };
  using Spell = std::pair<absl::Duration, Fate>;  // until when a client's requests have that fate

  void Violate(const std::string& what) {
    if (violation_.empty())
      violation_ = absl::StrCat("at ", absl::FormatDuration(world_.now()), ": ", what);
  }

  void Pass(absl::Duration time) {
    world_.RunUntil([this] { return !Check(); }, time);
  }

  // Pauses and requests from before the calm belong to the faults.
  void AwaitProgress() {
    calm_ = true;
    Pass(std::max(disturbed_until_ - world_.now(), absl::ZeroDuration()));
    const auto somebody_leads = [this] {
      return !Check() || (go_ && go_->leads()) ||
             std::ranges::any_of(players_, [](const Player& each) { return each.term.Valid(); });
    };
    if (!world_.RunUntil(somebody_leads, 2 * kLongestTtl)) Violate("nobody leads after two TTLs");
    calm_ = false;
  }

  // An outage in which all requests fail, or only the writes.
  void FailForAll() {
    const Fate fates[] = {{.there = absl::InfiniteDuration()},
                          {.there = Seconds(9)},
                          {.refusal = 401},
                          {.refusal = 500}};
    outage_ = {fates[world_.RandomBelow(4)], world_.Chance(0.5)};
    Pass(std::max(disturbed_until_ - world_.now(), absl::ZeroDuration()));
    // Then each has had to write. A report needs two looks, 2 s apart.
    Pass(2 * kLongestTtl);
    int reports = 0;
    std::vector<std::shared_ptr<void>> watches;
    for (const Player& player : players_) {
      const auto watch = client_internal::WaitWatch::Of(
          *client_internal::SessionsOf(player.coordinator), player.coordinator.backend());
      watches.push_back(watch->Subscribe([&](const Condition*) { ++reports; }));
    }
    Pass(2 * kLongestTtl);
    if (reports == 0) Violate("an outage is not reported");
    outage_ = {{.refusal = 403}, false};  // the server starts
    Pass(world_.RandomDuration(Milliseconds(1), Seconds(2)));
    outage_.reset();
    AwaitProgress();
  }

  void Start(Player& player) {
    // Tokens need sane wall clocks only after a deletion or a restore.
    const absl::Duration error =
        deletes_ ? absl::ZeroDuration() : world_.RandomDuration(-absl::Hours(1), absl::Hours(1));
    for (const auto clock : {for_testing::Clock::kBoottime, for_testing::Clock::kMonotonicRaw})
      player.node.SetClockDrift(clock, 0.009 * (static_cast<int>(world_.RandomBelow(3)) - 1));
    player.coordinator =
        server_.Connect(player.node, kLongestTtl - Seconds(world_.RandomBelow(4)), error);
    player.observer = player.coordinator.election("e").Observe();
    player.heard = player.highest_heard = 0;
    Campaign(player);
    Observe(player);
  }
  void Kill(Player& player) {
    ++player.life;
    player.node.Kill();
    player.term = {};
    player.again = {};
    player.observer = {};
    player.coordinator = {};
  }

  void Campaign(Player& player) {
    player.cancel = {};
    const absl::Duration wait =
        world_.Chance(0.5) ? absl::InfiniteDuration() : Milliseconds(500 * world_.RandomBelow(8));
    player.coordinator.election("e").Campaign(
        {.value = "same", .wait = wait, .cancel = player.cancel.get_token()},
        [this, &player, wait, life = player.life](absl::StatusOr<Leadership> won) {
          if (life != player.life) return;
          if (absl::IsPermissionDenied(won.status()) && wait == absl::InfiniteDuration())
            Violate("a brief refusal ends a wait");
          terms_ += won.ok();
          if (won.ok()) player.term = *std::move(won);
          CampaignWhenOver(player);
        });
  }
  void CampaignWhenOver(Player& player) {
    Loop& loop = player.node.loop();
    player.again = loop.At(loop.Now() + Milliseconds(300), [this, &player] {
      if (player.term.Valid()) return CampaignWhenOver(player);
      player.term = {};
      Campaign(player);
    });
  }
  void Observe(Player& player) {
    player.observer.Next(
        absl::InfiniteDuration(), [this, &player, life = player.life](absl::StatusOr<News> news) {
          if (life != player.life) return;
          if (news.ok()) player.heard = news->holder.token;
          if (player.heard != 0 && player.heard < player.highest_heard && !restored_)
            Violate("an observer sees the term fall");
          player.highest_heard = std::max(player.highest_heard, player.heard);
          player.node.loop().Post([this, &player, life] {
            if (life == player.life) Observe(player);
          });
        });
  }

  void DisturbsFor(absl::Duration time) {
    disturbed_until_ = std::max(disturbed_until_, world_.now() + time);
  }

  Fate FateOf(const Sent& sent) {
    if (calm_) return {};
    if (outage_) return outage_->only_writes && sent.verb != "put" ? Fate() : outage_->fate;
    if (const Spell& spell = spells_[sent.client]; world_.now() < spell.first) return spell.second;
    Fate fate{world_.RandomDuration(Milliseconds(1), latency_),
              world_.RandomDuration(Milliseconds(1), latency_)};
    if (sent.verb == "put" && world_.now() < webhook_until_) fate.there += Milliseconds(1500);
    if (!world_.Chance(0.08)) return fate;
    switch (world_.RandomBelow(6)) {
      case 0:
        fate.there = absl::InfiniteDuration();
        break;
      case 1:
        fate.back = absl::InfiniteDuration();
        break;
      case 2:
        fate.there = world_.RandomDuration(Seconds(1), Seconds(20));
        break;
      case 3:
        fate.back = world_.RandomDuration(Seconds(1), Seconds(4));
        break;
      case 4:
        fate.refusal = 429, fate.retry_after = Seconds(1);
        break;
      default:
        fate.refusal = std::array{401, 403, 409, 500}[world_.RandomBelow(4)];
    }
    return fate;
  }

  // An open watch would tell a holder at once of a takeover that comes too early.
  void CutOff(const std::string& client, absl::Duration length) {
    spells_[client] = {world_.now() + length, {.there = absl::InfiniteDuration()}};
    if (world_.Chance(0.5)) server_.DropConnections(client);
  }

  void Disturb() {
    // The leader is the most telling victim.
    auto victim =
        std::ranges::find_if(players_, [](const Player& each) { return each.term.Valid(); });
    if (victim == players_.end() || world_.Chance(0.3))
      victim = std::next(players_.begin(), world_.RandomBelow(3));
    Player& player = *victim;
    const absl::Duration length = world_.RandomDuration(Seconds(1), Seconds(12));
    if (player.node.paused()) return;
    switch (world_.RandomBelow(18)) {
      case 0:
        Kill(player);
        player.node.Restart();
        return Start(player);
      case 1:
        DisturbsFor(length);
        player.node.Pause();
        return world_.After(length, [&player] { player.node.Resume(); });
      case 2:
        return CutOff(player.node.name(), length);
      case 3:
        return CutOff("go", length);
      case 4:
        player.term = {};
        return;
      case 5:
        player.cancel.request_stop();
        return;
      case 6:  // two writes within a second, and then none
        player.term.Proclaim("same", Seconds(5), [](const absl::Status& /*any*/) {});
        return world_.After(world_.RandomDuration(Milliseconds(1), Seconds(2)),
                            [this, name = player.node.name(), length] { CutOff(name, length); });
      case 7:
        return server_.SilenceWatches();
      case 8:
        return server_.ExpireWatches();
      case 9:
        if (go_) go_->GiveUp();
        return;
      case 10:
        if (!deletes_) return;
        deleted_.insert(written_token_);
        return server_.Delete("e");
      case 11:  // an administrator adds a label
        if (Json lease = server_.Get("e"); !lease.is_null()) {
          lease["metadata"]["labels"]["at"] = absl::FormatDuration(world_.now());
          server_.Put("e", lease);
        }
        return;
      case 12:  // a slow answer to a claim, and then none
        spells_[player.node.name()] = {world_.now() + length,
                                       {.back = world_.RandomDuration(Seconds(1), Seconds(4))}};
        return world_.After(length,
                            [this, name = player.node.name(), length] { CutOff(name, length); });
      case 13:
        return server_.DropConnections(player.node.name());
      case 14:
        webhook_until_ = world_.now() + length;
        return;
      case 15:
        return server_.Backup();
      case 16:
        return Restore();
      default:
        return;
    }
  }

  // Its exceptions end when the holds and the requests from before it have.
  void Restore() {
    if (!deletes_ || !world_.Chance(0.3)) return;
    server_.Restore();
    restored_ = true;
    exempt_until_ = std::max(disturbed_until_, world_.now()) + 2 * kLongestTtl;
    AwaitProgress();
  }

  void CheckWrite(const Lease& lease) {
    if (!lease.intact) return;
    const bool begins = std::exchange(written_id_, lease.tenant->id) != lease.tenant->id;
    const bool checked = world_.now() >= exempt_until_;
    if (checked && begins && lease.token <= written_token_) Violate("a term does not rise");
    if (checked && deleted_.contains(lease.token)) Violate("a deleted Lease comes back");
    written_token_ = lease.token;
  }

  // A holder whose Lease was deleted is an exception.
  bool Check() {
    int leaders = 0;
    if (go_ && go_->leads()) {
      const Json lease = server_.Get("e");
      leaders += !lease.is_null() && lease["metadata"]["uid"] == go_->written_uid();
    }
    for (const Player& player : players_) {
      leaders +=
          player.term.Valid() && (deleted_.empty() || player.term.term() > *deleted_.rbegin());
    }
    if (leaders > 1 && world_.now() >= exempt_until_) Violate("two leaders are valid");
    return violation_.empty();
  }

  for_testing::World world_;
  FakeServer server_{world_};
  const bool deletes_ = world_.Chance(0.4);
  const absl::Duration latency_ = Milliseconds(world_.Chance(0.7) ? 20 : 400);
  std::list<Player> players_;
  std::optional<GoCandidate> go_;
  std::map<std::string, Spell> spells_;
  std::set<Revision> deleted_;  // the last token at each deletion
  std::string written_id_;
  Revision written_token_ = 0;
  std::optional<Outage> outage_;
  absl::Duration webhook_until_, disturbed_until_, exempt_until_;
  bool restored_ = false;
  bool calm_ = false;
  int terms_ = 0;
  std::string violation_;
};

TEST(K8sSimulation, IsSafeMakesProgressAndReportsOutages) {
  int first = 1, count = testing::kSanitized ? 4 : 60, terms = 0;
  if (const char* const seeds = std::getenv("TENURE_K8S_SEEDS")) {
    ASSERT_EQ(std::sscanf(seeds, "%d,%d", &first, &count), 2);
  }
  for (int seed = first; seed < first + count; ++seed) {
    Simulation simulation(seed);
    ASSERT_EQ(simulation.Run(), "") << "seed " << seed;
    terms += simulation.terms();
  }
  EXPECT_GT(terms, 10 * count);
}

}  // namespace
}  // namespace tenure::k8s
