// Tests each rule of ScheduledJob, with the code of docs/use/jobs.md.
#include "tenure/scheduled_job.h"

#include <gmock/gmock.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/local.h"
#include "tenure/member.h"
#include "tenure/testing/world.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::scheduled_job_test {
namespace {

using absl::Hours;
using absl::Minutes;
using absl::Seconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

const absl::Time kStart = absl::FromUnixSeconds(1'893'456'000);  // of a World

// ---- What the page's code calls

std::vector<absl::Time> reports;

absl::Status WriteReport(absl::Time due, Revision /*token*/) {
  reports.push_back(due);
  return absl::OkStatus();
}

// The job "j" is due each hour. A run is noted as "REPLICA HOUR/NUMBER".
class ScheduledJobTest : public ::testing::Test {
 protected:
  using Work = std::function<absl::Status(JobRun&)>;

  struct Replica {
    for_testing::VirtualNode& node;
    Coordinator coordinator = *node.Open("tenure://n1:1");
    absl::Duration skew = absl::ZeroDuration();
    std::optional<ScheduledJob> job = std::nullopt;
  };

  ScheduledJobTest() { EXPECT_OK(reader_.CheckReady(Minutes(1))); }

  static absl::Status Succeed(JobRun&) { return absl::OkStatus(); }
  static absl::Status Refuse(JobRun&) { return absl::NotFoundError("no table"); }
  static absl::Status UntilStopped(JobRun& run) {
    run.AwaitStop();
    return absl::CancelledError("gave up");
  }

  // The replica gets a head start on the next one.
  void Start(Replica& replica, const Work& work, JobOptions options = {}) {
    if (!options.schedule.status().ok()) options.schedule = Every(Hours(1));
    options.wall_clock = [this, &replica] { return kStart + world_.now() + replica.skew; };
    options.on_error = [this](const absl::Status& error) { errors_.push_back(error.ToString()); };
    replica.job.emplace(replica.coordinator, "j", options, [=, this, &replica](JobRun& run) {
      runs_.push_back(absl::StrCat(replica.node.name(), " ", absl::ToInt64Hours(run.due() - kStart),
                                   "/", run.number()));
      return work(run);
    });
    world_.RunFor(absl::Milliseconds(100));
  }
  void RunUntil(absl::Duration time) { world_.RunFor(time - world_.now()); }
  // A paused process loses its session like a dead one, and a test can destroy it afterwards.
  void Freeze(Replica& replica) { frozen_.push_back(&replica.node), replica.node.Pause(); }
  void TearDown() override {
    for (for_testing::VirtualNode* node : frozen_) node->Resume();
  }
  absl::StatusOr<std::string> Outcome(int hour) const {
    const std::string key = absl::StrCat("j@2030-01-01T0", hour, ":00:00+00:00");
    return OutcomeOf(*reader_.idempotency("j:ticks").Get(key));
  }

  for_testing::World world_{1};
  for_testing::VirtualNode& server_ = world_.AddNode("n1");
  // A lone member needs no heartbeats, and ten of them a second would take most of the tests' time.
  const MemberOptions of_member_ = {.id = "n1",
                                    .cluster = "n1=n1:1",
                                    .assert_new = true,
                                    .heartbeat_interval = Seconds(1),
                                    .election_timeout_min = Seconds(2),
                                    .election_timeout_max = Seconds(3)};
  std::unique_ptr<Member> member_ = *server_.StartMember(of_member_);
  const Coordinator reader_ = *world_.AddNode("reader").Open("tenure://n1:1");
  std::vector<std::string> runs_, errors_;
  std::vector<for_testing::VirtualNode*> frozen_;
  Replica a_{world_.AddNode("a")}, b_{world_.AddNode("b")}, c_{world_.AddNode("c")};
};

TEST_F(ScheduledJobTest, JobOfThePageRunsEachTickOnceInVirtualTime) {
  reports.clear();
  const Coordinator coordinator = *a_.node.Open("memory:");
#include "blocks/jobs_hourly_report.inc"
  const ScheduledJob twin(coordinator, "report", {.schedule = Every(Hours(1))},
                          [](JobRun& run) { return WriteReport(run.due(), run.token()); });
  RunUntil(Minutes(61));
  EXPECT_THAT(reports, ElementsAre(kStart, kStart + Hours(1)));
  EXPECT_EQ(report.counts().completed + twin.counts().completed, 2);
  EXPECT_EQ(report.counts().skipped + twin.counts().skipped, 0);
}

TEST_F(ScheduledJobTest, LoneReplicaRetriesAFailureAndThenStoresIt) {
  Start(a_, [](JobRun& run) -> absl::Status {
    if (run.number() == 1) throw std::runtime_error("no memory");
    return Refuse(run);
  });
  RunUntil(Seconds(15));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 0/2"));
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 0/2", "a 0/3"));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("no memory"), HasSubstr("run 2 of 3"),
                                   HasSubstr("was the last: no table")));
  EXPECT_THAT(Outcome(0).status().ToString(), HasSubstr("no table"));
  EXPECT_EQ(a_.job->counts().failed, 1);
}

