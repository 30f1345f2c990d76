// Tests replicas on real sockets and threads.
#include "tenure/replica.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "config/host_name.h"
#include "gmock/gmock.h"
#include "open/takeover/inherited_sessions.h"
#include "open/unused_data.h"
#include "protocol/conditions/readiness.h"
#include "tenure/awaitable.h"
#include "tenure/elector.h"
#include "tests/client/coroutine.h"
#include "tests/client/in_child.h"
#include "tests/support/patience.h"
#include "tests/support/redirected_output.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure {
namespace {

using process::Eventually;
using ::testing::HasSubstr;

constexpr absl::Duration kBrief = absl::Milliseconds(200);

// An overload would break programs that take this address.
static_assert(std::is_member_function_pointer_v<decltype(&Replica::readiness)>);

std::future<Readiness> StartCheck(const Replica& replica, absl::Duration timeout = kBrief) {
  std::promise<Readiness> answer;
  std::future<Readiness> later = answer.get_future();
  replica.CheckReadiness(timeout, [answer = std::move(answer)](Readiness readiness) mutable {
    answer.set_value(std::move(readiness));
  });
  return later;
}

class ReplicaTest : public ::testing::Test {
 protected:
  // The options of replica `i`, whose name is "r" and that number. The first `members` are listed.
  ReplicaOptions Options(int i, int members = 3) {
    ReplicaOptions options = {.read_environment = false};
    MemberOptions& member = options.member;
    member.id = absl::StrCat("r", i);
    for (int each = 0; each < members; ++each) {
      absl::StrAppend(&member.cluster, each == 0 ? "r" : ",r", each, "=", ports_.address(each));
    }
    if (on_disk_) member.data = directory_ / member.id;
    member.assert_new = assert_new_;
    member.transport = TransportKind::kHttp2;
    member.log = [this](absl::string_view line) {
      const std::lock_guard lock(mutex_);
      absl::StrAppend(&log_, line, "\n");
    };
    return options;
  }
  Replica& Start(int i, ReplicaOptions options) {
    replicas_.erase(i);
    absl::StatusOr<Replica> replica = StartReplica(std::move(options));
    EXPECT_OK(replica);
    if (replica.ok()) client_internal::StopAtOnce(*replica);  // so that its end is a crash
    return replicas_[i] = std::move(replica).value_or(Replica());
  }
  Replica& Start(int i) { return Start(i, Options(i)); }
  void StartThree() {
    for (int i = 0; i < 3; ++i) Start(i);
    for (int i = 0; i < 3; ++i) AwaitWell(i);
  }
  // Waits until both forms of readiness give a reason with `text`, and returns that readiness.
  Readiness AwaitReason(int i, const std::string& text) {
    Readiness last;
    EXPECT_TRUE(Eventually([&] {
      std::future<Readiness> of_callback = StartCheck(replicas_[i]);
      last = replicas_[i].readiness(kBrief);
      const Readiness other = of_callback.get();
      return absl::StrContains(last.reason, text) && absl::StrContains(other.reason, text) &&
             other.can_grant == last.can_grant && other.passes_probe == last.passes_probe;
    })) << last.reason;
    return last;
  }
  void AwaitWell(int i) {
    Readiness last;
    EXPECT_TRUE(Eventually([&] {
      last = replicas_[i].readiness();
      return last.can_grant && last.passes_probe && last.reason.empty();
    })) << last.reason;
  }
  bool AwaitProbe(int i) {
    return Eventually([&] { return replicas_[i].readiness(kBrief).passes_probe; });
  }
  bool Logged(const std::string& text) {
    const std::lock_guard lock(mutex_);
    return absl::StrContains(log_, text);
  }

