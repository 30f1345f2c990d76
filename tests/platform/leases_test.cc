// The backend over Leases, on a real API server. TENURE_CHAOS_S sets how long the faults last.
#include <signal.h>

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/elector.h"
#include "tenure/tenure.h"
#include "tenure/testing/backend_contract.h"
#include "tests/manual/block.h"
#include "tests/platform/api_server.h"
#include "tests/support/matchers.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/relay.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::platform {
namespace {

using for_testing::FailsWith;
using process::Eventually;
using process::Process;
using ::testing::HasSubstr;

constexpr char kProgram[] = TENURE_BIN_DIR "/tenure";

// The accounts `replica`, with the Role of the example, and `wide`, which may use all Leases.
class Leases : public ::testing::Test {
 protected:
  static void TearDownTestSuite() { server_.reset(); }
  void SetUp() override {
    if (const std::string missing = ApiServer::MissingProgram(); !missing.empty())
      SKIP_OUTSIDE_CI(missing + " is missing: run tests/setup.sh tools");
    if (server_.has_value()) return;
    server_.emplace(/*with_controllers=*/false);
    server_->Must(R"(
        kubectl create namespace shop
        kubectl apply -n shop -k examples/kubernetes/leases --validate=strict
        kubectl create -n shop serviceaccount wide
        kubectl create -n shop role wide --resource=leases --verb=get,watch,create,update
        kubectl create -n shop rolebinding wide --role=wide --serviceaccount=shop:wide
        for account in replica wide; do kubectl create -n shop token $account >$account; done)");
  }

  static std::string Uri(const std::string& prefix, const std::string& token = "wide",
                         std::string address = "") {
    if (address.empty()) address = absl::StrCat("127.0.0.1:", server_->port());
    return absl::StrCat("k8s://shop/", prefix, "?server=https://", address,
                        "&tls_ca=", server_->Path("ca.pem"), "&token_file=", server_->Path(token));
  }
  static Coordinator Connect(const std::string& uri, absl::Duration ttl = absl::Seconds(10)) {
    return Open(uri, {.session = {.ttl = ttl}}).value();
  }
  static std::string Holder(const std::string& lease) {
    return server_
        ->Run("kubectl get -n shop lease " + lease + " -o jsonpath={.spec.holderIdentity}")
        .out;
  }

  // A candidate of client-go.
  static Process Scheduler(const std::string& lease, std::vector<std::string> flags = {}) {
    flags.insert(flags.begin(),
                 {FindProgram("kube-scheduler"), "--kubeconfig=" + server_->Path("kubeconfig"),
                  "--secure-port=0", "--leader-elect-resource-namespace=shop",
                  "--leader-elect-resource-name=" + lease});
    return Process(flags);
  }

