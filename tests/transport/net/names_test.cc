// Tests the resolver, the choice of the listen address, and reaching peers that are addressed by
// host name or whose address has changed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "tests/support/status.h"
#include "tests/transport/net/silent_port.h"
#include "tests/transport/streams/fixture.h"
#include "transport/net/resolver.h"
#include "transport/streams/client_stream.h"

namespace tenure::net {
namespace {

using ::testing::HasSubstr;

class PeerAddressTest : public TransportPairTest {
 protected:
  PeerAddressTest() {
    EXPECT_OK(n1_.Start());
    EXPECT_OK(n2_.Start());
  }
  void SetLookup(Resolver::Lookup lookup) {
    n1_.OnLoop([&] { n1_.transport().loop().resolver().SetLookup(std::move(lookup)); });
  }
  void ExpectReached() { SendUntilReceived(n1_, n2_, kN1, kN2, 7); }
  // Leaves n1 with `target` as the stale address of alpha:7400.
  void Remember(const std::string& target) {
    SetLookup([target](const std::string&) { return std::vector<std::string>{target}; });
    Resolver* resolver = nullptr;
    std::promise<void> found;
    n1_.OnLoop([&] {
      resolver = &n1_.transport().loop().resolver();
      resolver->Resolve("alpha:7400", [&found](const Addresses&) { found.set_value(); });
    });
    found.get_future().wait();
    n1_.OnLoop([&] { resolver->Skip("alpha:7400", target); });
  }
  absl::Status Trouble() {
    absl::Status trouble;
    n1_.OnLoop([&] { trouble = n1_.transport().Trouble("n2"); });
    return trouble;
  }

