// Tests the values that members and clients report, in virtual time.
#include <array>
#include <limits>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tenure/elector.h"
#include "tenure/prometheus/metrics.h"
#include "tenure/scheduled_job.h"
#include "tenure/testing/world.h"
#include "tests/metrics/scrape.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

using for_testing::VirtualNode;

// Three members with disks, and their clients, all on one registry.
class MetricsTest : public ::testing::Test {
 protected:
  static constexpr absl::Duration kSyncTime = absl::Milliseconds(2);

  void SetUp() override {
    for (int i = 0; i < 3; ++i) {
      nodes_[i] = &world_.AddNode(
          Name(i), {.disk = {.durable = true, .latency_min = kSyncTime, .latency_max = kSyncTime}});
      Start(i);
    }
    ASSERT_TRUE(world_.RunUntil([this] { return Get("tenure_ready") == 3; }, absl::Minutes(1)));
    client_ = Open(client_node_);
  }

  static std::string Name(int member) { return absl::StrCat("n", member + 1); }
  static MetricLabels Of(int member) { return {{"member", Name(member)}}; }
  static MetricLabels Of(const char* kind, const char* reason) {
    return {{"kind", kind}, {"reason", reason}};
  }

  void Start(int i) {
    members_[i] = nodes_[i]
                      ->StartMember({.id = Name(i),
                                     .cluster = "n1=n1:1,n2=n2:1,n3=n3:1",
                                     .assert_new = true,
                                     .snapshot_log_bytes = 64 << 10,
                                     .metrics = sink_})
                      .value();
  }
  void Kill(int i) {
    nodes_[i]->Kill();
    members_[i] = nullptr;
  }
  void Restart(int i) {
    nodes_[i]->Restart();
    Start(i);
  }
  Coordinator Open(VirtualNode& node) {
    return node.Open("tenure://n1:1,n2:1,n3:1", {.metrics = sink_}).value();
  }
  int Leader() {
    for (int i = 0; i < 3; ++i) {
      if (Get("tenure_is_leader", Of(i)) == 1) return i;
    }
    ADD_FAILURE() << "no member leads";
    return 0;
  }

  // Lets all measurements reach the sink.
  void Settle() { world_.RunFor(absl::Seconds(2)); }
  std::optional<double> Get(const std::string& name, const MetricLabels& labels = {}) {
    return Scrape(*registry_, name, labels);
  }
  double Sum(const std::string& histogram) { return Get(histogram + "_sum").value(); }
  double Mean(const std::string& histogram) {
    return Sum(histogram) / Get(histogram + "_count").value();
  }

  const std::shared_ptr<prometheus::Registry> registry_ = std::make_shared<prometheus::Registry>();
  const std::shared_ptr<MetricSink> sink_ = NewPrometheusMetrics(registry_);
  for_testing::World world_{1};
  std::array<VirtualNode*, 3> nodes_ = {};
  std::array<std::unique_ptr<Member>, 3> members_;
  VirtualNode& client_node_ = world_.AddNode("client");
  Coordinator client_;
};

TEST_F(MetricsTest, NewClusterShowsOneLeaderAndZeroLosses) {
  Settle();
  EXPECT_EQ(Get("tenure_has_leader"), 3);
  EXPECT_EQ(Get("tenure_is_leader"), 1);
  EXPECT_EQ(Get("tenure_leader_changes_total"), 3);
  EXPECT_EQ(Get("tenure_peer_up", Of(Leader())), 2);
  EXPECT_EQ(Get("tenure_peer_lag_entries"), 0);
  EXPECT_EQ(Get("tenure_may_stop_one"), 1);
  EXPECT_EQ(Get("tenure_members", {{"member", "n1"}, {"role", "voter"}}), 3);
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("lock", "expired")), 0);
  EXPECT_EQ(Get("tenure_client_sessions_lost_total", {{"reason", "lapsed"}}), 0);
  EXPECT_EQ(Get("tenure_rejected_series_total"), std::nullopt);
}

