// Tests which certificates, TLS versions and TLS files real processes reject, that reset
// connections leak no descriptors, and that certificates can be replaced under load.
#include <atomic>
#include <filesystem>
#include <fstream>
#include <list>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/tls/client_hello.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

struct BadCertificate {
  const char* name;
  // A shell command that writes the bad certificate and its key to bad/n2.pem and bad/n2.key. In
  // it, $0 is certificates.sh.
  const char* make;
  const char* reason;
  friend void PrintTo(const BadCertificate& bad, std::ostream* out) { *out << bad.name; }
};

class BadCertificateTest : public TlsTest, public ::testing::WithParamInterface<BadCertificate> {};

TEST_P(BadCertificateTest, X5_RunningMemberRejectsBadReplacementCertificateAndLogsWhy) {
  const std::string make = absl::StrCat("cd \"$1\" && cp -r certificates bad && ", GetParam().make);
  const Result made = Process({"/bin/sh", "-c", make, kScript, Path("")}).Wait();
  ASSERT_EQ(made.status, 0) << made.err;
  Cluster cluster(Options());
  std::filesystem::copy(Path("certificates/n2.pem"), Path("good.pem"));
  for (const std::string file : {"n2.key", "n2.pem"}) {
    std::filesystem::rename(Path("bad/" + file), Path("certificates/" + file));
  }
  EXPECT_TRUE(cluster.member(1).AwaitErr(GetParam().reason)) << cluster.member(1).err();
  EXPECT_THAT(RunTenure({"status"}, cluster.address(1)).out, HasSubstr(GetParam().reason));
  EXPECT_TRUE(Presents(cluster.address(1), "good.pem"));
}

constexpr char kNotN2Error[] = "is not that of member n2.tenure.internal";
INSTANTIATE_TEST_SUITE_P(
    , BadCertificateTest,
    ::testing::Values(
        BadCertificate{"Expired", "\"$0\" bad --days=0 n2", "expired on"},
        BadCertificate{"OfAForeignAuthority", "rm bad/ca.key && \"$0\" bad n2",
                       "unable to get local issuer certificate"},
        BadCertificate{"SelfSigned",
                       "openssl req -x509 -key bad/n2.key -subj /CN=n2 -out bad/n2.pem "
                       "-addext subjectAltName=DNS:n2.tenure.internal",
                       "self-signed certificate"},
        BadCertificate{"OfAClient", "\"$0\" bad --client=n2", "is for clients only"},
        BadCertificate{"OfN1", "cp bad/n1.pem bad/n2.pem && cp bad/n1.key bad/n2.key", kNotN2Error},
        BadCertificate{"OfAnotherCluster", "\"$0\" bad --domain=staging n2", kNotN2Error}),
    ::testing::PrintToStringParamName());

TEST_F(TlsTest, NewMembersWithCertificatesOfDifferentDomainsBothReportMismatch) {
  ASSERT_EQ(Process({kScript, Path("certificates"), "--domain=staging", "n2"}).Wait().status, 0);
  const std::vector<int> ports = FreePorts(2);
  const auto address = [&](int member) { return absl::StrCat("127.0.0.1:", ports[member]); };
  std::vector<Process> members;
  for (const std::string id : {"n1", "n2"}) {
    members.push_back(Tenure({"serve", "--id=" + id, "--new", "--require-tls",
                              absl::StrCat("--cluster=n1=", address(0), ",n2=", address(1)),
                              "--tls-cert=" + Path("certificates/" + id + ".pem"),
                              "--tls-key=" + Path("certificates/" + id + ".key")}));
  }
  const char* const reasons[] = {kNotN2Error, "is not that of member n1.staging"};
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(members[i].AwaitErr(reasons[i])) << members[i].err();
    EXPECT_THAT(RunTenure({"status"}, address(i)).out, HasSubstr(reasons[i]));
  }
}

TEST_F(TlsTest, X5_ClientCertificateIsRejectedAsServerCertificate) {
  const std::string address = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
  const Result own = Tenure({"serve", "--id=client", "--cluster=client=" + address}).Wait();
  EXPECT_EQ(own.status, 64);
  EXPECT_THAT(own.err, HasSubstr("is for clients only"));
  Process posing({"/usr/bin/env", "openssl", "s_server", "-www", "-accept", address, "-alpn", "h2",
                  "-cert", Path("certificates/client.pem"), "-key",
                  Path("certificates/client.key")});
  ASSERT_TRUE(posing.AwaitOut("ACCEPT")) << posing.err();
  const Result asked = RunTenure({"status", "--timeout=2s"}, address);
  EXPECT_EQ(asked.status, 64);
  EXPECT_THAT(asked.err, HasSubstr("certificate purpose"));
}

TEST_F(TlsTest, MemberAcceptsTls13AndRefusesTls12) {
  ClusterOptions options = Options();
  options.members = 1;
  options.flags.push_back("--audit-log=" + Path("audit"));
  const Cluster cluster(options);
  EXPECT_THAT(Handshake(cluster.address(0), "-no_tls1").out, HasSubstr("New, TLSv1.3"));
  EXPECT_THAT(Handshake(cluster.address(0), "-tls1_2").err, HasSubstr("alert protocol version"));
  EXPECT_TRUE(
      Eventually([&] { return absl::StrContains(Text("audit"), "does not offer TLS 1.3"); }));
}