  const for_testing::ReservedPorts ports_{5};
  const for_testing::ScratchDirectory directory_;
  bool on_disk_ = false;
  bool assert_new_ = true;
  std::mutex mutex_;
  std::string log_;
  std::map<int, Replica> replicas_;
};

TEST_F(ReplicaTest, LogRecordAloneGetsTheRoleAndTheMembersLines) {
  std::vector<LogRecord> records;  // needs no mutex, because the sink gets one call at a time
  for (const int i : {0, 1}) {
    ReplicaOptions options = Options(i, /*members=*/1);
    options.member.log = nullptr;
    options.member.log_record = [&records](const LogRecord& record) { records.push_back(record); };
    Start(i, std::move(options));
    if (i == 0) AwaitWell(i);
    replicas_.erase(i);
  }
  using Fields = std::vector<LogRecord::Field>;
  ASSERT_GE(records.size(), 3u);
  EXPECT_EQ(records[0].fields, (Fields{{"event", "replica_started"}, {"role", "member"}}));
  EXPECT_THAT(records[2].message, HasSubstr("starts as a new incarnation"));
  EXPECT_EQ(records.back().member, "r1");
  EXPECT_EQ(records.back().fields, (Fields{{"event", "replica_started"}, {"role", "client"}}));
}

// With this TTL, no renewal shows the waiter that its leader hangs.
TEST_F(ReplicaTest, WaiterLearnsTheSuccessorOfAHungLeaderFromItsOwnMember) {
  std::promise<void> resume;  // its destructor ends the hang
  const std::shared_future<void> resumed = resume.get_future().share();
  const auto hangs = std::make_shared<std::atomic<bool>>(false);
  const auto leaders_seen = std::make_shared<std::atomic<int>>(0);
  for (int i = 0; i < 3; ++i) {
    ReplicaOptions options = Options(i);
    options.member.ttl_max = options.client.coordinator.session.ttl = absl::Hours(1);
    options.member.on_new_leader = [leaders_seen](const std::string&) { ++*leaders_seen; };
    options.member.audit = [hangs, resumed](absl::string_view line) {
      if (absl::StrContains(line, "hang-now") && !hangs->exchange(true)) resumed.wait();
    };
    Start(i, std::move(options));
  }
  for (int i = 0; i < 3; ++i) AwaitWell(i);
  const int leader = replicas_[0].coordinator().Status().value().leader.name.back() - '0';
  Coordinator holder = replicas_[(leader + 1) % 3].coordinator();
  absl::StatusOr<LockGuard> held = holder.mutex("x").Lock();
  ASSERT_OK(held);
  const auto granted = std::make_shared<std::atomic<bool>>(false);
  replicas_[(leader + 2) % 3].coordinator().mutex("x").Lock(
      {}, [granted](const absl::StatusOr<LockGuard>& guard) { *granted = guard.ok(); });
  ASSERT_TRUE(Eventually([&] { return held->contended().stop_requested(); }));

  holder.BreakLock("hang-now", 1, "", kPatience, [](const absl::Status&) {});
  ASSERT_TRUE(Eventually([&] { return hangs->load(); }));
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_TRUE(Eventually([&] { return granted->load(); }));
  EXPECT_GT(*leaders_seen, 3) << "the user's callback runs too";
}

TEST_F(ReplicaTest, OwnSinkGetsTheClientsLinesUntilTheReplicaIsGone) {
  for_testing::RedirectedOutput output;
  const Coordinator coordinator = Start(3).coordinator();
  const auto fail = [&](const char* name) {
    const Elector elector(coordinator, name, {.drain_timeout = absl::Seconds(-1)});
    EXPECT_TRUE(Eventually([&] { return !elector.status().ok(); }));
  };
  fail("early");
  EXPECT_TRUE(Logged("r3: election 'early': drain_timeout"));
  EXPECT_TRUE(Eventually([&] { return Logged("its calls have to wait"); }));
  replicas_.clear();
  fail("late");
  EXPECT_FALSE(Logged("'late'"));
  EXPECT_EQ(output.End(), "");
}

TEST_F(ReplicaTest, DestroyedMemberInMemoryGivesUpItsVoteAndItsCoordinatorWarnsOnce) {
  for_testing::RedirectedOutput output;
  Start(0);
  Start(1);
  Coordinator coordinator;
  LockGuard guard;
  {
    const Replica& leaving = replicas_[2] = StartReplica(Options(2)).value();
    for (int i = 0; i < 3; ++i) AwaitWell(i);
    coordinator = leaving.coordinator();
    guard = coordinator.mutex("a").Lock().value();
    replicas_.erase(2);
  }
  EXPECT_TRUE(Eventually([&] {
    const absl::StatusOr<ClusterStatus> status = coordinator.Status();
    return status.ok() && std::ranges::any_of(status->members, [](const MemberStatus& member) {
             return member.id.name == "r2" && member.role == "learner";
           });
  }));
  EXPECT_OK(guard.Unlock(kPatience));
  for (int i = 0; i < 2; ++i) EXPECT_OK(coordinator.mutex("b").Lock());
  coordinator = Coordinator();
  EXPECT_TRUE(Eventually([&] { return !output.Text().empty(); }));  // a thread writes the log
  const std::string warnings = output.End();
  EXPECT_THAT(warnings, HasSubstr("after its Replica was destroyed"));
  EXPECT_EQ(std::ranges::count(warnings, '\n'), 1);
}

TEST_F(ReplicaTest, SinkMayDestroyItsReplicaWhileTheMemberLogs) {
  std::atomic<bool> destroyed = false;
  ReplicaOptions options = Options(0, /*members=*/2);
  options.member.log = [&](absl::string_view line) {
    if (!absl::StrContains(line, "election 'e'")) return;
    // r0 cannot go on before it has logged its new cluster.
    EXPECT_FALSE(
        Start(1, Options(1, /*members=*/2)).coordinator().CheckReady(absl::Seconds(2)).ok());
    replicas_.erase(0);
    destroyed = true;
  };
  const Elector elector(Start(0, std::move(options)).coordinator(), "e",
                        {.drain_timeout = absl::Seconds(-1)});
  EXPECT_TRUE(Eventually([&] { return destroyed.load(); }));
}

TEST_F(ReplicaTest, ElectorPrintsItsErrorsAfterOpenButNotAfterStartMember) {
  const std::unique_ptr<Member> member = *StartMember(
      {.id = "a", .cluster = "a=" + ports_.address(0), .transport = TransportKind::kHttp2});
  for_testing::RedirectedOutput output;
  for (const Coordinator& coordinator : {member->coordinator(), *Open("memory:")}) {
    const Elector elector(coordinator, "e", {.drain_timeout = absl::Seconds(-1)});
    EXPECT_TRUE(Eventually([&] { return !elector.status().ok(); }));
  }
  EXPECT_TRUE(Eventually([&] { return !output.Text().empty(); }));
  EXPECT_THAT(output.End(),
              ::testing::MatchesRegex("[^ ]* warning tenure: election 'e': [^\n]*\n"));
}

TEST_F(ReplicaTest, StartInOrderPassesEachProbeAndGrantsOnlyAfterInit) {
  assert_new_ = false;
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(Start(i).is_member());
    ASSERT_TRUE(AwaitProbe(i));
    const Readiness waiting = AwaitReason(i, "r2 to start");
    EXPECT_FALSE(waiting.can_grant);
  }
  Start(2);
  EXPECT_FALSE(Start(3).is_member());
  EXPECT_TRUE(Logged("r3: is a client, because it is none of the members r0, r1, r2"));
  for (int i = 0; i < 4; ++i) {
    const Readiness held_back = AwaitReason(i, "`tenure init` ends this wait");
    EXPECT_FALSE(held_back.can_grant || held_back.passes_probe);
  }
  EXPECT_FALSE(replicas_[0].coordinator().mutex("a").TryLock().status().ok());

