// Tests clusters that require TLS, and their permission rules, bearer tokens, audit log and quotas.
// The certificates come from examples/certificates.sh.
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(TlsTest, PlainTextClientOfTlsClusterGetsErrorThatNamesTlsCertOption) {
  const Cluster cluster(Options());
  EXPECT_EQ(RunTenure({"status", WithPatience("--timeout")}, cluster.endpoints()).status, 0);
  const Result plain =
      Tenure({"status", "--timeout=2s"}, cluster.endpoints(),
             {.environment = {"TENURE_TLS_CERT=", "TENURE_TLS_KEY=", "TENURE_TLS_CA="}})
          .Wait();
  EXPECT_EQ(plain.status, 64);
  EXPECT_THAT(plain.err, AllOf(IsOneLine(), HasSubstr("tls_cert")));
}

TEST_F(TlsTest, X6_PermissionRulesAreEnforcedAndAuditLogOmitsValuesAndOutcomes) {
  std::ofstream(Path("rules")) << "certificate client.tenure.internal use orders/\n"
                                  "certificate ops.tenure.internal break *\n";
  ClusterOptions options = Options();
  options.flags.push_back("--permissions=" + Path("rules"));
  options.flags.push_back("--audit-log=" + Path("audit"));
  Cluster cluster(options);
  EXPECT_EQ(RunTenure({"once", "orders/1", "--", "echo", "hunter2"}, cluster.endpoints()).out,
            "hunter2\n");
  const Result denied =
      RunTenure({"lock", "billing/1", "--value=hunter2", "--", "true"}, cluster.endpoints());
  EXPECT_EQ(denied.status, 64);
  EXPECT_THAT(denied.err, AllOf(IsOneLine(), HasSubstr("needs the role use, which no rule gives to "
                                                       "client.tenure.internal")));

  Process holder =
      Tenure({"lock", "orders/2", "--value=hunter2", "--", "sh", "-c", "echo held; cat"},
             cluster.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("held"));
  const std::vector<std::string> breaks = {"break", "lock", "orders/2", "--reason=stuck"};
  EXPECT_EQ(RunTenure(breaks, cluster.endpoints()).status, 64);
  EXPECT_EQ(RunAs("certificates/ops", breaks, cluster).status, 0);
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_EQ(RunAs("certificates/ops", {"member", "remove", "n3"}, cluster).status, 64);
  Issue("elsewhere");
  EXPECT_NE(RunAs("elsewhere/ops", {"status", "--timeout=1s"}, cluster).status, 0);

  // This client does not trust the members' authority.
  EXPECT_NE(Tenure({"status", "--timeout=1s"}, cluster.endpoints(),
                   {.environment = {"TENURE_TLS_CA=" + Path("elsewhere/ca.pem")}})
                .Wait()
                .status,
            0);
  EXPECT_TRUE(Eventually(
      [&] { return Text("audit").find(R"("event":"unfinished")") != std::string::npos; }));

  const std::string audit = Text("audit");
  for (const char* const part :
       {R"("event":"break","who":"ops.tenure.internal","from":"127.0.0.1 )",
        R"("what":"BreakLock of 'orders/2'","why":"stuck"})",
        R"("event":"denied","who":"client.tenure.internal")",
        R"("what":"ChangeMembers: remove n3")", R"("event":"refused","who":"unknown")"}) {
    EXPECT_THAT(audit, HasSubstr(part));
  }
  std::istringstream lines(audit);
  for (std::string line; std::getline(lines, line);) {
    EXPECT_TRUE(nlohmann::json::accept(line)) << line;
  }
  // Values and outcomes of clients must not appear in any log.
  for (int member = 0; member < cluster.size(); ++member) {
    EXPECT_THAT(audit + cluster.member(member).err(), Not(HasSubstr("hunter2")));
  }
}

// A client keeps its lock while its bearer token is replaced. The token appears in no log.
TEST_F(TlsTest, X6_BearerTokenAuthenticatesClientAndCanBeRotated) {
  const auto write = [&](const std::string& name, const std::string& text) {
    std::ofstream(Path(name + ".new")) << text;
    std::filesystem::rename(Path(name + ".new"), Path(name));
  };
  // Builds the permission rule for the token in `file`. Hashes the token with sha256sum, as an
  // operator would.
  const auto rule = [&](const std::string& file) {
    const Result digest = Process({"/usr/bin/sha256sum", Path(file)}).Wait();
    return "token " + digest.out.substr(0, 64) + " use orders/\n" +
           "certificate client.tenure.internal observe *\n";
  };
  write("token", "hunter2");
  write("next", "hunter3");
  write("rules", rule("token"));
  ClusterOptions options = Options();
  options.flags.push_back("--permissions=" + Path("rules"));
  options.flags.push_back("--audit-log=" + Path("audit"));
  Cluster cluster(options);
  const ProcessOptions with_token = {.environment = {"TENURE_TLS_CERT=", "TENURE_TLS_KEY=",
                                                     "TENURE_BEARER_TOKEN_FILE=" + Path("token")},
                                     .input_stays_open = true};
  const auto run = [&](const std::vector<std::string>& arguments) {
    return Tenure(arguments, cluster.endpoints(), with_token).Wait();
  };
  Process holder = Tenure({"lock", "orders/1", "--ttl=3s", "--", "sh", "-c", "echo held; cat"},
                          cluster.endpoints(), with_token);
  ASSERT_TRUE(holder.AwaitOut("held"));
  const Result denied = run({"lock", "billing/1", "--", "true"});
  EXPECT_EQ(denied.status, 64);
  EXPECT_THAT(denied.err, HasSubstr("no rule gives to token "));

  write("rules", rule("token") + rule("next"));
  write("token", "hunter3\n");
  ASSERT_TRUE(Eventually([&] { return run({"lock", "orders/2", "--", "true"}).status == 0; }));
  write("rules", rule("next"));
  write("old", "hunter2\n");
  // The members now reject the old token.
  const auto refused = [&] {
    const Result with_old = Tenure({"status", "--timeout=1s", "--bearer-token-file=" + Path("old")},
                                   cluster.endpoints(), with_token)
                                .Wait();
    return with_old.status == 64 && with_old.err.find("no rule has the token") != std::string::npos;
  };
  EXPECT_TRUE(Eventually(refused));
  // The holder renews with the new token, so the lock stays held for longer than its TTL.
  EXPECT_EQ(run({"lock", "orders/1", "--wait=4s", "--", "true"}).status, 75);
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  std::string logs = Text("audit") + denied.err;
  for (int member = 0; member < cluster.size(); ++member) logs += cluster.member(member).err();
  EXPECT_THAT(logs, AllOf(HasSubstr("\"who\":\"token "), Not(HasSubstr("hunter"))));
}