TEST_F(ScheduledJobTest, WaitingReplicaGetsTheNextRunAfterTheRetryDelay) {
  Start(a_, Refuse);
  Start(b_, Refuse);
  RunUntil(Seconds(9));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
  RunUntil(Seconds(15));
  Start(c_, Succeed);
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 0/2", "a 0/3"));
  EXPECT_FALSE(Outcome(0).ok());
  RunUntil(Minutes(62));
  EXPECT_OK(Outcome(1));
}

TEST_F(ScheduledJobTest, ReplicaWhoseRunFailsNearTheNextTickLeavesThatTickToOthers) {
  const auto fail_slowly = [](JobRun& run) {
    run.AwaitStop(Seconds(55));
    return Refuse(run);
  };
  a_.skew = Seconds(1);
  Start(a_, fail_slowly, {.schedule = Every(Minutes(1))});
  Start(b_, Succeed, {.schedule = Every(Minutes(1))});
  RunUntil(Minutes(5.5));
  EXPECT_THAT(runs_, ::testing::Contains(::testing::StartsWith("a")).Times(1));
  EXPECT_EQ(b_.job->counts().completed, 6);
}

TEST_F(ScheduledJobTest, HealthyReplicaGetsTheTicksAfterAllHaveFailedAlthoughTwoSickOnesAreAhead) {
  for (const JobOptions& options : {JobOptions{.schedule = Every(Seconds(10))},
                                    JobOptions{.schedule = Every(Seconds(30)), .runs_max = 1}}) {
    const absl::Duration period = options.runs_max == 1 ? Seconds(30) : Seconds(10);
    bool is_down = true;
    a_.skew = Seconds(0.2);
    b_.skew = Seconds(0.1);
    Start(a_, Refuse, options);
    Start(b_, Refuse, options);
    Start(c_, [&](JobRun& run) { return is_down ? Refuse(run) : Succeed(run); }, options);
    world_.RunFor(10 * period);
    is_down = false;
    world_.RunFor(50 * period);
    EXPECT_GE(c_.job->counts().completed, 47) << period;
    for (Replica* replica : {&a_, &b_, &c_}) replica->job.reset();
  }
}

TEST_F(ScheduledJobTest, SickReplicaMakesWayAlthoughItsClockIsFarAhead) {
  const JobOptions options = {.schedule = Every(Minutes(5)), .runs_max = 1};
  a_.skew = Seconds(30);
  Start(a_, Refuse, options);
  Start(b_, Succeed, options);
  world_.RunFor(Minutes(100));
  EXPECT_GE(b_.job->counts().completed, 15);
}

