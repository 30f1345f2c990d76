// Tests the examples that are services, as processes.
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>
#include <sys/stat.h>

#include <atomic>
#include <deque>
#include <fstream>
#include <future>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "tests/examples/payments/ledger.h"
#include "tests/examples/payments/payments.grpc.pb.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::SizeIs;
using ::testing::StartsWith;

std::string Program(const std::string& name) { return TENURE_BIN_DIR "/" + name; }

std::vector<std::string> LinesOf(const std::string& text, const std::string& with) {
  std::vector<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) {
    if (absl::StrContains(line, with)) lines.push_back(line);
  }
  return lines;
}

class PaymentsTest : public ProcessTest {
 protected:
  PaymentsTest() {
    int tries = 0;
    while (!StartAll() && ++tries < 20) continue;
  }

  void Start(int replica, bool all_new) {
    replicas_[replica] =
        Process({Program("payments"), "serve", addresses_[replica], Path("ledger")},
                {.environment = {"TENURE_CLUSTER=" + list_, "TENURE_ID=" + Cluster::Name(replica),
                                 all_new ? "TENURE_NEW=true" : "TENURE_NEW=false"}});
  }
  // Starts a client that knows all replicas.
  Process Charge(const std::string& key, int cents) const {
    return Process({Program("payments"), "charge", absl::StrJoin(addresses_, ","), key, "alice",
                    absl::StrCat(cents)});
  }
  // Asks gRPC's health service, as a readiness probe does.
  bool Ready(int replica) const {
    ::grpc::GenericStub stub(
        ::grpc::CreateChannel(addresses_[replica], ::grpc::InsecureChannelCredentials()));
    ::grpc::ClientContext context;
    const ::grpc::Slice nothing;
    const ::grpc::ByteBuffer request(&nothing, 1);
    ::grpc::ByteBuffer answer;
    std::promise<bool> ok;
    stub.UnaryCall(&context, "/grpc.health.v1.Health/Check", {}, &request, &answer,
                   [&](const ::grpc::Status& status) { ok.set_value(status.ok()); });
    ::grpc::Slice slice;
    return ok.get_future().get() && answer.DumpToSingleSlice(&slice).ok() &&
           std::string(slice.begin(), slice.end()) == "\x08\x01";  // the protobuf for SERVING
  }
  std::string Ledger(const std::string& sql) const {
    return *payments::Ledger(Path("ledger")).Run(sql);
  }
  // Waits for a payout, and returns the index of the replica that made the latest one.
  int Payer() const {
    int payer = -1;
    EXPECT_TRUE(Eventually([&] {
      const std::string name = Ledger("SELECT replica FROM payouts ORDER BY rowid DESC LIMIT 1");
      for (int i = 0; i < 3; ++i) payer = name == Cluster::Name(i) ? i : payer;
      return payer >= 0;
    }));
    return payer;
  }

  static std::string Receipt(const Result& result) {
    return result.out.substr(0, result.out.find_last_of("0123456789") + 1);
  }

  std::string members_;  // the addresses of the replicas' Tenure members, with commas
  std::vector<std::string> addresses_;  // the replicas' gRPC service addresses
  std::vector<Process> replicas_;

 private:
  // Starts the three replicas. Returns false if one does not become ready, for example because its
  // port was taken meanwhile.
  bool StartAll() {
    const std::vector<int> ports = FreePorts(6);
    list_.clear();
    members_.clear();
    addresses_.clear();
    for (int i = 0; i < 3; ++i) {
      const std::string member = absl::StrCat("127.0.0.1:", ports[i]);
      absl::StrAppend(&members_, i > 0 ? "," : "", member);
      absl::StrAppend(&list_, i > 0 ? "," : "", Cluster::Name(i), "=", member);
      addresses_.push_back(absl::StrCat("127.0.0.1:", ports[3 + i]));
    }
    replicas_.clear();
    replicas_.resize(3);
    for (int i = 0; i < 3; ++i) Start(i, /*all_new=*/true);
    bool ready = true;
    for (int i = 0; i < 3; ++i) {
      ready &=
          Eventually([&] { return Ready(i) || !replicas_[i].running(); }) && replicas_[i].running();
    }
    return ready;
  }

