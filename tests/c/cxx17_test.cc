// Each option of cxx17.h reaches the cluster, and each result comes back.
#include "tenure/cxx17.h"

#include <atomic>
#include <future>
#include <set>
#include <stdexcept>
#include <thread>

#include "tenure/backend.h"
#include "tenure/work_group.h"
#include "tests/c/fixture.h"
#include "tests/support/patience.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/watch.h"

namespace tenure::c {
namespace {

namespace tc = cxx17;
using namespace std::chrono_literals;

class Cxx17 : public ::testing::Test {
 protected:
  const tc::Coordinator c_ = *tc::Open("memory:", {.ttl = 7s, .label = "me"});
  Coordinator native_ = c_.get()->coordinator;
};

TEST_F(Cxx17, DurationsRoundUpAndSaturate) {
  EXPECT_EQ(tc::Duration(1ns).ms(), 1);
  EXPECT_EQ(tc::Duration(1.5s).ms(), 1500);
  EXPECT_EQ(tc::Duration(0s).ms(), 0);
  EXPECT_LT(tc::Duration(-1ns).ms(), 0);
  EXPECT_EQ(tc::Duration(std::chrono::hours::max()).ms(), TENURE_FOREVER);
}

TEST_F(Cxx17, MisplacedCallIsNotStored) {
  std::promise<tc::Status> heard;
  std::future<tc::Status> answer = heard.get_future();
  native_.backend()->loop().Post(
      [this, heard = std::move(heard)]() mutable { heard.set_value(c_.Lock("a").status()); });
  const tc::Status refusal = answer.get();
  EXPECT_EQ(refusal.code(), TENURE_FAILED_PRECONDITION);
  EXPECT_FALSE(refusal.ownership_lost());
  EXPECT_TRUE(c_.Execute("s", "k", "", [&](tc::Attempt&) { return tc::Status(refusal); })
                  .status()
                  .misplaced_call());
  EXPECT_TRUE(c_.Execute("s", "k", "", [](tc::Attempt&) { return "booked"; }).ok());
}

TEST_F(Cxx17, RefusalForTheOwnShareIsNotStored) {
  const auto share = c_.LockShared("a");
  const tc::Status refusal =
      c_.Execute("s", "k", "", [&](tc::Attempt&) { return c_.Lock("a").status(); }).status();
  EXPECT_EQ(refusal.code(), TENURE_FAILED_PRECONDITION);
  EXPECT_TRUE(refusal.transient_conflict());
  EXPECT_TRUE(c_.Execute("s", "k", "", [](tc::Attempt&) { return "booked"; }).ok());
}

TEST_F(Cxx17, ExecuteDoesNotWaitForItsThreadsOwnShare) {
  const auto share = c_.LockShared("a");
  const auto book = [](tc::Attempt&) { return "booked"; };
  EXPECT_TRUE(
      c_.Execute("s", "k", "", book, {.wait = 1ms, .lock = "a"}).status().transient_conflict());
}

TEST_F(Cxx17, DefaultsAreThoseOfTheLibrary) {
  tenure_group_options group;
  tenure_group_options_init(&group, sizeof(group));
  const tc::GroupOptions own;
  EXPECT_EQ(std::tuple(own.weight, own.partitions_max, own.ttl.ms(), own.drain_timeout.ms()),
            std::tuple(group.weight, group.partitions_max, group.ttl_ms, group.drain_timeout_ms));
  tenure_begin_options begin;
  tenure_begin_options_init(&begin, sizeof(begin));
  const tc::ExecuteOptions execute;
  EXPECT_EQ(std::tuple(execute.wait.ms(), execute.deadline.ms(), execute.retention.ms()),
            std::tuple(begin.wait_ms, begin.deadline_ms, begin.retention_ms));
}

TEST_F(Cxx17, EachThreadIsAnOwnerUnlessItNamesOne) {
  for (const std::string owner : {"", "o"}) {
    const auto reads = std::async([&] { return c_.LockShared("x", {.owner = owner}); }).get();
    const auto write = [&] { return c_.Lock("x", {.wait = 1ms, .owner = owner}).status().code(); };
    EXPECT_EQ(std::async(write).get(), owner.empty() ? TENURE_ABORTED : TENURE_FAILED_PRECONDITION);
  }
}

TEST_F(Cxx17, GuardHoldsUntilItsEnd) {
  tc::Result<tc::LockGuard> guard = c_.Lock("x", {.value = "v", .owner = "o"});
  const LockHolder holder = native_.mutex("x").Inspect()->holder;
  EXPECT_EQ(std::tuple(holder.token, holder.value, holder.label, holder.owner),
            std::tuple(guard->token(), "v", "me", "o"));
  EXPECT_EQ(c_.Lock("x", {.wait = 0s}).status().code(), TENURE_ABORTED);
  tc::LockGuard moved = *std::move(guard);
  EXPECT_TRUE(moved.Valid());
  moved = {};
  EXPECT_TRUE(moved.status().ownership_lost());
  EXPECT_EQ(c_.Lock("x", {.wait = 0s})->Unlock().message(), "");
}

TEST_F(Cxx17, ReadersShareAFence) {
  const auto first = c_.LockShared("x"), second = c_.LockShared("x");
  EXPECT_LT(first->token(), second->token());
  EXPECT_EQ(first->fence(), second->fence());
  const tc::SignalSource cancel;
  std::jthread firing([&] {
    EXPECT_TRUE(process::Eventually([&] { return native_.mutex("x").Inspect()->waiting > 0; }));
    cancel.Fire();
  });
  EXPECT_EQ(c_.Lock("x", {.cancel = cancel, .owner = "writer"}).status().code(), TENURE_CANCELLED);
}

TEST_F(Cxx17, LossRunsTheCallbackAndStartsTheDelay) {
  const auto guard = c_.Lock("x", {.lock_delay = 30s});
  std::promise<void> called;
  const tc::SignalCallback callback(guard->lost(), [&] { called.set_value(); });
  ASSERT_OK(native_.BreakLock("x", guard->token(), "stuck"));
  called.get_future().wait();
  EXPECT_TRUE(guard->AwaitStop());
  EXPECT_EQ(c_.Lock("x", {.wait = 0s}).status().code(), TENURE_ABORTED);
}

TEST_F(Cxx17, ReservedLockIsGrantedOnlyToItsId) {
  auto guard = c_.Lock("x", {.reservation = "b"});
  ASSERT_EQ(guard->Reserve(1h).code(), TENURE_OK);
  ASSERT_EQ(guard->Unlock().code(), TENURE_OK);
  EXPECT_EQ(guard->Reserve(1h).code(), TENURE_FAILED_PRECONDITION);
  EXPECT_EQ(c_.Lock("x", {.wait = 0s}).status().code(), TENURE_ABORTED);
  EXPECT_EQ(c_.Lock("x", {.reservation = "c", .must_be_reserved = true}).status().code(),
            TENURE_NOT_FOUND);
  EXPECT_EQ(c_.Lock("x", {.reservation = "b", .must_be_reserved = true}).status().code(),
            TENURE_OK);
}

TEST_F(Cxx17, ElectorLeadsStepsDownAndIsObserved) {
  tc::Observer observer = *c_.Observe("e");
  EXPECT_FALSE(observer.Next()->has_value());
  std::atomic<std::uint64_t> heard = 0;
  tc::Elector elector =
      *c_.Elect("e", {.value = "here", .on_leader = [&](const std::optional<tc::Leader>& leader) {
                        heard = leader.has_value() ? leader->term : 0;
                      }});
  const tc::Leader leader = **observer.Next();
  EXPECT_EQ(leader.value + leader.label, "hereme");
  EXPECT_TRUE(process::Eventually([&] { return elector.IsLeader() && heard == leader.term; }));
  EXPECT_EQ(elector.leader()->term, elector.term());
  EXPECT_EQ((*c_.GetLeader("e"))->term, leader.term);
  elector.StepDown(tc::kForever);
  EXPECT_FALSE(observer.Next()->has_value());
  EXPECT_EQ(observer.Next(1ms).status().code(), TENURE_ABORTED);
  EXPECT_EQ(elector.status().message(), "");
}

TEST_F(Cxx17, HoldersAreNobodyTheWriterOrTheReaders) {
  EXPECT_TRUE(c_.GetHolders("x")->empty());
  const auto writer = c_.Lock("x", {.value = "v"});
  const tc::Holder holder = c_.GetHolders("x")->at(0);
  EXPECT_EQ(std::tuple(holder.token, holder.value, holder.label),
            std::tuple(writer->token(), "v", "me"));
  const auto first = c_.LockShared("y"), second = c_.LockShared("y");
  EXPECT_EQ(c_.GetHolders("y")->size(), 2);
  EXPECT_EQ(c_.GetHolders("y")->at(1).token, second->token());
}

TEST_F(Cxx17, HoldLimitPassesTheLockOn) {
  const auto hung = c_.Lock("x", {.hold_limit = 1ms});
  const auto next = c_.Lock("x", {.wait = tenure::kChronoPatience, .owner = "next"});
  EXPECT_EQ(hung->Extend(1h).code(), TENURE_ABORTED);
  EXPECT_EQ(hung->remaining(), 0s);
  EXPECT_EQ(next->Extend().message(), "");
  EXPECT_GT(next->remaining(), 0s);
  EXPECT_EQ(c_.Lock("y", {.hold_limit = 0s}).status().code(), TENURE_INVALID_ARGUMENT);
}

TEST_F(Cxx17, HoldLimitEndsAPartition) {
  const tc::SignalSource leave;
  const auto hang = [&](std::uint32_t /*number*/, const tc::Guard& partition) {
    EXPECT_TRUE(partition.lost().Wait(tenure::kChronoPatience));
    EXPECT_THAT(partition.Extend().message(), HasSubstr("hold limit"));
    leave.Fire();
    return tc::Status();
  };
  EXPECT_EQ(
      c_.RunGroup("g", {.partitions = 1, .cancel = leave, .hold_limit = 50ms}, hang).message(), "");
}

TEST_F(Cxx17, StopResignsOnlyAfterOnStop) {
  std::promise<const tc::Guard*> started;
  const tc::Guard* term = nullptr;
  tc::Elector elector;
  std::string heard;
  const auto on_stop = [&] {
    EXPECT_EQ(elector.Extend().message(), "");
    EXPECT_EQ((*c_.GetLeader("e"))->term, term->token());
    throw std::runtime_error("the last write failed");
  };
  elector = *c_.Elect("e", {.on_error = [&](const tc::Status& error) { heard = error.message(); },
                            .on_start = [&](const tc::Guard& own) { started.set_value(&own); },
                            .on_stop = on_stop,
                            .hold_limit = 20s,
                            .ttl = 60s});
  term = started.get_future().get();
  EXPECT_LE(elector.remaining(), 20s);
  EXPECT_EQ(elector.Extend(1h).message(), "");
  EXPECT_GT(elector.remaining(), 20s);
  elector.Stop();
  EXPECT_THAT(heard, HasSubstr("the last write failed"));
  EXPECT_FALSE(c_.GetLeader("e")->has_value());
  EXPECT_EQ(elector.status().code(), TENURE_CANCELLED);
  EXPECT_EQ(elector.Extend().code(), TENURE_FAILED_PRECONDITION);
}

TEST_F(Cxx17, ErrorThatLeadReturnsGoesToOnError) {
  std::atomic<bool> heard = false;
  const auto elector = c_.Elect(
      "e", {.on_error = [&](const auto& e) { heard = e.code() == TENURE_DATA_LOSS; }},
      [](const tc::Guard& /*term*/) { return tc::Status(TENURE_DATA_LOSS, "no database"); });
  EXPECT_TRUE(process::Eventually([&] { return heard.load(); }));
}

TEST_F(Cxx17, ExceptionOfLeadGoesToOnError) {
  std::promise<std::string> heard;
  const auto elector = c_.Elect(
      "e", {.restart_delay = 1h, .on_error = [&](const auto& e) { heard.set_value(e.message()); }},
      [](const tc::Guard& /*term*/) { throw std::runtime_error("no database"); });
  EXPECT_THAT(heard.get_future().get(), HasSubstr("no database"));
}

TEST_F(Cxx17, ExecuteRunsOnceAfterAnExceptionAndATransientFailure) {
  const auto execute = [&](const std::function<tc::Result<std::string>(tc::Attempt&)>& operation) {
    return c_.Execute("s", "k", *tc::Fingerprint("body"), operation,
                      {.retention = 1h, .lock = "l"});
  };
  EXPECT_THROW(static_cast<void>(execute([](tc::Attempt& attempt) -> std::string {
                 EXPECT_EQ(attempt.Checkpoint("half").message(), "");
                 throw std::runtime_error("crash");
               })),
               std::runtime_error);
  const auto down = [](tc::Attempt& /*attempt*/) { return tc::Status(TENURE_UNAVAILABLE, "down"); };
  EXPECT_EQ(execute(down).status().message(), "down");
  const auto finish = [&](tc::Attempt& attempt) {
    EXPECT_EQ(native_.mutex("l").Inspect()->holder.token, attempt.token());
    return attempt.recovery_point() + std::to_string(attempt.number());
  };
  EXPECT_EQ(*execute(finish), "half3");
  EXPECT_EQ(*execute(down), "half3");
  EXPECT_LE(native_.idempotency("s").Wait("k")->expires_in, absl::Hours(1));
  EXPECT_EQ(*tc::Fingerprint("body"), Fingerprint("body"));
  EXPECT_EQ(c_.Execute("s", "k", "other", down, {.lock = "l"}).status().code(),
            TENURE_ALREADY_EXISTS);
}

TEST_F(Cxx17, GroupRunsItsShareUntilTheCancel) {
  const tc::SignalSource leave;
  std::atomic<int> running = 0, errors = 0;
  std::atomic<bool> threw = false;
  std::jthread watching([&] {
    EXPECT_TRUE(process::Eventually([&] { return running == 3 && errors > 0; }));
    const GroupMember member = WorkGroup(native_, "g").Describe()->members.at(0);
    EXPECT_EQ(std::tuple(member.id, member.value, member.weight, member.partitions_max),
              std::tuple("i", "v", 2u, 3u));
    leave.Fire();
  });
  const tc::GroupOptions options{.partitions = 4,
                                 .weight = 2,
                                 .partitions_max = 3,
                                 .id = "i",
                                 .value = "v",
                                 .restart_delay = 1ms,
                                 .cancel = leave,
                                 .on_error = [&](const tc::Status& /*error*/) { ++errors; }};
  const tc::Status left = c_.RunGroup("g", options, [&](std::uint32_t, const tc::Guard& partition) {
    if (!threw.exchange(true)) throw std::runtime_error("once");
    ++running;
    partition.AwaitStop();
    --running;
    return partition.status();
  });
  EXPECT_EQ(left.message(), "");
  EXPECT_EQ(running, 0);
  EXPECT_EQ(*tc::PartitionOf("key", 64), PartitionOf("key", 64));
}

TEST_F(Cxx17, ReplicaRunsAMemberAndLogs) {
  const for_testing::ReservedPorts ports(1);
  std::atomic<int> lines = 0;
  const tc::Result<tc::Coordinator> replica = tc::StartReplica(
      {.settings = {{"id", "a"},
                    {"cluster", "a=" + ports.address(0)},
                    {"new", "true"},
                    {"transport", "http2"}},
       .read_environment = false,
       .log = [&](int /*level*/, std::string_view line) { lines += line.starts_with("a: "); }});
  ASSERT_EQ(replica.status().message(), "");
  EXPECT_TRUE(process::Eventually([&] { return replica->readiness().passes_probe; }));
  const auto guard = replica->Lock("x");
  static_cast<void>(replica->Shutdown());
  EXPECT_GT(lines, 1);
  EXPECT_TRUE(guard->lost().fired());
  EXPECT_EQ(replica->Lock("x").status().code(), TENURE_CANCELLED);
}

TEST_F(Cxx17, IsNotReadyAfterItsShutdown) {
  EXPECT_TRUE(c_.readiness().can_grant);
  EXPECT_EQ(c_.Shutdown().message(), "");
  EXPECT_FALSE(c_.readiness().passes_probe);
  EXPECT_THAT(c_.readiness().reason, HasSubstr("shut down"));
}

TEST_F(Cxx17, ObserverSaysWhenItHasMissedChanges) {
  tc::Observer observer = *c_.Observe("e");
  EXPECT_FALSE(observer.Next()->has_value());
  ASSERT_OK(native_.election("e").Campaign()->Resign());
  EXPECT_TRUE(observer.Next()->has_value());
  EXPECT_FALSE(observer.Next()->has_value());
  EXPECT_FALSE(observer.gap());
  for (int i = 0; i < 40; ++i) ASSERT_OK(native_.election("e").Campaign()->Resign());
  EXPECT_EQ(observer.Next().status().message(), "");
  EXPECT_TRUE(observer.gap());
}

TEST_F(Cxx17, CallbackOfAStepDownDestroysTheElector) {
  std::promise<void> listens;
  tc::Elector elector;
  std::promise<void> ended;
  const auto captured = std::make_shared<int>();
  elector = *c_.Elect("e", {}, [&, captured](const tc::Guard& term) {
    {
      std::promise<void> destroyed;
      const tc::SignalCallback callback(term.stop(), [&] {
        elector = {};
        destroyed.set_value();
      });
      listens.set_value();
      destroyed.get_future().wait();
    }
    ended.set_value();
  });
  listens.get_future().wait();
  elector.StepDown();
  ended.get_future().wait();
  EXPECT_TRUE(process::Eventually([&] { return !native_.election("e").Leader()->has_value(); }));
  EXPECT_TRUE(process::Eventually([&] { return captured.use_count() == 1; }))
      << "its threads have ended";
}

}  // namespace
}  // namespace tenure::c
