// Tests `tenure serve --http` with curl, the health service with gRPC's library, and the messages
// to systemd.
#include <arpa/inet.h>
#include <fcntl.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "gmock/gmock.h"
#include "tenure/metrics.h"
#include "tenure/monitoring/http_server.h"
#include "tenure/start_member.h"
#include "tenure/tenure.h"
#include "tests/cli/serve/health/notify_socket.h"
#include "tests/config/scoped_variable.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/certificates.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/net/stranger.h"
#include "transport/tls/bearer_token.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using Words = std::vector<std::string>;

constexpr char kCurl[] = "/usr/bin/curl";

// Returns the status code, a space and the body. The code is 000 if there was no response.
std::string Fetch(const std::string& url, Words flags = {}) {
  flags.insert(flags.begin(), {kCurl, "-qs", "--noproxy", "*", absl::StrCat("-m", kPatienceSeconds),
                               "-w%{http_code}", url});
  const std::string out = Process(flags).Wait().out;
  return out.size() < 3 ? "" : out.substr(out.size() - 3) + " " + out.substr(0, out.size() - 3);
}

bool Becomes(const std::string& url, const std::string& beginning, const Words& flags = {}) {
  return Eventually([&] { return absl::StartsWith(Fetch(url, flags), beginning); });
}

std::string UrlOf(Process& member) {
  EXPECT_TRUE(member.AwaitOut("serves HTTP on ")) << member.err();
  const std::string out = member.out();
  const std::size_t begin = std::min(out.find("http"), out.size());
  return out.substr(begin, out.find('\n', begin) - begin);
}

// Calls a method of grpc.health.v1.Health in plain text, as a kubelet does. Returns "SERVING",
// "NOT_SERVING", or the status code.
std::string CallHealth(const std::string& address, const std::string& request,
                       const std::string& method = "Check") {
  ::grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  ::grpc::GenericStub stub(::grpc::CreateCustomChannel(
      "ipv4:" + address, ::grpc::InsecureChannelCredentials(), arguments));
  const ::grpc::Slice bytes(request);
  ::grpc::ByteBuffer response;
  ::grpc::ClientContext context;
  ::grpc::CompletionQueue queue;
  ::grpc::Status status;
  const auto call = stub.PrepareUnaryCall(&context, "/grpc.health.v1.Health/" + method,
                                          ::grpc::ByteBuffer(&bytes, 1), &queue);
  call->StartCall();
  call->Finish(&response, &status, &queue);
  void* tag = nullptr;
  bool finished = false;
  ::grpc::Slice slice;
  if (!queue.Next(&tag, &finished) || !status.ok() || !response.DumpToSingleSlice(&slice).ok())
    return absl::StatusCodeToString(static_cast<absl::StatusCode>(status.error_code()));
  const std::string answer(slice.begin(), slice.end());
  return answer == "\x08\x01" ? "SERVING" : answer == "\x08\x02" ? "NOT_SERVING" : answer;
}

std::string CheckHealth(const std::string& address, const std::string& service) {
  const std::string field = {'\x0a', static_cast<char>(service.size())};
  return CallHealth(address, service.empty() ? "" : field + service);
}

class HealthTest : public ProcessTest {
 protected:
  void SetUp() override {
    if (access(kCurl, X_OK) != 0) SKIP_OUTSIDE_CI("curl is not installed");
  }

  std::string Address(int i) const { return absl::StrCat("127.0.0.1:", ports_[i]); }
  // Starts member `i`, with a list of the first `listed` members.
  Process Serve(int i, int listed, Words flags = {}, const ProcessOptions& options = {}) const {
    std::string list = "--cluster=";
    for (int each = 0; each < listed; ++each)
      absl::StrAppend(&list, each == 0 ? "" : ",", Cluster::Name(each), "=", Address(each));
    flags.insert(flags.begin(),
                 {"serve", "--id=" + Cluster::Name(i), list, "--new", "--http=127.0.0.1:0"});
    return Tenure(flags, "", options);
  }

  const std::vector<int> ports_ = FreePorts(3);
};

// Stands for reflection, or any other service that a host adds to all its servers.
struct HostPlugin final : ::grpc::ServerBuilderPlugin {
  static std::unique_ptr<::grpc::ServerBuilderPlugin> New() {
    return std::make_unique<HostPlugin>();
  }
  std::string name() override { return "host"; }
  void InitServer(::grpc::ServerInitializer* /*server*/) override { ++servers; }
  void Finish(::grpc::ServerInitializer* /*server*/) override {}
  void ChangeArguments(const std::string& /*name*/, void* /*value*/) override {}