TEST_F(MetricsTest, WaitsAndHoldsAreCountedOnceByTheClusterAndOnceByTheClients) {
  Coordinator other = Open(world_.AddNode("other"));
  LockGuard first = client_.mutex("a").Lock().value();
  LockGuard second;
  other.mutex("a").Lock({}, [&](absl::StatusOr<LockGuard> got) { second = *std::move(got); });
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(Get("tenure_waiters", {{"member", "n1"}, {"kind", "lock"}}), 1);
  EXPECT_EQ(Get("tenure_objects", {{"member", "n1"}, {"kind", "lock"}}), 1);
  EXPECT_EQ(Get("tenure_sessions", Of(0)), 2);
  ASSERT_OK(first.Unlock(kPatience));
  world_.RunFor(absl::Seconds(4));
  second = {};
  Settle();
  for (const std::string prefix : {"tenure_", "tenure_client_"}) {
    SCOPED_TRACE(prefix);
    EXPECT_EQ(Get(prefix + "wait_seconds_count", {{"kind", "lock"}}), 2);
    EXPECT_EQ(Get(prefix + "hold_seconds_count"), 2);
    EXPECT_NEAR(Sum(prefix + "wait_seconds"), 3, 0.1);
    EXPECT_NEAR(Sum(prefix + "hold_seconds"), 7, 0.1);
    EXPECT_EQ(Get(prefix + "grants_lost_total"), 0);
  }
  EXPECT_EQ(Get("tenure_waiters"), 0);
  EXPECT_EQ(Get("tenure_client_sessions_opened_total"), 2);
}

TEST_F(MetricsTest, WaitsForPermitsAreApartFromThoseForLocks) {
  const Semaphore pool = client_.semaphore("pool", 1);
  LockGuard permit = pool.Acquire().value();
  world_.After(absl::Seconds(3), [&] { permit = {}; });
  ASSERT_OK(pool.Acquire());
  ASSERT_OK(client_.shared_mutex("a").LockShared());
  Settle();
  for (const std::string prefix : {"tenure_", "tenure_client_"}) {
    EXPECT_EQ(Get(prefix + "wait_seconds_count", {{"kind", "semaphore"}}), 2) << prefix;
    EXPECT_EQ(Get(prefix + "wait_seconds_count", {{"kind", "lock"}}), 1) << prefix;
  }
}

TEST_F(MetricsTest, RenewalsShowHowMuchOfTheLeaseWasLeft) {
  const LockGuard guard = client_.mutex("a").Lock().value();
  world_.RunFor(absl::Seconds(12.5));  // renewals at a third, two thirds and all of the TTL
  for (const std::string name : {"tenure_lease_left_ratio", "tenure_client_lease_left_ratio"}) {
    EXPECT_EQ(Get(name + "_count"), 3) << name;
    EXPECT_NEAR(Mean(name), 0.66, 0.02) << name;
  }
  client_node_.Pause();
  world_.RunFor(absl::Seconds(6.5));  // until a tenth of the lease is left
  client_node_.Resume();
  Settle();
  EXPECT_NEAR(Sum("tenure_lease_left_ratio"), 3 * 2.0 / 3 + 0.1, 0.03);
  EXPECT_TRUE(guard.Valid());
}

TEST_F(MetricsTest, PausedHolderLosesItsLockAndItsLeadership) {
  const LockGuard guard = client_.mutex("a").Lock().value();
  const Leadership leadership = client_.election("e").Campaign().value();
  ASSERT_OK(client_.mutex("released").Lock());
  Settle();
  client_node_.Pause();
  world_.RunFor(absl::Seconds(15));
  client_node_.Resume();
  Settle();
  EXPECT_EQ(Get("tenure_grants_lost_total"), 2);
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("lock", "expired")), 1);
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("election", "expired")), 1);
  EXPECT_EQ(Get("tenure_sessions_ended_total", {{"reason", "expired"}}), 1);
  EXPECT_EQ(Get("tenure_client_grants_lost_total"), 2);
  EXPECT_EQ(Get("tenure_client_grants_lost_total", {{"kind", "election"}}), 1);
  EXPECT_EQ(Get("tenure_client_sessions_lost_total"), 1);
}