TEST_F(ScheduledJobTest, SickReplicaMakesWayAlthoughItRestartsAfterEachFailure) {
  const JobOptions options = {.schedule = Every(Minutes(5)), .runs_max = 1};
  a_.skew = Seconds(1);
  Start(b_, Succeed, options);
  for (int tick = 0; tick < 10; ++tick) {
    Start(a_, Refuse, options);
    world_.RunFor(Minutes(5) + Seconds(10));
    a_.job.reset();
  }
  EXPECT_GE(b_.job->counts().completed, 5);
}

TEST_F(ScheduledJobTest, FailureThatIsLostWithAllDataDoesNotRunAnew) {
  Start(a_, Refuse, {.runs_max = 1});
  RunUntil(Minutes(30));
  server_.Kill();
  member_ = nullptr;
  server_.Restart();
  member_ = *server_.StartMember(of_member_);
  RunUntil(Minutes(61));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 1/1"));
}

TEST_F(ScheduledJobTest, FailureThatIsForgottenWhileItsReplicaIsCutOffRunsAnew) {
  Start(a_, Refuse, {.runs_max = 1});
  world_.network().Isolate(a_.node);
  RunUntil(Minutes(30));
  ASSERT_OK(reader_.idempotency("j:ticks").Forget("j@2030-01-01T00:00:00+00:00"));
  world_.network().MendAll();
  RunUntil(Minutes(31));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 0/1"));
}

TEST_F(ScheduledJobTest, ForgottenFailureRunsAnewHoweverLateAndASuccessDoesNot) {
  bool is_repaired = false;
  Start(a_, Refuse);
  Start(b_, [&](JobRun& run) { return is_repaired ? Succeed(run) : Refuse(run); });
  const auto forget_at = [this](absl::Duration time, const char* hour) {
    RunUntil(time);
    runs_.clear();
    ASSERT_OK(
        reader_.idempotency("j:ticks").Forget(absl::StrCat("j@2030-01-01T", hour, ":00:00+00:00")));
    RunUntil(time + Minutes(1));
  };
  forget_at(Minutes(30), "00");
  EXPECT_THAT(runs_, SizeIs(3));
  is_repaired = true;
  forget_at(Minutes(40), "00");
  EXPECT_OK(Outcome(0));
  forget_at(Minutes(50), "00");
  EXPECT_THAT(runs_, IsEmpty());
  is_repaired = false;
  forget_at(Minutes(125), "01");
  EXPECT_THAT(runs_, IsEmpty()) << "a later tick has begun";
  EXPECT_EQ(a_.job->counts().skipped + b_.job->counts().skipped, 0);
}

TEST_F(ScheduledJobTest, FailureThatIsForgottenWhileItsRunHangsRunsAnewAfterwards) {
  const auto hang_once = [this](JobRun& run) {
    if (runs_.size() == 1) a_.node.SleepFor(Minutes(30));
    return Succeed(run);
  };
  Start(a_, hang_once, {.runs_max = 1, .run_limit = Minutes(5)});
  RunUntil(Minutes(20));
  ASSERT_OK(reader_.idempotency("j:ticks").Forget("j@2030-01-01T00:00:00+00:00"));
  RunUntil(Minutes(31));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 0/1"));
  EXPECT_OK(Outcome(0));
}

TEST_F(ScheduledJobTest, RepeatThatTheNextTickCutsShortCountsAsSkipped) {
  Start(a_, Refuse, {.retry_delay = Minutes(1)});
  RunUntil(Minutes(59));
  ASSERT_OK(reader_.idempotency("j:ticks").Forget("j@2030-01-01T00:00:00+00:00"));
  RunUntil(Minutes(61));
  EXPECT_EQ(a_.job->counts().skipped, 1);
}

TEST_F(ScheduledJobTest, OutcomeThatTheClusterStoresLateIsCounted) {
  Start(a_, [this](JobRun& run) {
    server_.Pause();
    world_.After(Seconds(5.5), [this] { server_.Resume(); });
    return Succeed(run);
  });
  RunUntil(Minutes(1));
  EXPECT_OK(Outcome(0));
  EXPECT_EQ(a_.job->counts().completed, 1);
}