  static inline int servers = 0;
};

TEST_F(HealthTest, HostsPluginsAndHealthServiceDoNotReachTheMembersPort) {
  ::grpc::ServerBuilder::InternalAddPluginFactory(HostPlugin::New);
  ::grpc::EnableDefaultHealthCheckService(true);
  const auto member = StartMember({.id = "n1",
                                   .cluster = absl::StrCat("n1=", Address(0), ",n2=", Address(1)),
                                   .transport = TransportKind::kGrpc});
  ASSERT_OK(member);
  EXPECT_EQ(HostPlugin::servers, 0);
  EXPECT_EQ(CheckHealth(Address(0), ""), "NOT_SERVING");
  EXPECT_EQ(CheckHealth(Address(0), "liveness"), "SERVING");
  EXPECT_TRUE(::grpc::DefaultHealthCheckServiceEnabled());
  ::grpc::EnableDefaultHealthCheckService(false);
}

class HealthOnTransportTest : public HealthTest,
                              public ::testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(, HealthOnTransportTest, ::testing::Values("grpc", "http2"),
                         [](const auto& test) { return test.param; });

TEST_P(HealthOnTransportTest, HttpAndGrpcFollowMemberFromLoneStartToShutdown) {
  const Words transport = {absl::StrCat("--transport=", GetParam())};
  Process first = Serve(0, 2, transport);
  const std::string url = UrlOf(first);
  ASSERT_TRUE(Becomes(url + "/readyz?probe", "200 ok: the member waits for later members\n"));
  EXPECT_EQ(Fetch(url + "/livez"), "200 ok\n");
  EXPECT_THAT(Fetch(url + "/readyz"),
              AllOf(StartsWith("503 not ready: no leader is known\n"), HasSubstr("n2")));
  EXPECT_EQ(CheckHealth(Address(0), "liveness"), "SERVING");
  EXPECT_EQ(CheckHealth(Address(0), "readiness"), "SERVING");
  EXPECT_EQ(CheckHealth(Address(0), ""), "NOT_SERVING");
  EXPECT_EQ(CheckHealth(Address(0), "other"), "NOT_FOUND");
  EXPECT_EQ(CallHealth(Address(0), "\x0a\x7f"), "INVALID_ARGUMENT");
  EXPECT_EQ(CallHealth(Address(0), "", "Watch"), "UNIMPLEMENTED");

  Process second = Serve(1, 2, transport);
  EXPECT_TRUE(Becomes(url + "/readyz", "200 ok\n"));
  for (const int i : {0, 1}) {
    for (const char* const service : {"", "readiness", "liveness"})
      EXPECT_TRUE(Eventually([&] { return CheckHealth(Address(i), service) == "SERVING"; }));
  }

  // A member in memory waits for the paused one.
  ASSERT_EQ(RunTenure({"once", "key", "--", "true"}, Address(0)).status, 0);
  second.Pause();
  first.Signal(SIGTERM);
  ASSERT_TRUE(first.AwaitErr("SIGTERM"));
  EXPECT_EQ(Fetch(url + "/readyz?probe"), "503 not ready: the member is stopping\n");
  EXPECT_EQ(Fetch(url + "/livez"), "200 ok\n");
  EXPECT_TRUE(Eventually([&] { return CheckHealth(Address(0), "readiness") == "NOT_SERVING"; }));
  EXPECT_EQ(CheckHealth(Address(0), "liveness"), "SERVING");
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait().status, 0);
}

