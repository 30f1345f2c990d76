// No successor begins while a function still runs under its grant
// (docs/reference/guarantees.md, Work keeps its grant).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/elector.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/member.h"
#include "tenure/scheduled_job.h"
#include "tenure/testing/world.h"
#include "tenure/work_group.h"
#include "tests/support/status.h"

namespace tenure::running_work_test {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using ::testing::AllOf;
using ::testing::HasSubstr;

// What a function sees of its grant.
struct Seen {
  std::function<bool()> valid = [] { return true; };
  std::stop_token stop = {};
};

template <typename Grant>
Seen SeenOf(const Grant& grant) {
  Seen seen{[&grant] { return grant.Valid(); }};
  if constexpr (requires { grant.stop(); }) seen.stop = grant.stop();
  return seen;
}

// A process, and the objects through which it works.
struct Host {
  for_testing::VirtualNode& node;
  Coordinator coordinator;
  std::function<absl::Status(const Seen&)> function = nullptr;
  std::stop_source cancel = {};
  std::optional<Elector> elector = {};
  std::optional<ScheduledJob> job = {};
  int threads = 0;

  void Run(absl::AnyInvocable<void() &&> main) {
    ++threads;
    node.Run([this, main = std::move(main)]() mutable {
      std::exchange(main, nullptr)();
      --threads;
    });
  }
  template <typename Grant>
  void Work(const Grant& grant) const {
    function(SeenOf(grant)).IgnoreError();
  }
};

void Quiet(const absl::Status& /*error*/) {}

struct Kind {
  const char* name;
  void (*start)(Host& host);
  const char* named_as = "w";  // in the error of Shutdown
  bool has_stop = true;
  bool has_drain_timeout = false;
};

const Kind kElector = {"Elector",
                       [](Host& host) {
                         host.elector.emplace(host.coordinator, "w",
                                              ElectorOptions{.on_error = Quiet},
                                              [&host](Leadership& term) { host.Work(term); });
                       },
                       "the lead of w", true, true};

const Kind kElectorWithOwnThread = {
    "ElectorWithOwnThread",
    [](Host& host) {
      const auto works = std::make_shared<bool>(false);
      const auto start = [&host, works](Leadership& term) {
        *works = true;
        host.Run([&host, &term, works] {
          host.Work(term);
          *works = false;
        });
      };
      const auto join = [&host, works] {
        while (*works) host.node.SleepFor(Milliseconds(100));
      };
      host.elector.emplace(
          host.coordinator, "w",
          ElectorOptions{
              .on_error = Quiet, .on_start = start, .on_stop = join, .ttl = Seconds(10)});
    },
    "the lead of w", true, true};

const Kind kRunWithCallbacks = {
    "RunWithCallbacks",
    [](Host& host) {
      const auto lead = [&host](Leadership term, Election::Again again) {
        host.Run([&host, term = std::move(term), again = std::move(again)]() mutable {
          host.Work(term);
          term = Leadership();
        });
      };
      host.coordinator.election("w").Run({.cancel = host.cancel.get_token()}, lead, Quiet);
    },
    "the lead of w", true, true};

const Kind kJob = {"Job",
                   [](Host& host) {
                     host.job.emplace(host.coordinator, "w",
                                      JobOptions{.schedule = Every(absl::Hours(1)),
                                                 .retry_delay = Seconds(1),
                                                 .on_error = Quiet},
                                      [&host](JobRun& run) { return host.function(SeenOf(run)); });
                   },
                   "the attempt at w@2030"};

WorkOptions OnePartition(const Host& host) {
  return {.partitions = 1,
          .cancel = host.cancel.get_token(),
          .on_error = Quiet,
          .tie_delay = absl::InfiniteDuration()};
}

const Kind kGroup = {
    "Group",
    [](Host& host) {
      host.Run([&host, group = WorkGroup(host.coordinator, "w")] {
        Quiet(group.Run(OnePartition(host), [&host](const Partition& own) { host.Work(own); }));
      });
    },
    "groups/w:0", true, true};

const Kind kGroupWithCallbacks = {
    "GroupWithCallbacks",
    [](Host& host) {
      const auto work = [&host](Partition given) {
        host.Run([&host, own = std::move(given)] { host.Work(own); });
      };
      WorkGroup(host.coordinator, "w").Run(OnePartition(host), work, Quiet);
    },
    "groups/w:0", true, true};

ExecuteOptions Patiently(const Host& host) {
  return {.wait = absl::Hours(1), .cancel = host.cancel.get_token()};
}

const Kind kExecute = {"Execute",
                       [](Host& host) {
                         host.Run([&host, store = host.coordinator.idempotency("s")] {
                           const auto work = [&host](Attempt& attempt) {
                             return host.function(SeenOf(attempt));
                           };
                           store.Execute("w", "", work, Patiently(host)).IgnoreError();
                         });
                       },
                       "the attempt at w", false};

const Kind kExecuteWithCallbacks = {
    "ExecuteWithCallbacks",
    [](Host& host) {
      const auto work = [&host](Attempt& attempt, IdempotencyStore::ResultCallback finish) {
        host.Run([&host, &attempt, finish = std::move(finish)]() mutable {
          const absl::Status result = host.function(SeenOf(attempt));
          std::move(finish)(result.ok() ? absl::StatusOr<std::string>("") : result);
        });
      };
      host.coordinator.idempotency("s").Execute("w", "", work, Patiently(host),
                                                [](const absl::StatusOr<std::string>&) {});
    },
    "the attempt at w", false};

const Kind kWithLock = {
    "WithLock",
    [](Host& host) {
      host.Run([&host, mutex = host.coordinator.mutex("w")] {
        Quiet(mutex.WithLock([&host](const LockGuard& guard) { host.Work(guard); },
                             {.cancel = host.cancel.get_token()}));
      });
    },
    "the lock w", false};

const auto kAllKinds =
    ::testing::Values(kElector, kElectorWithOwnThread, kRunWithCallbacks, kJob, kGroup,
                      kGroupWithCallbacks, kExecute, kExecuteWithCallbacks, kWithLock);

// The first function runs on `first_`, and ignores its stop until the test lets it return. All
// later ones count as successors.
class Scene : public ::testing::Test {
 protected:
  Scene() {
    EXPECT_OK(first_.coordinator.CheckReady(Seconds(30)));
    first_.function = second_.function = [this](const Seen& seen) { return Function(seen); };
  }
  void TearDown() override {
    may_return_ = true;
    for (Host* host : {&first_, &second_}) {
      host->cancel.request_stop();
      host->elector.reset();
      host->job.reset();
    }
    EXPECT_TRUE(
        world_.RunUntil([&] { return first_.threads + second_.threads == 0; }, Seconds(60)));
    world_.RunFor(Seconds(5));  // for the groups and campaigns that end in the background
  }