TEST_F(ScheduledJobTest, FailureThatMerelyExpiresDoesNotRunAnew) {
  Start(a_, Refuse,
        {.schedule = Every(Minutes(1)),
         .runs_max = 1,
         .late_limit = Seconds(5),
         .retention = Seconds(5)});
  a_.job.reset();
  Start(b_, Succeed);
  RunUntil(Minutes(10));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
}

TEST_F(ScheduledJobTest, KeyOutlastsALateLimitAboveItsRetention) {
  Start(a_, Succeed,
        {.schedule = Every(Minutes(1)), .late_limit = Hours(1), .retention = Minutes(1)});
  a_.job.reset();
  RunUntil(Minutes(50));
  Start(b_, Succeed, {.late_limit = Hours(1), .retention = Minutes(1)});
  EXPECT_OK(b_.job->status());
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
}

TEST_F(ScheduledJobTest, SchedulesThatDifferAreReportedUnlessADeploymentEndsThat) {
  Start(a_, Succeed, {.schedule = Every(Minutes(10))});
  RunUntil(Minutes(75));
  Start(b_, Succeed, {.schedule = Every(Minutes(10), Minutes(5))});
  RunUntil(Minutes(120));
  a_.job.reset();
  RunUntil(Hours(4));
  const auto differ = HasSubstr("give all replicas the same schedule");
  EXPECT_THAT(errors_, ::testing::Contains(differ).Times(0));
  Start(c_, Succeed, {.schedule = Every(Minutes(10), Minutes(2))});
  RunUntil(Hours(4) + Minutes(90));
  EXPECT_THAT(errors_, ::testing::Contains(AllOf(differ, HasSubstr("T05:05"))).Times(1));
}

TEST_F(ScheduledJobTest, DailySchedulesThatDifferAreReportedAlthoughReplicasRestartEachDay) {
  for (int day = 0; day < 2; ++day) {
    a_.job.reset();
    b_.job.reset();
    Start(a_, Succeed, {.schedule = DailyAt(Hours(3))});
    Start(b_, Succeed, {.schedule = DailyAt(Hours(2))});
    RunUntil(Hours(24 * day + (day == 0 ? 12 : 4)));
  }
  EXPECT_THAT(errors_, ::testing::Contains(HasSubstr("give all replicas the same schedule")));
}

TEST_F(ScheduledJobTest, ErrorOfAUsersScheduleIsReportedEachFiveSecondsAndEndsNothing) {
  Start(a_, Succeed, {.schedule = [this](absl::Time time) -> absl::StatusOr<absl::Time> {
          if (world_.now() % Hours(1) < Seconds(12)) return absl::CancelledError("no calendar");
          return Every(Hours(1)).After(time);
        }});
  RunUntil(Minutes(61));
  EXPECT_OK(a_.job->status());
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 1/1"));
  EXPECT_THAT(errors_, AllOf(SizeIs(6), ::testing::Each(HasSubstr("no calendar"))));
}

TEST_F(ScheduledJobTest, EndByAnErrorIsLoggedAsAnErrorAndAFailedRunAsAWarning) {
  std::vector<LogRecord::Level> levels;
  const Coordinator logged = *a_.node.Open(
      "tenure://n1:1",
      {.log_record = [&](const LogRecord& record) { levels.push_back(record.level); }});
  const ScheduledJob failing(logged, "j", {.schedule = Every(Hours(1)), .runs_max = 1}, Refuse);
  RunUntil(Minutes(1));
  const ScheduledJob ended(logged, "k", {.schedule = Cron("@reboot")}, Succeed);
  EXPECT_THAT(levels, ElementsAre(LogRecord::Level::kWarning, LogRecord::Level::kError));
}

TEST_F(ScheduledJobTest, CrashesCountAsRuns) {
  for (Replica* replica : {&a_, &b_, &c_}) Start(*replica, UntilStopped, {.runs_max = 2});
  Freeze(a_);
  RunUntil(Seconds(20));
  Freeze(b_);
  RunUntil(Seconds(40));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 0/2"));
  EXPECT_TRUE(absl::IsAborted(Outcome(0).status()));
  EXPECT_EQ(c_.job->counts().failed, 1);
}