TEST_P(HealthOnTransportTest, EmbeddedMemberIsNotReadyAfterLeaveAndNotLiveAfterItFails) {
  const Process other = Serve(1, 2);
  MemberOptions options;
  options.id = "n1";
  options.cluster = absl::StrCat("n1=", Address(0), ",n2=", Address(1));
  options.assert_new = true;
  options.data = Path("n1");
  options.transport =
      GetParam() == std::string("grpc") ? TransportKind::kGrpc : TransportKind::kHttp2;
  const absl::StatusOr<std::unique_ptr<Member>> member = StartMember(std::move(options), {});
  ASSERT_OK(member);
  ASSERT_TRUE(Eventually([&] { return CheckHealth(Address(0), "") == "SERVING"; }));

  (*member)->Leave(absl::Seconds(1)).IgnoreError();
  ASSERT_TRUE(Eventually([&] { return RunTenure({"status", "--ready"}, Address(0)).status == 0; }));
  EXPECT_EQ(CheckHealth(Address(0), ""), "NOT_SERVING");
  EXPECT_EQ(CheckHealth(Address(0), "readiness"), "NOT_SERVING");
  EXPECT_EQ(CheckHealth(Address(0), "liveness"), "SERVING");

  ASSERT_EQ(RunTenure({"member", "remove", "n1"}, Address(1)).status, 0);
  EXPECT_TRUE(Eventually([&] { return CheckHealth(Address(0), "liveness") == "NOT_SERVING"; }));
}

TEST_F(HealthTest, ReadersThatNeverReadStopNeitherProbesNorLocks) {
  Process member = Serve(0, 1);
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Becomes(url + "/readyz", "200 ok\n"));
  sockaddr_in to = {};
  to.sin_family = AF_INET;
  to.sin_port = htons(HostPort(url).PortNumber().value_or(0));
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::string requests;
  for (int i = 0; i < 10; ++i)
    requests += "GET /metrics HTTP/1.1\r\n\r\nGET /api/status HTTP/1.1\r\n\r\n";
  std::vector<Descriptor> readers;
  for (int i = 0; i < 300; ++i) {
    const int reader = readers.emplace_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).get();
    ASSERT_EQ(connect(reader, reinterpret_cast<const sockaddr*>(&to), sizeof(to)), 0);
    send(reader, requests.data(), requests.size(), MSG_NOSIGNAL);
  }
  EXPECT_EQ(Fetch(url + "/livez"), "200 ok\n");
  EXPECT_EQ(Fetch(url + "/readyz"), "200 ok\n");
  EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, Address(0)).status, 0);
  member.Signal(SIGTERM);
  EXPECT_EQ(member.Wait().status, 0);
}

TEST_F(HealthTest, MemberThatIsNotAddedYetPassesOnlyPlatformsProbe) {
  const Process first = Serve(0, 1);
  Process second = Serve(1, 2);
  const std::string url = UrlOf(second);
  EXPECT_TRUE(Becomes(url + "/readyz?probe", "200 ok: the cluster runs without this member\n"));
  EXPECT_THAT(Fetch(url + "/readyz"), StartsWith("503 "));
}

TEST_F(HealthTest, ServerOutlivesMembersRestartWithinItsProcess) {
  Process first = Serve(0, 3);
  Process second = Serve(1, 3);
  Process third = Serve(2, 3);
  const std::string url = UrlOf(first);
  ASSERT_TRUE(Becomes(url + "/readyz", "200 ok\n"));
  // A cluster that is still empty starts over when it has lost its majority.
  second.Kill();
  third.Kill();
  second = Serve(1, 3);
  third = Serve(2, 3);
  ASSERT_TRUE(Eventually([&] {
    EXPECT_EQ(Fetch(url + "/livez"), "200 ok\n");
    return first.out().find("serves on") != first.out().rfind("serves on");
  })) << first.err();
  EXPECT_TRUE(Becomes(url + "/readyz", "200 ok\n"));
  EXPECT_THAT(Fetch(url + "/api/status"), StartsWith("200 "));
}

TEST_F(HealthTest, ServiceManagerThatReadsNothingHoldsUpNeitherProbesNorTheExit) {
  for_testing::NotifySocket systemd;
  // With this watchdog, a report in each millisecond fills the socket.
  Process member =
      Serve(0, 1, {"--new", "--data=" + Path("")},
            {.environment = {"NOTIFY_SOCKET=" + systemd.path(), "WATCHDOG_USEC=4000"}});
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Eventually([&] { return Fetch(url + "/readyz") == "200 ok\n"; }));
  using std::filesystem::perms;
  for (const char* const file : {"tenure.db", "tenure.db-wal"})
    EXPECT_EQ(std::filesystem::status(Path(file)).permissions(),
              perms::owner_read | perms::owner_write);
  member.Signal(SIGTERM);
  EXPECT_EQ(member.Wait().status, 0);
}