  std::string list_;
};

// A repeated call gets the stored receipt or the stored error. The same key with another amount is
// refused. Covers I1, I3 and I5 of tests/pitfalls.md.
TEST_F(PaymentsTest, I3_RepeatedCallGetsStoredAnswerAndIsChargedOnce) {
  const Result first = Charge("k1", 1000).Wait();
  EXPECT_EQ(first.out, "receipt 1\n") << first.err;
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Charge("k1", 1000).Wait().out, "receipt 1 (as before)\n");
  const Result other = Charge("k1", 2000).Wait();
  EXPECT_EQ(other.status, 1);
  EXPECT_THAT(other.err, AllOf(StartsWith("3 "), HasSubstr("used for another request")));
  EXPECT_THAT(Charge("", 2000).Wait().err, AllOf(StartsWith("3 "), HasSubstr("idempotency-key")));
  EXPECT_THAT(Charge("k2", 0).Wait().err, AllOf(StartsWith("3 "), HasSubstr("one cent")));
  EXPECT_THAT(Charge("k2", 0).Wait().err, AllOf(HasSubstr("one cent"), EndsWith("(as before)\n")));
  EXPECT_EQ(Ledger("SELECT count(*) || ' ' || sum(calls) FROM charges"), "1 1");
}

// Each charge is sent twice at once. Meanwhile the replica that pays out gets SIGTERM and is
// restarted. Then the next replica that pays out is killed.
TEST_F(PaymentsTest, DuplicateChargesAreBookedOnceWhileReplicasRestartAndDie) {
  constexpr int kCharges = 60;
  constexpr int kUnderWay = 4;
  std::deque<std::pair<Process, Process>> clients;
  const auto finish_one = [&] {
    const Result one = clients.front().first.Wait();
    const Result other = clients.front().second.Wait();
    clients.pop_front();
    EXPECT_EQ(one.status, 0) << one.err;
    EXPECT_EQ(other.status, 0) << other.err;
    EXPECT_EQ(Receipt(one), Receipt(other));
  };
  int stopped = -1;
  for (int i = 0; i < kCharges; ++i) {
    const std::string key = absl::StrCat("order ", i);
    clients.emplace_back(Charge(key, 100), Charge(key, 100));
    if (i == 15) replicas_[stopped = Payer()].Signal(SIGTERM);
    if (i == 30) {
      const Result result = replicas_[stopped].Wait();
      EXPECT_EQ(result.status, 0) << result.err;
      Start(stopped, /*all_new=*/false);
    }
    if (i == 45) {
      ASSERT_TRUE(Eventually([&] { return Ready(stopped); }));
      ASSERT_TRUE(Eventually(
          [&] { return RunTenure({"status", "--may-stop-one"}, members_).status == 0; }));
      replicas_[Payer()].Kill();
    }
    if (clients.size() == kUnderWay) finish_one();
  }
  while (!clients.empty()) finish_one();

  EXPECT_EQ(Ledger("SELECT count(*) FROM charges"), absl::StrCat(kCharges));
  EXPECT_EQ(Ledger(absl::StrCat("SELECT sum(calls - 1) <= ", kUnderWay, " FROM charges")), "1")
      << "only charges in flight on the killed replica may reach the ledger twice";
  EXPECT_TRUE(Eventually([&] {
    return Ledger("SELECT total(cents) FROM payouts") == absl::StrCat(100 * kCharges, ".0");
  })) << "the last replica pays the rest";
  EXPECT_EQ(Ledger("SELECT count(DISTINCT term) >= 3 AND "
                   "count(DISTINCT term) = count(DISTINCT term || replica) FROM payouts"),
            "1")
      << "expected three or more leaderships, each of a single replica";
}

