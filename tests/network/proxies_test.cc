// Runs clusters behind haproxy and nginx, with the configurations of examples/proxies/README.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <csignal>
#include <cstdint>
#include <fstream>
#include <list>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "tenure/tenure.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/relay.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "transport/tls/bearer_token.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

constexpr int kMembers = 3;
constexpr const char* kTransports[] = {"grpc", "http2"};

// A member's own port, and the ports of its proxies.
enum Port {
  kOwn,
  kHaproxyPlain,
  kPassThrough,
  kHaproxyTls,
  kNginxPlain,
  kNginxTls,
  kPortsPerMember
};

bool Accepts(int port) {
  const Descriptor probe(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in to = {};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  to.sin_port = htons(static_cast<std::uint16_t>(port));
  return connect(probe.get(), reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0;
}

// Each member has its own haproxy and its own nginx. The parameter is the members' transport.
class ProxiesTest : public ProcessTest, public ::testing::WithParamInterface<const char*> {
 protected:
  void SetUp() override {
    if (FindProgram("haproxy").empty() || FindProgram("nginx").empty())
      SKIP_OUTSIDE_CI("needs haproxy and nginx; `tests/setup.sh ci` installs them");
    // The proxies have their own authority. So a client that trusts it cannot bypass them.
    const std::string script = TENURE_SOURCE_DIR "/examples/certificates.sh";
    ASSERT_EQ(Process({script, Path("members"), "n1", "n2", "n3", "--client=ops"}).Wait().status,
              0);
    ASSERT_EQ(Process({script, Path("proxies"), "proxy"}).Wait().status, 0);
    std::ofstream(Path("proxy.pem")) << Text("proxies/proxy.pem") << Text("proxies/proxy.key");
  }

  // nginx's workers would outlive a killed master.
  void TearDown() override {
    for (Process& proxy : proxies_) {
      if (proxy.running()) proxy.Signal(SIGTERM);
      proxy.Wait();
    }
  }

  // Starts the proxies, and members that reach each other at the ports `listed`.
  void Start(Port listed, const std::vector<std::string>& flags = {}) {
    // Another process may take a port first.
    for (int attempt = 0; attempt < 5; ++attempt) {
      ports_ = FreePorts(kMembers * kPortsPerMember);
      members_.clear();
      TearDown();
      proxies_.clear();
      firewalls_.clear();
      for (int member = 0; has_firewalls_ && member < kMembers; ++member)
        firewalls_.emplace_back(RelayOptions{.port = PortOf(member, kOwn)});
      for (int member = 0; member < kMembers; ++member) StartMember(member, listed, flags);
      bool started = true;
      for (int member = 0; started && member < kMembers; ++member)
        started = StartProxies(member) && members_[member].AwaitOut("serves on");
      if (started) return;
    }
    FAIL() << Logs();
  }

  std::string Endpoints(Port port) const {
    std::vector<std::string> addresses;
    addresses.reserve(kMembers);
    for (int member = 0; member < kMembers; ++member) addresses.push_back(Address(member, port));
    return absl::StrJoin(addresses, ",");
  }

  // Connects a client of each transport. Each takes a lock, and stores and reads large outcomes.
  void AddClients(Port port, const std::string& settings = "") {
    for (const char* const transport : kTransports) {
      const std::string name = absl::StrCat(transport, "-", port);
      SCOPED_TRACE(name);
      const absl::StatusOr<Coordinator> client =
          Open(absl::StrCat("tenure://", Endpoints(port), "?transport=", transport, settings),
               {.session = {.ttl = absl::Seconds(20)}});
      ASSERT_OK(client);
      absl::StatusOr<LockGuard> lock = client->mutex(name).Lock({.wait = kPatience});
      ASSERT_OK(lock) << lock.status() << Logs();
      ExpectLargeOutcomesPass(client->idempotency(name));
      clients_.push_back(*client);
      locks_.push_back(*std::move(lock));
    }
    // A client hides a broken call by reconnecting, so only the proxy's log shows a limit of size.
    EXPECT_THAT(Logs(), ::testing::Not(HasSubstr("too large")));
  }

  // Kills the leader. Each client then still holds its lock, and hands it to the next client.
  void ExpectLocksSurviveTheLeader(Port port, const std::vector<std::string>& environment = {}) {
    ASSERT_FALSE(HasFailure());
    const Result status =
        Tenure({"status", "--json"}, Endpoints(port), {.environment = environment}).Wait();
    ASSERT_EQ(status.status, 0) << status.err;
    const std::string leader = nlohmann::json::parse(status.out).value("leader", "");
    members_.at(std::stoul(leader.substr(1)) - 1).Kill();
    for (std::size_t i = 0; i < locks_.size(); ++i) {
      SCOPED_TRACE(locks_[i].name());
      Mutex next = clients_[(i + 1) % clients_.size()].mutex(locks_[i].name());
      const absl::StatusOr<LockDescription> held = next.Inspect(kPatience);
      ASSERT_OK(held) << held.status() << Logs();
      const Revision token = locks_[i].token();
      EXPECT_EQ(held->holder.token, token);
      EXPECT_EQ(locks_[i].Unlock(kPatience), absl::OkStatus());
      const absl::StatusOr<LockGuard> taken = next.Lock({.wait = kPatience});
      ASSERT_OK(taken);
      EXPECT_GT(taken->token(), token);
    }
  }

  // Each client takes a new lock, and still holds its first one.
  void ExpectClientsGoOn() {
    for (std::size_t i = 0; i < locks_.size(); ++i) {
      EXPECT_OK(clients_[i].mutex("next").Lock({.wait = kPatience})) << Logs();
      EXPECT_TRUE(locks_[i].Valid()) << locks_[i].status();
    }
  }

  void DropFlows() {
    for (Relay& firewall : firewalls_) firewall.DropFlows();
  }

  // Reloads all proxies, and waits until their old workers have closed their connections.
  void Reload() {
    for (int member = 0; member < kMembers; ++member) {
      Process old = std::move(proxies_[2 * member]);
      proxies_[2 * member] =
          Process({FindProgram("haproxy"), "-db", "-f", Path(absl::StrCat("haproxy", member)),
                   "-sf", absl::StrCat(old.pid())});
      Process& nginx = proxies_[2 * member + 1];
      nginx.Signal(SIGHUP);
      old.Wait();
      ASSERT_TRUE(nginx.AwaitErr("exited with code 0")) << Logs();
    }
  }

  bool has_firewalls_ = false;  // between each member and its proxies

 private:
  int PortOf(int member, Port port) const { return ports_[member * kPortsPerMember + port]; }
  std::string Address(int member, Port port) const {
    return absl::StrCat("127.0.0.1:", PortOf(member, port));
  }

  std::string Configuration(const std::string& block, int member, Port plain, Port tls) const {
    const std::string own =
        has_firewalls_ ? std::next(firewalls_.begin(), member)->address() : Address(member, kOwn);
    return absl::StrReplaceAll(manual::Block(block),
                               {{"hard-stop-after 30s", "hard-stop-after 300ms"},
                                {"10.0.0.1:7400", Address(member, plain)},
                                {"127.0.0.1:7401", own},
                                {"10.0.0.1:7402", Address(member, kPassThrough)},
                                {"10.0.0.1:7443", Address(member, tls)},
                                {"/etc/tenure/proxy.pem", Path("proxy.pem")},
                                {"/etc/tenure/ca.pem", Path("members/ca.pem")}});
  }

  bool StartProxy(const std::vector<std::string>& command, int last_port) {
    Process& proxy = proxies_.emplace_back(command);
    return Eventually([&] { return !proxy.running() || Accepts(last_port); }) && proxy.running();
  }

  // Each proxy runs in the foreground, and uses only the test's directory.
  bool StartProxies(int member) {
    const std::string haproxy = Path(absl::StrCat("haproxy", member));
    std::ofstream(haproxy) << "global\n  nbthread 1\n  maxconn 100\n  noreuseport\n"
                           << Configuration("haproxy_configuration", member, kHaproxyPlain,
                                            kHaproxyTls);
    const std::string nginx = Path(absl::StrCat("nginx", member));
    std::string text =
        absl::StrCat("daemon off; worker_shutdown_timeout 300ms; pid ", nginx,
                     ".pid; error_log stderr notice; events {} http { access_log off;");
    for (const char* const use : {"client_body", "fastcgi", "proxy", "scgi", "uwsgi"})
      absl::StrAppend(&text, use, "_temp_path ", nginx, ".temp;");
    std::ofstream(nginx) << text
                         << Configuration("nginx_configuration", member, kNginxPlain, kNginxTls)
                         << "}";
    return StartProxy({FindProgram("haproxy"), "-db", "-f", haproxy},
                      PortOf(member, kHaproxyTls)) &&
           StartProxy({FindProgram("nginx"), "-e", "stderr", "-c", nginx},
                      PortOf(member, kNginxTls));
  }

  void StartMember(int member, Port listed, const std::vector<std::string>& flags) {
    std::vector<std::string> list;
    list.reserve(kMembers);
    for (int i = 0; i < kMembers; ++i)
      list.push_back(absl::StrCat(Cluster::Name(i), "=", Address(i, listed)));
    std::vector<std::string> arguments = {"serve",
                                          "--new",
                                          "--id=" + Cluster::Name(member),
                                          "--cluster=" + absl::StrJoin(list, ","),
                                          "--listen=" + Address(member, kOwn),
                                          absl::StrCat("--transport=", GetParam())};
    for (const std::string& flag : flags)
      arguments.push_back(absl::StrReplaceAll(flag, {{"{id}", Cluster::Name(member)}}));
    members_.push_back(Tenure(arguments));
  }

  // Together, the outcomes exceed nginx's default limit for a request.
  static void ExpectLargeOutcomesPass(const IdempotencyStore& store) {
    const std::string outcome(64 << 10, 'x');
    for (int key = 0; key <= 16; ++key) {
      ASSERT_EQ(store.Execute(absl::StrCat(key), "", [&](Attempt&) { return std::string(outcome); })
                    .status(),
                absl::OkStatus());
    }
    const absl::StatusOr<std::string> stored =
        store.Execute("0", "", [](Attempt&) { return std::string("new"); });
    ASSERT_OK(stored);
    EXPECT_TRUE(*stored == outcome);
  }

  std::string Logs() const {
    std::string logs;
    for (const Process& proxy : proxies_) logs += proxy.err();
    for (const Process& member : members_) logs += member.err();
    return logs;
  }

  std::vector<int> ports_;
  std::list<Relay> firewalls_;
  std::vector<Process> proxies_;  // for each member its haproxy, then its nginx
  std::vector<Process> members_;
  std::vector<Coordinator> clients_;
  std::vector<LockGuard> locks_;  // one for each client
};

TEST_P(ProxiesTest, ClusterWorksThroughHaproxyInPlainText) {
  ASSERT_NO_FATAL_FAILURE(Start(kHaproxyPlain));
  AddClients(kHaproxyPlain);
  ExpectLocksSurviveTheLeader(kHaproxyPlain);
}

TEST_P(ProxiesTest, ClusterWorksThroughNginxInPlainText) {
  // Under root, nginx runs its workers as that user.
  ASSERT_NO_FATAL_FAILURE(Start(kNginxPlain, {"--local-users=nobody"}));
  AddClients(kNginxPlain);
  ExpectLocksSurviveTheLeader(kNginxPlain);
}

// The members reach each other through haproxy, which answers their pings itself. The locks' TTL
// bounds the time without a leader.
TEST_P(ProxiesTest, HoldersOutlastAReloadAndDroppedFlows) {
  has_firewalls_ = true;
  ASSERT_NO_FATAL_FAILURE(Start(kHaproxyPlain));
  AddClients(kHaproxyPlain);
  AddClients(kNginxPlain);
  ASSERT_NO_FATAL_FAILURE(Reload());
  ExpectClientsGoOn();
  const Instant dropped = ReadMonotonicClocks();
  DropFlows();
  ExpectClientsGoOn();
  RecordProperty("outage_ms",
                 static_cast<int>(ReadMonotonicClocks().LeaderElapsedNs(dropped) / 1'000'000));
  ExpectLocksSurviveTheLeader(kHaproxyPlain);
}

TEST_P(ProxiesTest, CertificatesPassThroughAndTokensWorkWhereTheProxyEndsTls) {
  std::ofstream(Path("known")) << "a secret";
  std::ofstream(Path("unknown")) << "another secret";
  std::ofstream(Path("rules")) << "certificate ops.tenure.internal use *\ntoken "
                               << net::DigestOf("a secret") << " use *\n";
  ASSERT_NO_FATAL_FAILURE(Start(
      kPassThrough,
      {"--require-tls", "--permissions=" + Path("rules"), "--tls-cert=" + Path("members/{id}.pem"),
       "--tls-key=" + Path("members/{id}.key"), "--tls-ca=" + Path("members/ca.pem")}));
  AddClients(kPassThrough, absl::StrCat("&tls_cert=", Path("members/ops.pem"),
                                        "&tls_key=", Path("members/ops.key"),
                                        "&tls_ca=", Path("members/ca.pem")));
  for (const Port port : {kHaproxyTls, kNginxTls}) {
    AddClients(port, absl::StrCat("&tls_ca=", Path("proxies/ca.pem"),
                                  "&bearer_token_file=", Path("known")));
    // The member's reason reaches the client in the call's trailers.
    const Result refused = RunTenure({"lock", "a", "--tls-ca=" + Path("proxies/ca.pem"),
                                      "--bearer-token-file=" + Path("unknown"), "--", "true"},
                                     Endpoints(port));
    EXPECT_THAT(refused.err, HasSubstr("no rule has the token")) << port;
  }
  ExpectLocksSurviveTheLeader(kPassThrough, {"TENURE_TLS_CERT=" + Path("members/ops.pem"),
                                             "TENURE_TLS_KEY=" + Path("members/ops.key"),
                                             "TENURE_TLS_CA=" + Path("members/ca.pem")});
}

INSTANTIATE_TEST_SUITE_P(Members, ProxiesTest, ::testing::ValuesIn(kTransports),
                         [](const auto& each) { return std::string(each.param); });

}  // namespace
}  // namespace tenure::process