TEST_F(HealthTest, MemberThatOpensItsDataIsLiveAndTellsSystemdOfEachPhase) {
#ifndef TENURE_WITH_SYSTEMD
  GTEST_SKIP() << "built without libsystemd";
#endif
  const Words data = {"--data=" + Path("data")};
  Process member = Serve(0, 2, data);
  ASSERT_TRUE(member.AwaitOut("serves on"));
  member.Kill();
  // While this process has a lease on a file, the member's open(2) blocks (fcntl(2), Leases).
  std::vector<Descriptor> leases;
  for (const auto& file : std::filesystem::directory_iterator(Path("data"))) {
    const int leased = leases.emplace_back(open(file.path().c_str(), O_RDWR | O_CLOEXEC)).get();
    fcntl(leased, F_SETSIG, SIGURG);  // ignored by default, unlike SIGIO
    if (fcntl(leased, F_SETLEASE, F_WRLCK) != 0) GTEST_SKIP() << "the file system has no leases";
  }

  for_testing::NotifySocket systemd;
  std::string messages;
  const auto receives = [&](const std::string& text) {
    return Eventually([&] { return absl::StrContains(messages += systemd.Take(), text); });
  };
  member = Serve(0, 2, data,
                 {.environment = {"NOTIFY_SOCKET=" + systemd.path(), "WATCHDOG_USEC=2000000"}});
  const std::string url = UrlOf(member);
  EXPECT_EQ(Fetch(url + "/livez"), "200 ok\n");
  EXPECT_EQ(Fetch(url + "/readyz?probe"), "503 not ready: the member is starting\n");
  EXPECT_THAT(Fetch(url + "/"), StartsWith("503 "));
  EXPECT_TRUE(receives("starting\nEXTEND_TIMEOUT_USEC=10000000\nWATCHDOG=1\n")) << messages;
  EXPECT_THAT(messages, Not(HasSubstr("READY")));

  leases.clear();
  EXPECT_TRUE(receives("READY=1\nWATCHDOG=1\n")) << messages;
  EXPECT_TRUE(receives("STATUS=not ready: ")) << messages;  // n2 does not run
  member.Signal(SIGTERM);
  EXPECT_TRUE(receives("STOPPING=1\n")) << messages;
  EXPECT_EQ(member.Wait().status, 0);
}

TEST_F(HealthTest, LoopbackServerRefusesForeignHostExceptForProbesAndProxies) {
  Process member = Serve(0, 1);
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Becomes(url + "/", "200 "));
  const std::string foreign = "-HHost: site.example";
  for (const char* const path : {"/", "/api/locks", "/metrics"})
    EXPECT_THAT(Fetch(url + path, {foreign}), StartsWith("403 ")) << path;
  EXPECT_EQ(Fetch(url + "/livez", {foreign}), "200 ok\n");
  EXPECT_TRUE(Becomes(url + "/readyz", "200 ok\n", {foreign}));
  EXPECT_THAT(Fetch(url + "/", {foreign, "-HVia: 1.1 proxy"}), StartsWith("200 "));
  EXPECT_THAT(Fetch(url + "/", {"-HHost: localhost:1"}), StartsWith("200 "));
}

TEST_F(HealthTest, WrongOrTakenAddressEndsTheStartWithAdvice) {
  const auto start = [&](const std::string& flag, const std::string& other) {
    const Result result = RunTenure({"serve", "--listen=" + Address(0), flag, other});
    return absl::StrCat(result.status, " ", result.err);
  };
  EXPECT_THAT(start("--http=7480", "--show-config"),
              AllOf(StartsWith("64 "), HasSubstr("'7480' is not host:port")));
  const Listener taken;
  EXPECT_THAT(start("--http=" + taken.address(), "--new"),
              AllOf(StartsWith("69 "), HasSubstr("the port is taken")));
}

TEST_F(HealthTest, CommandsOfManualWork) {
  const std::string block = manual::Block("health_curl_probes");
  Process member =
      Tenure({"serve", "--listen=" + Address(0)}, "", {.environment = {"TENURE_HTTP=127.0.0.1:0"}});
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Becomes(url + "/readyz", "200 ok\n"));
  EXPECT_THAT(member.err(), HasSubstr(url));
  const Result result =
      Process({"/bin/sh", "-ec", block}, {.environment = {"URL=" + url, "no_proxy=*"}}).Wait();
  EXPECT_EQ(result.out, "ok\nok\nok\n") << result.err;
}

