// Three replicas behind slow links, on real sockets and threads.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/metrics.h"
#include "tenure/replica.h"
#include "tests/support/patience.h"
#include "tests/support/relay.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::distant_replicas_test {
namespace {

// Sums `tenure_early_answers_total`, and drops all else.
struct EarlyAnswers final : MetricSink {
  struct Series final : Counter {
    explicit Series(std::atomic<std::uint64_t>& to) : sum(to) {}
    void Add(std::uint64_t amount) override { sum += amount; }
    std::atomic<std::uint64_t>& sum;
  };
  std::unique_ptr<Counter> OpenCounter(const MetricInfo& metric, const MetricLabels&) override {
    if (metric.name != absl::string_view("tenure_early_answers_total")) return nullptr;
    return std::make_unique<Series>(count);
  }
  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::unique_ptr<Gauge> OpenGauge(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::atomic<std::uint64_t> count = 0;
};

TEST(DistantReplicasTest, FollowersAnswerTheirOwnThreadsAndOneLockHasOneHolder) {
  const for_testing::ReservedPorts ports(3);
  std::vector<std::unique_ptr<process::Relay>> relays;
  std::string cluster;
  for (int i = 0; i < 3; ++i) {
    const int port = std::stoi(ports.address(i).substr(ports.address(i).rfind(':') + 1));
    relays.push_back(std::make_unique<process::Relay>(
        process::RelayOptions{.port = port, .round_trip = absl::Milliseconds(10)}));
    absl::StrAppend(&cluster, i == 0 ? "r" : ",r", i, "=", relays.back()->address());
  }
  std::vector<std::shared_ptr<EarlyAnswers>> sinks;
  std::vector<Replica> replicas;
  for (int i = 0; i < 3; ++i) {
    ReplicaOptions options = {.read_environment = false};
    options.member.id = absl::StrCat("r", i);
    options.member.cluster = cluster;
    options.member.listen = ports.address(i);
    options.member.assert_new = true;
    options.member.transport = TransportKind::kHttp2;
    options.member.log = [](absl::string_view) {};
    options.member.metrics = sinks.emplace_back(std::make_shared<EarlyAnswers>());
    replicas.push_back(StartReplica(std::move(options)).value());
    client_internal::StopAtOnce(replicas.back());
  }

  std::atomic<Revision> last_token = 0;
  std::atomic<int> holders = 0;
  std::vector<std::jthread> threads;
  for (int i = 0; i < 6; ++i) {
    threads.emplace_back([&, coordinator = replicas[i % 3].coordinator()](std::stop_token stop) {
      while (!stop.stop_requested()) {
        absl::StatusOr<LockGuard> guard = coordinator.mutex("one").Lock({.wait = kPatience});
        ASSERT_OK(guard);
        EXPECT_EQ(++holders, 1);
        EXPECT_LT(last_token.exchange(guard->token()), guard->token());
        --holders;
        ASSERT_OK(guard->Unlock(kPatience));
      }
    });
  }
  EXPECT_TRUE(process::Eventually([&] {
    return std::ranges::count_if(sinks, [](const auto& sink) { return sink->count > 20; }) >= 2;
  }));
}

}  // namespace
}  // namespace tenure::distant_replicas_test
