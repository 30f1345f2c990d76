// Users, roles, expiring tokens and TLS.
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/certificates.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class EtcdAccessTest : public EtcdTest {
 protected:
  // The user "alice" may use the keys under "app/".
  void StartWithUsers(EtcdOptions options = OneMember()) {
    StartEtcd(std::move(options));
    etcd().AddUsers();
  }
  std::string AsAlice(const std::string& prefix = "app", const std::string& password = "secret") {
    return absl::StrCat(prefix, "?user=alice&password_file=", WriteFile(password, password + "\n"));
  }

  // A holder, a waiter and an observer are under way when `spoil` makes their tokens invalid.
  void ExpectAllGoOnAfter(const std::function<void()>& spoil) {
    const Coordinator holder = Client(AsAlice()), waiter = Client(AsAlice()),
                      onlooker = Client(AsAlice());
    absl::StatusOr<LockGuard> a = holder.mutex("a").TryLock(), b = holder.mutex("b").TryLock();
    ASSERT_OK(a);
    ASSERT_OK(b);
    Awaited<absl::StatusOr<LockGuard>> early, late;
    waiter.mutex("a").Lock({}, early.Callback());
    ASSERT_TRUE(AwaitWaiting(holder.mutex("a"), 1));
    Observer of_a = onlooker.mutex("a").Observe(), of_b = onlooker.mutex("b").Observe();
    NextOf(of_a);
    Awaited<absl::StatusOr<News>> news;
    of_a.Next(kPatience, news.Callback());
    spoil();

    // These two need new watches.
    waiter.mutex("b").Lock({}, late.Callback());
    NextOf(of_b);
    ASSERT_TRUE(AwaitWaiting(holder.mutex("b"), 1));
    ASSERT_OK(a->Unlock(kPatience));
    ASSERT_OK(b->Unlock(kPatience));
    a = early.Get();
    b = late.Get();
    ASSERT_OK(a);
    ASSERT_OK(b);
    const absl::StatusOr<News> released = news.Get();
    ASSERT_OK(released);
    EXPECT_EQ(released->change.kind, ChangeKind::kReleased);
    EXPECT_EQ(NextOf(of_a).holder.token, a->token());
    EXPECT_EQ(NextOf(of_b).change.kind, ChangeKind::kReleased);
    EXPECT_EQ(NextOf(of_b).holder.token, b->token());
  }

  // etcd refuses the requests that are under way while any user or role changes.
  void ExpectFunctionsRunOnceWhileRolesChange(const std::string& login) {
    constexpr int kWorkers = 4, kChanges = 10;
    const Coordinator client = Client(login, {.ttl = absl::Seconds(60)});
    const auto work = [&client](const std::stop_token& stop, int worker) {
      int runs = 0;
      const auto count = [&runs](Attempt& /*attempt*/) { return absl::StrCat(++runs); };
      for (int i = 1; !stop.stop_requested(); ++i) {
        const std::string key = absl::StrCat(worker, ".", i);
        ASSERT_OK(client.idempotency("s").Execute(key, "f", count));
        ASSERT_OK(client.idempotency("s").Execute(key, "f", count));
        ASSERT_EQ(runs, i);
      }
    };
    ASSERT_NE(TokenFrom(client), 0U);
    std::vector<std::jthread> workers(kWorkers);
    for (int i = 0; i < kWorkers; ++i) workers[i] = std::jthread(work, i);
    for (int i = 0; i < kChanges; ++i) Ctl({"role", "add", absl::StrCat("unrelated", i)});
  }

  // etcd requires a client certificate of `authority_`, and has one itself for `names`.
  EtcdOptions WithTls(const std::string& names = "IP:127.0.0.1") {
    const for_testing::Certificate server = authority_.Issue(names);
    const for_testing::Certificate root = authority_.IssueWith("DNS:r", {.common_names = {"root"}});
    const std::string ca = WriteFile("ca.pem", authority_.pem());
    EtcdOptions options = OneMember({"--client-cert-auth", "--trusted-ca-file=" + ca,
                                     "--cert-file=" + WriteFile("server.pem", server.cert),
                                     "--key-file=" + WriteFile("server.key", server.key)});
    options.tls = true;
    options.ctl_flags = {"--cacert=" + ca, "--cert=" + WriteFile("root.pem", root.cert),
                         "--key=" + WriteFile("root.key", root.key)};
    return options;
  }
  std::string WithCertificate(const std::string& user, const for_testing::Authority& issuer,
                              const std::string& ca = "ca.pem") {
    const for_testing::Certificate own = issuer.IssueWith("DNS:c", {.common_names = {user}});
    return absl::StrCat("app?tls_ca=", Path(ca), "&tls_cert=", WriteFile(user + ".pem", own.cert),
                        "&tls_key=", WriteFile(user + ".key", own.key));
  }
  // A connection that fails is tried again until the call's timeout. On a loaded machine, the first
  // handshake can outlast that timeout.
  void ExpectUnavailable(const std::string& rest, const std::string& advice) {
    Mutex mutex = Client(rest).mutex("a");
    absl::Status status;
    EXPECT_TRUE(Eventually([&] {
      status = mutex.Inspect(absl::Milliseconds(200)).status();
      return absl::IsUnavailable(status) && absl::StrContains(status.message(), advice);
    })) << status;
  }

  const for_testing::Authority authority_{"etcd"};
};

