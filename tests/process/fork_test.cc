// Tests a service that embeds a member and forks worker processes. The test process itself never
// uses gRPC, because its children could then not start members on gRPC's library.
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tenure/grpc/transport.h"
#include "tenure/storage.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/patience.h"
#include "tests/support/sanitized.h"
#include "tests/support/transports.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

class ForkTest : public ProcessTest {
 protected:
  // Forks a process that ends with 0 if `body` returns true.
  static pid_t Fork(const std::function<bool()>& body) {
    const pid_t pid = fork();
    if (pid != 0) return pid;
    alarm(kPatienceSeconds);
    _exit(body() ? 0 : 1);
  }
  static int Wait(pid_t pid) {
    int status = 0;
    EXPECT_EQ(waitpid(pid, &status, 0), pid);
    return status;
  }
  void SetFlag(const std::string& file) { std::ofstream(Path(file)) << "\n"; }
  bool IsFlagSet(const std::string& file) { return !Text(file).empty(); }

  std::unique_ptr<Member> StartServiceMember(TransportKind kind = for_testing::TransportOf(0)) {
    absl::StatusOr<std::unique_ptr<Member>> member = StartMember({.id = "n1",
                                                                  .cluster = "n1=" + address_,
                                                                  .data = Path("data"),
                                                                  .assert_new = true,
                                                                  .transport = kind});
    if (member.ok()) return *std::move(member);
    ADD_FAILURE() << member.status();
    return nullptr;
  }

  const std::string address_ = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
};

// Starts a member through Member::Start, passing a gRPC transport and a storage, instead of through
// StartMember.
absl::StatusOr<std::unique_ptr<Member>> StartWithExplicitTransport(const std::string& address) {
  return Member::Start({.id = "n1", .cluster = "n1=" + address, .assert_new = true},
                       grpc::NewTransport(), NewMemoryStorage());
}

bool Locks(const Coordinator& coordinator, const std::string& name) {
  return coordinator.mutex(name).Lock({.wait = kPatience}).status().ok();
}

bool IsForkError(const absl::Status& status) {
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
  EXPECT_TRUE(absl::StrContains(status.message(), "fork")) << status;
  return !::testing::Test::HasFailure();
}

// Starts another cluster of one member, and takes a lock on it through the network.
absl::Status StartOwnMemberAndLock(TransportKind kind) {
  const absl::StatusOr<std::unique_ptr<Member>> member =
      StartMember({.id = "n2",
                   .cluster = absl::StrCat("n2=127.0.0.1:", FreePorts(1)[0]),
                   .listen = "127.0.0.1:0",
                   .assert_new = true,
                   .transport = kind});
  if (!member.ok()) return member.status();
  return Open("tenure://" + (*member)->address())->mutex("a").Lock().status();
}

// Runs in a child whose parent has used gRPC. `address` is that of a running member.
bool WorksOnlyOnHttp2(const std::string& address) {
  EXPECT_EQ(StartOwnMemberAndLock(TransportKind::kHttp2), absl::OkStatus());
  return IsForkError(StartOwnMemberAndLock(TransportKind::kDefault)) &&
         IsForkError(StartOwnMemberAndLock(TransportKind::kGrpc)) &&
         IsForkError(Open("tenure://" + address + "?transport=grpc").status()) &&
         Locks(*Open("tenure://" + address), "a");
}

// Runs in a forked worker. Checks that all inherited handles refuse calls, and destroys them.
bool IsRefusedAtOnce(std::unique_ptr<Member> member, Coordinator client, GroupLeadership lead) {
  const bool refused = IsForkError(member->coordinator().mutex("a").TryLock().status()) &&
                       IsForkError(client.mutex("a").TryLock().status()) &&
                       IsForkError(member->HandOver()) &&
                       IsForkError(member->Leave(absl::Seconds(1))) && !lead.IsLeader() &&
                       lead.lost().stop_requested() && !member->leadership().IsLeader();
  member->Stop();
  member.reset();
  client = Coordinator();
  lead = GroupLeadership();
  return refused;
}

TEST_F(ForkTest, ForkedWorkerCannotUseInheritedHandlesAndDoesNotBlockRestartOfMember) {
  const pid_t service = Fork([this] {
    std::unique_ptr<Member> member = StartServiceMember();
    if (member == nullptr) return false;
    Coordinator client = *Open("tenure://" + address_, {.session = {.ttl = absl::Seconds(2)}});
    const absl::StatusOr<LockGuard> held = client.mutex("held").Lock({.wait = kPatience});
    GroupLeadership lead = member->leadership();
    if (!held.ok() || !Eventually([&] { return lead.IsLeader(); })) return false;
    const pid_t worker = fork();
    if (worker == 0) {
      alarm(kPatienceSeconds);
      if (IsRefusedAtOnce(std::move(member), std::move(client), std::move(lead)))
        SetFlag("refused");
      pause();
      _exit(0);
    }
    std::ofstream(Path("worker")) << worker << "\n";
    const bool unharmed = Eventually([this] { return IsFlagSet("refused"); }) && held->Valid() &&
                          lead.IsLeader() && Locks(client, "a") &&
                          Locks(member->coordinator(), "b") &&
                          Eventually([this] { return IsFlagSet("crash"); });
    _exit(unharmed ? 0 : 1);  // exits like a crash, closing nothing
  });
  const auto waiting = [this] {
    return absl::StrContains(RunTenure({"inspect", "lock", "held", "--json"}, address_).out,
                             "\"waiting\":1");
  };
  ASSERT_TRUE(Eventually([this] { return IsFlagSet("worker"); }));
  Process waiter = Tenure({"lock", "held", WithPatience("--wait"), "--", "true"}, address_);
  ASSERT_TRUE(Eventually(waiting));
  SetFlag("crash");
  EXPECT_EQ(Wait(service), 0);
  const int worker = AwaitNumber("worker");
  ASSERT_TRUE(Alive(worker));
  const pid_t again = Fork([this] {
    const std::unique_ptr<Member> member = StartServiceMember();
    return member != nullptr && Eventually([this] { return IsFlagSet("waited"); });
  });
  const Result waited = waiter.Wait();
  EXPECT_EQ(waited.status, 0) << waited.err;
  SetFlag("waited");
  EXPECT_EQ(Wait(again), 0);
  EXPECT_TRUE(Alive(worker));
  kill(worker, SIGKILL);
}