  Member n1_{member_kind_, kN1, {.connect_timeout = absl::Milliseconds(100)}};
  Member n2_{other_kind_, kN2};
};
INSTANTIATE_TEST_SUITE_P(, PeerAddressTest, AllPairs(), PairName);

TEST_P(PeerAddressTest, PeerIsReachedAlthoughItsNameLookupOutlastsTheConnectTimeout) {
  std::promise<void> slow;
  SetLookup([&, answer = slow.get_future().share()](const std::string&) -> Addresses {
    answer.wait();
    return std::vector<std::string>{n2_.address()};
  });
  n1_.SetPeers({{"n2", "alpha:7400"}});
  Loop& loop = n1_.transport().loop();
  const TimerHandle timer =
      loop.At(loop.Now() + absl::Milliseconds(300), [&slow] { slow.set_value(); });
  ExpectReached();
}

TEST_P(PeerAddressTest, PeerIsReachedAtItsSecondIpAddressIfTheFirstIsSilent) {
  const SilentPort silent;
  SetLookup([&](const std::string&) -> Addresses {
    return std::vector<std::string>{silent.address(), n2_.address()};
  });
  n1_.SetPeers({{"n2", "alpha:7400"}});
  ExpectReached();
}

TEST_P(PeerAddressTest, FailedLookupIsReportedAndRetried) {
  std::atomic<int> lookups = 0;
  std::promise<void> known;
  SetLookup([&, answer = known.get_future().share()](const std::string& address) -> Addresses {
    if (++lookups == 1) return absl::NotFoundError(address + ": no address is known");
    answer.wait();
    return std::vector<std::string>{n2_.address()};
  });
  n1_.SetPeers({{"n2", "alpha:7400"}});
  while (lookups < 2) std::this_thread::yield();
  EXPECT_TRUE(absl::IsNotFound(Trouble())) << Trouble();
  EXPECT_THAT(std::string(Trouble().message()), HasSubstr("alpha:7400"));
  known.set_value();
  ExpectReached();
}

TEST_P(PeerAddressTest, PeerIsReachedAtItsStaleAddressWhileLookupsFail) {
  Remember(n2_.address());
  SetLookup([](const std::string&) { return absl::UnavailableError("SERVFAIL"); });
  n1_.SetPeers({{"n2", "alpha:7400"}});
  ExpectReached();
}

TEST_P(PeerAddressTest, LinkLeavesANamesakeAtAStaleAddressWhenTheNameServerAnswers) {
  const MemberId other{"n2", 99};
  Member namesake(other_kind_, other);
  ASSERT_OK(namesake.Start());
  Remember(namesake.address());
  std::promise<void> repaired;
  SetLookup([moved = n2_.address(), answer = repaired.get_future().share()](const std::string&) {
    answer.wait();
    return std::vector<std::string>{moved};
  });
  n1_.SetPeers({{"n2", "alpha:7400"}});
  SendUntilReceived(n1_, namesake, kN1, other, 6);
  repaired.set_value();
  ExpectReached();
}

TEST_P(PeerAddressTest, PeerIsReachedAtAnEarlierAddressIfItsNewestIsSilent) {
  const SilentPort silent;
  Member n3(other_kind_, {"n3", 33});
  ASSERT_OK(n3.Start());
  n1_.SetPeers({{"n2", silent.address(), {n3.address(), n2_.address()}}});
  ExpectReached();
}

TEST_P(PeerAddressTest, ErrorForUnreachablePeerNamesItsNewestAddress) {
  std::atomic<int> lookups = 0;
  std::promise<void> over;
  SetLookup([&, answer = over.get_future().share()](const std::string& address) -> Addresses {
    if (++lookups > 2) answer.wait();
    return absl::NotFoundError(address + ": no address is known");
  });
  n1_.SetPeers({{"n2", "new:7400", {"old:7400"}}});
  while (lookups < 3) std::this_thread::yield();
  EXPECT_THAT(std::string(Trouble().message()), HasSubstr("new:7400"));
  over.set_value();
}

TEST_P(PeerAddressTest, PeerAndClientReachAnIpv4AddressOrHostNameInBrackets) {
  for (const char* const host : {"[127.0.0.1]", "[localhost]"}) {
    Client client(other_kind_, absl::StrCat(host, ":", HostPort(n1_.address()).port));
    ASSERT_TRUE(client.log.Await([&] { return client.connected || !client.closed.empty(); }));
    ASSERT_TRUE(client.connected) << client.closed[0];
  }
  n1_.SetPeers({{"n2", absl::StrCat("[127.0.0.1]:", HostPort(n2_.address()).port)}});
  ExpectReached();
}

using ResolverTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, ResolverTest, EqualPairs(), PairName);

TEST_P(ResolverTest, ConcurrentRequestsShareOneCachedLookupAndSkipRotatesItsAddresses) {
  const auto loop = NewStreamLoop(other_kind_);
  std::promise<void> slow;
  std::atomic<int> lookups = 0;
  std::promise<std::vector<std::string>> found;
  loop->RunOnLoop([&] {
    loop->resolver().SetLookup([&, answer = slow.get_future().share()](const std::string&) {
      ++lookups;
      answer.wait();
      return Addresses({"127.0.0.1:1", "127.0.0.1:2"});
    });
    loop->resolver().Resolve("alpha:7400", [](const Addresses&) {});
    loop->resolver().Resolve("alpha:7400",
                             [&found](const Addresses& all) { found.set_value(*all); });
  });
  slow.set_value();
  EXPECT_THAT(found.get_future().get(), ::testing::ElementsAre("127.0.0.1:1", "127.0.0.1:2"));
  std::vector<std::string> later;
  loop->RunOnLoop([&] {
    loop->resolver().Skip("alpha:7400", "127.0.0.1:1");
    loop->resolver().Resolve("alpha:7400", [&later](const Addresses& all) { later = *all; });
  });
  EXPECT_THAT(later, ::testing::ElementsAre("127.0.0.1:2", "127.0.0.1:1"));
  EXPECT_EQ(lookups, 1);
}

TEST_P(ResolverTest, ClientLooksUpEndpointsAndMembersThatItHasNotDialled) {
  Member n1(member_kind_, kN1);
  n1.answer = [&](ConnectionId connection, const std::vector<ClientRequest>& asked) {
    const ClusterView view = {.member = "n1", .members = {{kN2, "member:7400"}}};
    n1.transport().SendToClient(
        connection,
        {.replies = {{.id = asked[0].id, .view = std::make_shared<ClusterView>(view)}}});
  };
  ASSERT_OK(n1.Start());
  Log log;
  std::vector<std::string> names;
  BlockedLoop no_hello_yet(n1.transport().loop());
  Client client(other_kind_, n1.address(), ClientLinkOptionsOf({"endpoint:7400"}, {}).value());
  client.loop().RunOnLoop([&] {
    client.loop().resolver().SetLookup([&](const std::string& name) {
      log.Change([&] { names.push_back(name); });
      return absl::NotFoundError("");
    });
  });
  no_hello_yet.Release();
  client.Send({{.id = 1, .kind = RequestKind::kGreet}});
  ASSERT_TRUE(log.Await([&] { return names.size() == 2; }));
  EXPECT_THAT(names, ::testing::UnorderedElementsAre("endpoint:7400", "member:7400"));
}

TEST_P(ResolverTest, DialOfASilentStaleAddressGoesOnAtTheNewOne) {
  const SilentPort old;
  Member moved(member_kind_, kN1);
  ASSERT_OK(moved.Start());
  const auto loop = NewStreamLoop(other_kind_);
  std::promise<void> answer;
  std::promise<absl::Status> outcome;
  std::shared_ptr<ClientStream> stream;
  const auto dial_while_lookup_hangs = [&](const Addresses& /*old_ones*/) {
    loop->resolver().Skip("alpha:7400", old.address());
    loop->resolver().SetLookup([&, due = answer.get_future().share()](const std::string&) {
      due.wait();
      return std::vector<std::string>{moved.address()};
    });
    const auto end = [&](const absl::Status& how) {
      stream->Close();
      outcome.set_value(how);
    };
    stream = ClientStream::Connect(loop.get(), "alpha:7400", kClientMethod,
                                   {.connect_timeout = absl::Hours(1)},
                                   {.on_open = [end] { end(absl::OkStatus()); }, .on_closed = end});
    loop->resolver().Resolve("alpha:7400", [&](const Addresses& /*stale*/) { answer.set_value(); });
  };
  loop->RunOnLoop([&] {
    loop->resolver().SetLookup(
        [&](const std::string&) { return std::vector<std::string>{old.address()}; });
    loop->resolver().Resolve("alpha:7400", dial_while_lookup_hangs);
  });
  EXPECT_OK(outcome.get_future().get());
  loop->RunOnLoop([&] { stream = nullptr; });
}

TEST_P(ResolverTest, IpAddressesAndGrpcUrisNeedNoLookup) {
  const auto loop = NewStreamLoop(other_kind_);
  loop->RunOnLoop([&] {
    loop->resolver().SetLookup([](const std::string& address) -> Addresses {
      ADD_FAILURE() << address;
      return absl::NotFoundError("");
    });
    for (const char* number : {"127.0.0.1:1", "[::1]:1", "unix:/run/x", "dns:///a:1"}) {
      bool called = false;
      loop->resolver().Resolve(number,
                               [&](const Addresses& all) { called = all->front() == number; });
      EXPECT_TRUE(called) << number;
    }
  });
}

TEST_P(ResolverTest, HostWhoseNameBeginsWithUnixIsLookedUp) {
  const auto loop = NewStreamLoop(other_kind_);
  std::promise<Addresses> found;
  loop->RunOnLoop([&] {
    loop->resolver().SetLookup(
        [](const std::string&) -> Addresses { return std::vector<std::string>{"127.0.0.1:1"}; });
    loop->resolver().Resolve("unix:7400", [&found](const Addresses& all) { found.set_value(all); });
  });
  EXPECT_EQ(found.get_future().get().value().front(), "127.0.0.1:1");
}

TEST(ListenAddress, IsWildcardIfOwnHostNameResolvesToLoopback) {
  const auto known_as = [](std::vector<std::string> found) {
    return [found = std::move(found)](const std::string&) -> Addresses { return found; };
  };
  const auto debian = known_as({"127.0.1.1:7400"});
  const auto loopback = known_as({"127.0.0.1:7400", "[::1]:7400"});
  EXPECT_EQ(ListenAddress("alpha:7400", "beta", debian), "0.0.0.0:7400");
  EXPECT_EQ(ListenAddress("alpha.example.org:7400", "alpha", loopback), "0.0.0.0:7400");
  EXPECT_EQ(ListenAddress("alias:7400", "alpha", loopback), "alias:7400");
  EXPECT_EQ(ListenAddress("localhost:7400", "localhost", loopback), "localhost:7400");
  EXPECT_EQ(ListenAddress("127.0.1.1:7400", "alpha", debian), "127.0.1.1:7400");
  EXPECT_EQ(ListenAddress("alpha:7400", "alpha", known_as({"10.0.0.1:7400"})), "alpha:7400");
  EXPECT_EQ(ListenAddress("alpha:7400", "alpha", known_as({"127.0.1.1:7400", "10.0.0.1:7400"})),
            "10.0.0.1:7400");
}

TEST(LookUp, ResolvesLocalhost) {
  const Addresses here = LookUp("localhost:7400");
  ASSERT_OK(here);
  EXPECT_THAT(*here, ::testing::Contains(::testing::AnyOf("127.0.0.1:7400", "[::1]:7400")));
}

}  // namespace
}  // namespace tenure::net