TEST_F(MetricsTest, PassedHoldLimitIsCountedOnce) {
  LockGuard guard = client_.mutex("a").Lock({.hold_limit = absl::Milliseconds(1)}).value();
  Settle();
  guard = {};
  Settle();
  EXPECT_EQ(Get("tenure_client_grants_lost_total", Of("lock", "hold_limit")), 1);
}

TEST_F(MetricsTest, HolderThatGetsNoAnswersLapses) {
  const LockGuard guard = client_.mutex("a").Lock().value();
  for (int i = 0; i < 3; ++i) world_.network().SetClogged(Name(i) + ":1", "client", true);
  world_.RunFor(absl::Seconds(12));
  EXPECT_EQ(Get("tenure_client_grants_lost_total", Of("lock", "lapsed")), 1);
  EXPECT_EQ(Get("tenure_client_sessions_lost_total", {{"reason", "lapsed"}}), 1);
  EXPECT_EQ(Get("tenure_client_lease_left_ratio_count"), 0);
}

TEST_F(MetricsTest, BrokenLockAndOverdueAttemptAreLostOnce) {
  Coordinator other = Open(world_.AddNode("other"));
  const LockGuard guard = client_.mutex("a").Lock().value();
  const Begun late =
      client_.idempotency("s").Begin("k", "f", {.deadline = absl::Seconds(1)}).value();
  ASSERT_OK(other.BreakLock("a", guard.token(), "test"));
  Settle();
  const Begun next = other.idempotency("s").Begin("k", "f").value();
  ASSERT_EQ(next.state, Begun::State::kStarted);
  Settle();
  client_node_.Pause();  // the session's end loses nothing more
  world_.RunFor(absl::Seconds(15));
  client_node_.Resume();
  Settle();
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("lock", "broken")), 1);
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("operation", "taken_over")), 1);
  EXPECT_EQ(Get("tenure_grants_lost_total"), 2);
  EXPECT_EQ(Get("tenure_client_grants_lost_total", {{"reason", "revoked"}}), 2);
  EXPECT_EQ(Get("tenure_client_grants_lost_total"), 2);
}

TEST_F(MetricsTest, OperationsAreCountedAsReplayedOrRefused) {
  IdempotencyStore store = client_.idempotency("s");
  IdempotencyStore others = Open(world_.AddNode("other")).idempotency("s");
  Begun begun = store.Begin("k", "f").value();
  EXPECT_EQ(others.Begin("k", "f")->state, Begun::State::kInProgress);
  others.Begin("k", "f", {.wait = absl::Minutes(1)}, [](const absl::StatusOr<Begun>& waited) {
    EXPECT_EQ(waited->state, Begun::State::kDone);
  });
  Settle();
  ASSERT_OK(begun.attempt.Complete("done"));
  EXPECT_EQ(store.Begin("k", "f")->state, Begun::State::kDone);
  EXPECT_FALSE(store.Begin("k", "another").status().ok());
  ASSERT_OK(client_.SetLimits({.keys = 1}));
  EXPECT_FALSE(store.Begin("k2", "f").status().ok());
  Settle();
  EXPECT_EQ(Get("tenure_operations_replayed_total"), 2);
  EXPECT_EQ(Get("tenure_client_operations_replayed_total"), 2);
  for (const char* const reason : {"in_progress", "mismatch", "limit"})
    EXPECT_EQ(Get("tenure_operations_refused_total", {{"reason", reason}}), 1) << reason;
  for (const char* const reason : {"busy", "mismatch", "limit"})
    EXPECT_EQ(Get("tenure_client_requests_refused_total", Of("operation", reason)), 1) << reason;
  EXPECT_EQ(Get("tenure_client_requests_refused_total"), 3);
  EXPECT_EQ(Get("tenure_commands_refused_total"), 2);
  EXPECT_EQ(Get("tenure_client_hold_seconds_count", {{"kind", "operation"}}), 1);
}