TEST_F(ScheduledJobTest, OrderlyStopsDoNotCountAndPassTheTickOnAtOnce) {
  Start(a_, UntilStopped, {.runs_max = 1});
  Start(b_, UntilStopped, {.runs_max = 1});
  Start(c_, Succeed, {.runs_max = 1});
  a_.job->Stop();
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_OK(b_.coordinator.Shutdown());
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 0/1", "c 0/1"));
  EXPECT_OK(Outcome(0));
  EXPECT_THAT(errors_, IsEmpty());
  EXPECT_TRUE(absl::IsCancelled(a_.job->status()) && absl::IsCancelled(b_.job->status()));
}

TEST_F(ScheduledJobTest, RunThatASlowShutdownRefusesDoesNotCount) {
  Start(a_, UntilStopped, {.runs_max = 1});
  Start(b_, Succeed, {.runs_max = 1});
  const Leadership term = *b_.coordinator.election("e").Campaign();
  const std::stop_callback slow(term.stop(), [this] { b_.node.SleepFor(Seconds(1)); });
  b_.node.Run([this] { EXPECT_OK(b_.coordinator.Shutdown()); });
  world_.RunFor(absl::Milliseconds(100));
  a_.job->Stop();
  world_.RunFor(Seconds(2));
  Start(c_, Succeed, {.runs_max = 1});
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "c 0/1"));
}

TEST_F(ScheduledJobTest, RunThatFinishesDuringAStopIsValidAndIsNotRepeated) {
  Start(a_, [this](JobRun& run) {
    a_.node.SleepFor(Minutes(1));
    EXPECT_TRUE(run.stop().stop_requested());
    return run.status();
  });
  Start(b_, Succeed);
  a_.job.reset();
  EXPECT_OK(Outcome(0));
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
}

TEST_F(ScheduledJobTest, HungRunEndsBeforeItsSuccessorStartsAndTheLastOneFailsTheTick) {
  const JobRun* first = nullptr;
  const auto hang = [&](JobRun& run) {
    if (first != nullptr) {
      EXPECT_TRUE(absl::IsDeadlineExceeded(first->status()) && first->stop().stop_requested());
      EXPECT_GT(run.token(), first->token());
    }
    first = &run;
    server_.SleepFor(Minutes(1));
    return absl::OkStatus();
  };
  for (Replica* replica : {&a_, &b_})
    Start(*replica, hang, {.runs_max = 2, .run_limit = Seconds(5)});
  RunUntil(Seconds(15));
  EXPECT_TRUE(absl::IsDeadlineExceeded(Outcome(0).status()));
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 0/2"));
  EXPECT_EQ(b_.job->counts().failed, 1);
}

TEST_F(ScheduledJobTest, LateLimitHoldsOnlyForATickThatNeverBegan) {
  a_.skew = b_.skew = Minutes(-31);
  Start(a_, Succeed);  // a new job, so it reports nothing
  world_.RunFor(Minutes(1));
  EXPECT_THAT(errors_, IsEmpty());
  a_.job.reset();
  a_.skew = Minutes(5);
  Start(a_, UntilStopped);
  a_.job.reset();
  b_.skew = Minutes(55);
  Start(b_, Succeed);
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 0/1"));
  b_.skew += Minutes(30);
  world_.RunFor(Minutes(2));
  EXPECT_THAT(runs_, SizeIs(2));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("skipped 'j@2030-01-01T01:00:00+00:00':")));
}

TEST_F(ScheduledJobTest, OfSeveralMissedTicksOnlyTheLatestRunsAndTheOthersAreCounted) {
  Start(a_, Succeed);
  a_.job.reset();
  b_.skew = Hours(4) + Minutes(10);
  Start(b_, Succeed);
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "b 4/1"));
  EXPECT_EQ(b_.job->counts().skipped, 3);
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("T03:00:00+00:00' and the 2 before it")));
}

