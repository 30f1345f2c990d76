// When the process may start no more threads, Tenure returns an error and neither aborts nor hangs.
// This file simulates the limit by overriding pthread_create. RLIMIT_NPROC is unsuitable, because
// it does not apply to root, and also counts the user's other processes.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <functional>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/transports.h"
#include "tests/support/watch.h"

namespace {

constexpr int kUnlimited = 1000;
std::atomic<int> threads_max{kUnlimited};
std::atomic<int> threads_alive{0};
std::atomic<int> threads_refused{0};

}  // namespace

extern "C" [[gnu::visibility("default")]] int pthread_create(pthread_t* thread,
                                                             const pthread_attr_t* attributes,
                                                             void* (*main)(void*),
                                                             void* argument) noexcept {
  static const auto real =
      reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  if (++threads_alive > threads_max) {
    --threads_alive;
    ++threads_refused;
    return EAGAIN;
  }
  using Main = std::function<void*()>;
  const auto run = [](void* owned) {
    void* const result = (*std::unique_ptr<Main>(static_cast<Main*>(owned)))();
    --threads_alive;
    return result;
  };
  // NOLINTNEXTLINE(bugprone-unhandled-exception-at-new): without memory the test may as well end
  return real(thread, attributes, run, new Main([=] { return main(argument); }));
}

namespace tenure::process {
namespace {

constexpr int kRefused = 10;

class ThreadLimitTest : public ProcessTest {
 protected:
  // Runs `work` in a forked child, so that gRPC starts from scratch. Returns 0 for OK, and kRefused
  // for an error about the limit. Any other value means another error, an abort or a hang.
  static int InChild(const std::function<absl::Status()>& work) {
    const pid_t child = fork();
    if (child == 0) {
      alarm(kPatienceSeconds);
      threads_alive = 0;
      const absl::Status status = work();
      const bool refused = absl::StrContains(status.message(), "raise the limit");
      if (!status.ok() && !refused) ADD_FAILURE() << status;
      _exit(HasFailure() ? 1 : status.ok() ? 0 : kRefused);
    }
    int status = 0;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

  static void ExpectRefusedUntilItWorks(const std::function<absl::Status()>& work) {
    for (int limit = 0; limit < kUnlimited; ++limit) {
      const int status = InChild([&] {
        threads_max = limit;
        return work();
      });
      if (status == 0 && limit > 0) return;
      ASSERT_EQ(status, kRefused) << "with " << limit << " threads";
    }
    FAIL() << "the work fails at every thread limit";
  }

  static absl::Status OpenAndLock(const std::string& uri) {
    absl::StatusOr<Coordinator> coordinator = Open(uri);
    return coordinator.ok() ? coordinator->mutex("m").Lock().status() : coordinator.status();
  }
};

TEST_F(ThreadLimitTest, OpeningInMemoryBackendReturnsAnErrorUntilEnoughThreadsAreAllowed) {
  ExpectRefusedUntilItWorks([] { return OpenAndLock("memory:"); });
}

TEST_F(ThreadLimitTest, OpeningRemoteClientReturnsAnErrorUntilEnoughThreadsAreAllowed) {
  const Cluster cluster({.members = 1});
  for (const char* const setting : {"?transport=grpc", "?transport=http2"}) {
    SCOPED_TRACE(setting);
    ExpectRefusedUntilItWorks(
        [&] { return OpenAndLock("tenure://" + cluster.endpoints() + setting); });
  }
}

TEST_F(ThreadLimitTest, StartMemberReturnsAnErrorUntilEnoughThreadsAreAllowed) {
  const std::string list = absl::StrCat("n1=127.0.0.1:", FreePorts(1)[0]);
  for (const TransportKind kind : {TransportKind::kGrpc, TransportKind::kHttp2}) {
    const std::string name = for_testing::TransportName(kind);
    SCOPED_TRACE(name);
    ExpectRefusedUntilItWorks([&] {
      const auto member = StartMember(
          {.id = "n1", .cluster = list, .data = Path(name), .assert_new = true, .transport = kind});
      return member.ok() ? (*member)->coordinator().mutex("m").Lock().status() : member.status();
    });
  }
}

TEST_F(ThreadLimitTest, ClientInForkedChildOfGrpcUserNeedsOneThread) {
  const Cluster cluster({.members = 1});
  const std::string uri = "tenure://" + cluster.endpoints();
  const auto lock_in_child = [&](int limit) {
    return InChild([&] {
      threads_max = limit;
      EXPECT_TRUE(absl::IsFailedPrecondition(Open(uri + "?transport=grpc").status()));
      return OpenAndLock(uri);
    });
  };
  EXPECT_EQ(InChild([&] {
              const absl::StatusOr<Coordinator> parent = Open(uri + "?transport=grpc");
              EXPECT_EQ(lock_in_child(0), kRefused);
              EXPECT_EQ(lock_in_child(1), 0);
              return parent.status();
            }),
            0);
}

TEST_F(ThreadLimitTest, ClientThatCannotStartThreadsReconnectsByHostNameAfterMemberRestart) {
  Cluster cluster({.members = 1, .data = Path(".")});
  const std::string uri = "tenure://" +
                          absl::StrReplaceAll(cluster.endpoints(), {{"127.0.0.1", "localhost"}}) +
                          "?transport=" + for_testing::TransportName(for_testing::TransportOf(0));
  EXPECT_EQ(InChild([&] {
              Coordinator coordinator = Open(uri).value();
              EXPECT_OK(coordinator.Status(kPatience));
              threads_max = 0;
              kill(cluster.member(0).pid(), SIGKILL);
              EXPECT_TRUE(Eventually([&] { return !Alive(cluster.member(0).pid()); }));
              EXPECT_FALSE(coordinator.Status().ok());
              Process again = Tenure({"serve", "--id=n1", "--data=" + cluster.data(0),
                                      "--cluster=n1=" + cluster.address(0)});
              EXPECT_TRUE(again.AwaitOut("serves on")) << again.err();
              EXPECT_TRUE(Eventually([&] { return coordinator.Status().ok(); }))
                  << coordinator.Status().status() << again.err();
              EXPECT_GT(threads_refused, 0);
              return absl::OkStatus();
            }),
            0);
}

TEST_F(ThreadLimitTest, LoopDestroyedFromItsOwnThreadAtTheThreadLimitEndsOnceTheLimitIsLifted) {
  EXPECT_EQ(InChild([] {
              OneShotEvent dropped;
              OneShotEvent posted;
              {
                Coordinator coordinator = Open("memory:").value();
                threads_max = 0;
                Loop& loop = coordinator.backend()->loop();
                loop.Post([&, last = std::make_unique<Coordinator>(coordinator)]() mutable {
                  EXPECT_TRUE(posted.Await());
                  last.reset();
                  dropped.Set();
                });
              }
              posted.Set();
              EXPECT_TRUE(dropped.Await());
              EXPECT_TRUE(Eventually([] { return threads_refused > 0; }));
              threads_max = kUnlimited;
              EXPECT_TRUE(Eventually([] { return threads_alive == 0; }));
              return absl::OkStatus();
            }),
            0);
}

}  // namespace
}  // namespace tenure::process
