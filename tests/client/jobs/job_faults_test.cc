// A job that is due each minute, on three replicas with members and disks. Their clocks differ, and
// they are killed, paused and deployed.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/member.h"
#include "tenure/scheduled_job.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::job_faults_test {
namespace {

using absl::Seconds;

constexpr int kTicks = 168;
constexpr absl::Duration kPeriod = absl::Minutes(1);
constexpr absl::Duration kTtl = Seconds(10);
constexpr char kMembers[] = "tenure://n0:1,n1:1,n2:1";
const absl::Time kStart = absl::FromUnixSeconds(1'893'456'000);  // of a World

class JobFaultsTest : public ::testing::TestWithParam<int> {
 protected:
  struct Replica {
    for_testing::VirtualNode* node = nullptr;
    std::unique_ptr<Member> member;
    std::optional<ScheduledJob> job;
    const JobRun* run = nullptr;
    absl::Duration skew;
    absl::Duration connected_since;
  };

  void Start(int i) {
    Replica& replica = replicas_[i];
    replica.member = *replica.node->StartMember({.id = replica.node->name(),
                                                 .cluster = "n0=n0:1,n1=n1:1,n2=n2:1",
                                                 .assert_new = world_.now() == Seconds(0)});
    replica.skew = world_.RandomDuration(Seconds(0), Seconds(10)) - Seconds(5);
    if (&replica == sick_) replica.skew = Seconds(5);  // so it is the first to see each tick
    replica.job.emplace(*replica.node->Open(kMembers, {.session = {.ttl = kTtl}}), "j",
                        JobOptions{.schedule = Every(kPeriod),
                                   .retry_delay = retry_delay_,
                                   .wall_clock = [this, &replica] { return Clock(replica); }},
                        [this, &replica](JobRun& run) { return Work(replica, run); });
    replica.connected_since = world_.now();
  }

  absl::Time Clock(const Replica& replica) const { return kStart + world_.now() + replica.skew; }

  absl::StatusOr<std::string> Work(Replica& replica, JobRun& run) {
    replica.run = &run;
    for (const Replica& other : replicas_)
      EXPECT_TRUE(&other == &replica || other.run == nullptr || !other.run->Valid()) << run.key();
    EXPECT_GE(run.due(), latest_due_);
    EXPECT_GE(run.token(), latest_token_);
    latest_due_ = run.due();
    latest_token_ = run.token();
    tokens_[run.key()].insert(run.token());
    const bool stopped = run.AwaitStop(world_.RandomDuration(Seconds(0), Seconds(4)));
    replica.run = nullptr;
    if (&replica == sick_) return absl::UnavailableError("this host's disk is full");
    if (stopped || (sick_ == nullptr && world_.Chance(0.1)))
      return absl::UnavailableError("not done");
    return absl::StrCat(run.token());
  }

  // Notes the ticks in whose period a healthy replica was connected to a majority for three TTLs.
  void Pass(absl::Duration time) {
    const auto runs = [](const Replica& each) {
      return each.node->alive() && !each.node->paused();
    };
    const bool has_majority = std::ranges::count_if(replicas_, runs) >= 2;
    for (const absl::Duration end = world_.now() + time; world_.now() < end;) {
      world_.RunFor(Seconds(1));
      for (Replica& replica : replicas_) {
        if (&replica == sick_) continue;
        if (!has_majority || !runs(replica)) replica.connected_since = world_.now();
        absl::Duration into_period;
        const auto tick = absl::IDivDuration(Clock(replica) - kStart, kPeriod, &into_period);
        if (std::min(into_period, world_.now() - replica.connected_since) >= 3 * kTtl)
          owed_.insert(tick);
      }
    }
  }

  void Kill(Replica& replica) {
    replica.node->Kill();
    replica.run = nullptr;
    replica.job.reset();
    replica.member = nullptr;
  }
  void Restart(int i) {
    replicas_[i].node->Restart();
    Start(i);
  }

  // It strikes the replica that runs the job, if there is one.
  void InjectFault() {
    const auto running = std::ranges::find_if(replicas_, &Replica::run);
    const int victim = running == replicas_.end() ? world_.RandomBelow(3)
                                                  : static_cast<int>(running - replicas_.begin());
    if (running != replicas_.end() && &*running != sick_) struck_.insert(running->run->key());
    const absl::Duration lasts = world_.RandomDuration(Seconds(1), Seconds(70));
    switch (world_.RandomBelow(7)) {
      case 0:
      case 1:
        Kill(replicas_[victim]);
        Pass(lasts);
        return Restart(victim);
      case 2:
      case 3:
        replicas_[victim].node->Pause();
        Pass(lasts);
        return replicas_[victim].node->Resume();
      case 4:
        for (Replica& replica : replicas_) Kill(replica);
        Pass(lasts);
        for (int i = 0; i < 3; ++i) Restart(i);
        return;
      default:
        for (int step = 0; step < 3; ++step) {
          const int i = (victim + step) % 3;
          replicas_[i].job.reset();
          Kill(replicas_[i]);
          Pass(Seconds(2));
          Restart(i);
          Pass(Seconds(5));
        }
    }
  }

  void RunAllTicks() {
    for (int i = 0; i < 3; ++i)
      replicas_[i].node = &world_.AddNode(absl::StrCat("n", i), {.disk = {.durable = true}});
    for (int i = 0; i < 3; ++i) Start(i);
    while (world_.now() < kTicks * kPeriod) {
      // Most faults come near a tick.
      const absl::Duration tick = absl::Ceil(world_.now(), kPeriod) + kPeriod;
      Pass(tick - world_.now() + world_.RandomDuration(Seconds(0), Seconds(10)) - Seconds(5));
      InjectFault();
    }
    Pass(kPeriod);
    owed_.erase(owed_.lower_bound(kTicks), owed_.end());
    EXPECT_GE(owed_.size(), 150);
  }

  IdempotencyStore OpenKeys() {
    return world_.AddNode("reader").Open(kMembers)->idempotency("j:ticks");
  }
  static std::string KeyOf(std::int64_t tick) {
    return "j@" +
           absl::FormatTime(absl::RFC3339_full, kStart + tick * kPeriod, absl::UTCTimeZone());
  }

  for_testing::World world_{static_cast<std::uint64_t>(GetParam())};
  std::map<std::string, std::set<Revision>> tokens_;  // of each tick's runs
  std::set<std::int64_t> owed_;
  absl::Time latest_due_ = absl::InfinitePast();
  Revision latest_token_ = 0;
  std::array<Replica, 3> replicas_;
  absl::Duration retry_delay_ = Seconds(1);
  const Replica* sick_ = nullptr;  // each of its runs fails
  std::set<std::string> struck_;   // the ticks at which a fault has hit a healthy replica's run
};
INSTANTIATE_TEST_SUITE_P(Seeds, JobFaultsTest, ::testing::Values(1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, JobFaultsTest, ::testing::Range(2, 12));

TEST_P(JobFaultsTest, EachTickThatAReplicaCouldServeHasOneOutcomeAndNoValidRunsOverlap) {
  RunAllTicks();
  const IdempotencyStore keys = OpenKeys();
  for (const std::int64_t tick : owed_) {
    const std::string key = KeyOf(tick);
    const absl::StatusOr<OperationDescription> record = keys.Get(key);
    ASSERT_OK(record);
    if (record->state == OperationState::kFailed) continue;
    ASSERT_EQ(record->state, OperationState::kDone) << key;
    // No run has followed the one whose result is stored.
    EXPECT_EQ(record->response, absl::StrCat(*tokens_.at(key).rbegin())) << key;
  }
  const auto was_taken_over = [](const auto& tick) { return tick.second.size() > 1; };
  EXPECT_GE(std::ranges::count_if(tokens_, was_taken_over), 5);
}

TEST_P(JobFaultsTest, EachTickSucceedsBesideAReplicaThatAlwaysFails) {
  sick_ = &replicas_[0];
  retry_delay_ = JobOptions().retry_delay;
  RunAllTicks();
  const IdempotencyStore keys = OpenKeys();
  for (const std::int64_t tick : owed_) {
    const absl::StatusOr<OperationDescription> record = keys.Get(KeyOf(tick));
    ASSERT_OK(record);
    if (struck_.contains(KeyOf(tick))) continue;  // the sick replica may have got the last run
    EXPECT_EQ(record->state, OperationState::kDone) << KeyOf(tick) << ": " << record->response;
  }
  const auto was_taken_over = [](const auto& tick) { return tick.second.size() > 1; };
  EXPECT_GE(std::ranges::count_if(tokens_, was_taken_over), 50);
  EXPECT_LE(struck_.size(), 20);
}

}  // namespace
}  // namespace tenure::job_faults_test