TEST_F(TlsTest, X4_LockBeyondQuotaIsRefusedWhileAnotherClientCanStillLock) {
  const Cluster cluster(Options());
  const Result set = RunAs("certificates/ops", {"quota", "client", "*", "--locks=1"}, cluster);
  EXPECT_EQ(set.status, 0) << set.err;
  EXPECT_THAT(set.out, HasSubstr("0 of 1"));
  Process holder = Tenure({"lock", "a", "--", "sh", "-c", "echo held; cat"}, cluster.endpoints(),
                          {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("held"));
  const Result refused = RunTenure({"lock", "b", "--wait=1s", "--", "true"}, cluster.endpoints());
  EXPECT_EQ(refused.status, 75);
  EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr("the quota of the client "
                                                        "client.tenure.internal is 1 locks")));
  EXPECT_EQ(RunAs("certificates/ops", {"lock", "b", "--", "true"}, cluster).status, 0);
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  EXPECT_EQ(RunTenure({"lock", "b", "--", "true"}, cluster.endpoints()).status, 0);
}

TEST_F(TlsTest, X6_ErrorForMistypedUriDoesNotQuoteSecretInItsQuery) {
  for (const char* const uri :
       {"tenure://127.0.0.1:1?bearer_token=hunter2", "tenur://127.0.0.1:1?t=hunter2"}) {
    EXPECT_THAT(Open(uri).status().ToString(),
                AllOf(HasSubstr("INVALID_ARGUMENT"), Not(HasSubstr("hunter2"))));
  }
}

// The member listens on 0.0.0.0, inside a network namespace that has only loopback.
TEST_F(TlsTest, MemberThatAcceptsPlainTextBeyondLoopbackWarnsInLogAndStatus) {
  bool has_network = false;
  // The namespace applies to this thread and the processes that it starts (unshare(2)).
  std::thread([&] {
    if (unshare(CLONE_NEWNET) != 0) return;
    const Descriptor control(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    ifreq loopback = {.ifr_ifrn = {"lo"}};
    loopback.ifr_flags = IFF_UP;
    has_network = ioctl(control.get(), SIOCSIFFLAGS, &loopback) == 0;
    if (!has_network) return;
    const auto expect = [&](const std::string& flag, const ::testing::Matcher<std::string>& says) {
      Process member =
          Tenure({"serve", "--id=n1", "--cluster=n1=127.0.0.1:7400", "--listen=0.0.0.0:7400", flag,
                  "--tls-cert=" + Path("certificates/n1.pem"),
                  "--tls-key=" + Path("certificates/n1.key")});
      ASSERT_TRUE(member.AwaitOut("serves on")) << member.err();
      EXPECT_THAT(RunTenure({"status"}, "127.0.0.1:7400").out, AllOf(HasSubstr("n1"), says));
      EXPECT_THAT(member.err(), says);
    };
    expect("--require-tls=false", AllOf(HasSubstr("speaks plain text on 0.0.0.0:7400"),
                                        HasSubstr("stop turning --require-tls off")));
    expect("--new", Not(HasSubstr("plain text")));
  }).join();
  if (!has_network) GTEST_SKIP() << "this process may not create a network namespace";
}

// gRPC's server would fall back to TLS 1.2.
TEST_F(TlsTest, MemberDoesNotStartIfOpenSslsSettingsRuleOutTls13) {
  std::ofstream(Path("openssl.cnf")) << "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n"
                                        "[c]\nProtocol=-TLSv1.3\n";
  Process member = Tenure(
      {"serve", "--id=n1", absl::StrCat("--cluster=n1=127.0.0.1:", FreePorts(1)[0]),
       "--tls-cert=" + Path("certificates/n1.pem"), "--tls-key=" + Path("certificates/n1.key")},
      "", {.environment = {"OPENSSL_CONF=" + Path("openssl.cnf")}});
  ASSERT_FALSE(member.AwaitOut("serves on"));
  const Result result = member.Wait();
  EXPECT_EQ(result.status, 64);
  EXPECT_THAT(result.err, AllOf(HasSubstr("TLS 1.3"), HasSubstr("openssl.cnf")));
}

TEST_F(TlsTest, ServeRejectsPermissionsIfItAcceptsPlainText) {
  std::ofstream(Path("rules")) << "certificate a use *\n";
  const Result started =
      RunTenure({"serve", "--permissions=" + Path("rules"), "--require-tls=false"});
  EXPECT_EQ(started.status, 64);
  EXPECT_THAT(started.err, HasSubstr("permissions need require_tls"));
}

}  // namespace
}  // namespace tenure::process