TEST_F(MetricsTest, ClientCountsTheCallsThatItRefusesForOverload) {
  ASSERT_OK(client_.mutex("first").Lock());
  int overloaded = 0;
  for (int i = 0; i < 50'000; ++i) {  // many windows, with time for a few
    client_.mutex(absl::StrCat(i)).Lock({.wait = 10 * kSyncTime}, [&](const auto& guard) {
      overloaded += RetryAfter(guard.status()) > absl::ZeroDuration();
    });
  }
  Settle();
  EXPECT_GT(overloaded, 0);
  EXPECT_EQ(Get("tenure_client_requests_refused_total", Of("lock", "overloaded")), overloaded);
}

TEST_F(MetricsTest, ClientCountsWaitsThatEndWithoutAGrant) {
  Mutex wanted = Open(world_.AddNode("other")).mutex("a");
  const LockGuard guard = client_.mutex("a").Lock().value();
  EXPECT_FALSE(wanted.Lock({.wait = absl::ZeroDuration()}).status().ok());
  EXPECT_FALSE(wanted.Lock({.wait = absl::Seconds(1)}).status().ok());
  std::stop_source cancel;
  world_.After(absl::Seconds(1), [&cancel] { cancel.request_stop(); });
  EXPECT_FALSE(wanted.Lock({.cancel = cancel.get_token()}).status().ok());
  for (int i = 0; i < 3; ++i) Kill(i);
  EXPECT_FALSE(
      Open(world_.AddNode("late")).mutex("a").Lock({.wait = absl::Seconds(1)}).status().ok());
  Settle();
  EXPECT_EQ(Get("tenure_client_requests_refused_total", Of("lock", "busy")), 2);
  EXPECT_EQ(Get("tenure_client_requests_refused_total", Of("lock", "cancelled")), 1);
  EXPECT_EQ(Get("tenure_client_requests_refused_total", Of("lock", "unavailable")), 1);
  EXPECT_EQ(Get("tenure_client_wait_seconds_count"), 1);
}

TEST_F(MetricsTest, RestartsOnOneRegistryCountNothingTwice) {
  for (int i = 0; i < 5; ++i) ASSERT_OK(client_.mutex("a").Lock()->Unlock(kPatience));
  Settle();
  for (int i = 0; i < 3; ++i) Kill(i);
  EXPECT_EQ(Get("tenure_has_leader"), std::nullopt);
  for (int i = 0; i < 3; ++i) Restart(i);
  ASSERT_OK(client_.mutex("a").Lock()->Unlock(kPatience));
  Settle();
  EXPECT_EQ(Get("tenure_has_leader"), 3);
  EXPECT_EQ(Get("tenure_wait_seconds_count"), 6);
  EXPECT_EQ(Get("tenure_hold_seconds_count"), 6);
}

TEST_F(MetricsTest, GrantsDuringHandOversAreCountedOnce) {
  constexpr int kLocks = 300;
  int granted = 0;
  for (int i = 0; i < kLocks; ++i) {
    world_.After(absl::Milliseconds(i), [&, i] {
      client_.mutex(absl::StrCat(i)).Lock({}, [&](const absl::StatusOr<LockGuard>& got) {
        granted += got.ok() ? 1 : 0;
      });
    });
  }
  for (int i = 0; i < 3; ++i) {
    world_.RunFor(absl::Milliseconds(30));
    ASSERT_OK(client_.TransferLeadership());
  }
  world_.RunFor(absl::Seconds(4));
  ASSERT_EQ(granted, kLocks);
  EXPECT_EQ(Get("tenure_wait_seconds_count"), kLocks);
  EXPECT_EQ(Get("tenure_hold_seconds_count"), kLocks);
  EXPECT_EQ(Get("tenure_leader_changes_total", Of(0)), 4);
  EXPECT_EQ(Get("tenure_peer_up"), 2);  // former leaders report no peers
}

