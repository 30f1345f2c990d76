// The acceptor finds a stream's socket by gRPC's name for the connection (ServerContext::peer()).
// These tests cover each format of that name.
#include "transport/net/peer_name.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <grpc/grpc.h>
#include <grpc/support/alloc.h>
#include <grpc/support/string_util.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/support/status.h"
#include "tests/transport/streams/fixture.h"

namespace {

// If set, rewrites gRPC's real name for a connection before ServerContext::peer() returns it.
std::atomic<std::string (*)(const char* name)> rename_peer = nullptr;

}  // namespace

// Overrides the gRPC function that ServerContext::peer() calls. The symbol is weak: a statically
// linked gRPC keeps its own function, and the tests then see gRPC's real names.
extern "C" __attribute__((weak, visibility("default"))) char* grpc_call_get_peer(grpc_call* call) {
  using GetPeer = char* (*)(grpc_call*);
  static const auto real = reinterpret_cast<GetPeer>(dlsym(RTLD_NEXT, "grpc_call_get_peer"));
  char* const name = real(call);
  const auto rename = rename_peer.load();
  if (rename == nullptr) return name;
  const std::string other = rename(name);
  gpr_free(name);
  return gpr_strdup(other.c_str());
}

namespace tenure::net {
namespace {

using ::testing::HasSubstr;

TEST(GrpcPeerName, SocketNumberOrRemoteAddressIsParsedFromEachFormat) {
  EXPECT_EQ(SocketIn("fd:12"), 12);
  EXPECT_EQ(SocketIn("fd:"), std::nullopt);
  EXPECT_EQ(SocketIn("ipv4:10.0.0.1:5000"), std::nullopt);

  EXPECT_EQ(RemoteIn("ipv4:10.0.0.1:5000"), "10.0.0.1 5000");
  EXPECT_EQ(RemoteIn("ipv6:%5B::1%5D:5000"), "::1 5000");
  EXPECT_EQ(RemoteIn("ipv6:[::1]:5000"), "::1 5000");
  EXPECT_EQ(RemoteIn("ipv6:%5Bfe80::1%252%5D:5000"), "fe80::1 5000");
  for (const char* none : {"", "fd:12", "unknown", "unix:/tmp/x", "ipv4:", "ipv6:"}) {
    EXPECT_EQ(RemoteIn(none), "") << none;
  }
}

// Connects to a listener of `family` in this process, and returns RemoteOf() the accepted socket.
std::string RemoteOfLoopbackConnection(int family, const sockaddr* address, socklen_t size,
                                       std::string* expected) {
  const int listening = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  EXPECT_EQ(bind(listening, address, size), 0);
  EXPECT_EQ(listen(listening, 1), 0);
  sockaddr_storage bound = {};
  socklen_t bound_size = sizeof(bound);
  EXPECT_EQ(getsockname(listening, reinterpret_cast<sockaddr*>(&bound), &bound_size), 0);
  sockaddr_in to = {};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  // The port has the same offset in sockaddr_in6.
  to.sin_port = reinterpret_cast<const sockaddr_in&>(bound).sin_port;
  const int here = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  EXPECT_EQ(connect(here, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
  const int accepted = accept(listening, nullptr, nullptr);
  sockaddr_in own = {};
  socklen_t own_size = sizeof(own);
  EXPECT_EQ(getsockname(here, reinterpret_cast<sockaddr*>(&own), &own_size), 0);
  *expected = absl::StrCat("127.0.0.1 ", ntohs(own.sin_port));
  std::string remote = RemoteOf(accepted);
  for (const int fd : {listening, here, accepted}) close(fd);
  return remote;
}

TEST(GrpcPeerName, RemoteAddressOfIpv4AndDualStackSocketIsFormattedAsIpv4AndPort) {
  std::string expected;
  sockaddr_in here = {};
  here.sin_family = AF_INET;
  here.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(RemoteOfLoopbackConnection(AF_INET, reinterpret_cast<sockaddr*>(&here), sizeof(here),
                                       &expected),
            expected);
  EXPECT_EQ(RemoteOf(-1), "");

  const int ipv6 = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (ipv6 < 0) GTEST_SKIP() << "this machine has no IPv6";
  close(ipv6);
  // A dual-stack listener sees ::ffff:127.0.0.1, which gRPC writes as IPv4.
  sockaddr_in6 both = {};
  both.sin6_family = AF_INET6;
  ASSERT_EQ(inet_pton(AF_INET6, "::ffff:127.0.0.1", &both.sin6_addr), 1);
  EXPECT_EQ(RemoteOfLoopbackConnection(AF_INET6, reinterpret_cast<sockaddr*>(&both), sizeof(both),
                                       &expected),
            expected);
}

// Simulates a gRPC version that names connections differently from the installed version.
class GrpcPeerNameFormatTest : public ::testing::Test {
 protected:
  ~GrpcPeerNameFormatTest() override { rename_peer = nullptr; }
};

TEST_F(GrpcPeerNameFormatTest, ClientsAndPeersAreServedIfGrpcNamesConnectionsByRemoteAddress) {
  rename_peer = [](const char* name) -> std::string {
    const std::optional<int> socket = SocketIn(name);
    if (!socket.has_value()) return name;
    return absl::StrCat("ipv4:", absl::StrReplaceAll(RemoteOf(*socket), {{" ", ":"}}));
  };
  Member n1(TransportKind::kGrpc, kN1);
  Member n2(TransportKind::kGrpc, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n2.SetPeers({{"n1", n1.address()}});
  Client a(TransportKind::kGrpc, n1.address());
  Client b(TransportKind::kGrpc, n1.address());
  for (Client* client : {&a, &b}) {
    client->SendEach(3);
    ASSERT_TRUE(client->log.Await([&] { return client->replies.size() == 3; }))
        << (client->closed.empty() ? "" : client->closed[0].ToString());
  }
  n2.SendNumber(kN1, 7);
  ASSERT_TRUE(n1.log.Await([&] { return n1.received.size() == 1; }));
  EXPECT_TRUE(a.closed.empty());
}

TEST_F(GrpcPeerNameFormatTest, UnknownFormatClosesTheClientsStreamWithAnErrorThatQuotesTheName) {
  rename_peer = [](const char*) -> std::string { return "socket/12"; };
  Member n1(TransportKind::kGrpc, kN1);
  ASSERT_OK(n1.Start());
  Client client(TransportKind::kGrpc, n1.address());
  ASSERT_TRUE(client.log.Await([&] { return !client.closed.empty(); }));
  EXPECT_THAT(client.closed[0].message(), HasSubstr("socket/12"));
}

}  // namespace
}  // namespace tenure::net
