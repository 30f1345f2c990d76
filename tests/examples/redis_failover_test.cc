// Tests examples/failover with real Redis servers, by the commands of its README.
#include <hiredis/hiredis.h>
#include <signal.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/missing.h"
#include "tests/support/relay.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

constexpr int kHosts = 3;

// Tries to increment a counter on each server in turn. If two servers accepted writes at once, the
// writes would alternate between them.
class Writer {
 public:
  explicit Writer(std::vector<int> ports)
      : ports_(std::move(ports)), thread_([this](const std::stop_token& stop) { Run(stop); }) {}

  // The servers that have accepted writes, in that order.
  std::vector<int> primaries() const {
    const std::lock_guard lock(mutex_);
    return primaries_;
  }
  // Waits until the `count`-th primary has accepted some more writes, and returns it.
  int AwaitPrimary(std::size_t count) const {
    EXPECT_TRUE(Eventually([&] { return primaries().size() >= count; }));
    const std::int64_t before = writes_;
    EXPECT_TRUE(Eventually([&] { return writes_ > before + 100; }));
    return primaries().empty() ? 0 : primaries().back();
  }
  std::int64_t lost_writes() const { return writes_ - counter_; }
  void Stop() { thread_ = {}; }

 private:
  void Run(const std::stop_token& stop) {
    std::vector<std::unique_ptr<redisContext, void (*)(redisContext*)>> servers;
    for (const int port : ports_) servers.emplace_back(redisConnect("127.0.0.1", port), redisFree);
    for (int host = 0; !stop.stop_requested(); host = (host + 1) % kHosts) {
      auto* const reply = static_cast<redisReply*>(redisCommand(servers[host].get(), "INCR n"));
      ASSERT_NE(reply, nullptr) << servers[host]->errstr;
      if (reply->type == REDIS_REPLY_INTEGER) {
        const std::lock_guard lock(mutex_);
        if (primaries_.empty() || primaries_.back() != host) primaries_.push_back(host);
        counter_ = reply->integer;
        ++writes_;
      }
      freeReplyObject(reply);
    }
  }

  const std::vector<int> ports_;
  mutable std::mutex mutex_;
  std::vector<int> primaries_;
  std::atomic<std::int64_t> writes_ = 0, counter_ = 0;
  std::jthread thread_;
};

class RedisFailoverTest : public ProcessTest {
 protected:
  void SetUp() override {
    if (FindProgram("redis-server").empty())
      SKIP_OUTSIDE_CI("redis-server is not installed; run tests/setup.sh ci");
    const int port = ports_.back();
    endpoint_ = absl::StrCat("127.0.0.1:", port);
    // The member names an address that leads nowhere, so the agents must stay on their relays.
    member_ = Tenure({"serve", "--id=n1", "--cluster=n1=" + nowhere_.address(),
                      "--listen=" + endpoint_, "--new"});
    for (int host = 0; host < kHosts; ++host) {
      relays_[host] = std::make_unique<Relay>(RelayOptions{.port = port});
      StartWithEmptyRedis(host);
    }
    writer_ = std::make_unique<Writer>(std::vector(ports_.begin(), ports_.begin() + kHosts));
  }
  void TearDown() override {
    writer_ = nullptr;
    if (!HasFailure()) return;
    for (const Process& agent : agents_) std::printf("An agent:\n%s", agent.err().c_str());
  }

  std::string Address(int host) const { return absl::StrCat("127.0.0.1:", ports_[host]); }
  Process Shell(const std::string& script, std::vector<std::string> environment) const {
    environment.push_back("TENURE_ENDPOINTS=" + endpoint_);
    return Process({"/bin/sh", "-ec", absl::StrCat("PATH=" TENURE_BIN_DIR ":$PATH\n", script)},
                   {std::move(environment)});
  }
  void Start(int host, const std::string& script = "exec redis_failover \"$HOST:$PORT\"") {
    agents_[host] = Shell(script, {"HOST=127.0.0.1", absl::StrCat("PORT=", ports_[host]),
                                   "TENURE_CLUSTER=tenure://" + relays_[host]->address()});
    ASSERT_TRUE(agents_[host].AwaitErr("started"));
  }
  void StartWithEmptyRedis(int host) {
    Start(host,
          absl::StrCat("cd $(mktemp -d -p ", Path("."), ")\n", manual::Block("failover_start")));
  }
  std::string Ask(int host, const std::string& command) const {
    return Shell(absl::StrCat("redis-cli -p ", ports_[host], " ", command), {}).Wait().out;
  }
  // Returns the server that accepts writes, once there is one.
  int AwaitWritable() const {
    int host = 0;
    EXPECT_TRUE(Eventually([&] { return Ask(++host % kHosts, "set probe 1") == "OK\n"; }));
    return host % kHosts;
  }
  void Operate(const std::string& block, int target = 0) const {
    const Result result = Shell(manual::Block(block), {"TARGET=" + Address(target)}).Wait();
    ASSERT_EQ(result.status, 0) << result.err;
  }
  void AwaitReplicasOf(int primary) const {
    for (int host = 0; host < kHosts; ++host) {
      const auto follows = [&] {
        const std::string info = Ask(host, "info replication");
        return absl::StrContains(
            info, absl::StrCat("master_port:", ports_[primary], "\r\nmaster_link_status:up"));
      };
      ASSERT_TRUE(host == primary || Eventually(follows));
    }
  }