TEST_F(MetricsTest, RecoveryCountsItsLossesOnce) {
  const LockGuard guard = client_.mutex("a").Lock().value();
  Settle();
  Kill(1);
  Kill(2);
  Settle();
  Coordinator admin = world_.AddNode("admin").Open("tenure://n1:1").value();
  const auto recovered = admin.RecoverMember("n1", {.lost = {"n2", "n3"}});
  ASSERT_OK(recovered);
  Settle();
  Kill(0);
  Restart(0);
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(Get("tenure_is_leader"), 1);
  EXPECT_EQ(Get("tenure_sessions_ended_total", {{"reason", "ended_by_recovery"}}), 1);
  EXPECT_EQ(Get("tenure_grants_lost_total", Of("lock", "ended_by_recovery")), 1);
}

TEST_F(MetricsTest, DeadPeerLagsAndItsGaugesGoWhenItIsRemoved) {
  const int dead = (Leader() + 1) % 3;
  const MetricLabels peer = {{"peer", Name(dead)}};
  Settle();
  const double before = Get("tenure_commit_index", Of(dead)).value();
  Kill(dead);
  for (int i = 0; i < 5; ++i) ASSERT_OK(client_.mutex("a").Lock()->Unlock(kPatience));
  ASSERT_OK(client_.Shutdown());
  Settle();
  EXPECT_EQ(Get("tenure_peer_up", peer), 0);
  EXPECT_EQ(Get("tenure_may_stop_one"), 0);
  EXPECT_EQ(Get("tenure_peer_lag_entries", peer),
            Get("tenure_commit_index", Of(Leader())).value() - before);
  EXPECT_EQ(Get("tenure_sessions_ended_total", {{"reason", "closed"}}), 1);
  ASSERT_OK(Open(world_.AddNode("admin")).RemoveMember(Name(dead)));
  Settle();
  EXPECT_EQ(Get("tenure_peer_up", peer), std::nullopt);
  EXPECT_EQ(Get("tenure_peer_up"), 1);
}

TEST_F(MetricsTest, LeaderWhoseDiskFailsReportsThatAtOnce) {
  const int leader = Leader();
  nodes_[leader]->disk().FailNextWrite(absl::UnavailableError("full"));
  ASSERT_OK(client_.mutex("a").Lock());
  EXPECT_EQ(Get("tenure_failed", Of(leader)), 1);
  for (const char* const name : {"tenure_has_leader", "tenure_is_leader", "tenure_ready"})
    EXPECT_EQ(Get(name, Of(leader)), 0) << name;
  EXPECT_EQ(Get("tenure_sessions", Of(leader)), std::nullopt);
  const double updates = Get("tenure_updates_total", Of(leader)).value();
  Settle();
  EXPECT_GT(Get("tenure_updates_total", Of(leader)), updates);
}

TEST_F(MetricsTest, LatenciesFollowTheDisksAndAStalledDiskShows) {
  for (int i = 0; i < 20; ++i) ASSERT_OK(client_.mutex("a").Lock()->Unlock(kPatience));
  Settle();
  EXPECT_NEAR(Mean("tenure_sync_seconds"), 0.002, 0.0001);
  EXPECT_GT(Get("tenure_commit_seconds_count"), 40);
  EXPECT_NEAR(Mean("tenure_commit_seconds"), 0.003, 0.001);  // a sync and a round trip
  EXPECT_GT(Get("tenure_apply_seconds_count", Of(0)), 10);
  const int follower = (Leader() + 1) % 3;
  nodes_[follower]->disk().Stall();
  ASSERT_OK(client_.mutex("a").Lock());
  world_.RunFor(absl::Seconds(8));
  EXPECT_NEAR(Get("tenure_sync_pending_seconds", Of(follower)).value(), 7.5, 0.6);
  EXPECT_GT(Get("tenure_syncs_pending", Of(follower)), 0);
  nodes_[follower]->disk().Resume();
}