  absl::Status Function(const Seen& seen) {
    if (std::exchange(has_begun_, true)) {
      ++successors_;
      return absl::OkStatus();
    }
    running_ = seen;
    while (!may_return_) {
      first_.node.SleepFor(Milliseconds(100));
      if (step_) std::exchange(step_, nullptr)();
    }
    running_.reset();
    return result_;
  }
  void Start(const Kind& kind) {
    kind.start(first_);
    ASSERT_TRUE(world_.RunUntil([&] { return running_.has_value(); }, Seconds(10)));
    kind.start(second_);
    world_.RunFor(Seconds(2));
  }
  void BeginShutdown(absl::Duration limit) {
    first_.Run([this, limit] { shut_down_ = first_.coordinator.Shutdown(limit); });
  }
  bool IsFree(const char* lock) { return second_.coordinator.mutex(lock).TryLock().status().ok(); }
  void ExpectSuccessorOnlyAfterTheReturn() {
    EXPECT_EQ(successors_, 0);
    may_return_ = true;
    EXPECT_TRUE(world_.RunUntil([&] { return successors_ > 0; }, Seconds(3)));
  }

  for_testing::World world_{1};
  const std::unique_ptr<Member> member_ =
      *world_.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  for_testing::VirtualNode &a_ = world_.AddNode("a"), &b_ = world_.AddNode("b");
  Host first_{a_, *a_.Open("tenure://n1:1")}, second_{b_, *b_.Open("tenure://n1:1")};
  bool has_begun_ = false, may_return_ = false;
  std::optional<Seen> running_;
  std::function<void()> step_;  // the first function runs it
  absl::Status result_ = absl::UnavailableError("gave up");
  int successors_ = 0;
  std::optional<absl::Status> shut_down_;
};

// ---- Each kind of work against each way to stop it

enum class Way {
  kShutdown,
  kShutdownPastItsLimit,
  kDestructor,
  kCancellation,
  kDrainTimeout,
  kGrace
};

class WorkKeepsItsGrantTest : public Scene,
                              public ::testing::WithParamInterface<std::tuple<Kind, Way>> {
 protected:
  void Cancel() {
    first_.cancel.request_stop();
    if (first_.elector.has_value()) first_.elector->StepDown(absl::InfiniteDuration());
    if (first_.job.has_value()) first_.Run([this] { first_.job->Stop(); });
  }
  void Destroy() {
    first_.Run([this] {
      first_.coordinator = Coordinator();
      first_.elector.reset();
      first_.job.reset();
    });
  }
  // Work without a stop gets the longest outage that a lock survives.
  void CutOffUntilTheGrace() {
    world_.network().Isolate(a_);
    const bool has_stop = running_->stop.stop_possible();
    const auto is_stopped = [this] { return running_->stop.stop_requested(); };
    EXPECT_EQ(world_.RunUntil(is_stopped, Seconds(has_stop ? 8 : 5)), has_stop);
    world_.network().MendAll();
  }
};

TEST_P(WorkKeepsItsGrantTest, NoSuccessorBeginsBeforeTheFunctionHasReturned) {
  const auto& [kind, way] = GetParam();
  ASSERT_NO_FATAL_FAILURE(Start(kind));
  switch (way) {
    case Way::kShutdown:
    case Way::kShutdownPastItsLimit:
      BeginShutdown(Seconds(12));
      break;
    case Way::kDestructor:
      Destroy();
      break;
    case Way::kCancellation:
    case Way::kDrainTimeout:
      Cancel();
      break;
    case Way::kGrace:
      CutOffUntilTheGrace();
      break;
  }
  world_.RunFor(Seconds(5));
  EXPECT_TRUE(running_->valid());
  EXPECT_FALSE(shut_down_.has_value());
  if (way != Way::kDestructor) {
    EXPECT_EQ(running_->stop.stop_requested(), kind.has_stop);
  }
  if (way == Way::kShutdownPastItsLimit) {
    ASSERT_TRUE(world_.RunUntil([&] { return shut_down_.has_value(); }, Seconds(1.01)));
    EXPECT_EQ(shut_down_->code(), absl::StatusCode::kDeadlineExceeded);
    EXPECT_THAT(std::string(shut_down_->message()), HasSubstr(kind.named_as));
    EXPECT_FALSE(running_->valid());
    world_.RunFor(Seconds(60));
  } else if (way == Way::kDrainTimeout || way == Way::kGrace) {
    world_.RunFor(Seconds(60));
    EXPECT_EQ(running_->valid(), !kind.has_drain_timeout);
  }
  if (way == Way::kDestructor) first_.cancel.request_stop();  // a group's Run has no destructor
  ExpectSuccessorOnlyAfterTheReturn();
  if (way == Way::kShutdown) {
    world_.RunFor(Milliseconds(100));
    EXPECT_EQ(shut_down_, absl::OkStatus());
  }
}

std::string NameOfCase(const ::testing::TestParamInfo<std::tuple<Kind, Way>>& each) {
  constexpr const char* kWays[] = {"Shutdown",     "ShutdownPastItsLimit", "Destructor",
                                   "Cancellation", "DrainTimeout",         "Grace"};
  const auto& [kind, way] = each.param;
  return absl::StrCat(kind.name, "_", kWays[std::to_underlying(way)]);
}

INSTANTIATE_TEST_SUITE_P(
    Table, WorkKeepsItsGrantTest,
    ::testing::Combine(kAllKinds, ::testing::Values(Way::kShutdown, Way::kShutdownPastItsLimit,
                                                    Way::kDestructor, Way::kCancellation,
                                                    Way::kDrainTimeout, Way::kGrace)),
    NameOfCase);

// ---- Shutdown

class ShutdownWithWorkTest : public Scene {};

TEST_F(ShutdownWithWorkTest, BareGuardsAreReleasedAfterTheWorkAlsoIfThatIsLate) {
  const LockGuard bare = *first_.coordinator.mutex("bare").Lock();
  Start(kGroup);  // which has a session of its own
  BeginShutdown(Seconds(4));
  world_.RunFor(Seconds(1));
  EXPECT_TRUE(bare.Valid());
  world_.RunFor(Seconds(60));
  EXPECT_TRUE(bare.lost().stop_requested());
  EXPECT_FALSE(bare.Valid() || IsFree("bare"));
  ExpectSuccessorOnlyAfterTheReturn();
  EXPECT_TRUE(IsFree("bare"));
}

TEST_F(ShutdownWithWorkTest, ElectorWithoutWorkDelaysNothing) {
  first_.elector.emplace(first_.coordinator, "w");
  world_.RunFor(Seconds(1));
  world_.network().Isolate(a_);
  const absl::Status status = first_.coordinator.Shutdown(Seconds(1));
  EXPECT_THAT(std::string(status.message()), ::testing::Not(HasSubstr("the work")));
  world_.network().MendAll();
}

TEST_F(ShutdownWithWorkTest, HoldLimitStillFreesAHungHolder) {
  first_.Run([this] {
    Quiet(first_.coordinator.mutex("w").WithLock(
        [this](const LockGuard& guard) { first_.Work(guard); }, {.hold_limit = Seconds(30)}));
  });
  world_.RunFor(Seconds(1));
  EXPECT_FALSE(first_.coordinator.Shutdown(Seconds(2)).ok());
  EXPECT_FALSE(IsFree("w"));
  world_.RunFor(Seconds(30));
  EXPECT_TRUE(IsFree("w"));
}

TEST_F(ShutdownWithWorkTest, LateFunctionOfWithLockSucceeds) {
  std::optional<absl::Status> result;
  first_.Run([&] {
    result = first_.coordinator.mutex("w").WithLock([&](const LockGuard& guard) {
      while (guard.Valid()) a_.SleepFor(Milliseconds(100));
    });
  });
  world_.RunFor(Seconds(1));
  EXPECT_FALSE(first_.coordinator.Shutdown(Seconds(2)).ok());
  world_.RunFor(Seconds(1));
  EXPECT_EQ(result, absl::OkStatus());
}

TEST_F(ShutdownWithWorkTest, WithoutALimitTheGrantTurnsInvalidAndTheWaitGoesOn) {
  ASSERT_NO_FATAL_FAILURE(Start(kJob));
  BeginShutdown(absl::InfiniteDuration());
  world_.RunFor(Seconds(60));
  EXPECT_FALSE(running_->valid());
  EXPECT_FALSE(shut_down_.has_value());
  ExpectSuccessorOnlyAfterTheReturn();
  world_.RunFor(Seconds(1));
  EXPECT_EQ(shut_down_, absl::OkStatus());
}

TEST_F(ShutdownWithWorkTest, ResponseOfARunningHttpHandlerIsStored) {
  const auto post = [](Host& host) {
    host.Run([&host] {
      const auto handler = [&host]() -> absl::StatusOr<http::Response> {
        host.function({}).IgnoreError();
        return http::Response();
      };
      EXPECT_EQ(
          http::RunIdempotent(host.coordinator, {"me", "w", "POST", "/"}, handler, {.scope = "s"})
              .status,
          200);
    });
  };
  post(first_);
  world_.RunFor(Seconds(1));
  world_.After(Seconds(1), [this] { may_return_ = true; });
  EXPECT_OK(first_.coordinator.Shutdown());
  post(second_);
  world_.RunFor(Seconds(1));
  EXPECT_EQ(successors_, 0);
}

TEST_F(ShutdownWithWorkTest, MemberWaitsForTheWorkOfAllItsCoordinatorsAndEachOnlyForItsOwn) {
  Coordinator idle = member_->coordinator();
  const Mutex mutex = member_->coordinator().mutex("w");
  first_.Run(
      [&] { Quiet(mutex.WithLock([this](const LockGuard& guard) { first_.Work(guard); })); });
  world_.RunFor(Seconds(1));
  EXPECT_OK(idle.Shutdown());
  EXPECT_TRUE(running_->valid());
  world_.After(Seconds(2), [this] { may_return_ = true; });
  EXPECT_OK(member_->Shutdown(Seconds(10)));
  EXPECT_FALSE(running_.has_value());
}

TEST_F(ShutdownWithWorkTest, InsideExecuteItWaitsForAnOutcomeThatIsUnderWay) {
  const LockGuard bare = *first_.coordinator.mutex("bare").Lock();
  std::optional<absl::Status> stored;
  const auto operation = [&](Attempt& attempt) {
    attempt.Complete("paid", Seconds(5), [&](absl::Status status) { stored = std::move(status); });
    EXPECT_OK(first_.coordinator.Shutdown());
    EXPECT_EQ(stored, absl::OkStatus());
    EXPECT_TRUE(IsFree("bare"));
    return absl::CancelledError("it is stored already");
  };
  first_.coordinator.idempotency("s").Execute("w", "", operation).IgnoreError();
  EXPECT_EQ(second_.coordinator.idempotency("s").Get("w")->response, "paid");
}

TEST_F(ShutdownWithWorkTest, InsideExecuteItDoesNotWaitForItselfIfThatOutcomeIsRefused) {
  const auto operation = [&](Attempt& attempt) {
    attempt.Complete(std::string(65 << 10, 'x'), Seconds(5), Quiet);
    const absl::Duration began = world_.now();
    EXPECT_EQ(first_.coordinator.Shutdown(Seconds(60)).code(),
              absl::StatusCode::kFailedPrecondition);
    EXPECT_LT(world_.now() - began, Seconds(1));
    return std::string("short");
  };
  EXPECT_OK(first_.coordinator.idempotency("s").Execute("w", "", operation));
}

TEST_F(ShutdownWithWorkTest, InsideTheWorkOfAMembersCoordinatorItFailsToo) {
  EXPECT_OK(member_->coordinator().mutex("w").WithLock([&] {
    EXPECT_THAT(std::string(member_->Shutdown(Seconds(10)).message()),
                HasSubstr("inside the work under the lock w"));
  }));
}

class DrainTimeoutTest : public Scene {};

TEST_F(DrainTimeoutTest, ErrorSaysThatTheLeadersWorkBlocksTheHandover) {
  std::vector<std::string> errors;
  const auto note = [&](const absl::Status& error) { errors.emplace_back(error.message()); };
  first_.elector.emplace(first_.coordinator, "w", ElectorOptions{.on_error = note},
                         [this](Leadership& term) { first_.Work(term); });
  world_.RunFor(Seconds(1));
  first_.elector->StepDown(absl::InfiniteDuration());
  world_.RunFor(Seconds(20));
  EXPECT_THAT(errors, ::testing::ElementsAre(AllOf(HasSubstr("the lead of w was made invalid"),
                                                   HasSubstr("That work blocks the handover"))));
  may_return_ = true;
  first_.elector.reset();
}

class ShutdownOfAKindTest : public Scene, public ::testing::WithParamInterface<Kind> {};
class ShutdownInsideWorkTest : public ShutdownOfAKindTest {};
class LateSuccessTest : public ShutdownOfAKindTest {};

TEST_P(ShutdownInsideWorkTest, SaysAtOnceThatItHasReleasedNothingAndKeepsTheGrant) {
  ASSERT_NO_FATAL_FAILURE(Start(GetParam()));
  step_ = [this] { shut_down_ = first_.coordinator.Shutdown(Seconds(60)); };
  world_.RunFor(Seconds(1));
  ASSERT_TRUE(shut_down_.has_value());
  EXPECT_EQ(shut_down_->code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(shut_down_->message()),
              AllOf(HasSubstr("has released nothing yet"), HasSubstr(GetParam().named_as)));
  EXPECT_FALSE(IsLastingFailure(*shut_down_));
  EXPECT_FALSE(running_->valid());
  world_.RunFor(Seconds(60));
  ExpectSuccessorOnlyAfterTheReturn();
}

TEST_P(LateSuccessTest, IsStoredAndNotRepeated) {
  ASSERT_NO_FATAL_FAILURE(Start(GetParam()));
  EXPECT_FALSE(first_.coordinator.Shutdown(Seconds(2)).ok());
  world_.RunFor(Seconds(60));
  result_ = absl::OkStatus();
  may_return_ = true;
  world_.RunFor(Seconds(60));
  EXPECT_EQ(successors_, 0);
  EXPECT_EQ(second_.threads, 0) << "the waiting call has got the outcome";
}

std::string NameOfKind(const ::testing::TestParamInfo<Kind>& each) { return each.param.name; }
INSTANTIATE_TEST_SUITE_P(Kinds, ShutdownInsideWorkTest,
                         ::testing::Values(kElector, kJob, kGroup, kExecute, kWithLock),
                         NameOfKind);
INSTANTIATE_TEST_SUITE_P(Kinds, LateSuccessTest,
                         ::testing::Values(kJob, kExecute, kExecuteWithCallbacks), NameOfKind);

}  // namespace
}  // namespace tenure::running_work_test