class HttpsTest : public HealthTest {
 protected:
  HttpsTest() {
    Write("ca.pem", authority_.pem());
    Write("crl.pem", authority_.Revoke({}));
    Issue("n1", "DNS:n1.test,IP:127.0.0.1");
    for (const std::string name : {"all", "some", "nobody"}) Issue(name, "DNS:" + name);
  }

  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(Path("new")) << text;
    std::filesystem::rename(Path("new"), Path(name));
  }
  void Save(const std::string& name, const for_testing::Certificate& certificate) const {
    Write(name + ".key", certificate.key);
    Write(name + ".pem", certificate.cert);
  }
  void Issue(const std::string& name, const std::string& names) const {
    Save(name, authority_.Issue(names));
  }
  Process ServeTls(int listed, Words flags) const {
    flags.insert(flags.end(), {"--tls-cert=" + Path("n1.pem"), "--tls-key=" + Path("n1.key"),
                               "--tls-ca=" + Path("ca.pem"), "--tls-crl=" + Path("crl.pem")});
    return Serve(0, listed, flags);
  }
  Words With(Words flags) const {
    flags.insert(flags.end(), {"--cacert", Path("ca.pem")});
    return flags;
  }
  Words As(const std::string& name) const {
    return With({"--cert", Path(name + ".pem"), "--key", Path(name + ".key")});
  }
  static std::string Plain(const std::string& url) { return "http" + url.substr(5); }

  const for_testing::Authority authority_{"authority"};
};

#ifdef TENURE_WITH_PROMETHEUS
constexpr char kMetricsAllowed[] = "200 ";
#else
constexpr char kMetricsAllowed[] = "501 ";
#endif

TEST_F(HttpsTest, MemberThatMovesToTlsServesBothOnOnePortAndPresentsRenewedCertificate) {
  Process member = ServeTls(1, {"--require-tls=false"});
  const std::string url = UrlOf(member);
  ASSERT_THAT(url, StartsWith("https://"));
  ASSERT_TRUE(Becomes(url + "/readyz", "200 ", With({})));
  EXPECT_THAT(Fetch(url + "/api/locks", With({})), StartsWith("200 "));
  EXPECT_THAT(Fetch(Plain(url) + "/metrics"), StartsWith(kMetricsAllowed));
  EXPECT_EQ(Fetch(url + "/livez", With({"--tls-max", "1.2"})), "000 ");

  const std::string port = url.substr(url.rfind(':'));
  const Words renamed = With({"--resolve", "new.test" + port + ":127.0.0.1"});
  EXPECT_EQ(Fetch("https://new.test" + port + "/livez", renamed), "000 ");
  Issue("n1", "DNS:n1.test,DNS:new.test");
  EXPECT_TRUE(Becomes("https://new.test" + port + "/livez", "200 ok\n", renamed));
}

TEST_F(HttpsTest, ConnectionEndsWithCloseNotify) {
  Process member = ServeTls(1, {});
  const std::string url = UrlOf(member);
  const Result result = Process({FindProgram("openssl"), "s_client", "-quiet", "-msg", "-connect",
                                 url.substr(url.rfind('/') + 1)},
                                {.input = "GET /livez HTTP/1.0\r\n\r\n"})
                            .Wait();
  EXPECT_THAT(result.out, HasSubstr("<<< TLS 1.3, Alert [length 0002], warning close_notify"))
      << result.err;
}

// OpenSSL keeps no issuers in a session ticket.
TEST_F(HttpsTest, ClientOfAnIntermediateAuthorityMayResumeItsSession) {
  const for_testing::Authority issuer("issuer", &authority_);
  Save("far", issuer.Issue("DNS:far"));
  Write("issuer.pem", issuer.pem());
  Process member = ServeTls(1, {"--require-tls"});
  ASSERT_TRUE(Becomes(UrlOf(member) + "/livez", "200 ", With({})));
  std::string hello = net::Opening("/tenure.v1.Tenure/Client");
  hello += net::Data(net::ClientHelloMessage());
  for (const char* const session : {"-sess_out", "-sess_in"}) {
    // A member on http2 issues no tickets.
    if (session == std::string("-sess_in") && !std::filesystem::exists(Path("session"))) break;
    Process client({FindProgram("openssl"), "s_client", "-quiet", "-alpn", "h2", "-connect",
                    Address(0), "-cert", Path("far.pem"), "-key", Path("far.key"), "-cert_chain",
                    Path("issuer.pem"), session, Path("session")},
                   {.input = hello});
    // The member's hello has its name.
    EXPECT_TRUE(Eventually(
        [&] { return absl::StrContains(client.out(), "\x12\x02n1") || !client.running(); }));
    EXPECT_THAT(client.out(), HasSubstr("\x12\x02n1")) << session << member.err();
  }
}