  const std::vector<int> ports_ = FreePorts(kHosts + 1);
  const Listener nowhere_;
  std::string endpoint_;
  Process member_;
  std::array<std::unique_ptr<Relay>, kHosts> relays_;
  std::array<Process, kHosts> agents_;
  std::unique_ptr<Writer> writer_;
};

TEST_F(RedisFailoverTest, OneServerAcceptsWritesThroughAPartitionASwitchoverAndADeployment) {
  const int first = writer_->AwaitPrimary(1);
  AwaitReplicasOf(first);

  relays_[first]->CutOff(true);
  const int second = writer_->AwaitPrimary(2);
  // Its successor would demote it too, but only after the lease.
  EXPECT_THAT(agents_[first].err(), ::testing::HasSubstr("refuses writes before its term ends"));
  relays_[first]->CutOff(false);
  AwaitReplicasOf(second);

  const int target = kHosts - first - second;
  agents_[target].Pause();
  Operate("failover_switch", target);
  EXPECT_EQ(writer_->AwaitPrimary(2), second);
  agents_[target].Resume();
  EXPECT_EQ(writer_->AwaitPrimary(3), target);
  AwaitReplicasOf(target);

  Operate("failover_pause");
  for (const int host : {first, second, target}) {
    agents_[host].Signal(SIGTERM);
    EXPECT_EQ(agents_[host].Wait().status, 0);
    if (host == target) {  // even a pause that ends too early gives no second primary
      Operate("failover_resume");
      EXPECT_TRUE(Eventually([&] {
        return absl::StrContains(agents_[first].err() + agents_[second].err(),
                                 "redis/unattended is set");
      }));
    }
    EXPECT_EQ(writer_->AwaitPrimary(3), target);
    Start(host);
  }
  ASSERT_TRUE(agents_[target].AwaitErr("is the primary"));

  agents_[target].Signal(SIGTERM);
  const int last = writer_->AwaitPrimary(4);
  writer_->Stop();
  EXPECT_THAT(writer_->primaries(), ::testing::ElementsAre(first, second, target, last));
  EXPECT_EQ(writer_->lost_writes(), 0);
}

TEST_F(RedisFailoverTest, PrimaryThatRestartsEmptyWipesNoReplica) {
  const int first = writer_->AwaitPrimary(1);
  writer_->Stop();
  AwaitReplicasOf(first);
  const std::string counter = Ask(first, "get n");
  Ask(first, "shutdown nosave");
  EXPECT_EQ(agents_[first].Wait().status, 1);
  StartWithEmptyRedis(first);

  const int second = AwaitWritable();
  AwaitReplicasOf(second);
  for (int host = 0; host < kHosts; ++host) EXPECT_EQ(Ask(host, "get n"), counter) << host;
}

TEST_F(RedisFailoverTest, OldPrimaryWithManyUnreplicatedWritesDoesNotCountAsNewer) {
  const int first = writer_->AwaitPrimary(1);
  writer_->Stop();
  AwaitReplicasOf(first);
  agents_[first].Signal(SIGTERM);
  ASSERT_EQ(agents_[first].Wait().status, 0);
  const int second = AwaitWritable();
  const int third = kHosts - first - second;
  Ask(first, "config set min-replicas-to-write 0");
  ASSERT_EQ(Ask(first, "-r 5000 set abandoned 1").substr(0, 3), "OK\n");
  Ask(first, "config set min-replicas-to-write 1000");
  Ask(second, "set later 1");
  ASSERT_TRUE(Eventually([&] { return Ask(third, "get later") == "1\n"; }));
  Ask(second, "shutdown nosave");
  Start(first);

  EXPECT_EQ(AwaitWritable(), third);
  EXPECT_EQ(Ask(third, "get later"), "1\n");
}

}  // namespace
}  // namespace tenure::process