  ASSERT_OK(replicas_[3].coordinator().InitCluster());
  const absl::StatusOr<LockGuard> guard = replicas_[3].coordinator().mutex("a").TryLock();
  ASSERT_OK(guard);
  for (int i = 0; i < 4; ++i) AwaitWell(i);
  EXPECT_THAT(replicas_[0].coordinator().mutex("a").TryLock().status().message(), HasSubstr("r3:"));
}

TEST_F(ReplicaTest, RestartOfAllInOrderPassesEachProbeButTheLastMemberAloneDoesNot) {
  on_disk_ = true;
  StartThree();
  replicas_.clear();
  // In a rolling update, which begins with the last member, this must stop the platform.
  Start(2);
  const Readiness alone =
      AwaitReason(2, "a leader needs 2 of 3 voters, and r2 cannot reach r0, r1");
  EXPECT_FALSE(alone.passes_probe);
  replicas_.clear();

  Start(0);
  ASSERT_TRUE(AwaitProbe(0));
  EXPECT_FALSE(replicas_[0].readiness(kBrief).can_grant);
  Start(1);
  AwaitWell(1);
}

TEST_F(ReplicaTest, ReplicaWithALongerListWorksAsAClientUntilItIsAdded) {
  StartThree();
  Replica& added = Start(3, Options(3, 4));
  const std::string command = absl::StrCat("`tenure member add r3=", ports_.address(3), "`");
  EXPECT_THAT(AwaitReason(3, "the cluster runs without r3").reason, HasSubstr(command));
  EXPECT_TRUE(Eventually([&] { return Logged("r0, r1, r2 run, but do not answer r3"); }));
  EXPECT_TRUE(AwaitProbe(3));
  EXPECT_OK(added.coordinator().mutex("a").TryLock());
  ASSERT_OK(added.coordinator().AddMember("r3", ports_.address(3)));
  AwaitWell(3);
}