  static inline std::optional<ApiServer> server_;
};

TEST_F(Leases, KeepsTheContract) {
  EXPECT_OK(for_testing::Summary(for_testing::CheckBackend(
      {.connect = [] { return Connect(Uri("")).backend(); }, .timeout = kPatience})));
}

TEST_F(Leases, RoleOfTheExampleAdmitsItsElectionAlone) {
  const std::string uri = Uri("replica-", "replica");
  Process replica({TENURE_BIN_DIR "/replica", "127.0.0.1:0"},
                  {.environment = {"TENURE_CLUSTER=" + uri, "TENURE_ID=pod-1"}});
  ASSERT_TRUE(replica.AwaitOut("round of term")) << replica.err();
  EXPECT_TRUE(replica.AwaitErr("answers probes"));
  const std::string commands =
      manual::Block("leases_apply_role") + manual::Block("leases_inspect_with_tenure");
  EXPECT_THAT(server_->Must("PATH='" TENURE_BIN_DIR "':$PATH\n" + commands),
              ::testing::ContainsRegex("replica-job +pod-1[^\n]*\n.*pod-1"));
  const Coordinator other = Connect(uri);
  EXPECT_OK(other.CheckReady(kPatience));
  EXPECT_THAT(other.election("another").Campaign(),
              FailsWith(absl::StatusCode::kPermissionDenied, "`get`"));
  const Elector elector(other, "job");
  replica.Signal(SIGTERM);
  EXPECT_EQ(replica.Wait().status, 0) << replica.err();
  EXPECT_TRUE(Eventually([&] { return elector.IsLeader(); }));
}

TEST_F(Leases, ProgramLocksWatchesAndInspects) {
  const auto tenure = [](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), kProgram);
    return Process(arguments, {.environment = {"TENURE_CLUSTER=" + Uri("cli-")}});
  };
  Process watch = tenure({"watch", "election", "Report/1"});
  Process elect =
      tenure({"elect", "Report/1", "--value=host-7", "--", "sh", "-c", "echo leads; exec cat"});
  EXPECT_EQ(elect.Wait().out, "leads\n");
  const absl::StatusOr<Leadership> term =
      Connect(Uri("cli-")).election("Report/1").Campaign("host-8");
  EXPECT_TRUE(watch.AwaitOut("host-8")) << watch.out() << watch.err();
  const absl::StatusOr<LockGuard> held =
      Connect(Uri("cli-")).mutex("printer/3").Lock({.value = "mine"});
  EXPECT_THAT(tenure({"inspect", "lock", "printer/3"}).Wait().out,
              HasSubstr(absl::StrCat(held->token())));
  EXPECT_EQ(tenure({"lock", "printer/3", "--try", "--", "true"}).Wait().status, 75);
  EXPECT_EQ(tenure({"lock", "printer/4", "--", "true"}).Wait().status, 0);
  for (const std::vector<std::string>& lacking :
       std::vector<std::vector<std::string>>{{"once", "key", "--", "true"},
                                             {"work", "g", "--partitions=1", "--", "true"},
                                             {"status"},
                                             {"lock", "x", "--shared", "--", "true"},
                                             {"member", "list"},
                                             {"inspect", "locks"},
                                             {"history"}}) {
    const process::Result result = tenure(lacking).Wait();
    EXPECT_EQ(result.status, 64) << lacking[0];
    EXPECT_THAT(result.err, HasSubstr("on Kubernetes, Tenure has no")) << lacking[0];
  }
}

TEST_F(Leases, ProgramNamesItsTtlAndTheRightThatItLost) {
  server_->Must(R"(
      kubectl create -n shop serviceaccount brief
      kubectl create -n shop rolebinding brief --role=wide --serviceaccount=shop:brief
      kubectl create -n shop token brief >brief)");
  Process elect({kProgram, "elect", "brief", "--ttl=2s", "--endpoints=" + Uri("", "brief"), "--",
                 "sh", "-c", "echo leads; exec tail -f /dev/null"});
  ASSERT_TRUE(elect.AwaitOut("leads")) << elect.err();
  server_->Must("kubectl delete -n shop rolebinding brief");
  const process::Result result = elect.Wait();
  EXPECT_EQ(result.status, 76);
  EXPECT_THAT(result.err, HasSubstr("leases of 5s; using that instead of --ttl"));
  EXPECT_THAT(result.err, HasSubstr("its RoleBinding"));
}

TEST_F(Leases, DeletionEndsTheHoldAndTheLeaseStaysDeleted) {
  const absl::StatusOr<Leadership> term =
      Connect(Uri(""), absl::Seconds(5)).election("deleted").Campaign();
  server_->Must("kubectl delete -n shop lease deleted");
  ASSERT_TRUE(term->AwaitStop(kPatience));
  EXPECT_THAT(term->status().message(), HasSubstr("its Lease was deleted"));
  EXPECT_NE(server_->Run("kubectl get -n shop lease deleted").status, 0);
}

TEST_F(Leases, FilesAreReadAgainAndTheServerIsVerified) {
  std::ofstream(server_->Path("replaced")) << "expired\n";
  const Coordinator client = Connect(Uri("", "replaced"));
  EXPECT_THAT(client.mutex("token").Lock({.wait = absl::Seconds(2)}),
              FailsWith(absl::StatusCode::kUnavailable, "401"));
  server_->Must("cp wide replaced");
  EXPECT_OK(client.mutex("token").Lock({.wait = kPatience}));
  server_->Must("cp admin.pem trusted.pem");
  const Coordinator wary = Connect(Uri("") + "&tls_ca=" + server_->Path("trusted.pem"));
  EXPECT_THAT(wary.CheckReady(absl::Seconds(2)),
              FailsWith(absl::StatusCode::kUnavailable, "certificate"));
  server_->Must("cp ca.pem trusted.pem");
  EXPECT_OK(wary.CheckReady(kPatience));
}