TEST_F(HttpsTest, RequiredTlsNeedsValidCertificateExceptForProbesWhichRevealNoNames) {
  Process member = ServeTls(2, {"--require-tls"});
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Becomes(url + "/readyz?probe", "200 ", With({})));
  EXPECT_EQ(Fetch(url + "/livez", With({})), "200 ok\n");
  EXPECT_EQ(Fetch(url + "/readyz", With({})), "503 not ready: no leader is known\n");
  EXPECT_THAT(Fetch(url + "/readyz", As("all")), HasSubstr("n2"));
  EXPECT_EQ(CheckHealth(Address(0), "liveness"), "SERVING");
  EXPECT_THAT(Fetch(Plain(url) + "/livez"), StartsWith("400 "));

  Save("stranger", for_testing::SelfSigned("DNS:all"));
  for (const std::string path : {"/", "/api/status", "/metrics"}) {
    EXPECT_THAT(Fetch(Plain(url) + path), StartsWith("400 ")) << path;
    EXPECT_THAT(Fetch(url + path, With({"-uany:token"})), StartsWith("403 ")) << path;
    EXPECT_THAT(Fetch(url + path, As("stranger")), StartsWith("403 ")) << path;
    EXPECT_THAT(Fetch(url + path, As("all")),
                StartsWith(path == "/metrics" ? kMetricsAllowed : "200 "));
  }
  Write("crl.pem", authority_.Revoke({Text("all.pem")}));
  EXPECT_TRUE(Becomes(url + "/", "403 ", As("all")));
  EXPECT_THAT(Fetch(url + "/", As("some")), StartsWith("200 "));
}

// The member is in no cluster, because metrics are needed most then.
TEST_F(HttpsTest, RulesDecideWhoReadsPageAndMetrics) {
  Write("rules", absl::StrCat("certificate all observe *\ncertificate some observe a/\ntoken ",
                              net::DigestOf("secret"), " observe *\ntoken ",
                              net::DigestOf("scraper"), " observe __tenure/metrics\n"));
  Process member = ServeTls(2, {"--require-tls", "--permissions=" + Path("rules")});
  const std::string url = UrlOf(member);
  ASSERT_TRUE(Becomes(url + "/readyz?probe", "200 ", With({})));
  const Words bearer = With({"-HAuthorization: Bearer secret"});
  for (const Words& allowed : {As("all"), bearer, With({"-uany:secret"})}) {
    EXPECT_THAT(Fetch(url + "/metrics", allowed), StartsWith(kMetricsAllowed));
    EXPECT_THAT(Fetch(url + "/", allowed), StartsWith("200 "));
    EXPECT_THAT(Fetch(url + "/readyz", allowed), HasSubstr("n2"));
  }
  EXPECT_THAT(Fetch(url + "/metrics", With({"-uany:scraper"})), StartsWith(kMetricsAllowed));
  EXPECT_THAT(Fetch(url + "/api/locks", With({"-uany:scraper"})), StartsWith("403 "));
  EXPECT_THAT(Fetch(Plain(url) + "/metrics", bearer), StartsWith("400 "));
  for (const Words& unknown : {With({"-i"}), With({"-i", "-uany:wrong"})}) {
    for (const char* const path : {"/", "/metrics"}) {
      EXPECT_THAT(Fetch(url + path, unknown),
                  AllOf(StartsWith("401 "), HasSubstr("WWW-Authenticate: Basic")));
    }
  }
  EXPECT_THAT(Fetch(url + "/api/status", As("some")), StartsWith("200 "));
  EXPECT_THAT(Fetch(url + "/api/locks", As("some")), StartsWith("403 "));
  EXPECT_THAT(Fetch(url + "/metrics", As("some")), StartsWith("403 "));
  EXPECT_THAT(Fetch(url + "/api/status", As("nobody")), StartsWith("403 "));
  for (const Words& unknown : {As("nobody"), With({"-uany:wrong"})})
    EXPECT_EQ(Fetch(url + "/readyz", unknown), "503 not ready: no leader is known\n");
}