TEST_F(EtcdAccessTest, ARoleForThePrefixSufficesForEverything) {
  StartWithUsers();
  Coordinator client = Client(AsAlice());
  Observer observer = client.ObservePrefix("a");
  NextOf(observer);
  const absl::StatusOr<LockGuard> guard = client.mutex("a").Lock({.lock_delay = absl::Hours(1)});
  ASSERT_OK(guard);
  EXPECT_EQ(NextOf(observer).change.lock, "a");
  EXPECT_OK(client.BreakLock("a", guard->token(), "stuck"));
  EXPECT_OK(client.election("e").Campaign("v"));
  EXPECT_OK(client.idempotency("s").Execute("k", "f", [](Attempt&) { return "result"; }));
  EXPECT_OK(client.ListLocks());
  EXPECT_OK(client.ListSessions());
  EXPECT_OK(client.Status(kPatience));
  EXPECT_OK(client.CheckReady(kPatience));
  EXPECT_OK(client.Shutdown(kPatience));
  EXPECT_EQ(StartTenure({"lock", "b", "--", "true"}, AsAlice()).Wait().status, 0);
}

// On one lease, etcd would need minutes for these.
TEST_F(EtcdAccessTest, AUserKeepsThousandsOfLocksThroughARestart) {
  constexpr std::size_t kLocks = 2000;
  EtcdOptions options = OneMember();
  options.newest = true;
  StartWithUsers(options);
  Coordinator client = Client(AsAlice(), {.ttl = absl::Seconds(15)});
  std::vector<Awaited<absl::StatusOr<LockGuard>>> asked(kLocks);
  for (std::size_t i = 0; i < kLocks; ++i)
    client.mutex(absl::StrCat(i)).Lock({}, asked[i].Callback());
  std::vector<LockGuard> guards;
  for (Awaited<absl::StatusOr<LockGuard>>& each : asked) {
    absl::StatusOr<LockGuard> guard = each.Get();
    ASSERT_OK(guard);
    guards.push_back(*std::move(guard));
  }
  const absl::StatusOr<SessionList> sessions = client.ListSessions();
  ASSERT_OK(sessions);
  EXPECT_EQ(sessions->sessions.at(0).locks, kLocks);

  const std::string last = Keys(absl::StrCat("app/", kLocks - 1, "/")).at(0);
  const nlohmann::json before = Fields(last)["lease"];
  etcd().Kill(0);
  etcd().Start(0);
  etcd().Leader();
  ASSERT_TRUE(Eventually([&] { return Fields(last)["lease"] != before; }));
  EXPECT_OK(guards.back().status());
  EXPECT_OK(client.Shutdown(kPatience));
  EXPECT_THAT(Keys("app/__tenure/lock/"), ::testing::IsEmpty());
}