// Imitates a server that forks workers on demand.
TEST_F(ForkTest, ForkedWorkersLockThroughTheirOwnCoordinators) {
  const pid_t service = Fork([this] {
    const std::unique_ptr<Member> member = StartServiceMember();
    if (member == nullptr) return false;
    Coordinator client = *Open("tenure://" + address_);
    const absl::StatusOr<LockGuard> held = client.mutex("held").Lock({.wait = kPatience});
    const GroupLeadership lead = member->leadership();
    if (!held.ok() || !Eventually([&] { return lead.IsLeader(); })) return false;
    // A thread keeps the client and the member busy during every fork. Sanitized builds omit the
    // thread: with the address sanitizer, a child may find the allocator locked by a thread of the
    // parent.
    std::atomic<bool> busy = true;
    std::thread user;
    if (!for_testing::kSanitized) {
      user = std::thread([&] {
        while (busy) EXPECT_TRUE(Locks(client, "busy"));
      });
    }
    bool all_worked = true;
    for (int round = 0; round < 10; ++round) {
      std::vector<pid_t> workers;
      for (int i = 0; i < 3; ++i) {
        workers.push_back(Fork([this] {
          const Coordinator own = *Open("tenure://" + address_);
          return Locks(own, "shared") && absl::IsAborted(own.mutex("held").TryLock().status());
        }));
      }
      for (const pid_t worker : workers) all_worked = Wait(worker) == 0 && all_worked;
    }
    busy = false;
    if (user.joinable()) user.join();
    return all_worked && held->Valid() && lead.IsLeader();
  });
  EXPECT_EQ(Wait(service), 0);
}

TEST_F(ForkTest, ForkedChildOfProcessThatUsesGrpcLocksAndStartsMemberOnlyOnHttp2) {
  const pid_t service = Fork([this] {
    const std::unique_ptr<Member> member = StartServiceMember();
    return member != nullptr && Eventually([this] { return IsFlagSet("done"); });
  });
  const pid_t parent = Fork([this] {
    auto* const queue = new ::grpc::CompletionQueue;  // keeps gRPC in use until this process ends
    ::grpc::Alarm begun(queue, gpr_inf_past(GPR_CLOCK_MONOTONIC), nullptr);
    std::promise<void> in_use;
    std::thread([queue, &in_use] {
      void* tag = nullptr;
      bool ok = false;
      queue->Next(&tag, &ok);
      in_use.set_value();
      queue->Next(&tag, &ok);
    }).detach();
    in_use.get_future().wait();
    return Wait(Fork([this] { return WorksOnlyOnHttp2(address_); })) == 0;
  });
  EXPECT_EQ(Wait(parent), 0);
  SetFlag("done");
  EXPECT_EQ(Wait(service), 0);
}

// Imitates a server that forks to become a daemon before it uses gRPC.
TEST_F(ForkTest, ProcessThatFirstUsesGrpcAfterForkCanStartMember) {
  const pid_t service = Fork([this] {
    const ::grpc::CompletionQueue queue;
    const std::unique_ptr<Member> member = StartServiceMember(TransportKind::kGrpc);
    return member != nullptr && Locks(member->coordinator(), "a");
  });
  EXPECT_EQ(Wait(service), 0);
}

TEST_F(ForkTest, ForkedChildOfProcessThatUsesOnlyHttp2CanStartMemberOnGrpc) {
  const pid_t service = Fork([this] {
    const std::unique_ptr<Member> member = StartServiceMember(TransportKind::kHttp2);
    if (member == nullptr) return false;
    const Coordinator client = *Open("tenure://" + address_);
    return Locks(client, "a") &&
           Wait(Fork([] { return StartOwnMemberAndLock(TransportKind::kGrpc).ok(); })) == 0 &&
           Locks(client, "a");
  });
  EXPECT_EQ(Wait(service), 0);
}

TEST_F(ForkTest, ForkedChildCannotStartGrpcMemberIfParentRunsOneWithExplicitGrpcTransport) {
  const pid_t service = Fork([this] {
    const absl::StatusOr<std::unique_ptr<Member>> member = StartWithExplicitTransport(address_);
    if (!member.ok()) return false;
    const pid_t worker = Fork([this] {
      return IsForkError(StartWithExplicitTransport("127.0.0.1:1").status()) &&
             WorksOnlyOnHttp2(address_);
    });
    return Wait(worker) == 0 && Locks((*member)->coordinator(), "a");
  });
  EXPECT_EQ(Wait(service), 0);
}

}  // namespace
}  // namespace tenure::process