TEST_F(Leases, HostOutlivesResetsAndReleasesDuringItsExit) {
  process::Relay relay({.port = server_->port()});
  Process host({TENURE_BIN_DIR "/lease_holder", Uri("", "wide", relay.address()), "host"},
               {.input_stays_open = true});
  ASSERT_TRUE(host.AwaitOut("OK")) << host.out() << host.err();
  relay.ResetFlows();  // so the release needs a new connection
  host.CloseInput();
  EXPECT_EQ(host.Wait().status, 0);
  EXPECT_OK(Connect(Uri("")).mutex("host").TryLock());
}

TEST_F(Leases, TryGetsOverTheCrashOfAHolder) {
  const auto job = [](const char* script) {
    return Process({kProgram, "lock", "cron", "--try", "--ttl=5s", "--endpoints=" + Uri(""), "--",
                    "sh", "-c", script});
  };
  Process crashes = job("echo runs; exec tail -f /dev/null");
  ASSERT_TRUE(crashes.AwaitOut("runs")) << crashes.err();
  crashes.Kill();
  process::Result next;
  EXPECT_TRUE(Poll([&] { return (next = job("true").Wait()).status != 75; }));
  EXPECT_EQ(next.status, 0);
  EXPECT_THAT(next.err, HasSubstr("stopped renewing"));
}

TEST_F(Leases, ProgramsReportAnOutageAndOutlastTheServersStart) {
  const auto elect = [](const std::string& name) {
    return Process({kProgram, "elect", name, "--endpoints=" + Uri("start-"), "--", "true"});
  };
  absl::StatusOr<Leadership> term = Connect(Uri("start-")).election("led").Campaign();
  std::vector<Process> waiting;
  ASSERT_TRUE(waiting.emplace_back(elect("led")).AwaitErr("waits for its turn"));
  server_->Kill();
  term = Leadership();
  for (int i = 0; i < 8; ++i) waiting.push_back(elect(absl::StrCat(i)));
  EXPECT_TRUE(waiting[0].AwaitErr("the Lease shop/start-led"));
  server_->Restart();
  for (Process& each : waiting) EXPECT_EQ(each.Wait().status, 0) << each.err();
}

TEST_F(Leases, HoldAndWaitOutlastARestartAndDeadConnections) {
  process::Relay relay({.port = server_->port()});
  const std::string uri = Uri("", "wide", relay.address());
  const absl::Duration ttl = absl::Seconds(30);
  absl::StatusOr<Leadership> term = Connect(uri, ttl).election("restart").Campaign();
  const Elector next(Connect(uri), "restart");
  ASSERT_TRUE(Eventually([&] { return next.leader().has_value(); }));
  server_->Restart();
  EXPECT_OK(term->Proclaim("restarted", kPatience));
  ASSERT_TRUE(
      Eventually([&] { return next.leader().value_or(ElectedLeader()).value == "restarted"; }));
  relay.DropFlows();
  EXPECT_OK(term->Resign(kPatience));
  EXPECT_TRUE(process::HappensWithin(ttl + kPatience, [&] { return next.IsLeader(); }));
}

TEST_F(Leases, SchedulerAndTenureTakeOverFromEachOther) {
  const auto scheduler = [] {
    return Scheduler("shared",
                     {"--leader-elect-lease-duration=5s", "--leader-elect-renew-deadline=4s",
                      "--leader-elect-retry-period=500ms"});
  };
  Process go = scheduler();
  ASSERT_TRUE(go.AwaitErr("uccessfully acquired lease")) << go.err();
  Election election = Connect(Uri(""), absl::Seconds(5)).election("shared");
  EXPECT_EQ(election.Leader()->value().value, Holder("shared"));
  EXPECT_TRUE(absl::IsAborted(election.Campaign({.wait = absl::Seconds(7)}).status()));
  go.Kill();
  absl::StatusOr<Leadership> term = election.Campaign({.value = "tenure", .wait = kPatience});
  ASSERT_OK(term);
  go = scheduler();
  ASSERT_TRUE(go.AwaitErr("ttempting to acquire leader lease")) << go.err();
  EXPECT_FALSE(term->AwaitStop(absl::Seconds(7))) << term->status();
  ASSERT_OK(term->Resign(kPatience));
  EXPECT_TRUE(go.AwaitErr("uccessfully acquired lease")) << go.err();
}