TEST_F(MetricsTest, MemberThatInstalledASnapshotReportsItsStateAndCountsAsLeader) {
  const int behind = (Leader() + 1) % 3;
  Kill(behind);
  nodes_[behind]->disk().Wipe();
  const LockGuard guard = client_.mutex("held").Lock().value();
  Coordinator other = Open(world_.AddNode("other"));
  other.mutex("held").Lock({}, [](const absl::StatusOr<LockGuard>& /*got*/) {});
  for (int i = 0; i < 100; ++i)
    ASSERT_OK(client_.mutex("a").Lock({.value = std::string(4000, 'v')})->Unlock(kPatience));
  Settle();
  Restart(behind);
  world_.RunFor(absl::Seconds(10));
  EXPECT_GT(Get("tenure_snapshots_taken_total", Of(Leader())), 0);
  EXPECT_EQ(Get("tenure_snapshots_installed_total"), 1);
  EXPECT_EQ(Get("tenure_waiters", Of(behind)), 1);
  ASSERT_OK(client_.TransferLeadership(Name(behind)));
  ASSERT_OK(client_.mutex("a").Lock());
  Settle();
  EXPECT_EQ(Get("tenure_wait_seconds_count", Of(behind)), 1);
}

TEST_F(MetricsTest, LimitsAndQuotasShowTheirUseUntilTheQuotaIsRemoved) {
  const std::string prefix = "j\xff\\\xc3\xa4/";
  ASSERT_OK(client_.SetLimits({.sessions = 5}));
  ASSERT_OK(client_.SetQuota({.of_names = true, .whose = prefix, .locks = 4}));
  const LockGuard guard = client_.mutex(prefix + "1").Lock().value();
  world_.RunFor(absl::Seconds(12));
  const MetricLabels sessions = {{"member", "n1"}, {"limit", "sessions"}};
  EXPECT_EQ(Get("tenure_limit_used", sessions), 1);
  EXPECT_EQ(Get("tenure_limit_max", sessions), 5);
  EXPECT_EQ(Get("tenure_limit_max", {{"limit", "keys"}}), std::numeric_limits<double>::infinity());
  const MetricLabels quota = {
      {"member", "n1"}, {"of", "prefix"}, {"quota", "j\\xff\\\\\xc3\xa4/"}, {"resource", "locks"}};
  EXPECT_EQ(Get("tenure_quota_used", quota), 1);
  EXPECT_EQ(Get("tenure_quota_max", quota), 4);
  ASSERT_OK(client_.SetQuota({.of_names = true, .whose = prefix}));
  Settle();
  EXPECT_EQ(Get("tenure_quota_max"), std::nullopt);
}

TEST_F(MetricsTest, RequestsBeyondAQuotaOfCommandsAreCountedAsOverloaded) {
  ASSERT_OK(client_.SetQuota({.of_names = true, .whose = "a", .commands_per_second = 1}));
  Settle();
  EXPECT_EQ(Get("tenure_requests_refused_total", {{"reason", "overloaded"}}), 0);
  for (int i = 0; i < 5; ++i) ASSERT_OK(client_.mutex("a").Lock()->Unlock(kPatience));
  Settle();
  EXPECT_GT(Get("tenure_requests_refused_total", {{"reason", "overloaded"}}), 0);
}

TEST_F(MetricsTest, CoordinatorReportsItsLastFiguresWhenItIsDestroyed) {
  {
    Coordinator local = client_node_.Open("memory:", {.metrics = sink_}).value();
    ASSERT_OK(local.mutex("a").Lock()->Unlock(kPatience));
    EXPECT_EQ(Get("tenure_client_hold_seconds_count"), 0);
  }
  EXPECT_EQ(Get("tenure_client_hold_seconds_count"), 1);
}

TEST_F(MetricsTest, TicksOfAJobAreCountedByTheirResult) {
  int runs = 0;
  const ScheduledJob job(client_, "j", {.schedule = Every(absl::Seconds(4)), .runs_max = 1},
                         [&](JobRun& run) {
                           if (++runs == 1) return absl::InternalError("fails");
                           run.AwaitStop(runs == 3 ? absl::Seconds(9) : absl::ZeroDuration());
                           if (runs == 4) run.AwaitStop();
                           return absl::OkStatus();
                         });
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"result", "failed"}}), 1);
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"result", "completed"}}), 2);
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"result", "skipped"}}), 1);
}

