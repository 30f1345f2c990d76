// `tenure bench` against a real member.
#include <signal.h>

#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class BenchCommandTest : public ProcessTest {
 protected:
  nlohmann::json Bench(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), {"bench", "--json", "--duration=500ms", "--timeout=1m"});
    const Result result = RunTenure(std::move(arguments), cluster_.endpoints());
    EXPECT_EQ(result.status, 0) << result.err;
    return nlohmann::json::parse(result.out);
  }
  Coordinator Client() const { return *Open("tenure://" + cluster_.endpoints()); }

  const Cluster cluster_{{.members = 1, .data = "", .flags = {}}};
};

TEST_F(BenchCommandTest, EachWorkSucceedsAndLeavesNoLockOrSession) {
  for (const std::string work : {"locks", "contended", "keys"}) {
    const nlohmann::json results = Bench({work, "--concurrency=4", "--wait=1m"});
    EXPECT_EQ(results["work"], work);
    EXPECT_GE(results["succeeded"], 4);
    EXPECT_EQ(results["failed"], 0);
    EXPECT_GT(results["latency_ms"]["p50"], 0);
    EXPECT_GE(results["latency_ms"]["max"], results["latency_ms"]["p50"]);
  }
  EXPECT_TRUE(Client().ListLocks()->locks.empty());
  EXPECT_TRUE(Client().ListSessions()->sessions.empty());
}

TEST_F(BenchCommandTest, FixedRateGoesOnWhileCallsWaitAndCountsTheirFailures) {
  const absl::StatusOr<LockGuard> held = Client().mutex("mine/contended").Lock();
  ASSERT_OK(held);
  const nlohmann::json results = Bench({"contended", "--names=mine/", "--rate=2000", "--wait=1s"});
  EXPECT_EQ(results["succeeded"], 0);
  EXPECT_EQ(results["latency_ms"], nullptr);
  EXPECT_GT(results["failures"]["busy"], 1);
  EXPECT_LT(results["failed"], 1300);
}

TEST_F(BenchCommandTest, StallAtTheEndIsReportedAndTheRateIsCountOverTime) {
  Process bench =
      Tenure({"bench", "--json", "--duration=4s", "--rate=200", "--wait=1m"}, cluster_.endpoints());
  ASSERT_TRUE(bench.AwaitErr("in a second"));
  bench.Signal(SIGSTOP);
  EXPECT_EQ(RunTenure({"bench", "--duration=4s", "--rate=1"}, cluster_.endpoints()).status, 0);
  bench.Signal(SIGCONT);
  const Result result = bench.Wait();
  EXPECT_THAT(result.err, HasSubstr("too slow for --rate"));
  const nlohmann::json results = nlohmann::json::parse(result.out);
  EXPECT_NEAR(results["per_second"].get<double>(),
              1000 * results["succeeded"].get<double>() / results["elapsed_ms"].get<double>(), 1);
}

TEST_F(BenchCommandTest, KeysStayUnderTheirPrefixAndExpireWithinSeconds) {
  const Process bench =
      Tenure({"bench", "keys", "--duration=1h", "--rate=100"}, cluster_.endpoints());
  const IdempotencyStore keys = Client().idempotency("tenure-bench/keys");
  OperationDescription done;
  ASSERT_TRUE(Eventually([&] {
    const OperationList list = keys.List().value();
    for (const OperationDescription& key : list.operations) {
      if (key.state == OperationState::kDone) done = key;
    }
    return done.state == OperationState::kDone;
  }));
  EXPECT_LE(done.expires_in_ns, 2e9);
}

TEST_F(BenchCommandTest, RefusedFirstCallEndsTheRun) {
  const Result refused =
      RunTenure({"bench", "--names=" + std::string(5000, 'x')}, cluster_.endpoints());
  EXPECT_EQ(refused.status, 64);
  EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr("name")));
}

TEST_F(BenchCommandTest, ShowsProgressAndPrintsItsResultsAfterASignal) {
  Process bench =
      Tenure({"bench", "--duration=1h", "--rate=100", "--wait=1m"}, cluster_.endpoints());
  ASSERT_TRUE(bench.AwaitErr("succeed and 0 fail in a second"));
  bench.Signal(SIGTERM);
  const Result result = bench.Wait();
  EXPECT_EQ(result.status, 128 + SIGTERM);
  EXPECT_THAT(result.out, ContainsRegex("Succeeded: +[1-9].*\nFailed: +0\nLatency: +p50 "));
}

}  // namespace
}  // namespace tenure::process