// ---- In a replica

class ReplicaServerTest : public HttpsTest {
 protected:
  ReplicaOptions Options(const std::string& id) const {
    ReplicaOptions options;
    options.member = {.id = id, .cluster = "n1=" + Address(0), .assert_new = true};
    return options;
  }
  std::string Url(int i) const { return "http://" + Address(i); }
};

// Counts its gauges.
struct OwnSink : MetricSink {
  std::unique_ptr<Counter> OpenCounter(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::unique_ptr<Gauge> OpenGauge(const MetricInfo&, const MetricLabels&) override {
    ++gauges;
    return nullptr;
  }
  std::unique_ptr<Histogram> OpenHistogram(const MetricInfo&, const MetricLabels&) override {
    return nullptr;
  }
  std::atomic<int> gauges = 0;
};

TEST_F(ReplicaServerTest, ServesProbesMetricsAndPageUntilItIsDestroyed) {
  const for_testing::ScopedVariable http("TENURE_HTTP", Address(1));
  ReplicaOptions options = Options("n1");
  const auto own = std::make_shared<OwnSink>();
  options.member.metrics = own;
#include "blocks/health_enable_http_server.inc"
  ASSERT_OK(replica);
  EXPECT_TRUE(Becomes(Url(1) + "/readyz?probe", "200 ok"));
  EXPECT_THAT(Fetch(Url(1) + "/api/status"), HasSubstr("n1"));
#ifdef TENURE_WITH_PROMETHEUS
  EXPECT_TRUE(
      Eventually([&] { return absl::StrContains(Fetch(Url(1) + "/metrics"), "tenure_client_"); }));
#endif
  EXPECT_GT(own->gauges, 0);
  EXPECT_OK(replica->Shutdown());
  EXPECT_THAT(Fetch(Url(1) + "/readyz?probe"), StartsWith("503 "));
  EXPECT_EQ(Fetch(Url(1) + "/livez"), "200 ok\n");
  *replica = Replica();
  EXPECT_EQ(Fetch(Url(1) + "/livez"), "000 ");
}

TEST_F(ReplicaServerTest, ClientIsReadyWhileItsClusterGrants) {
  ReplicaOptions options = Options("client");
  EnableHttpServer(options, Address(1));
  const Replica client = StartReplica(std::move(options)).value();
  EXPECT_THAT(Fetch(Url(1) + "/readyz"), StartsWith("503 "));
  EXPECT_EQ(Fetch(Url(1) + "/livez"), "200 ok\n");
  const Replica member = StartReplica(Options("n1")).value();
  EXPECT_TRUE(Becomes(Url(1) + "/readyz?probe", "200 ok"));
}

TEST_F(ReplicaServerTest, NoPortOpensWithoutTheCallAndATakenOneEndsTheStart) {
  const for_testing::ScopedVariable http("TENURE_HTTP", Address(1));
  const Replica member = StartReplica(Options("n1")).value();
  EXPECT_EQ(Fetch(Url(1) + "/livez"), "000 ");
  ReplicaOptions options = Options("client");
  options.read_environment = false;
  EnableHttpServer(options, Address(0));
  EXPECT_TRUE(absl::IsUnavailable(StartReplica(std::move(options)).status()));
}

TEST_F(ReplicaServerTest, HasTheMembersTlsAndRules) {
  Write("rules", "certificate all observe *\ncertificate some observe a/\n");
  ReplicaOptions options = Options("n1");
  options.transport = {.tls_cert = Path("n1.pem"),
                       .tls_key = Path("n1.key"),
                       .tls_ca = Path("ca.pem"),
                       .require_tls = true};
  options.member.permissions = Path("rules");
  EnableHttpServer(options, Address(1));
  const absl::StatusOr<Replica> replica = StartReplica(std::move(options));
  ASSERT_OK(replica);
  const std::string url = "https://" + Address(1);
  EXPECT_TRUE(Becomes(url + "/api/locks", "200 ", As("all")));
  EXPECT_THAT(Fetch(url + "/api/locks", As("some")), StartsWith("403 "));
  EXPECT_THAT(Fetch(url + "/metrics", With({})), StartsWith("401 "));
  EXPECT_THAT(Fetch(Url(1) + "/metrics"), StartsWith("400 "));
}

}  // namespace
}  // namespace tenure::process
