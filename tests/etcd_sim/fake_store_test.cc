// Gives the same random requests to FakeStore and to a real etcd.
#include "tests/etcd_sim/fake_store.h"

#include <future>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "backends/etcd/grpc_channel.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "gtest/gtest.h"
#include "tests/etcd/etcd_cluster.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

// Makes blocking calls to one member.
class RealEtcd {
 public:
  explicit RealEtcd(std::string endpoint) : endpoint_(std::move(endpoint)) {}
  ~RealEtcd() {
    std::promise<void> closed;
    loop_.Post([this, &closed] {
      rpc_ = nullptr;
      channel_ = nullptr;
      closed.set_value();
    });
    closed.get_future().wait();
  }

  template <typename Response>
  absl::StatusOr<Response> Ask(Method method, const std::string& request) {
    std::string bytes;
    const auto ended = std::make_shared<std::promise<absl::Status>>();
    std::future<absl::Status> end = ended->get_future();
    loop_.Post([&, ended] {
      if (channel_ == nullptr)
        channel_ =
            NewGrpcChannel(loop_, {endpoint_, endpoint_}, ::grpc::InsecureChannelCredentials());
      rpc_ = channel_->Start(method, "", request,
                             {[&bytes](absl::string_view got) { bytes = std::string(got); },
                              [ended](const absl::Status& status) { ended->set_value(status); }});
    });
    if (const absl::Status status = end.get(); !status.ok()) return status;
    return Parse<Response>(bytes).value();
  }

 private:
  const std::string endpoint_;
  net::GrpcLoop loop_{net::Pacing::RulesFor(absl::ZeroDuration())};
  std::unique_ptr<Channel> channel_;
  std::unique_ptr<Rpc> rpc_;
};

// Makes Txns over few keys, so that they meet often.
class TxnMaker {
 public:
  TxnMaker(std::uint64_t seed, const FakeStore& store) : random_(seed), store_(store) {}

  Txn Make(int depth = 0) {
    Txn txn;
    for (auto n = Below(3); n > 0; --n) txn.compare.push_back(MakeCompare());
    for (std::vector<Op>* branch : {&txn.success, &txn.failure}) {
      for (auto n = Below(4); n > 0; --n) branch->push_back(MakeOp(depth));
    }
    if (depth == 0 && Below(20) == 0) txn.success.resize(kTxnOpsMax + 1 - Below(5), Read({"a"}));
    return txn;
  }
  std::size_t Below(std::size_t bound) { return random_() % bound; }

  std::vector<LeaseId> leases = {0};  // some are revoked

 private:
  std::string Key() {
    constexpr const char* kKeys[] = {"a", "a/1", "a/2", "b", "b/1", "c", "d", "e", "f", "\xff"};
    return kKeys[Below(std::size(kKeys))];
  }
  KeyRange Keys() {
    const std::string one = Key(), other = Key();
    return one < other ? KeyRange{one, other} : KeyRange{one};
  }
  std::string Value() { return std::string(Below(3), Below(2) == 0 ? '\0' : '\xf0'); }
  LeaseId SomeLease() { return leases[Below(leases.size())]; }
  EtcdRevision NearNow() {
    return std::max<EtcdRevision>(0, store_.revision() + 1 - static_cast<EtcdRevision>(Below(12)));
  }

  Compare MakeCompare() {
    Compare compare{Keys(), static_cast<Compare::Target>(1 + Below(4)),
                    static_cast<Compare::Result>(Below(3))};
    if (Below(3) == 0) return compare;
    if (compare.target == Compare::Target::kCreate) compare.create_revision = NearNow();
    if (compare.target == Compare::Target::kMod) compare.mod_revision = NearNow();
    if (compare.target == Compare::Target::kValue) compare.value = Value();
    if (compare.target == Compare::Target::kLease) compare.lease = SomeLease();
    return compare;
  }
  Op MakeOp(int depth) {
    const std::size_t kind = Below(depth < 2 ? 12 : 10);
    if (kind < 3) return Write(Key(), Value(), SomeLease());
    if (kind == 3) return Rewrite(Key(), Value());
    if (kind == 4) return {Put{.key = Key(), .lease = SomeLease(), .ignore_value = true}};
    if (kind == 5) return {Delete{Keys()}};
    if (kind >= 10) return {Make(depth + 1)};
    const bool sorted = Below(4) == 0;
    return {Range{Keys(), static_cast<std::int64_t>(Below(3)), Below(3) == 0 ? NearNow() : 0,
                  Below(4) == 0, Below(4) == 0 ? NearNow() : 0, sorted,
                  sorted ? Range::SortTarget::kCreate : Range::SortTarget::kKey}};
  }

  std::mt19937_64 random_;
  const FakeStore& store_;
};

// Which fields a read with keys_only has beside the key depends on etcd's version.
void DropUndocumentedFields(const Txn& txn, TxnResponse& response) {
  const std::vector<Op>& ops = response.succeeded ? txn.success : txn.failure;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const auto* const range = std::get_if<Range>(&ops[i].request);
    if (range == nullptr || !range->keys_only) continue;
    for (KeyValue& kv : response.responses.at(i).range.kvs) kv = {.key = kv.key};
  }
}

std::string Shown(absl::StatusOr<TxnResponse> response) {
  if (!response.ok()) return response.status().ToString();
  response->header = {.revision = response->header.revision};
  return absl::CHexEscape(Encode(*response));
}

TEST(FakeStore, AnswersLikeEtcd) {
  NEEDS_ETCD();
  EtcdCluster cluster({.members = 1});
  RealEtcd real(cluster.endpoint(0));
  FakeStore fake;
  TxnMaker maker(/*seed=*/1, fake);
  const auto compare = [&](const Txn& txn) {
    absl::StatusOr<TxnResponse> expected = real.Ask<TxnResponse>(Method::kTxn, Encode(txn));
    if (expected.ok()) DropUndocumentedFields(txn, *expected);
    EXPECT_EQ(Shown(fake.Run(txn)), Shown(expected)) << absl::CHexEscape(Encode(txn));
  };
  for (int step = 0; step < 1500 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    if (step % 50 == 0) {
      const auto lease = real.Ask<LeaseResponse>(Method::kLeaseGrant, Encode(LeaseGrant{3600}));
      ASSERT_OK(lease);
      fake.Grant(lease->id, lease->ttl_s);
      maker.leases.push_back(lease->id);
      if (maker.leases.size() > 5) maker.leases.erase(maker.leases.begin() + 1);
    } else if (step % 50 == 40) {
      const LeaseId lease = maker.leases[1];
      EXPECT_EQ(fake.Revoke(lease),
                real.Ask<LeaseResponse>(Method::kLeaseRevoke, Encode(LeaseRequest{lease})).ok());
    } else if (step % 300 == 299) {
      ASSERT_EQ(cluster.Ctl({"compact", absl::StrCat(fake.revision())}).status, 0);
      fake.Compact(fake.revision());
    }
    compare(maker.Make());
    compare({.success = {Read({"a", "\xff\xff"})}});
  }
  EXPECT_GT(fake.revision(), 300) << "few Txns have written anything";
}

}  // namespace
}  // namespace tenure::etcd