TEST_F(EtcdAccessTest, APasswordFileIsUtf8WithAnyLineEnds) {
  using namespace std::string_literals;
  StartWithUsers();
  for (const std::string& saved :
       {"secret"s, "secret\r\n"s, "secret\n\n"s, "secret\r\n \r\n"s, "\xef\xbb\xbfsecret\n"s}) {
    Coordinator client = Client("app?user=alice&password_file=" + WriteFile("saved", saved));
    EXPECT_OK(client.ListLocks("", 1, kPatience));
  }
  const std::string utf16 = WriteFile("utf16", "\xff\xfes\0e\0c\0r\0e\0t\0"s);
  EXPECT_THAT(tenure::Open(etcd().Uri("app?user=alice&password_file=" + utf16)),
              FailsWith(absl::StatusCode::kInvalidArgument, "save the file as UTF-8"));
}

TEST_F(EtcdAccessTest, AWrongLoginOrRoleIsRefusedWithAdvice) {
  StartWithUsers();
  Ctl({"user", "add", "carol", "--no-password"});
  const std::pair<std::string, std::string> cases[] = {
      {"app?user=carol&password_file=" + WriteFile("any", "any"), "check the user 'carol'"},
      {"app", "give user and password_file"},
      {AsAlice("app", "wrong"), "check the user 'alice' and its password"},
      {"app?user=alice&password_file=" + WriteFile("space", "secret \n"),
       "a space at the start or end"},
      {"app?user=alice&password_file=" + WriteFile("lines", "secret\n# old\n"),
       "more than one line"},
      {AsAlice("other"), "needs a role with readwrite on the whole prefix"}};
  for (const auto& [rest, advice] : cases) {
    const auto denied = FailsWith(absl::StatusCode::kPermissionDenied, advice);
    Mutex mutex = Client(rest).mutex("a");
    EXPECT_THAT(mutex.Lock({.wait = kPatience}), denied);
    EXPECT_THAT(mutex.Inspect(), denied);
    EXPECT_THAT(mutex.Observe().Next(kPatience), denied);
    const process::Result result = StartTenure({"lock", "a", "--", "true"}, rest).Wait();
    EXPECT_EQ(result.status, 64);
    EXPECT_THAT(result.err, AllOf(process::IsOneLine(), HasSubstr(advice)));
  }
}

TEST_F(EtcdAccessTest, ARevokedRoleEndsAWaiterAndAnObserver) {
  StartWithUsers();
  const Coordinator root =
      Client("app?user=root&password_file=" + WriteFile("root", "root-secret"));
  const Coordinator alice = Client(AsAlice(), {.ttl = absl::Seconds(3)});
  absl::StatusOr<LockGuard> guard = root.mutex("a").TryLock();
  ASSERT_OK(guard);
  Observer observer = alice.mutex("a").Observe();
  NextOf(observer);
  Awaited<absl::StatusOr<News>> news;
  observer.Next(absl::InfiniteDuration(), news.Callback());
  Awaited<absl::StatusOr<LockGuard>> wait;
  alice.mutex("a").Lock({}, wait.Callback());
  ASSERT_TRUE(AwaitWaiting(root.mutex("a"), 1));
  Ctl({"user", "revoke-role", "alice", "app"});
  ASSERT_OK(guard->Unlock(kPatience));
  EXPECT_THAT(wait.Get(), FailsWith(absl::StatusCode::kPermissionDenied, "needs a role"));
  EXPECT_THAT(news.Get(), FailsWith(absl::StatusCode::kPermissionDenied, "needs a role"));
  EXPECT_NE(TokenFrom(root, "a"), 0U);
}