TEST_F(ScheduledJobTest, RunThatOutlastsItsPeriodDelaysTheLatestTick) {
  const auto slow_at_first = [this](JobRun& run) {
    if (run.due() == kStart) server_.SleepFor(Minutes(1));
    return absl::OkStatus();
  };
  Start(a_, slow_at_first);
  Start(b_, slow_at_first);
  a_.skew = b_.skew = Hours(2);
  RunUntil(Seconds(55));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 0/1", HasSubstr(" 2/1")));
  EXPECT_OK(Outcome(0));
  EXPECT_EQ(a_.job->counts().skipped + b_.job->counts().skipped, 1);
}

TEST_F(ScheduledJobTest, RunThatHangsIsReportedAndSoAreTheTicksThatItCosts) {
  Start(a_, UntilStopped, {.schedule = Every(Seconds(10))});
  Start(b_, Succeed, {.schedule = Every(Seconds(10))});
  RunUntil(Seconds(35));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("still goes on"), HasSubstr("skipped 'j@"),
                                   HasSubstr("skipped 'j@")));
  EXPECT_EQ(b_.job->counts().skipped, 2);
  b_.job.reset();
}

TEST_F(ScheduledJobTest, ExpiredKeysOfDoneTicksCountAsNoSkips) {
  Start(a_, Succeed,
        {.schedule = Every(Seconds(10)),
         .late_limit = Seconds(9),
         .clock_skew_max = Seconds(1),
         .retention = Seconds(10)});
  RunUntil(Seconds(35));
  a_.node.Pause();
  RunUntil(Seconds(71));
  a_.node.Resume();
  RunUntil(Seconds(79));
  EXPECT_EQ(a_.job->counts().skipped, 3);
}

TEST_F(ScheduledJobTest, StopWhileTheCountIsBeingStoredUsesUpNoRun) {
  bool has_paused = false;
  a_.job.emplace(
      a_.coordinator, "j",
      JobOptions{.schedule = Every(Hours(1)),
                 .runs_max = 1,
                 // Under the lock, the job reads it just before its checkpoint.
                 .wall_clock =
                     [&] {
                       if (!has_paused && reader_.mutex("j:ticks").Inspect()->holder.session != 0) {
                         has_paused = true;
                         server_.Pause();
                         world_.After(Seconds(5.5), [this] { server_.Resume(); });
                       }
                       return kStart + world_.now();
                     }},
      UntilStopped);
  ASSERT_TRUE(world_.RunUntil([&] { return has_paused; }, Minutes(1)));
  world_.RunFor(Seconds(1));
  a_.job.reset();
  Start(b_, Succeed, {.runs_max = 1});
  world_.RunFor(Seconds(20));
  EXPECT_OK(Outcome(0));
}

TEST_F(ScheduledJobTest, ReplicaThatRunsEachTickEarlyIsWarnedOf) {
  b_.skew = Minutes(58);
  a_.skew = b_.skew + Minutes(10);
  Start(a_, Succeed);
  Start(b_, Succeed);
  RunUntil(Minutes(3));
  EXPECT_THAT(runs_, ElementsAre("a 1/1"));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("ignores the key 'j@2030-01-01T01")));
}

TEST_F(ScheduledJobTest, FailingTickIsSkippedOnceTheNextIsDue) {
  a_.skew = Hours(1) - Seconds(5) - world_.now();
  Start(a_, Refuse, {.retry_delay = std::chrono::minutes(1), .late_limit = Hours(1)});
  world_.RunFor(Seconds(11));  // it leaves the new tick to others for 5 s
  EXPECT_THAT(runs_, ElementsAre("a 0/1", "a 1/1"));
  EXPECT_EQ(a_.job->counts().skipped, 1);
}

