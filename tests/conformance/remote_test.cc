// Three members on loopback: the remote backend, and clients that are embedded in a member on
// http2. tests/support/transports.h chooses the other transports.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "conformance/cluster.h"
#include "conformance/conformance.h"
#include "tenure/grpc/connect.h"
#include "tenure/http2/transport.h"
#include "tenure/tenure.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"
#include "tests/support/transports.h"
#include "tests/support/watch.h"

namespace tenure::conformance {
namespace {

Cluster::Addresses AddressesOf(const for_testing::ReservedPorts& ports) {
  return {ports.address(0), ports.address(1), ports.address(2)};
}

class RemoteFixture : public BackendFixture {
 public:
  explicit RemoteFixture(Elections elections)
      : RemoteFixture(elections, [member = 0]() mutable {
          return for_testing::NewTransportOf(for_testing::TransportOf(member++));
        }) {}
  RemoteFixture(Elections elections, std::function<std::unique_ptr<Transport>()> new_transport) {
    absl::StatusOr<std::unique_ptr<Cluster>> cluster =
        Cluster::Start(AddressesOf(ports_), elections, std::move(new_transport));
    EXPECT_OK(cluster);
    cluster_ = *std::move(cluster);
    leader_ = cluster_->AwaitLeader();
  }

  // Alternates between tenure::Open and grpc::Connect. The clients' transports alternate like the
  // members'.
  Coordinator Connect(CoordinatorOptions options) override {
    const TransportKind kind = for_testing::TransportOf(clients_);
    const bool by_uri = clients_++ % 2 == 0;
    const Cluster::Addresses& all = cluster_->addresses();
    absl::StatusOr<Coordinator> coordinator =
        by_uri ? Open(absl::StrCat("tenure://", absl::StrJoin(all, ","),
                                   "?transport=", for_testing::TransportName(kind)),
                      std::move(options))
               : grpc::Connect(std::vector<std::string>(all.begin(), all.end()),
                               {.coordinator = std::move(options), .transport = kind});
    EXPECT_OK(coordinator);
    return *std::move(coordinator);
  }
  void KillLeader() override { cluster_->Kill(leader_); }
  void TakeDown() override {
    for (int i = 0; i < Cluster::kSize; ++i) cluster_->Kill(i);
  }
  bool Restart() override {
    const absl::Status restarted = cluster_->Restart();
    EXPECT_OK(restarted);
    leader_ = cluster_->AwaitLeader();
    return true;
  }
  // gRPC starts and ends threads of its own.
  int ThreadSlack() const override { return 4; }

 protected:
  const for_testing::ReservedPorts ports_{Cluster::kSize};
  std::unique_ptr<Cluster> cluster_;
  int leader_ = -1;
  int clients_ = 0;
};

// Kills the leader while the third command of each test is in flight.
class RemoteLeaderDiesFixture final : public RemoteFixture {
 public:
  explicit RemoteLeaderDiesFixture(Elections elections) : RemoteFixture(elections) {}
  Coordinator Connect(CoordinatorOptions options) override {
    return tripwire_.Watch(RemoteFixture::Connect({}), std::move(options));
  }