TEST(OutsideMemberTest, RoleAndNotWordingDecidesWhetherTheMembersOwnReasonIsShown) {
  ClusterStatus own;
  own.answered_by.name = "r2";
  own.members.push_back({.id = own.answered_by, .address = "h:1", .role = "removed"});
  own.not_ready = "any wording";
  EXPECT_EQ(WhyOutside(own), "any wording");
  own.members[0].role = "candidate";
  EXPECT_EQ(WhyOutside(own),
            "the cluster runs without r2, until `tenure member add r2=h:1` lets it in");
}

TEST_F(ReplicaTest, MemberThatARunningClusterDoesNotAnswerIsNotExcusedByALaterOneThatIsDown) {
  StartThree();
  Start(3, Options(3, 5));
  // By then r4 counts as down.
  ASSERT_TRUE(Eventually([&] { return Logged("do not answer r3"); }));
  EXPECT_TRUE(replicas_[3].readiness(kPatience).can_grant);
  EXPECT_FALSE(Open("tenure://" + ports_.address(3))->Status()->waits_for_start);
}

TEST_F(ReplicaTest, ConcurrentShutdownsBothReturnAfterTheMemberHasStopped) {
  on_disk_ = true;
  StartThree();
  replicas_.erase(2);  // so r1 waits before it stops
  Replica& replica = replicas_[1];
  std::mutex port;
  const auto stop = [&] {
    replica.Shutdown(absl::Seconds(1)).IgnoreError();
    const std::lock_guard lock(port);
    EXPECT_OK(StartMember(
        {.id = "a", .cluster = "a=" + ports_.address(1), .transport = TransportKind::kHttp2}));
  };
  const std::jthread other(stop);
  stop();
}

TEST_F(ReplicaTest, RemovedReplicaKeepsItsLockAndReturnsWhenItIsAddedAfterARestart) {
  on_disk_ = true;
  StartThree();
  Coordinator admin = replicas_[0].coordinator();
  {
    const absl::StatusOr<LockGuard> guard = replicas_[2].coordinator().mutex("a").Lock();
    ASSERT_OK(admin.RemoveMember("r2"));
    AwaitReason(2, "r2 was removed from the cluster");
    EXPECT_TRUE(AwaitProbe(2));
    EXPECT_TRUE(guard->Valid());
  }
  EXPECT_OK(replicas_[2].Shutdown());
  Start(2);
  AwaitReason(2, absl::StrCat("`tenure member add r2=", ports_.address(2), "`"));
  ASSERT_OK(admin.AddMember("r2", ports_.address(2)));
  AwaitWell(2);
}

TEST_F(ReplicaTest, UnlistedReplicaWithAMembersDataStartsOnlyIfThatRecordsItsRemoval) {
  on_disk_ = true;
  StartThree();
  const auto start_r2 = [&](const std::string& id, int listed) {
    replicas_.erase(2);
    ReplicaOptions options = Options(2, listed);
    options.member.id = id;
    return StartReplica(std::move(options));
  };
  for (const auto& [id, listed] : {std::pair("node-17", 3), {"R2", 3}, {"r2", 2}}) {
    const absl::Status refusal = start_r2(id, listed).status();
    EXPECT_TRUE(absl::IsInvalidArgument(refusal)) << id;
    EXPECT_THAT(refusal.message(), ::testing::AllOf(HasSubstr("has the data of the member r2"),
                                                    HasSubstr("move its data aside")));
  }
  Start(2);
  AwaitWell(2);
  ASSERT_OK(replicas_[0].coordinator().RemoveMember("r2"));
  AwaitReason(2, "r2 was removed from the cluster");
  const absl::StatusOr<Replica> client = start_r2("r2", 2);
  ASSERT_OK(client);
  EXPECT_FALSE(client->is_member());
}