// The job holds a lock of the kernel while it runs, so a second one would notice.
TEST_F(Leases, JobNeverRunsTwiceWhileCandidatesAreKilledPausedAndCutOff) {
  const char* const length_s = std::getenv("TENURE_CHAOS_S");
  const Instant end = ReadMonotonicClocks() + absl::Seconds(length_s ? std::atoi(length_s) : 15);
  const std::string journal = server_->Path("journal");
  std::vector<std::unique_ptr<process::Relay>> relays;
  std::vector<Process> candidates(3);
  const auto start = [&](std::size_t i) {
    candidates[i] = Process(
        {kProgram, "elect", "chaos", "--ttl=5s",
         "--endpoints=" + Uri("", "wide", relays[i]->address()), "--", "sh", "-c",
         R"(exec 9>>"$0"; flock -n 9 || echo twice >&9; echo "$TENURE_FENCING_TOKEN $1" >&9; exec tail -f /dev/null)",
         journal, absl::StrCat(i)});
  };
  const auto lines = [&] {
    std::vector<std::string> read;
    std::ifstream file(journal);
    for (std::string line; std::getline(file, line);) read.push_back(line);
    return read;
  };
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    relays.push_back(std::make_unique<process::Relay>(process::RelayOptions{server_->port()}));
    start(i);
  }
  ASSERT_TRUE(Eventually([&] { return !lines().empty(); }));
  for (int round = 0; round < 3 || !ReadMonotonicClocks().Reached(end); ++round) {
    const std::vector<std::string> before = lines();
    const std::size_t leader = before.back().back() - '0';
    if (round % 3 == 0) candidates[leader].Kill();
    if (round % 3 == 1) candidates[leader].Pause();
    if (round % 3 == 2) relays[leader]->CutOff(true);
    ASSERT_TRUE(Eventually([&] { return lines().size() > before.size(); })) << round;
    relays[leader]->CutOff(false);
    if (round % 3 == 1) candidates[leader].Resume();
    if (round % 3 != 0) {
      EXPECT_EQ(candidates[leader].Wait().status, 76);
    }
    start(leader);
    ASSERT_THAT(lines(), ::testing::Not(::testing::Contains("twice")));
    EXPECT_GT(std::stoull(lines().back()), std::stoull(before.back()));
  }
  std::cout << lines().size() << " terms\n";
}

// Prints the figures of docs/reference/performance.md. Both kinds of candidate have a TTL of 15 s.
TEST_F(Leases, DISABLED_MeasureBesideClientGo) {
  const auto reads = [] {
    return std::stoi(server_->Must(R"sh(kubectl get --raw=/metrics |
        awk '/^apiserver_request_total.*resource="leases".*verb="(GET|WATCH)"/ { n += $NF }
            END { print n + 0 }')sh"));
  };
  for (const std::string kind : {"tenure", "client-go"}) {
    const auto candidate = [&kind] {
      Process started = kind != "tenure"
                            ? Scheduler(kind)
                            : Process({kProgram, "elect", kind, "--ttl=15s",
                                       "--endpoints=" + Uri(""), "--", "tail", "-f", "/dev/null"});
      EXPECT_TRUE(kind == "tenure" || started.AwaitErr("ttempting to acquire"));
      return started;
    };
    const auto reads_in_a_minute = [&] {
      const int before = reads();
      absl::SleepFor(absl::Minutes(1));  // sleep: the time that is measured
      return reads() - before;
    };
    Process leader = candidate();
    ASSERT_TRUE(Poll([&] { return !Holder(kind).empty(); }));
    const int alone = reads_in_a_minute();
    Process follower = candidate();
    absl::SleepFor(absl::Seconds(3));  // sleep: leaves its start out
    std::cout << kind << ": a follower reads " << reads_in_a_minute() - alone
              << " times in a minute; hand-overs:";
    Observer observer = Connect(Uri("")).election(kind).Observe();
    ASSERT_OK(observer.Next());
    for (int i = 0; i < 9; ++i) {
      // sleep: spreads the hand-overs over the follower's period
      absl::SleepFor(absl::Milliseconds(3000 + 230 * i));
      leader.Signal(SIGTERM);
      ASSERT_EQ(observer.Next().value().change.kind, ChangeKind::kReleased);
      const Instant released = ReadMonotonicClocks();
      ASSERT_EQ(observer.Next().value().change.kind, ChangeKind::kGranted);
      std::cout << " " << ReadMonotonicClocks().HolderElapsedNs(released) / 1'000'000 << " ms";
      leader = std::exchange(follower, candidate());
    }
    std::cout << "\n";
  }
}

}  // namespace
}  // namespace tenure::platform