 private:
  Tripwire tripwire_{3, [this] { KillLeader(); }};
};

std::unique_ptr<BackendFixture> NewRemote(Elections elections) {
  return std::make_unique<RemoteFixture>(elections);
}
std::unique_ptr<BackendFixture> RemoteLeaderDies(Elections elections) {
  return std::make_unique<RemoteLeaderDiesFixture>(elections);
}

// For tests that stall a client's Loop, which must be separate from the leader's Loop.
class RemoteConformance : public SteadyConformance {};

// The client stalls while all its observers are sent a long value. The total exceeds the leader's
// send queue for one client, even after a reconnect.
TEST_P(RemoteConformance, ThousandsOfObserversInAStalledClientAllGetTheChange) {
  // With this many observers, the copies of the value exceed the send queue's limit several times.
  constexpr std::size_t kObservers = testing::kSanitized ? 2000 : 8000;
  const std::string value(4096, 'v');
  std::vector<Observer> observers;
  for (std::size_t i = 0; i < kObservers; ++i) {
    observers.push_back(two().election("e").Observe());
  }
  std::atomic<std::size_t> answers = 0;
  const auto ask = [&](auto expect) {
    answers = 0;
    Awaited<int> all;
    for (Observer& observer : observers) {
      observer.Next(absl::InfiniteDuration(),
                    [&, expect, notify = all.Callback()](const absl::StatusOr<News>& news) {
                      EXPECT_OK(news);
                      if (news.ok()) expect(*news);
                      if (++answers == kObservers) notify(1);
                    });
    }
    return all;
  };
  const auto await_answers = [&answers](Awaited<int> all) {
    EXPECT_TRUE(process::EventuallyReaches(kObservers, [&answers] { return answers.load(); }));
    all.Get();
  };
  const auto await_waits = [&](std::uint64_t wanted) {
    for (std::uint64_t waits = wanted + 1; waits != wanted;) {
      const absl::StatusOr<SessionList> sessions =
          one().ListSessions(/*after=*/0, /*limit=*/10, absl::InfiniteDuration());
      ASSERT_OK(sessions);
      waits = 0;
      for (const SessionDescription& session : sessions->sessions) waits += session.waits;
    }
  };
  await_answers(ask([](const News& news) { EXPECT_TRUE(news.initial); }));
  Awaited<int> all = ask([&value](const News& news) {
    EXPECT_FALSE(news.gap);
    EXPECT_EQ(news.change.value, value);
  });
  await_waits(kObservers);
  std::promise<void> resume;
  two().backend()->loop().Post([resumed = resume.get_future().share()] { resumed.wait(); });
  const absl::StatusOr<Leadership> leader = one().election("e").Campaign(value);
  ASSERT_OK(leader);
  await_waits(0);
  resume.set_value();
  await_answers(all);
}

// Lacks kLeaderCut, because this process cannot partition its own sockets. The tests in
// tests/process cover that case by pausing the leader's process.
const BackendCase kRemote{"remote", &NewRemote, {Capability::kLeaderCut}};
const BackendCase kRemoteLeaderDies{
    "leader_dies",
    &RemoteLeaderDies,
    {Capability::kLeaderKill, Capability::kLeaderCut, Capability::kRestart, Capability::kSteady}};

INSTANTIATE_CONFORMANCE(Remote, kRemote, kRemoteLeaderDies);
INSTANTIATE_TEST_SUITE_P(Remote, RemoteConformance, ::testing::Values(kRemote), BackendCase::Name);

#ifdef TENURE_WITH_HTTP2
// The clients run on the leader, whose Loop their blocking calls drive.
class OnHttp2LeaderFixture final : public RemoteFixture {
 public:
  explicit OnHttp2LeaderFixture(Elections elections)
      : RemoteFixture(elections, [] { return http2::NewTransport(); }) {}
  Coordinator Connect(CoordinatorOptions options) override {
    return cluster_->member(leader_).coordinator(std::move(options));
  }
  void TakeDown() override {
    for (int i = 0; i < Cluster::kSize; ++i) {
      if (i != leader_) cluster_->Kill(i);
    }
  }
  // Returns false, because existing clients are embedded in the old leader and cannot reconnect.
  bool Restart() override {
    RemoteFixture::Restart();
    return false;
  }
};

std::unique_ptr<BackendFixture> OnHttp2Leader(Elections elections) {
  return std::make_unique<OnHttp2LeaderFixture>(elections);
}

// Also lacks kLeaderKill, because the clients would die with the leader.
const BackendCase kOnHttp2Leader{
    "on_http2_leader", &OnHttp2Leader, {Capability::kLeaderKill, Capability::kLeaderCut}};

INSTANTIATE_CONFORMANCE(Http2, kOnHttp2Leader);
#endif

}  // namespace
}  // namespace tenure::conformance