TEST(RecordsRemoval, OnlyALaterConfigurationOfTheSameClusterCounts) {
  const raft::Server self = {.id = {"a", 1}};
  const raft::Server other = {.id = {"b", 1}};
  const auto entry = [](const raft::Configuration& configuration, const char* genesis = "") {
    return raft::Entry{.kind = raft::EntryKind::kConfiguration,
                       .payload = std::make_shared<std::string>(genesis),
                       .configuration = std::make_shared<raft::Configuration>(configuration)};
  };
  const auto records = [&](std::vector<raft::Entry> entries) {
    return RecordsRemoval({.self = self.id, .entries = std::move(entries)});
  };
  const raft::Entry with = entry({.voters = {self, other}});
  const raft::Entry without = entry({.voters = {other}});
  EXPECT_TRUE(records({with, without}));
  EXPECT_TRUE(records({with, entry({.voters = {other}, .voters_outgoing = {self, other}})}));
  EXPECT_TRUE(RecordsRemoval(
      {.self = self.id, .trimmed_configuration = with.configuration, .entries = {without}}));
  EXPECT_FALSE(records({with}));
  EXPECT_FALSE(records({without}));  // it still catches up with the entry that adds it
  EXPECT_FALSE(records({with, without, entry({.voters = {other}, .learners = {self}})}));
  EXPECT_FALSE(records({with, entry({.voters = {other}}, "of a recovery")}));
}

TEST_F(ReplicaTest, ShutdownFailsTheProbeFirstHandsOverTheLeadAndSaysWhenItTakesTheMajority) {
  on_disk_ = true;
  StartThree();
  const absl::StatusOr<Leadership> lead = replicas_[2].coordinator().election("e").Campaign();
  const absl::Status stopped = replicas_[2].Shutdown(kPatience, [&] {
    EXPECT_TRUE(lead->Valid());
    EXPECT_EQ(replicas_[2].readiness().reason, "r2 is shutting down");
  });
  EXPECT_OK(stopped);
  EXPECT_FALSE(lead->Valid());
  EXPECT_OK(replicas_[0].coordinator().election("e").Campaign({.wait = absl::Seconds(0)}));
  EXPECT_OK(replicas_[2].Shutdown());
  EXPECT_THAT(replicas_[1].Shutdown().ToString(),
              HasSubstr("the stop of r1 takes the majority away"));
}

TEST_F(ReplicaTest, ShutdownOfTheOnlyVoterWaitsForTheAttemptOfAnotherReplicaButNotForItsOwn) {
  on_disk_ = true;
  for (const int i : {0, 1}) Start(i, Options(i, /*members=*/1));
  AwaitWell(0);
  absl::StatusOr<Begun> other = replicas_[1].coordinator().idempotency("s").Begin("other", "");
  ASSERT_OK(other);
  std::thread completes([&] {
    EXPECT_TRUE(Eventually([&] { return Logged("waits for running operations"); }));
    EXPECT_OK(other->attempt.Complete("paid"));
  });
  EXPECT_OK(replicas_[0].Shutdown(kPatience));
  completes.join();

  replicas_.clear();
  log_.clear();
  Start(0, Options(0, /*members=*/1));
  AwaitWell(0);
  const auto shuts_down = [&](Attempt& /*attempt*/) { return replicas_[0].Shutdown(kPatience); };
  EXPECT_THAT(
      replicas_[0].coordinator().idempotency("s").Execute("own", "", shuts_down).status().message(),
      HasSubstr("has released nothing yet"));
  EXPECT_FALSE(Logged("waits for running operations"));
}

TEST_F(ReplicaTest, MemberWithOutdatedDataStartsOverWithinTheReplica) {
  on_disk_ = true;
  StartThree();
  replicas_.erase(2);
  std::filesystem::copy(directory_ / "r2", directory_ / "copy");
  Start(2);
  AwaitWell(2);
  replicas_.erase(1);  // so r2 has to store what follows
  ASSERT_OK(replicas_[0].coordinator().mutex("a").Lock());
  Start(1);
  AwaitWell(1);
  replicas_.erase(2);
  std::filesystem::remove_all(directory_ / "r2");
  std::filesystem::rename(directory_ / "copy", directory_ / "r2");

  ReplicaOptions options = Options(2);
  options.member.on_stopped = [](const absl::Status& why) { ADD_FAILURE() << why; };
  Start(2, std::move(options));
  EXPECT_TRUE(Eventually([&] { return Logged("its storage went back"); }));
  AwaitWell(2);
}

