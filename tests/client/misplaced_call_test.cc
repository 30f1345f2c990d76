// A call that is refused because of where it is made is neither silent nor a key's outcome.
#include <gmock/gmock.h>
#include <unistd.h>

#include <csignal>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/in_child.h"
#include "tenure/backend.h"
#include "tenure/elector.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/local.h"
#include "tenure/work_group.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

class MisplacedCallTest : public ::testing::Test {
 protected:
  ~MisplacedCallTest() override {
    leave_.request_stop();
    if (has_left_.valid()) has_left_.wait();
  }

  void InCallback(absl::FunctionRef<void()> body) {
    std::packaged_task<void()> task(body);
    const std::future<void> over = task.get_future();
    coordinator_.backend()->loop().Post(std::move(task));
    over.wait();
  }
  absl::Status RefusalInCallback() {
    absl::Status refusal;
    InCallback([&] { refusal = coordinator_.mutex("a").Lock().status(); });
    EXPECT_TRUE(absl::IsFailedPrecondition(refusal)) << refusal;
    return refusal;
  }
  absl::Status Retry() {
    return store_.Execute("k", "", [](Attempt&) { return "booked"; }).status();
  }
  Partition OwnPartition() {
    std::promise<Partition> granted;
    std::future<Partition> partition = granted.get_future();
    std::promise<void> left;
    has_left_ = left.get_future();
    WorkGroup(coordinator_, "g")
        .Run(
            {.partitions = 1, .cancel = leave_.get_token()},
            [granted = std::move(granted)](Partition own) mutable {
              granted.set_value(std::move(own));
            },
            [left = std::move(left)](const absl::Status&) mutable { left.set_value(); });
    return partition.get();
  }

  // What a forked child writes while it runs `body`.
  static std::string OutputOfChild(absl::FunctionRef<void()> body) {
    int ends[2];
    EXPECT_EQ(pipe(ends), 0);
    EXPECT_TRUE(InChild([&] {
      SendOutputTo(ends[1]);
      body();
      return true;
    }));
    close(ends[1]);
    std::string output;
    for (char each = 0; read(ends[0], &each, 1) == 1;) output += each;
    close(ends[0]);
    return output;
  }
  static void SendOutputTo(int descriptor) {
    dup2(descriptor, STDOUT_FILENO);
    dup2(descriptor, STDERR_FILENO);
  }
  static auto IsOneWarningOf(const std::string& call) {
    return ::testing::MatchesRegex("[^\n]* warning tenure: " + call +
                                   " was refused: [^\n]*fork..\n");
  }

  std::vector<std::string> logged_;
  Coordinator coordinator_{OpenLocal()->backend(), {.log_record = [this](const LogRecord& record) {
                             logged_.push_back(record.message);
                           }}};
  IdempotencyStore store_ = coordinator_.idempotency("s");
  std::stop_source leave_;
  std::future<void> has_left_;
};

TEST_F(MisplacedCallTest, ExecuteDoesNotStoreIt) {
  absl::Status refusal = RefusalInCallback();
  EXPECT_EQ(store_.Execute("k", "", [&](Attempt&) { return refusal; }).status(), refusal);
  EXPECT_OK(Retry());
  // A loop that repeated the call in the same place would never end.
  EXPECT_FALSE(MayRetry(refusal));
}

TEST_F(MisplacedCallTest, TheCallbackFormDoesNotStoreItWhateverStoresSays) {
  std::promise<absl::Status> heard;
  std::future<absl::Status> answer = heard.get_future();
  InCallback([&] {
    store_.Execute(
        "k", "",
        [](Attempt& attempt, auto finish) { std::move(finish)(attempt.Checkpoint("half")); },
        {.stores = [](const absl::Status&) { return true; }},
        [heard = std::move(heard)](const auto& result) mutable {
          heard.set_value(result.status());
        });
  });
  EXPECT_EQ(answer.get(), RefusalInCallback());
  EXPECT_OK(Retry());
}

TEST_F(MisplacedCallTest, FailAbandonsTheAttempt) {
  Attempt attempt = std::move(store_.Begin("k", "")->attempt);
  EXPECT_OK(attempt.Fail(RefusalInCallback()));
  EXPECT_OK(Retry());
}

TEST_F(MisplacedCallTest, NoRefusalInAChildIsLasting) {
  const LockGuard guard = *coordinator_.mutex("a").Lock();
  const Partition partition = OwnPartition();
  EXPECT_TRUE(InChild([&] {
    for (const absl::Status& refusal :
         {guard.status(), partition.status(), Retry(), coordinator_.OpenSession().status(),
          coordinator_.mutex("b").Lock().status(), coordinator_.CheckReady(),
          coordinator_.Shutdown()}) {
      if (!absl::IsFailedPrecondition(refusal) || IsLastingFailure(refusal)) return false;
    }
    return true;
  }));
}

TEST_F(MisplacedCallTest, AwaitStopOfALeaderWarnsOnceIfItWouldHaveWaited) {
  const Leadership leadership = *coordinator_.election("e").Campaign();
  InCallback([&] { EXPECT_FALSE(leadership.AwaitStop(absl::ZeroDuration())); });
  EXPECT_THAT(logged_, ::testing::IsEmpty());
  for (int i = 0; i < 2; ++i) InCallback([&] { EXPECT_FALSE(leadership.AwaitStop()); });
  EXPECT_THAT(logged_, ::testing::ElementsAre(::testing::StartsWith("AwaitStop was refused")));
}

TEST_F(MisplacedCallTest, AwaitStopOfAPartitionWarns) {
  const Partition partition = OwnPartition();
  InCallback([&] { EXPECT_FALSE(partition.AwaitStop()); });
  EXPECT_THAT(logged_, ::testing::ElementsAre(::testing::StartsWith("AwaitStop was refused")));
}

TEST_F(MisplacedCallTest, CallsWithoutAStatusWarnInAChildButDestructorsDoNot) {
  Session session = *coordinator_.OpenSession();
  const Partition partition = OwnPartition();
  auto elector = std::make_unique<Elector>(coordinator_, "e", ElectorOptions());
  EXPECT_THAT(OutputOfChild([&] { const Elector late(coordinator_, "f", {}); }),
              IsOneWarningOf("an elector's start"));
  EXPECT_THAT(OutputOfChild([&] { elector->StepDown(); }),
              IsOneWarningOf("an elector's step down"));
  EXPECT_THAT(OutputOfChild([&] { elector->Stop(); }), IsOneWarningOf("an elector's stop"));
  EXPECT_THAT(OutputOfChild([&] { session.Watch([](SessionState) {}); }),
              IsOneWarningOf("Session::Watch"));
  EXPECT_THAT(OutputOfChild([&] { partition.Fail(absl::UnknownError("")); }),
              IsOneWarningOf("Partition::Fail"));
  EXPECT_EQ(OutputOfChild([&] { elector.reset(); }), "");
}

TEST_F(MisplacedCallTest, AWarningIntoABrokenPipeDoesNotEndTheChild) {
  Session session = *coordinator_.OpenSession();
  EXPECT_TRUE(InChild([&] {
    int ends[2];
    if (std::signal(SIGPIPE, SIG_DFL) == SIG_ERR || pipe(ends) != 0) return false;
    close(ends[0]);
    SendOutputTo(ends[1]);
    session.Watch([](SessionState) {});
    return true;
  }));
}

}  // namespace
}  // namespace tenure