TEST_F(EtcdAccessTest, ASecondClusterIsFoundAlthoughItStallsOnTheTokenOfTheFirst) {
  StartWithUsers();
  EtcdCluster other(OneMember());
  other.AddUsers();
  const Coordinator busy = Client(AsAlice());
  for (int i = 0; i < 50; ++i) ASSERT_OK(busy.mutex(absl::StrCat(i)).TryLock());
  // Each client begins with a random endpoint.
  const std::string both =
      absl::StrCat("etcd://", etcd().endpoint(0), ",", other.endpoint(0), "/", AsAlice());
  for (int i = 0; i < 6; ++i) {
    EXPECT_THAT(tenure::Open(both)->mutex("a").Lock({.wait = kPatience}),
                FailsWith(absl::StatusCode::kFailedPrecondition, "different etcd clusters"));
  }
}

TEST_F(EtcdAccessTest, AUserIsHarmlessUntilAuthenticationIsEnabled) {
  StartWithUsers();
  Ctl({"auth", "disable"});
  etcd().options().ctl_flags.clear();
  ExpectAllGoOnAfter([this] { Ctl({"auth", "enable"}); });
}

TEST_F(EtcdAccessTest, ClientsGoOnAfterAuthenticationIsDisabled) {
  StartWithUsers();
  ExpectAllGoOnAfter([this] { Ctl({"auth", "disable"}); });
}

TEST_F(EtcdAccessTest, ClientsGoOnAfterTheirJsonWebTokensExpire) {
  StartWithUsers(OneMember({absl::StrCat("--auth-token=jwt,sign-method=HS256,ttl=2s,priv-key=",
                                         WriteFile("jwt.key", "a key for this test"))}));
  ExpectAllGoOnAfter([] {
    const Instant expired = ReadMonotonicClocks() + absl::Seconds(3);
    ASSERT_TRUE(Eventually([&] { return ReadMonotonicClocks().Reached(expired); }));
  });
}

TEST_F(EtcdAccessTest, ClientsGoOnAfterARestartHasLostTheirTokens) {
  // Without a recent snapshot, etcd would make the same tokens again from its log.
  StartWithUsers(OneMember({"--snapshot-count=1"}));
  ExpectAllGoOnAfter([this] {
    etcd().Kill(0);
    etcd().Start(0);
  });
}

TEST_F(EtcdAccessTest, ClientsReadTheFileAgainAfterThePasswordHasChanged) {
  StartWithUsers();
  ExpectAllGoOnAfter([this] {
    WriteFile("secret", "new");
    const Process passwd(etcd().CtlCommand({"user", "passwd", "alice", "--interactive=false"}),
                         {.input = "new\n"});
    ASSERT_TRUE(Eventually([&] { return absl::StrContains(passwd.out(), "Password updated"); }));
  });
}

TEST_F(EtcdAccessTest, TheCommonNameOfAClientCertificateIsTheUser) {
  StartWithUsers(WithTls());
  const Coordinator client = Client(WithCertificate("alice", authority_));
  Observer observer = client.mutex("a").Observe();
  NextOf(observer);
  const Revision token = TokenFrom(client, "a");
  EXPECT_EQ(NextOf(observer).holder.token, token);
  EXPECT_THAT(Client(WithCertificate("bob", authority_)).mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kPermissionDenied, "needs a role"));
  const process::Result result =
      StartTenure({"lock", "a", "--tls-ca=" + Path("ca.pem"), "--tls-cert=" + Path("alice.pem"),
                   "--tls-key=" + Path("alice.key"), "--", "true"})
          .Wait();
  EXPECT_EQ(result.status, 0) << result.err;
}

TEST_F(EtcdAccessTest, AChangeOfOtherRolesDisturbsNoUserWithACertificate) {
  StartWithUsers(WithTls());
  ExpectFunctionsRunOnceWhileRolesChange(WithCertificate("alice", authority_));
}

TEST_F(EtcdAccessTest, AChangeOfOtherRolesDisturbsNoUserWithASimpleToken) {
  StartWithUsers();
  ExpectFunctionsRunOnceWhileRolesChange(AsAlice());
}