TEST_F(ReplicaTest, MemberThatFailsIsReportedAndItsCallbackMayShutTheReplicaDown) {
  on_disk_ = true;
  StartThree();
  replicas_.erase(2);  // so r0 has to store the lock
  ASSERT_OK(replicas_[0].coordinator().mutex("a").Lock());
  replicas_.clear();
  std::filesystem::rename(directory_ / "r0", directory_ / "foreign");
  for (const char* const name : {"r1", "r2"}) std::filesystem::remove_all(directory_ / name);
  StartThree();
  ASSERT_OK(replicas_[1].coordinator().mutex("a").Lock());

  std::promise<Replica*> started;
  std::promise<std::pair<absl::Status, Readiness>> seen;
  ReplicaOptions options = Options(0);
  options.member.data = directory_ / "foreign";
  options.member.on_stopped = [&](const absl::Status& why) {
    Replica* const replica = started.get_future().get();
    Readiness readiness;
    EXPECT_TRUE(Eventually([&] { return (readiness = replica->readiness()).can_grant; }));
    EXPECT_OK(replica->Shutdown());
    seen.set_value({why, readiness});
  };
  started.set_value(&Start(0, std::move(options)));
  const auto [why, readiness] = seen.get_future().get();
  EXPECT_EQ(why.code(), absl::StatusCode::kAlreadyExists) << why;
  EXPECT_FALSE(readiness.passes_probe);
  EXPECT_THAT(readiness.reason, HasSubstr("its member has stopped"));
}

