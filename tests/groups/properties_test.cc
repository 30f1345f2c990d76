// Checks the properties A to E of src/groups/README.md on real members, in random
// scenes.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "groups/group_scene.h"
#include "raft/prng.h"

namespace tenure::groups_test {
namespace {

class PropertiesTest : public ::testing::TestWithParam<int> {
 protected:
  struct Measures {
    std::size_t load_max = 0;
    double unfair_until_s = 0;
    double all_run_after_s = 1e9;  // without the poison partition
    std::map<std::uint32_t, double> idle_s;
    int stops = 0;  // of sound runs
  };

  int Between(int least, int most) {
    return least + static_cast<int>(random_.Below(most - least + 1));
  }
  int OneOf(const std::vector<int>& some) { return some[random_.Below(some.size())]; }

  void Begin(int hosts, int partitions = 0) {
    hosts_ = hosts;
    scene_.emplace(partitions != 0 ? partitions : OneOf({1, 2, 3, 4, 7, 8, 16, 24, 37, 64}),
                   GetParam(), /*members=*/1);
    trace_.emplace(__FILE__, __LINE__,
                   absl::StrCat(hosts, " hosts, ", scene_->partitions, " partitions"));
    for (int host = 0; host < hosts; ++host) Start(host);
    Run(Between(70, 200));
  }
  void Start(int host) {
    workers_[host] = &scene_->Join({.weight = host < heavy_ ? 100U : 1U, .id = absl::StrCat(host)});
  }
  // In half of the scenes, a host joins or all restart in turn.
  void MaybeDeploy(int within_s) {
    const absl::Duration at = scene_->world.now() + absl::Seconds(Between(0, within_s));
    const absl::Duration gap = absl::Seconds(OneOf({5, 30, 70}));
    const int kind = Between(0, 3);
    if (kind == 0) plan_.emplace(at, [this] { Start(hosts_); });
    for (int host = 0; kind == 1 && host < hosts_; ++host) {
      plan_.emplace(at + host * gap, [this, host] {
        workers_[host]->leave.request_stop();
        Start(host);
      });
    }
  }
  void Outage(int seconds) {
    broken_ = hosts_ + 1;
    Run(seconds);
    broken_ = 0;
  }

  // Ends the runs whose failure is due. Returns the tokens of the sound ones, by partition.
  std::map<std::uint32_t, Revision> Work() {
    const absl::Duration now = scene_->world.now();
    std::map<std::uint32_t, Revision> sound;
    for (const auto& [host, worker] : workers_) {
      worker->jobs.remove_if([&, broken = host < broken_](Worker::Job& job) {
        const std::uint32_t number = job.partition.number();
        if (!job.fails_at.has_value() && (broken || number == poison_))
          job.fails_at = now + absl::Milliseconds(Between(500 * failure_s_, 1000 * failure_s_));
        if (!job.fails_at.has_value()) sound[number] = job.partition.token();
        if (job.fails_at.value_or(now) >= now) return false;
        job.partition.Fail(absl::UnavailableError("no database"));
        return true;
      });
    }
    return sound;
  }

  Measures Run(int seconds) {
    constexpr int kTicksPerSecond = 2;
    Measures measures;
    std::map<std::uint32_t, Revision> before;
    for (int tick = 1; tick <= seconds * kTicksPerSecond; ++tick) {
      const double time_s = 1.0 * tick / kTicksPerSecond;
      for (; !plan_.empty() && plan_.begin()->first <= scene_->world.now();
           plan_.erase(plan_.begin()))
        plan_.begin()->second();
      // Not quite half a second, so that few looks fall between two runs.
      scene_->world.RunFor(absl::Milliseconds(Between(480, 520)));
      std::size_t least = scene_->partitions, most = 0;
      for (const auto& [host, worker] : workers_) {
        least = std::min(least, worker->jobs.size());
        most = std::max(most, worker->jobs.size());
      }
      measures.load_max = std::max(measures.load_max, most);
      if (most > least + 1) measures.unfair_until_s = time_s;
      const std::map<std::uint32_t, Revision> sound = Work();
      if (sound.size() + poison_.has_value() == scene_->partitions)
        measures.all_run_after_s = std::min(measures.all_run_after_s, time_s);
      for (std::uint32_t number = 0; number < scene_->partitions; ++number) {
        if (!sound.contains(number)) measures.idle_s[number] += 1.0 / kTicksPerSecond;
        measures.stops += before.contains(number) &&
                          (!sound.contains(number) || sound.at(number) != before[number]);
      }
      before = sound;
    }
    return measures;
  }

  void ExpectMoveFrom(int broken, int within_s = 120) {
    broken_ = broken;
    MaybeDeploy(60);
    EXPECT_LE(Run(within_s).all_run_after_s, within_s) << broken << " broken";
  }
  void Poison() { poison_ = Between(0, static_cast<int>(scene_->partitions) - 1); }