// All threads send the same keys, so most requests wait for another one. None is retried.
TEST_F(PaymentsTest, RollingDeploymentFailsNoAcceptedRequest) {
  std::atomic<int> key = 0;
  const auto load = [&](const std::stop_token& stop, int replica) {
    const auto service = payments::Payments::NewStub(
        ::grpc::CreateChannel(addresses_[replica], ::grpc::InsecureChannelCredentials()));
    while (!stop.stop_requested()) {
      int mine = key;
      ::grpc::ClientContext context;
      context.AddMetadata("idempotency-key", absl::StrCat(mine));
      payments::ChargeRequest request;
      request.set_cents(1);
      payments::ChargeReply reply;
      const ::grpc::Status status = service->Charge(&context, request, &reply);
      const bool accepted = context.GetServerTrailingMetadata().contains("answered-by");
      EXPECT_EQ(status.ok(), accepted) << status.error_message();
      if (!status.ok()) return;
      key.compare_exchange_strong(mine, mine + 1);
    }
  };
  for (int stopped = 0; stopped < 3; ++stopped) {
    std::vector<std::jthread> clients;
    for (const int replica : {0, 1, 2, stopped, stopped, stopped, stopped})
      clients.emplace_back(load, replica);
    ASSERT_TRUE(Eventually([&, enough = key + 20] { return key >= enough; }));
    replicas_[stopped].Signal(SIGTERM);
    const Result result = replicas_[stopped].Wait();
    EXPECT_EQ(result.status, 0) << result.err;
    Start(stopped, /*all_new=*/false);
    ASSERT_TRUE(Eventually([&] { return Ready(stopped); }));
  }
  EXPECT_EQ(Ledger("SELECT max(calls) FROM charges"), "1");
}

TEST_F(PaymentsTest, AfterTwoCrashesEachCopyNamesTheCommandThatKeepsTheOutcomes) {
  ASSERT_EQ(Charge("k", 1).Wait().out, "receipt 1\n");
  const auto status = [&](const std::string& at) {
    return nlohmann::json::parse(RunTenure({"status", "--json"}, at).out);
  };
  const std::string survivor = members_.substr(0, members_.find(','));
  ASSERT_TRUE(Eventually(
      [&, commit = status(members_)["commit"]] { return status(survivor)["commit"] >= commit; }));
  for (const int i : {1, 2}) replicas_[i].Kill();
  EXPECT_TRUE(replicas_[0].AwaitErr("n1: it may have the last copy")) << replicas_[0].err();
  for (const int i : {1, 2}) Start(i, /*all_new=*/false);
  for (Process& copy : replicas_)
    EXPECT_TRUE(copy.AwaitErr("(tenure member recover n1). Do not stop n1")) << copy.err();
  EXPECT_TRUE(replicas_[0].AwaitErr("error n1: only 1 of 3"));
  EXPECT_THAT(RunTenure({"lock", "a", "--wait=2s", "--", "true"}, members_).err,
              HasSubstr("tenure member recover n1"));
  ASSERT_EQ(RunTenure({"member", "recover", "n1", "--new"}, survivor).status, 0);
  for (const int i : {0, 1, 2}) ASSERT_TRUE(Eventually([&] { return Ready(i); }));
  EXPECT_EQ(Charge("k", 1).Wait().out, "receipt 1 (as before)\n");
}

TEST_F(PaymentsTest, StopOfAllCopiesSaysThatTheKeysAreLost) {
  ASSERT_EQ(Charge("k", 1).Wait().status, 0);
  for (Process& copy : replicas_) copy.Signal(SIGTERM);
  std::string said;
  for (Process& copy : replicas_) said += copy.Wait().err;
  EXPECT_THAT(said, ::testing::ContainsRegex("warning .*operations can run again"));
}

TEST_F(PaymentsTest, SoDoesTheLastOfCopiesThatStopInTurn) {
  ASSERT_EQ(Charge("k", 1).Wait().status, 0);
  for (Process& copy : replicas_) {
    copy.Signal(SIGTERM);
    const std::string said = copy.Wait().err;
    EXPECT_EQ(absl::StrContains(said, "operations can run again"), &copy == &replicas_.back())
        << said;
  }
}

