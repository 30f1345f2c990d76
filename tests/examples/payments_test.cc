// Runs three replicas of tests/examples/payments/payments.h in virtual time. Shows how a service
// can test its use of Tenure without ports, processes or sleeps.
#include "tests/examples/payments/payments.h"

#include <grpcpp/test/server_context_test_spouse.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace payments {
namespace {

using tenure::testing::VirtualNode;
using tenure::testing::World;

// One replica's connection to the shared ledger. A call takes time, during which the replica can be
// paused or killed.
class SlowLedger final : public Ledger {
 public:
  SlowLedger(VirtualNode& node, Ledger& shared, tenure::FencingGate& leaders)
      : Ledger(":memory:"), node_(node), shared_(shared), leaders_(leaders) {}

  absl::StatusOr<std::string> Charge(const std::string& key, const std::string& account,
                                     std::int64_t cents) override {
    node_.SleepFor(absl::Milliseconds(50));
    absl::StatusOr<std::string> receipt = shared_.Charge(key, account, cents);
    node_.SleepFor(absl::Milliseconds(50));
    return receipt;
  }
  absl::Status PayOut(tenure::Revision term, const std::string& replica) override {
    // No virtual time has passed since the replica checked that it leads. So no later leader can
    // have paid out yet, and the gate must admit this one.
    EXPECT_OK(leaders_.Admit(term)) << replica << " pays out after a later leader did";
    node_.SleepFor(absl::Milliseconds(50));
    return shared_.PayOut(term, replica);
  }

 private:
  VirtualNode& node_;
  Ledger& shared_;
  tenure::FencingGate& leaders_;
};

struct Answer {
  grpc::Status status;
  std::string receipt;
};

// Calls the replica's Charge handler directly, with the idempotency key in the metadata as gRPC
// would pass it.
Answer Charge(Replica& replica, const std::string& key, std::int64_t cents) {
  grpc::ServerContext context;
  grpc::testing::ServerContextTestSpouse spouse(&context);
  spouse.AddClientMetadata(tenure::grpc::kIdempotencyKey, key);
  ChargeRequest request;
  request.set_account("alice");
  request.set_cents(cents);
  ChargeReply reply;
  const grpc::Status status = replica.Charge(&context, &request, &reply);
  return {status, reply.receipt()};
}

// A machine with one replica.
class Machine {
 public:
  Machine(World& world, const std::string& name, Ledger& shared, tenure::FencingGate& leaders)
      : node_(world.AddNode(name)),
        ledger_(node_, shared, leaders),
        member_(*node_.StartMember(
            {.id = name, .cluster = "n1=n1:1,n2=n2:1,n3=n3:1", .assert_new = true})),
        replica_(name, member_->coordinator(), ledger_,
                 [this](absl::Duration time, const std::stop_token&) { node_.SleepFor(time); }) {
    node_.Run([this] { replica_.PayOut({}).IgnoreError(); });
  }

  VirtualNode& node() { return node_; }

  // Sends a charge from a client on another machine. Returns the receipt, or "" if none arrives
  // within ten seconds.
  std::string Call(VirtualNode& client, const std::string& key) {
    const auto answer = std::make_shared<std::optional<Answer>>();
    node_.Run([=, this] { *answer = Charge(replica_, key, 100); });
    for (int i = 0; i < 100 && node_.alive() && !answer->has_value(); ++i) {
      client.SleepFor(absl::Milliseconds(100));
    }
    return answer->value_or(Answer()).receipt;
  }

 private:
  VirtualNode& node_;
  SlowLedger ledger_;
  std::unique_ptr<tenure::Member> member_;
  Replica replica_;
};

// Two clients send the same charges, each until some replica answers it. Meanwhile one replica is
// paused past its lease, and then another one is killed.
void ChargeWhileReplicasFail(std::uint64_t seed) {
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  constexpr int kCharges = 100;
  World world(seed);
  Ledger ledger(":memory:");
  tenure::FencingGate leaders;
  std::vector<std::unique_ptr<Machine>> machines;
  for (const char* name : {"n1", "n2", "n3"}) {
    machines.push_back(std::make_unique<Machine>(world, name, ledger, leaders));
  }
  const std::size_t first = world.RandomBelow(3);
  VirtualNode& paused = machines[first]->node();
  VirtualNode& killed = machines[(first + 1) % 3]->node();
  world.After(world.RandomDuration(absl::Seconds(2), absl::Seconds(5)), [&] { paused.Pause(); });
  world.After(absl::Seconds(18), [&] { paused.Resume(); });
  world.After(world.RandomDuration(absl::Seconds(19), absl::Seconds(22)), [&] { killed.Kill(); });

  std::map<std::string, std::set<std::string>> receipts;
  int done = 0;
  for (const char* name : {"a", "b"}) {
    VirtualNode& client = world.AddNode(name);
    client.Run([&] {
      for (int i = 0; i < kCharges; ++i) {
        const std::string key = absl::StrCat("order ", i);
        std::string receipt;
        while (receipt.empty()) receipt = machines[world.RandomBelow(3)]->Call(client, key);
        receipts[key].insert(receipt);
      }
      ++done;
    });
  }
  ASSERT_TRUE(world.RunUntil([&] { return done == 2; }, absl::Minutes(10)));
  world.RunFor(absl::Seconds(15));  // time for a surviving replica to be elected and pay out

  EXPECT_EQ(receipts.size(), kCharges);
  for (const auto& [key, of_key] : receipts) EXPECT_EQ(of_key.size(), 1) << key;
  EXPECT_EQ(*ledger.Run("SELECT count(*) FROM charges"), absl::StrCat(kCharges));
  // A charge reaches the ledger again only if its replica was paused or killed in the middle of it.
  EXPECT_EQ(*ledger.Run("SELECT sum(calls - 1) <= 2 FROM charges"), "1");
  EXPECT_EQ(*ledger.Run("SELECT total(cents) FROM payouts"), "10000.0");
}

TEST(PaymentReplicasTest, ChargesOnceAndPaysOutEverythingDespiteReplicaFailures) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) ChargeWhileReplicasFail(seed);
}

// A ledger whose first charge fails.
class FailingLedger final : public Ledger {
 public:
  FailingLedger() : Ledger(":memory:") {}
  absl::StatusOr<std::string> Charge(const std::string& key, const std::string& account,
                                     std::int64_t cents) override {
    if (std::exchange(fails_, false)) return absl::UnavailableError("no connection");
    return Ledger::Charge(key, account, cents);
  }

 private:
  bool fails_ = true;
};

TEST(PaymentReplicasTest, I5_RepeatedChargeSucceedsAfterTransientErrorButNotAfterPermanentError) {
  FailingLedger ledger;
  Replica replica("n1", *tenure::Open("memory:"), ledger, nullptr);
  EXPECT_EQ(Charge(replica, "a", 100).status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(Charge(replica, "a", 100).receipt, "receipt 1");
  EXPECT_EQ(Charge(replica, "b", 0).status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(Charge(replica, "b", 0).status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

}  // namespace
}  // namespace payments
