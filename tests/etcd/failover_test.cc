// Sessions and locks outlive the members of etcd that they use.
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "backends/etcd/backend/etcd_backend.h"
#include "backends/etcd/grpc_channel.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using EtcdFailoverTest = EtcdTest;

// A leader that wakes from a pause revokes the leases that have run out by its own clock, even if
// its successor has renewed them. TENURE_ETCD_PAUSES sets the number of pauses.
TEST_F(EtcdFailoverTest, APauseOfTheLeaderBeyondTheTtlEndsNoSessionAndMovesNoLock) {
  const char* const asked = std::getenv("TENURE_ETCD_PAUSES");
  const int pauses = asked == nullptr ? 2 : std::stoi(asked);
  constexpr int kClients = 6;  // each begins with a random member
  constexpr absl::Duration kTtl = absl::Seconds(5);
  StartEtcd({});
  std::vector<Coordinator> clients;
  std::vector<LockGuard> guards;
  std::vector<Awaited<absl::StatusOr<LockGuard>>> waits(kClients);
  for (int i = 0; i < kClients; ++i) {
    clients.push_back(Client("app", {.ttl = kTtl}));
    absl::StatusOr<LockGuard> guard = clients[i].mutex(absl::StrCat(i)).TryLock();
    ASSERT_OK(guard);
    guards.push_back(*std::move(guard));
  }
  for (int i = 0; i < kClients; ++i) {
    Mutex mutex = clients[(i + 1) % kClients].mutex(absl::StrCat(i));
    mutex.Lock({}, waits[i].Callback());
    ASSERT_TRUE(AwaitWaiting(mutex, 1));
  }
  const std::vector<std::string> keys = Keys("app/__tenure/lock/");

  for (int pause = 1; pause <= pauses; ++pause) {
    SCOPED_TRACE(absl::StrCat("pause ", pause));
    const int leader = etcd().Leader();
    const std::vector<std::string> leases =
        absl::StrSplit(Ctl({"lease", "list"}), '\n', absl::SkipEmpty());
    etcd().Pause(leader);
    const Instant overdue = ReadMonotonicClocks() + kTtl + absl::Seconds(1);
    ASSERT_TRUE(Eventually([&] { return ReadMonotonicClocks().Reached(overdue); }));
    etcd().Resume(leader);
    // Once the woken member has passed a write on, its revocations have been proposed too.
    std::vector<std::string> put = etcd().CtlCommand({"put", "awake", "yes"});
    put[1] = "--endpoints=" + etcd().endpoint(leader);
    ASSERT_TRUE(Eventually([&] { return Process(put).Wait().status == 0; }));
    // It revokes only if it wins a race, so this does the same. The first line is a heading.
    for (std::size_t i = 1; i < leases.size(); ++i) etcd().Ctl({"lease", "revoke", leases[i]});
    for (int i = 0; i < kClients; ++i) {
      ASSERT_OK(guards[i].status());
      ASSERT_FALSE(waits[i].IsReady());
    }
    ASSERT_EQ(Keys("app/__tenure/lock/"), keys);
  }
  for (int i = 0; i < kClients; ++i) {
    EXPECT_OK(guards[i].Unlock(kPatience));
    EXPECT_OK(waits[i].Get());
  }
}

TEST_F(EtcdFailoverTest, AClientGetsPastEndpointsThatRefuseOrStaySilent) {
  StartEtcd();
  const for_testing::ReservedPorts refusing(2);
  const process::Listener silent;
  const std::string uri = absl::StrCat("etcd://", refusing.address(0), ",", silent.address(), ",",
                                       refusing.address(1), ",", etcd().endpoint(0), "/app");
  // Each client begins with a random endpoint.
  std::vector<Coordinator> clients;
  std::vector<Awaited<absl::StatusOr<LockGuard>>> locks(8);
  for (Awaited<absl::StatusOr<LockGuard>>& lock : locks) {
    clients.push_back(*tenure::Open(uri));
    clients.back().mutex(absl::StrCat(clients.size())).Lock({}, lock.Callback());
  }
  for (Awaited<absl::StatusOr<LockGuard>>& lock : locks) EXPECT_OK(lock.Get());
}

TEST_F(EtcdFailoverTest, AHolderAWaiterAndAnObserverOutliveEachMemberInTurn) {
  StartEtcd({});
  Mutex mutex = Client().mutex("a");
  Observer observer = Client().mutex("a").Observe();
  NextOf(observer);
  absl::StatusOr<LockGuard> guard = mutex.TryLock();
  ASSERT_OK(guard);
  EXPECT_EQ(NextOf(observer).holder.token, guard->token());
  for (int i = 0; i < etcd().size(); ++i) {
    Awaited<absl::StatusOr<LockGuard>> next;
    Mutex waiter = Client().mutex("a");
    waiter.Lock({}, next.Callback());
    ASSERT_TRUE(AwaitWaiting(mutex, 1));
    etcd().Kill(i);
    const Revision before = guard->token();
    ASSERT_OK(guard->Unlock(kPatience));
    guard = next.Get();
    ASSERT_OK(guard);
    EXPECT_GT(guard->token(), before);
    EXPECT_EQ(NextOf(observer).change.kind, ChangeKind::kReleased);
    EXPECT_EQ(NextOf(observer).holder.token, guard->token());
    etcd().Start(i);
    ASSERT_TRUE(Eventually([&] { return etcd().Ctl({"endpoint", "health"}).status == 0; }));
  }
}