class ConsumerTest : public ProcessTest {};

// I6: each message is delivered to three consumers at once. One consumer dies halfway through the
// last message.
TEST_F(ConsumerTest, I6_EachMessageIsProcessedOnceAlthoughOneConsumerDies) {
  Cluster cluster;
  const std::string where = "tenure://" + cluster.endpoints();
  std::string messages;
  for (int i = 0; i < 20; ++i) absl::StrAppend(&messages, "m", i, " body\n");
  const std::string poison = messages + "last crash\n";
  std::vector<Process> consumers;
  for (const char* name : {"a", "b", "c"}) {
    consumers.emplace_back(std::vector<std::string>{Program("consumer"), where, name},
                           ProcessOptions{.input = poison});
  }
  std::string out;
  int died = 0;
  for (Process& consumer : consumers) {
    const Result result = consumer.Wait();
    out += result.out;
    died += result.status == 0 ? 0 : 1;
  }
  EXPECT_EQ(died, 1) << "only one consumer crashes: the next resumes from the recovery point";
  EXPECT_THAT(LinesOf(out, " reserves for "), SizeIs(21));
  EXPECT_THAT(LinesOf(out, " ships "), SizeIs(21));
  for (int i = 0; i < 20; ++i) {
    const std::string id = absl::StrCat("m", i);
    EXPECT_THAT(LinesOf(out, absl::StrCat("ships ", id, "")), ::testing::Not(SizeIs(0)));
    EXPECT_THAT(LinesOf(out, absl::StrCat("acknowledges ", id, ", ")), SizeIs(3)) << id;
  }
  EXPECT_THAT(LinesOf(out, "acknowledges last, "), SizeIs(2));
}

class RoutedAccountsTest : public ProcessTest {
 protected:
  struct Copy {
    Process process;
    std::ofstream requests;
  };

  Copy Start(const std::string& name) {
    EXPECT_EQ(mkfifo(Path(name).c_str(), 0600), 0);
    Process process({"/bin/sh", "-c", R"(exec "$@" <"$0")", Path(name), Program("routed_accounts"),
                     "tenure://" + cluster_.endpoints(), name, Path("")});
    return {std::move(process), std::ofstream(Path(name))};
  }
  static std::string Ask(Copy& copy, const std::string& account, int cents) {
    const std::size_t before = copy.process.out().size();
    copy.requests << account << " " << cents << std::endl;
    EXPECT_TRUE(
        Eventually([&] { return absl::EndsWith(copy.process.out().substr(before), "\n"); }));
    return copy.process.out().substr(before);
  }

  Cluster cluster_;
};

TEST_F(RoutedAccountsTest, AnAccountsLockStaysWithItsOwnerAndMovesWithIt) {
  Copy a = Start("a");
  constexpr int kAccounts = 40;
  for (int i = 0; i < kAccounts; ++i)
    EXPECT_THAT(Ask(a, absl::StrCat(i), 100), HasSubstr("has 100,"));
  Copy b = Start("b");
  std::string account;
  ASSERT_TRUE(Eventually([&, next = 0]() mutable {
    account = absl::StrCat(next++ % kAccounts);
    return absl::StrContains(Ask(a, account, 0), "is at b");
  }));
  // Its first grants may have had to wait, and are not kept.
  EXPECT_TRUE(Eventually([&] {
    const std::string first = Ask(b, account, 0);
    return absl::StrContains(first, "has 100, token") && first == Ask(b, account, 0);
  }));
  EXPECT_THAT(Ask(b, account, 5), HasSubstr("has 105,"));
  b.requests.close();
  EXPECT_EQ(b.process.Wait().status, 0);
  EXPECT_TRUE(Eventually([&] { return absl::StrContains(Ask(a, account, 0), "has 105,"); }));
}

}  // namespace
}  // namespace tenure::process