TEST_F(ScheduledJobTest, SlowClockRunsNoOldTickAfterANewerOneHasBegun) {
  a_.skew = Hours(1);
  b_.skew = Hours(1) - Seconds(50);
  Start(a_, Succeed);
  Start(b_, Succeed, {.late_limit = Hours(1)});
  RunUntil(Minutes(2));
  EXPECT_THAT(runs_, ElementsAre("a 1/1"));
  EXPECT_THAT(errors_, IsEmpty());
}

TEST_F(ScheduledJobTest, KeysFromAClockFarAheadGetOneWarningEachAndStopNothing) {
  a_.skew = Hours(1000);
  Start(a_, Succeed);
  a_.skew = Hours(2000);
  world_.RunFor(Seconds(6));
  errors_.clear();
  a_.skew = absl::ZeroDuration();
  world_.RunFor(Seconds(6));
  a_.skew = Hours(1);
  world_.RunFor(Seconds(6));
  EXPECT_THAT(runs_, ElementsAre("a 1000/1", "a 2000/1", "a 0/1", "a 1/1"));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("ignores the key 'j@2030-02-11T16"),
                                   HasSubstr("ignores the key 'j@2030-03-25T08")));
}

TEST_F(ScheduledJobTest, KeysExpireButOutliveAJumpBackAndALongPeriod) {
  const JobOptions options = {.schedule = Every(Seconds(100)),
                              .late_limit = Seconds(29),
                              .clock_skew_max = Seconds(1),
                              .retention = Seconds(30)};
  Start(a_, Succeed, options);
  RunUntil(Seconds(428));
  a_.skew = -Seconds(29);
  RunUntil(Seconds(500));
  EXPECT_THAT(runs_, SizeIs(5));
  EXPECT_THAT(reader_.idempotency("j:ticks").List()->operations, SizeIs(1));
}

TEST_F(ScheduledJobTest, KeysWithFractionsOfASecondSortByTime) {
  Start(a_, Succeed, {.schedule = Every(absl::Milliseconds(125))});
  world_.RunFor(Seconds(2));
  a_.job->Stop();
  const OperationList keys = *reader_.idempotency("j:ticks").List();
  ASSERT_GE(keys.operations.size(), 16);
  for (std::size_t i = 1; i < keys.operations.size(); ++i)
    EXPECT_LT(keys.operations[i - 1].finished_unix_ms, keys.operations[i].finished_unix_ms);
}

TEST_F(ScheduledJobTest, TickOutlastsAnOutageOfTheCluster) {
  a_.skew = -Seconds(30);
  Start(a_, Succeed);
  server_.Pause();
  RunUntil(Minutes(3));
  server_.Resume();
  RunUntil(Minutes(4));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
  EXPECT_OK(a_.job->status());
}