// A client whose only endpoint is a name with these addresses.
Coordinator ClientByName(const std::vector<std::string>& addresses) {
  auto loop = std::make_shared<net::GrpcLoop>(net::Pacing::RulesFor(absl::ZeroDuration()));
  BackendOptions options{.prefix = "app/",
                         .wall_clock = [] { return absl::FromUnixSeconds(1'900'000'000); }};
  options.client.endpoints = {"etcd.invalid:2379"};
  options.client.dialer = [&own = *loop](const Target& target) {
    return NewGrpcChannel(own, target, ::grpc::InsecureChannelCredentials());
  };
  options.client.lookup = [addresses](const std::string& /*endpoint*/, const auto& done) {
    done(addresses);
  };
  return Coordinator(NewEtcdBackend(std::move(loop), std::move(options)),
                     {.session = {.ttl = kPatience}});
}

TEST_F(EtcdFailoverTest, AHolderWithOneNameForAllMembersOutlivesAStallOfEach) {
  StartEtcd({});
  const Coordinator client =
      ClientByName({etcd().endpoint(0), etcd().endpoint(1), etcd().endpoint(2)});
  const absl::StatusOr<LockGuard> guard = client.mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(guard);
  for (int i = 0; i < etcd().size(); ++i) {
    etcd().Pause(i);
    ASSERT_OK(client.mutex(absl::StrCat(i)).Lock({.wait = kPatience}));
    etcd().Resume(i);
  }
  EXPECT_OK(guard->status());
}

TEST_F(EtcdFailoverTest, WithoutAnyMemberACallFailsAndNamesTheEndpoint) {
  StartEtcd();
  etcd().Kill(0);
  const Coordinator client = Client();
  EXPECT_THAT(client.mutex("a").Lock({.wait = absl::Seconds(1)}),
              FailsWith(absl::StatusCode::kUnavailable, "etcd at " + etcd().endpoint(0)));
  etcd().Start(0);
  EXPECT_NE(TokenFrom(client), 0U);
}

TEST_F(EtcdFailoverTest, AGrpcProxyIsRefused) {
  StartEtcd();
  const for_testing::ReservedPorts port(1);
  const Process proxy({"/usr/bin/env", "etcd", "grpc-proxy", "start",
                       "--endpoints=" + etcd().endpoint(0), "--listen-addr=" + port.address(0),
                       "--advertise-client-url=" + port.address(0), "--data-dir=" + Path("proxy")});
  const Coordinator client = *tenure::Open("etcd://" + port.address(0) + "/app");
  absl::Status status;
  EXPECT_TRUE(Eventually(
      [&] { return absl::IsUnimplemented(status = client.mutex("a").TryLock().status()); }));
  EXPECT_THAT(status, FailsWith(absl::StatusCode::kUnimplemented, "gRPC proxy"));
}

TEST_F(EtcdFailoverTest, EndpointsOfTwoClustersAreRefused) {
  StartEtcd();
  const EtcdCluster other(OneMember());
  Coordinator client =
      *tenure::Open(absl::StrCat("etcd://", etcd().endpoint(0), ",", other.endpoint(0), "/app"));
  EXPECT_THAT(client.mutex("a").Lock({.wait = kPatience}),
              FailsWith(absl::StatusCode::kFailedPrecondition, "different etcd clusters"));
  EXPECT_THAT(client.Status(), FailsWith(absl::StatusCode::kFailedPrecondition, other.endpoint(0)));
}

TEST_F(EtcdFailoverTest, TwoClustersWithOneIdAndOneRevisionAreRefused) {
  const for_testing::ReservedPorts port(1);
  EtcdOptions options = OneMember();
  options.flags = {"--name=same", "--initial-cluster-token=same",
                   "--initial-advertise-peer-urls=http://" + port.address(0),
                   "--initial-cluster=same=http://" + port.address(0)};
  const EtcdCluster one(options), other(options);
  const std::string both = absl::StrCat("etcd://", one.endpoint(0), ",", other.endpoint(0), "/app");
  const auto refused = FailsWith(absl::StatusCode::kFailedPrecondition, "different etcd clusters");
  EXPECT_THAT(tenure::Open(both)->mutex("a").Lock({.wait = kPatience}), refused);
  EXPECT_THAT(tenure::Open(both)->Status(), refused);
  const std::string twice = absl::StrCat("etcd://", one.endpoint(0), ",localhost",
                                         one.endpoint(0).substr(one.endpoint(0).find(':')), "/app");
  EXPECT_OK(tenure::Open(twice)->mutex("a").Lock({.wait = kPatience}));
  EXPECT_OK(tenure::Open(twice)->Status(kPatience));
}

TEST_F(EtcdFailoverTest, ACandidateSaysWhyItWaitsWhileEtcdIsDown) {
  StartEtcd();
  etcd().Kill(0);
  Process candidate = StartTenure({"elect", "e", "--", "true"});
  EXPECT_TRUE(candidate.AwaitErr("waits for its turn at 'e': ") &&
              candidate.AwaitErr(etcd().endpoint(0)));
  etcd().Start(0);
  EXPECT_EQ(candidate.Wait().status, 0);
}

TEST_F(EtcdFailoverTest, AnAddressWithoutItsSchemeGetsAHint) {
  StartEtcd();
  for (const char* const prefix : {"", "/app"}) {
    const process::Result result =
        process::RunTenure({"lock", "a", "--", "true"}, etcd().endpoint(0) + prefix);
    EXPECT_EQ(result.status, 64);
    EXPECT_THAT(result.err, ::testing::HasSubstr("etcd://"));
  }
}

}  // namespace
}  // namespace tenure::etcd