TEST_F(MetricsTest, JobShowsItsLastSuccessAndItsNextTickUntilItIsStopped) {
  const MetricLabels nightly = {{"name", "nightly"}};
  absl::Time due;
  ScheduledJob job(client_, "nightly", {.schedule = Every(absl::Hours(1), absl::Minutes(30))},
                   [&](JobRun& run) {
                     due = run.due();
                     return absl::OkStatus();
                   });
  Settle();
  EXPECT_EQ(Get("tenure_client_job_last_success_timestamp_seconds", nightly), 0);
  world_.RunFor(absl::Minutes(31));
  const auto due_seconds = static_cast<double>(absl::ToUnixSeconds(due));
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"name", "nightly"}, {"result", "completed"}}),
            1);
  EXPECT_NEAR(Get("tenure_client_job_last_success_timestamp_seconds", nightly).value(), due_seconds,
              1);
  EXPECT_EQ(Get("tenure_client_job_next_due_timestamp_seconds", nightly), due_seconds + 3600);
  EXPECT_EQ(Get("tenure_client_job_ended", nightly), 0);

  job.Stop();
  EXPECT_EQ(Get("tenure_client_job_next_due_timestamp_seconds"), std::nullopt);
  EXPECT_EQ(Get("tenure_client_job_ended"), std::nullopt);
  EXPECT_EQ(Get("tenure_client_job_ticks_total", nightly), 1);
}

TEST_F(MetricsTest, JobThatAnErrorHasEndedSaysSo) {
  const ScheduledJob job(client_, "j", {.schedule = Cron("0 3 31 2 *")},
                         [](JobRun&) { return absl::OkStatus(); });
  EXPECT_EQ(Get("tenure_client_job_ended", {{"name", "j"}}), 1);
  EXPECT_EQ(Get("tenure_client_job_next_due_timestamp_seconds"), std::nullopt);
}

TEST_F(MetricsTest, JobsBeyondAHundredNamesAreCountedWithoutTheirNames) {
  for (int i = 0; i < 102; ++i) {
    const ScheduledJob job(client_, absl::StrCat("j", i), {.schedule = Every(absl::Hours(24))},
                           [](JobRun&) { return absl::OkStatus(); });
    ASSERT_TRUE(world_.RunUntil([&] { return job.counts().completed == 1; }, absl::Seconds(5)));
  }
  EXPECT_EQ(Get("tenure_client_job_ticks_total"), 102);
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"name", "j99"}}), 1);
  EXPECT_EQ(Get("tenure_client_job_ticks_total", {{"name", "j100"}}), std::nullopt);
}

TEST_F(MetricsTest, SinkThatLeavesOutAllSeriesDisturbsNothing) {
  const auto rejecting = NewPrometheusMetrics(registry_, {{"no name", ""}});
  const auto member = world_.AddNode("m").StartMember(
      {.id = "m", .cluster = "m=m:1", .assert_new = true, .metrics = rejecting});
  EXPECT_OK(member.value()->coordinator({.metrics = rejecting}).mutex("a").Lock());
  Settle();
  EXPECT_EQ(Get("tenure_has_leader", {{"member", "m"}}), std::nullopt);
  EXPECT_GT(Get("tenure_rejected_series_total"), 100);
}

TEST_F(MetricsTest, ElectorSaysWhetherItLeadsEvenWhileItsFunctionHangs) {
  const MetricLabels db = {{"election", "db"}};
  std::optional<LockGuard> in_the_way = Open(world_.AddNode("other")).mutex("m").Lock().value();
  std::optional<Elector> elector;
  elector.emplace(client_, "db", ElectorOptions{.on_error = [](const absl::Status&) {}},
                  [this](Leadership&) { client_.mutex("m").Lock().IgnoreError(); });
  Settle();
  EXPECT_EQ(Get("tenure_client_leading", db), 1);
  ASSERT_OK(client_.BreakLeadership("db", client_.election("db").Leader().value()->term, "test"));
  Settle();
  EXPECT_EQ(Get("tenure_client_leading", db), 0);
  in_the_way.reset();
  elector.reset();
  Settle();
  EXPECT_EQ(Get("tenure_client_leading", db), std::nullopt);
}

}  // namespace
}  // namespace tenure