TEST_F(EtcdAccessTest, AChangeOfOtherRolesDisturbsNoUserWithAJsonWebToken) {
  StartWithUsers(OneMember({"--auth-token=jwt,sign-method=HS256,priv-key=" +
                            WriteFile("jwt.key", "a key for this test")}));
  ExpectFunctionsRunOnceWhileRolesChange(AsAlice());
  ExpectAllGoOnAfter([this] { Ctl({"role", "add", "another"}); });
}

TEST_F(EtcdAccessTest, AFailedHandshakeSaysWhatToCheck) {
  StartEtcd(WithTls());
  const for_testing::Authority stranger("stranger");
  WriteFile("stranger.pem", stranger.pem());
  ExpectUnavailable(WithCertificate("alice", authority_, "stranger.pem"),
                    "tls_ca is not the authority of etcd's certificate");
  ExpectUnavailable(WithCertificate("alice", stranger), "etcd trusts tls_cert");
  ExpectUnavailable("app?tls_ca=" + Path("ca.pem"), "give tls_cert and tls_key");
  ExpectUnavailable("app", "give tls_ca");
}

TEST_F(EtcdAccessTest, TlsToAnEtcdWithoutTlsSaysSo) {
  StartEtcd();
  ExpectUnavailable("app?tls_ca=" + WriteFile("ca.pem", authority_.pem()), "serves TLS");
}

TEST_F(EtcdAccessTest, ACertificateThatDoesNotNameTheEndpointIsRefused) {
  EtcdOptions options = WithTls("DNS:other.invalid");
  options.ctl_flags.emplace_back("--insecure-skip-tls-verify");
  StartEtcd(std::move(options));
  ExpectUnavailable(WithCertificate("alice", authority_), "does not name this endpoint");
}

TEST_F(EtcdAccessTest, ACertificateMustNameTheHostAndNotItsAddress) {
  const auto by_name = [this](const std::string& certified) {
    EtcdOptions options = WithTls(certified);
    options.ctl_flags.emplace_back("--insecure-skip-tls-verify");
    StartEtcd(std::move(options));
    const std::string uri = etcd().Uri(WithCertificate("alice", authority_));
    return tenure::Open(absl::StrReplaceAll(uri, {{"127.0.0.1", "localhost"}}))->mutex("a");
  };
  EXPECT_OK(by_name("DNS:localhost").Inspect(kPatience));
  Mutex mutex = by_name("IP:127.0.0.1");
  absl::Status status;
  EXPECT_TRUE(Eventually([&] {
    status = mutex.Inspect(absl::Milliseconds(200)).status();
    return absl::StrContains(status.message(), "does not name this endpoint");
  })) << status;
}

TEST_F(EtcdAccessTest, AReleaseThatIsRefusedForAMomentTakesEffectAfterwards) {
  StartWithUsers();
  const Coordinator client = Client(AsAlice(), {.ttl = absl::Seconds(60)});
  absl::StatusOr<LockGuard> guard = client.mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(guard);
  Ctl({"user", "revoke-role", "alice", "app"});
  EXPECT_THAT(guard->Unlock(absl::Seconds(1)),
              FailsWith(absl::StatusCode::kDeadlineExceeded, "needs a role"));
  Ctl({"user", "grant-role", "alice", "app"});
  EXPECT_TRUE(AwaitKeys("app/a/", 0));
}

TEST_F(EtcdAccessTest, ASessionThatIsLostWithItsRoleSaysSo) {
  StartWithUsers();
  const Coordinator client = Client(AsAlice(), {.ttl = absl::Seconds(3)});
  const absl::StatusOr<LockGuard> guard = client.mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(guard);
  Ctl({"user", "revoke-role", "alice", "app"});
  ASSERT_TRUE(Eventually([&] { return !guard->Valid(); }));
  EXPECT_THAT(guard->status(), FailsWith(absl::StatusCode::kFailedPrecondition, "needs a role"));
}

}  // namespace
}  // namespace tenure::etcd