// Peers send their first bytes and reset their connections while the member is paused. So the
// member passes sockets to gRPC that are already dead, and must still close them.
TEST_F(TlsTest, ConnectionsResetAfterFirstBytesLeakNoDescriptors) {
  ClusterOptions options = Options();
  options.members = 1;
  Cluster cluster(options);
  const auto open_files = [&] {
    std::error_code ended;
    return std::distance(std::filesystem::directory_iterator(
                             absl::StrCat("/proc/", cluster.member(0).pid(), "/fd"), ended),
                         {});
  };
  const auto before = open_files();
  std::list<net::Stranger> strangers;
  for (int i = 0; i < 40; ++i) strangers.emplace_back(cluster.address(0)).ResetAtEnd();
  // The member opens two descriptors for each of the 40 connections.
  ASSERT_TRUE(Eventually([&] { return open_files() > before + 75; }));
  cluster.member(0).Pause();
  for (bool tls = true; !strangers.empty(); strangers.pop_front(), tls = !tls) {
    strangers.front().Write(tls ? testing::ClientHello(TLS1_3_VERSION) : "PRI * HTTP/2.0");
  }
  cluster.member(0).Resume();
  EXPECT_TRUE(Eventually([&] { return open_files() <= before; }));
  EXPECT_EQ(RunTenure({"status"}, cluster.endpoints()).status, 0);
}

TEST_F(TlsTest, DirectoryGivenInPlaceOfCertificateKeyTokenOrRulesFileIsUsageError) {
  const std::string address = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
  for (const char* flag : {"--tls-ca=", "--tls-cert=", "--tls-key=", "--bearer-token-file="}) {
    const Result result = RunTenure({"status", flag + Path("certificates")}, address);
    EXPECT_EQ(result.status, 64) << flag;
    EXPECT_THAT(result.err, HasSubstr(Path("certificates"))) << flag;
  }
  const Result member =
      Tenure({"serve", "--id=n1", "--cluster=n1=" + address, "--require-tls",
              "--tls-cert=" + Path("certificates/n1.pem"),
              "--tls-key=" + Path("certificates/n1.key"), "--permissions=" + Path("certificates")})
          .Wait();
  EXPECT_EQ(member.status, 64);
  EXPECT_THAT(member.err, HasSubstr("permissions"));
}

TEST_F(TlsTest, UnusableTlsFilesAreLoggedAndPreviousCertificateStaysInUse) {
  Cluster cluster(Options());
  std::filesystem::copy(Path("certificates"), Path("earlier"));
  const auto survives = [&](const std::string& file, const std::string& text, const char* reason) {
    std::ofstream(Path("certificates/" + file)) << text;
    EXPECT_TRUE(cluster.member(0).AwaitErr(reason)) << cluster.member(0).err();
    EXPECT_TRUE(Presents(cluster.address(0), "earlier/n1.pem")) << reason;
  };
  survives("n1.key", Text("earlier/n2.key"), "is not the key of");
  survives("n1.pem", "", "tls_cert: cannot read");
  survives("n1.pem", "junk", "n1.pem' has no certificate");
  survives("ca.pem", "junk", "ca.pem' has no certificate");
  std::ofstream(Path("certificates/ca.pem")) << Text("earlier/ca.pem");
  Issue("certificates");
  EXPECT_TRUE(cluster.member(0).AwaitErr("can use its TLS files again"));
  EXPECT_TRUE(Eventually([&] { return Presents(cluster.address(0), "certificates/n1.pem"); }));
}

// Replaces the certificates and their authority under load, without a restart.
TEST_F(TlsTest, LockStaysHeldWhileCertificatesAndAuthorityAreReplacedUnderLoad) {
  Cluster cluster(Options());
  absl::StatusOr<Coordinator> coordinator = OpenAs("certificates/client", cluster);
  ASSERT_OK(coordinator);
  absl::StatusOr<LockGuard> held = coordinator->mutex("held").Lock();
  ASSERT_OK(held);
  std::atomic<int> cycles = 0;
  std::vector<std::jthread> load;
  for (int i = 0; i < 4; ++i) {
    load.emplace_back([&](const std::stop_token& stop) {
      for (; !stop.stop_requested(); ++cycles) {
        absl::StatusOr<LockGuard> guard = coordinator->mutex("busy").Lock({.wait = kPatience});
        ASSERT_EQ(guard.ok() ? guard->Unlock(kPatience) : guard.status(), absl::OkStatus());
      }
    });
  }
  const auto put = [&](const std::string& file, const std::string& text) {
    std::ofstream(Path("new")) << text;
    std::filesystem::rename(Path("new"), Path("certificates/" + file));
  };
  EXPECT_EQ(cluster.member(0).err().find("uses a new"), std::string::npos);
  Issue("next");
  put("ca.pem", Text("certificates/ca.pem") + Text("next/ca.pem"));
  for (const std::string name : {"client", "n1", "n2", "n3"}) {
    for (const std::string& file : {name + ".key", name + ".pem"}) put(file, Text("next/" + file));
  }
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(Eventually(
        [&] { return Presents(cluster.address(i), "next/" + Cluster::Name(i) + ".pem"); }));
    EXPECT_TRUE(cluster.member(i).AwaitErr("uses a new tls_ca"));
    EXPECT_TRUE(cluster.member(i).AwaitErr("uses a new tls_cert"));
  }
  put("ca.pem", Text("next/ca.pem"));
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(RunAs("certificates/ops", {"status", "--timeout=2s"}, cluster).err,
                             "is rejected");
  }));
  // Killing the leader forces the client to open a new connection, with the new certificates.
  cluster.member(cluster.AwaitLeader()).Kill();
  const int before = cycles;
  EXPECT_TRUE(Eventually([&] { return cycles > before + 100; }));
  EXPECT_TRUE(held->Valid());
  EXPECT_EQ(held->Unlock(), absl::OkStatus());
}

}  // namespace
}  // namespace tenure::process
