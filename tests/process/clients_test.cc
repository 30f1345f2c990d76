// Tests client processes over loopback TCP with high latency, low bandwidth, other clusters and
// rejected certificates.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/relay.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

// One member with TLS. Clients reach it only through a TCP relay that adds latency or limits
// bandwidth.
class SlowLinkTest : public TlsTest {
 protected:
  Process ServeBehind(const Relay& relay) const {
    Process member = Tenure({"serve", "--id=n1", "--new", "--cluster=n1=" + relay.address(),
                             absl::StrCat("--listen=127.0.0.1:", port_), "--require-tls",
                             "--tls-cert=" + Path("certificates/n1.pem"),
                             "--tls-key=" + Path("certificates/n1.key")});
    EXPECT_TRUE(member.AwaitOut("serves on")) << member.err();
    return member;
  }

  const int port_ = FreePorts(1)[0];
};

TEST_F(SlowLinkTest, ClientAcquiresLockWithOneSecondRoundTrip) {
  const Relay relay({.port = port_, .round_trip = absl::Seconds(1)});
  const Process member = ServeBehind(relay);
  const Result locked = RunTenure({"lock", "x", "--ttl=30s", "--", "true"}, relay.address());
  EXPECT_EQ(locked.status, 0) << locked.err;
}

TEST_F(SlowLinkTest, OnceSubcommandStoresAndReplaysLargeOutputAtLowBandwidth) {
  const Relay relay({.port = port_, .bytes_per_second = 20'000});
  const Process member = ServeBehind(relay);
  const Result first = RunTenure(
      {"once", "k", "--ttl=30s", "--", "sh", "-c", "yes | head -c 60000"}, relay.address());
  ASSERT_EQ(first.status, 0) << first.err;
  const Result replay = RunTenure(
      {"once", "k", "--ttl=30s", "--", "sh", "-c", "yes | head -c 60000"}, relay.address());
  ASSERT_EQ(replay.status, 0) << replay.err;
  EXPECT_EQ(replay.out.size(), 60'000u);
}

using ClientIdentityTest = ProcessTest;

TEST_F(ClientIdentityTest, ClientWithClusterIdSkipsOrRefusesEndpointsOfAnotherCluster) {
  const Cluster own({.members = 1});
  const Cluster other({.members = 1});
  const std::string pin = "--cluster-id=" + own.Status()["cluster"].get<std::string>();
  const std::vector<std::string> lock = {"lock", "x", pin, "--", "true"};
  EXPECT_EQ(RunTenure(lock, other.endpoints() + "," + own.endpoints()).status, 0);

  const Result refused = RunTenure(lock, other.endpoints());
  EXPECT_EQ(refused.status, 64);
  EXPECT_THAT(refused.err, HasSubstr(other.Status()["cluster"].get<std::string>()));

  const Result mistyped = RunTenure({"status", pin + "0"}, own.endpoints());
  EXPECT_EQ(mistyped.status, 64);
  EXPECT_THAT(mistyped.err, HasSubstr("32 digits"));
}

TEST_F(TlsTest, ElectSubcommandWithRejectedCertificateExitsWith64InsteadOfWaitingForever) {
  const Cluster cluster(Options());
  Issue("foreign");
  const Result refused = RunAs("foreign/client", {"elect", "x", "--", "true"}, cluster);
  EXPECT_EQ(refused.status, 64);
  EXPECT_THAT(refused.err, HasSubstr("certificate"));
}

}  // namespace
}  // namespace tenure::process