TEST_F(ReplicaTest, EnvironmentChoosesMemoryAClusterElsewhereOrAMemberByTheHostsName) {
  EXPECT_THAT(StartReplica().status().message(), HasSubstr("set TENURE_CLUSTER"));
  setenv("TENURE_CLUSTER", "memory:", 1);
  absl::StatusOr<Replica> local = StartReplica();
  ASSERT_OK(local);
  EXPECT_TRUE(local->readiness().can_grant);
  EXPECT_OK(local->coordinator().InitCluster());
  EXPECT_OK(local->coordinator().mutex("a").TryLock());
  EXPECT_OK(local->Shutdown());

  const std::string host = config::DefaultName("");
  setenv("TENURE_CLUSTER", absl::StrCat(host, "=", ports_.address(0)).c_str(), 1);
  absl::StatusOr<Replica> member = StartReplica(
      {.member = {.cluster = "memory:", .assert_new = true, .transport = TransportKind::kHttp2}});
  ASSERT_OK(member);
  EXPECT_EQ(member->name(), host);
  EXPECT_TRUE(member->is_member());
  const absl::StatusOr<LockGuard> guard = member->coordinator().mutex("a").Lock();

  setenv("TENURE_CLUSTER", absl::StrCat("tenure://", ports_.address(0), "?transport=http2").c_str(),
         1);
  absl::StatusOr<Replica> client = StartReplica();
  unsetenv("TENURE_CLUSTER");
  ASSERT_OK(client);
  EXPECT_FALSE(client->is_member());
  EXPECT_EQ(client->coordinator().mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
}

TEST_F(ReplicaTest, OddDataPathIsUsedWithAWarning) {
  ReplicaOptions options = Options(0, 1);
  options.member.data = directory_ / "data ";
  Start(0, std::move(options));
  EXPECT_TRUE(Logged("ends with a space"));
  EXPECT_TRUE(std::filesystem::is_directory(directory_ / "data "));
}

TEST_F(ReplicaTest, UriWithEmptyTlsSettingsIsRefused) {
  const std::string uri =
      absl::StrCat("tenure://", ports_.address(0), "?tls_cert=&tls_key=&tls_ca=");
  EXPECT_THAT(Open(uri).status().message(), HasSubstr("'tls_cert' has no value"));
  EXPECT_THAT(
      StartReplica({.member = {.cluster = uri}, .read_environment = false}).status().message(),
      HasSubstr("'tls_cert' has no value"));
}

TEST_F(ReplicaTest, UriWithAPasswordIsRefusedWithoutShowingIt) {
  for (const std::string scheme : {"tenure", "etcd", "k8s"}) {
    const std::string uri = scheme + "://alice:s3cret@" + ports_.address(0) + "/app";
    for (const absl::Status& status :
         {Open(uri).status(),
          StartReplica({.member = {.cluster = uri}, .read_environment = false}).status()}) {
      EXPECT_THAT(status.message(), HasSubstr("a password does not belong in the URI")) << scheme;
      EXPECT_THAT(status.message(), ::testing::Not(HasSubstr("s3cret")));
    }
  }
}

TEST_F(ReplicaTest, UriMayHaveSpacesAndALastCommaAsOnTheCommandLine) {
  EXPECT_OK(Open(absl::StrCat("tenure://", ports_.address(0), ", ", ports_.address(1), ",")));
}

TEST_F(ReplicaTest, NoErrorRepeatsAPasswordFromAUri) {
  for (const std::string scheme : {"tenure://", "etcd://", "etcds://"}) {
    for (const char* const password : {"secret", "a?secret", "secret,a"}) {
      const absl::Status status = Open(scheme + "u:" + password + "@127.0.0.1:1").status();
      EXPECT_FALSE(status.ok());
      EXPECT_THAT(status.message(), ::testing::Not(HasSubstr("secret")));
    }
  }
}

TEST_F(ReplicaTest, WrongOptionsAndEmptyObjectsGiveErrors) {
  for (const char* const cluster : {"a:1,b:2", "memory:x", "tenure://a:1?x=y", "ftp://a:1"}) {
    EXPECT_EQ(StartReplica({.member = {.cluster = cluster}}).status().code(),
              absl::StatusCode::kInvalidArgument)
        << cluster;
  }
  Replica moved = std::move(Start(0));
  EXPECT_THAT(StartReplica(Options(0)).status().message(), HasSubstr("the port is taken"));
  EXPECT_EQ(replicas_[0].Shutdown().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(replicas_[0].readiness().passes_probe);
}

TEST_F(ReplicaTest, LimitsThatAreNegativeOrZeroDoNotWaitForAClusterAndInfiniteOnesSucceed) {
  for (const absl::Duration edge : {-absl::InfiniteDuration(), absl::ZeroDuration()}) {
    EXPECT_FALSE(Start(1).readiness(edge).can_grant);
    EXPECT_FALSE(StartCheck(replicas_[1], edge).get().can_grant);
    EXPECT_OK(replicas_[1].Shutdown(edge));
  }
  Start(0, Options(0, 1));
  EXPECT_TRUE(
      Eventually([&] { return replicas_[0].readiness(absl::InfiniteDuration()).can_grant; }));
  EXPECT_OK(replicas_[0].Shutdown(absl::InfiniteDuration()));
}

TEST_F(ReplicaTest, CallsFailInACallbackAndInAForkedChild) {
  Replica& replica = Start(0, Options(0, 1));
  AwaitWell(0);
  std::promise<absl::Status> in_callback;
  replica.coordinator().CheckReady(
      kBrief, [&](const absl::Status&) { in_callback.set_value(replica.Shutdown()); });
  EXPECT_EQ(in_callback.get_future().get().code(), absl::StatusCode::kFailedPrecondition);

  const pid_t child = fork();
  if (child == 0) {
    const bool refused = !replica.readiness().can_grant && !replica.Shutdown().ok();
    replica = Replica();
    _exit(refused ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  AwaitWell(0);
}

TEST_F(ReplicaTest, MisplacedReadinessIsLogged) {
  const Replica& replica = Start(0, Options(0, 1));
  AwaitWell(0);
  std::promise<Readiness> in_callback;
  replica.CheckReadiness(kBrief,
                         [&](const Readiness&) { in_callback.set_value(replica.readiness()); });
  EXPECT_FALSE(in_callback.get_future().get().passes_probe);
  EXPECT_TRUE(Logged("Replica::readiness was refused"));
  for (const bool blocks : {true, false}) {
    for_testing::RedirectedOutput output;
    EXPECT_TRUE(InChild(
        [&] { return !(blocks ? replica.readiness() : StartCheck(replica).get()).passes_probe; }));
    EXPECT_THAT(output.End(), HasSubstr("Replica::readiness was refused"));
  }
}

TEST_F(ReplicaTest, ProbeOfTheManualPassesUntilShutdown) {
  Replica& replica = Start(0, Options(0, 1));
  const auto probe = [&replica] {
    const auto sent = std::make_shared<std::promise<int>>();
    const auto reply = [sent](int status) { sent->set_value(status); };
#include "blocks/health_check_readiness.inc"
    return sent->get_future().get();
  };
  EXPECT_TRUE(Eventually([&] { return probe() == 200; }));
  EXPECT_OK(replica.Shutdown());
  EXPECT_EQ(probe(), 503);
}

TEST_F(ReplicaTest, EndOfAReplicaEndsItsChecksOfReadiness) {
  for (const int i : {1, 3}) {  // a member and a client, both without a leader
    const Replica& replica = Start(i);
    std::future<Readiness> waiting = StartCheck(replica, absl::InfiniteDuration());
    EXPECT_FALSE(StartCheck(replica).get().can_grant);
    std::future<Readiness> starting = StartCheck(replica, absl::InfiniteDuration());
    replicas_.erase(i);
    EXPECT_THAT(waiting.get().reason, HasSubstr("is shutting down"));
    EXPECT_THAT(starting.get().reason, HasSubstr("is shutting down"));
  }
  EXPECT_THAT(StartCheck(Replica()).get().reason, HasSubstr("is empty"));
}

TEST_F(ReplicaTest, CoroutineAwaitsReadinessOnItsExecutor) {
  const Replica& replica = Start(0, Options(0, 1));
  AwaitWell(0);
  std::promise<absl::AnyInvocable<void() &&>> posted;
  const auto executor = [&posted](auto work) { posted.set_value(std::move(work)); };
  Readiness readiness;
  const auto check = [&]() -> client_internal::Coroutine {
    readiness = co_await co::CheckReadiness(replica, absl::InfiniteDuration()).Via(executor);
  };
  const client_internal::Coroutine checking = check();
  posted.get_future().get()();
  EXPECT_TRUE(readiness.passes_probe) << readiness.reason;
  checking.handle.destroy();
  replicas_.clear();  // waits for `executor` to return
}

TEST_F(ReplicaTest, IdFromAddressTakesTheOneListedNameOfThisHost) {
  const auto start = [this](int members) {
    ReplicaOptions options = Options(0, members);
    options.member.id = "";
    options.id_from_address = true;
    return StartReplica(std::move(options));
  };
  EXPECT_EQ(start(1).value().name(), "r0");
  EXPECT_THAT(start(2).status().ToString(), HasSubstr("both r0 and r1 are this host's"));
}

TEST_F(ReplicaTest, MemberWarnsWhileItsListedAddressLeadsToAnotherProcess) {
  Start(0, Options(0, /*members=*/1));
  ReplicaOptions second = Options(0, /*members=*/1);
  second.member.listen = ports_.address(1);
  Start(1, std::move(second));
  EXPECT_TRUE(Eventually([&] { return Logged(ports_.address(0) + ", leads to another process"); }));
  replicas_.erase(0);
  EXPECT_TRUE(Eventually([&] { return Logged("no other process answers at its address"); }));
}

TEST_F(ReplicaTest, SessionFileStaysLockedWhileAGuardIsValid) {
  Start(0, Options(0, /*members=*/1));
  const auto start = [this](int i) -> Replica& {
    ReplicaOptions options = Options(i, /*members=*/1);
    options.session_file = directory_ / "sessions";
    return Start(i, std::move(options));
  };
  const LockGuard ended = start(1).coordinator().mutex("a").Lock().value();
  EXPECT_OK(replicas_[1].Shutdown());
  const LockGuard valid = start(2).coordinator().mutex("a").Lock().value();
  EXPECT_FALSE(Logged("session file"));
  replicas_.erase(2);
  EXPECT_OK(start(3).coordinator().mutex("b").Lock());
  EXPECT_TRUE(Logged("another replica has its lock") && valid.Valid());
}

TEST_F(ReplicaTest, VoterWithADiskThatIsDownDelaysNoTakeover) {
  on_disk_ = true;
  StartThree();
  replicas_.clear();
  Start(0);
  const Coordinator cluster = Start(1).coordinator();
  EXPECT_OK(cluster.mutex("a").Lock());  // finds the leader
  EXPECT_TRUE(Eventually([&] {
    return takeover::SurvivesAnotherCrash(cluster.Status().value_or(ClusterStatus()), std::nullopt);
  }));
}

TEST_F(ReplicaTest, ThreadsHaveNames) {
  on_disk_ = true;
  const Elector elector(Start(0, Options(0, /*members=*/1)).coordinator(), "e");
  for (const char* job : {"accept", "disk", "http2", "keeper", "work"}) {
    const auto has_name = [job](const std::filesystem::directory_entry& thread) {
      return ReadFile(thread.path() / "comm", 16).value_or("") ==
             absl::StrCat("tenure-", job, "\n");
    };
    EXPECT_TRUE(Eventually([&] {
      return std::any_of(std::filesystem::directory_iterator("/proc/self/task"), {}, has_name);
    })) << job;
  }
}

}  // namespace
}  // namespace tenure