  raft::Prng random_{static_cast<std::uint64_t>(GetParam())};
  std::optional<GroupScene> scene_;
  std::optional<::testing::ScopedTrace> trace_;
  std::map<int, Worker*> workers_;  // by host
  std::multimap<absl::Duration, std::function<void()>> plan_;
  int hosts_ = 0;
  int heavy_ = 0;   // the hosts below this one have the weight 100
  int broken_ = 0;  // all work fails on the hosts below this one
  std::optional<std::uint32_t> poison_;
  int failure_s_ = OneOf({1, 2, 5});  // the longest that a failing run lasts
};

INSTANTIATE_TEST_SUITE_P(Seeds, PropertiesTest, ::testing::Range(0, 8));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, PropertiesTest, ::testing::Range(8, 100));

TEST_P(PropertiesTest, AB_AfterASharedOutageNobodyHasTwiceItsShareAndSharesAreSoonFair) {
  Begin(Between(2, 8));
  const int length_s = OneOf({10, 60, 200}) + Between(0, 30);
  const int lag_s = OneOf({0, 0, 6, 20});
  if (lag_s == 0) MaybeDeploy(length_s + 60);
  Outage(length_s);
  broken_ = hosts_ - 1;  // one host recovers first
  plan_.emplace(scene_->world.now() + absl::Seconds(lag_s), [this] { broken_ = 0; });
  const Measures after = Run(400);
  EXPECT_LE(after.load_max, 2 * ((scene_->partitions + hosts_ - 1) / hosts_));
  EXPECT_LE(after.unfair_until_s, 60);
}

TEST_P(PropertiesTest, ALightMemberGetsLittleInAnOutageAndAllIfOnlyItWorks) {
  heavy_ = 2;
  Begin(3, 64);
  Outage(Between(5, 40));
  EXPECT_LE(Run(100).load_max, 34U);
  ExpectMoveFrom(2);
  EXPECT_THAT(Run(1800).idle_s, ::testing::Each(::testing::Pair(::testing::_, ::testing::Le(120))));
}

TEST_P(PropertiesTest, C_PartitionsLeaveBrokenHosts) {
  Begin(Between(2, 8));
  ExpectMoveFrom(Between(1, hosts_ / 2));
}

TEST_P(PropertiesTest, C_AlsoIfMostHostsAreBroken) {
  Begin(Between(3, 8));
  ExpectMoveFrom(Between(hosts_ / 2 + 1, hosts_ - 1));
}

TEST_P(PropertiesTest, C_AlsoAfterAnOutage) {
  Begin(Between(2, 8));
  Outage(Between(10, 300));
  ExpectMoveFrom(Between(1, hosts_ / 2));
}

TEST_P(PropertiesTest, C_AlsoBesideAPoisonPartition) {
  const int hosts = Between(2, 8);
  Begin(hosts, hosts == 2 ? Between(4, 64) : 0);  // the good host needs a good partition
  Poison();
  Run(OneOf({0, 100}));
  ExpectMoveFrom(Between(1, hosts_ / 2));
}

TEST_P(PropertiesTest, C_AlsoIfEachFailureTakesMinutes) {
  Begin(Between(2, 8));
  failure_s_ = OneOf({40, 127, 180});
  ExpectMoveFrom(Between(1, hosts_ / 2), /*within_s=*/1200);
}

TEST_P(PropertiesTest, D_APoisonPartitionStopsFewSoundRuns) {
  Begin(Between(2, 8));
  Poison();
  EXPECT_LT(Run(1800).stops, static_cast<int>(scene_->partitions));
}

TEST_P(PropertiesTest, E_ACrashLoopThatCouldOnlyWinTiesCostsLittle) {
  const int hosts = Between(2, 8);
  Begin(hosts, Between(1, hosts - 1));
  Outage(Between(10, 200));
  const int calm_s = OneOf({10, 100, 3600});
  Run(calm_s);
  workers_[0]->leave.request_stop();
  Run(1);
  broken_ = 1;
  failure_s_ = 1000;  // the crash comes first
  const int life_s = OneOf({1, 5, 20});
  for (int at_s = 0; at_s < 300; at_s += life_s + 4) {
    const absl::Duration at = scene_->world.now() + absl::Seconds(at_s);
    plan_.emplace(at, [this] { Start(0); });
    plan_.emplace(at + absl::Seconds(life_s), [this] { GroupScene::Kill(*workers_[0]); });
  }
  EXPECT_THAT(Run(300).idle_s, ::testing::Each(::testing::Pair(
                                   ::testing::_, ::testing::Le(calm_s == 3600 ? 0 : 90))));
}

TEST_P(PropertiesTest, AFailureOfAnHourAgoCountsForNothing) {
  const int hosts = Between(2, 4);
  Begin(hosts, Between(1, hosts + 1));
  const auto shares = [this] {
    std::vector<std::size_t> all;
    for (const auto& [host, worker] : workers_) all.push_back(worker->jobs.size());
    return all;
  };
  const std::vector<std::size_t> before = shares();
  broken_ = hosts - 1;
  Run(100);
  broken_ = 0;
  Run(3600);
  EXPECT_EQ(shares(), before);
}

}  // namespace
}  // namespace tenure::groups_test
