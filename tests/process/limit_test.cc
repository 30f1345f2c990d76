// Tests `tenure limit` and `tenure serve --limits`, and real clients under raised limits.
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

using LimitCommandTest = ProcessTest;

TEST_F(LimitCommandTest, RefusalNamesTheCommandThatRaisesTheLimitAndStatusShowsItsUse) {
  const Cluster cluster({.members = 1, .data = "", .flags = {"--limits=keys=1"}});
  const auto run = [&](std::vector<std::string> arguments) {
    return RunTenure(std::move(arguments), cluster.endpoints());
  };
  EXPECT_EQ(run({"once", "a", "--", "true"}).status, 0);
  EXPECT_THAT(run({"once", "b", "--", "true"}).err, HasSubstr("`tenure limit keys=N`"));
  EXPECT_THAT(run({"status"}).out, AllOf(HasSubstr("keys=1 (1 used)"), HasSubstr("ttl_max_ns=1m"),
                                         HasSubstr("the limit keys is reached")));
  EXPECT_EQ(run({"status", "--ready"}).status, 0);
  EXPECT_EQ(cluster.Status()["limits"][1],
            nlohmann::json::parse(R"({"name":"keys","limit":1,"counted":true,"used":1})"));

  EXPECT_THAT(run({"limit", "keys=none", "key_memory_bytes=8GiB"}).out,
              AllOf(ContainsRegex("keys +none +1\n"), ContainsRegex("key_memory_bytes +8GiB")));
  EXPECT_EQ(run({"once", "b", "--", "true"}).status, 0);
  EXPECT_EQ(nlohmann::json::parse(run({"limit", "--json"}).out)["limits"][1]["used"], 2);
  const Result refused = run({"limit", "ttl_max_ns=2m"});
  EXPECT_EQ(refused.status, 64);
  EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr("--ttl-max")));
}

TEST_F(LimitCommandTest, OnceStoresAsMuchOutputAsTheLimitAdmits) {
  const Cluster cluster({.members = 1, .data = "", .flags = {}});
  for (const std::size_t limit : {1u << 20, 1000u}) {
    const std::string setting = absl::StrCat("response_bytes=", limit);
    ASSERT_EQ(RunTenure({"limit", setting}, cluster.endpoints()).status, 0);
    const std::vector<std::string> once = {
        "once", setting, "--", "head", "-c", absl::StrCat(2 * limit), "/dev/zero"};
    const Result first = RunTenure(once, cluster.endpoints());
    EXPECT_EQ(first.status, 0) << first.err;
    EXPECT_EQ(first.out.size(), 2 * limit);
    const std::string stored = absl::StrCat("Only ", limit - 128, " of the ", 2 * limit);
    EXPECT_THAT(RunTenure(once, cluster.endpoints()).err, ::testing::HasSubstr(stored));
  }
}

TEST_F(LimitCommandTest, GreatestSizesReachEveryWaiterOfACluster) {
  const Cluster cluster;
  Coordinator client = tenure::Open("tenure://" + cluster.endpoints()).value();
  ASSERT_OK(client.SetLimits({.locks_at_once = 256,
                              .name_bytes = 4096,
                              .value_bytes = 16 << 10,
                              .label_bytes = 1024,
                              .response_bytes = 1 << 20}));
  std::vector<LockInSet> locks;
  for (int i = 1000; i < 1256; ++i) locks.push_back({absl::StrCat(i, std::string(4092, 'n'))});
  AcquireAllOptions options;
  options.value = std::string(16 << 10, 'v');
  EXPECT_EQ(client.AcquireAll(locks, options).status(), absl::OkStatus());

  // Together, the waiters' answers exceed both a message and the queue of a client's connection.
  const std::string name(4096, 'k'), outcome(1 << 20, 'o');
  IdempotencyStore store = client.idempotency(name);
  Begun begun = store.Begin(name, name).value();
  std::vector<std::future<bool>> waiters(20);
  for (std::future<bool>& waiter : waiters) {
    waiter = std::async(std::launch::async, [&] {
      const auto stored = store.Wait(name, {.wait = kPatience});
      return stored.ok() && stored->result.value_or("") == outcome;
    });
  }
  EXPECT_TRUE(Eventually([&] {
    const Result key =
        RunTenure({"inspect", "key", name, "--scope", name, "--json"}, cluster.endpoints());
    return nlohmann::json::parse(key.out)["waiting"] == waiters.size();
  }));
  EXPECT_EQ(begun.attempt.Complete(outcome, kPatience), absl::OkStatus());
  for (std::future<bool>& waiter : waiters) EXPECT_TRUE(waiter.get());
}

TEST_F(LimitCommandTest, MemberWithTooLittleMemorySaysSoAndIsReady) {
  Cluster cluster({.members = 1, .data = "", .flags = {"--limits=key_memory_bytes=4096TiB"}});
  EXPECT_THAT(cluster.Status()["message"].get<std::string>(), HasSubstr("n1 may use"));
  EXPECT_TRUE(cluster.member(0).AwaitErr("info n1: may use"));
  EXPECT_EQ(RunTenure({"once", "k", "--", "true"}, cluster.endpoints()).status, 0);
  EXPECT_TRUE(cluster.member(0).AwaitErr("warning n1: may use"));
  EXPECT_EQ(RunTenure({"status", "--ready"}, cluster.endpoints()).status, 0);
}

}  // namespace
}  // namespace tenure::process