TEST_F(ScheduledJobTest, ResultIsTheOutcomeUnlessItIsTooLong) {
  const ScheduledJob job(a_.coordinator, "j", {.schedule = Every(Hours(1))},
                         [](JobRun& run) { return run.key(); });
  const ScheduledJob wordy(a_.coordinator, "k", {.schedule = Every(Hours(1))},
                           [](JobRun&) { return std::string(70'000, 'x'); });
  world_.RunFor(Minutes(1));
  EXPECT_EQ(Outcome(0).value_or(""), "j@2030-01-01T00:00:00+00:00");
  EXPECT_EQ(wordy.counts().failed, 1);
}

TEST_F(ScheduledJobTest, BadArgumentsEndTheJobAtOnceAndAreReported) {
  const Schedule hourly = Every(Hours(1));
  for (JobOptions options : std::vector<JobOptions>{
           {},
           {.schedule = Every(Hours(0))},
           {.schedule = hourly, .runs_max = 0},
           {.schedule = hourly, .retry_delay = -Hours(1)},
           {.schedule = hourly, .run_limit = Hours(0)},
           {.schedule = hourly, .late_limit = absl::Nanoseconds(0.25)},
           {.schedule = hourly, .late_limit = absl::InfiniteDuration()},
           {.schedule = hourly, .retention = Hours(0)},
           {.schedule = Cron("@daily", "Europe/Nowhere")},
           {.schedule = hourly, .clock_skew_max = -Hours(1)},
           {.schedule = hourly, .clock_skew_max = absl::InfiniteDuration()},
           {.schedule = hourly, .retention = absl::InfiniteDuration()},
       }) {
    absl::Status reported;
    options.on_error = [&](const absl::Status& error) { reported = error; };
    const ScheduledJob job(a_.coordinator, "j", options, Succeed);
    EXPECT_TRUE(absl::IsInvalidArgument(job.status()));
    EXPECT_EQ(reported, job.status());
  }
  const ScheduledJob unnamed(a_.coordinator, "", {.schedule = hourly}, Succeed);
  EXPECT_TRUE(absl::IsInvalidArgument(unnamed.status()));
  const ScheduledJob empty(Coordinator(), "j", {.schedule = hourly}, Succeed);
  EXPECT_TRUE(absl::IsFailedPrecondition(empty.status()));
}

TEST_F(ScheduledJobTest, HugeDurationsEndNothingEarly) {
  const absl::Duration huge = Hours(24) * 365e9;
  Start(a_,
        [](JobRun& run) {
          EXPECT_FALSE(run.AwaitStop(-Hours(1)) || run.AwaitStop(Seconds(1)));
          EXPECT_OK(run.status());
          return Refuse(run);
        },
        {.schedule = Every(huge, kStart - absl::UnixEpoch()),
         .retry_delay = huge,
         .run_limit = huge,
         .late_limit = huge,
         .clock_skew_max = huge,
         .retention = 2 * huge});
  RunUntil(Minutes(1));
  EXPECT_THAT(runs_, ElementsAre("a 0/1"));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("no table")));
}

TEST_F(ScheduledJobTest, ScheduleThatReadsTheClockIsReportedAtItsFirstTick) {
  Start(a_, Succeed, {.schedule = [this](absl::Time) {
          return kStart + absl::Floor(world_.now(), Minutes(1)) + Minutes(1);
        }});
  RunUntil(Seconds(61));
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("must use its argument")));
}

TEST(ScheduledJobOnThreadsTest, FailureAtTheLimitIsStoredAlthoughTheFunctionReturnsAtOnce) {
  const Coordinator coordinator = *OpenLocal();
  std::promise<void> fired;
  // The job's thread gets a head start on the timer's.
  const auto slow_log = [&](const absl::Status&) {
    fired.set_value();
    for (int i = 0; i < 1000; ++i) std::this_thread::yield();
  };
  ScheduledJob job(coordinator, "j",
                   {.schedule = Every(Hours(1)),
                    .runs_max = 1,
                    .run_limit = absl::Milliseconds(1),
                    .wall_clock = [] { return kStart; },
                    .on_error = slow_log},
                   [](JobRun& run) { return run.AwaitStop(), absl::OkStatus(); });
  fired.get_future().wait();
  const auto outcome = coordinator.idempotency("j:ticks").Wait("j@2030-01-01T00:00:00+00:00");
  EXPECT_THAT(outcome->result.status().ToString(), HasSubstr("run_limit"));
}

TEST(ScheduledJobOnThreadsTest, FunctionMayDestroyItsJob) {
  const Coordinator coordinator = *OpenLocal();
  std::promise<void> made, destroyed;
  std::unique_ptr<ScheduledJob> job;
  job = std::make_unique<ScheduledJob>(
      coordinator, "j", JobOptions{.schedule = Every(absl::Milliseconds(10))}, [&](JobRun& run) {
        made.get_future().wait();
        job = nullptr;
        EXPECT_TRUE(run.Valid() && run.stop().stop_requested());
        destroyed.set_value();
        return absl::OkStatus();
      });
  made.set_value();
  destroyed.get_future().wait();
  EXPECT_OK(coordinator.mutex("j:ticks").Lock({.wait = kPatience}));
}

}  // namespace
}  // namespace tenure::scheduled_job_test
