// The backend over etcd, on real etcd processes.
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "conformance/cluster.h"
#include "conformance/conformance.h"
#include "tenure/tenure.h"
#include "tests/etcd/etcd_cluster.h"

namespace tenure::conformance {
namespace {

// Starting etcd takes longer than most tests. So a test leaves its cluster to the next one, unless
// it has killed a member. Each test has a prefix of its own.
class SpareEtcds final : public ::testing::Environment {
 public:
  void TearDown() override { by_options.clear(); }

  std::map<std::pair<int, Elections>, std::unique_ptr<etcd::EtcdCluster>> by_options;
  int prefixes = 0;
};
SpareEtcds* const spare_etcds =
    static_cast<SpareEtcds*>(::testing::AddGlobalTestEnvironment(new SpareEtcds));

class EtcdFixture : public BackendFixture {
 public:
  EtcdFixture(int members, Elections elections)
      : spare_(spare_etcds->by_options[{members, elections}]),
        cluster_(SpareOrNew(members, elections)) {}
  ~EtcdFixture() override {
    if (!cluster_.AllServe() || ::testing::Test::HasFailure()) spare_.reset();
  }

  Coordinator Connect(CoordinatorOptions options) override {
    return Open(cluster_.Uri(prefix_), std::move(options)).value();
  }
  void KillLeader() override { cluster_.Kill(cluster_.Leader()); }
  // A paused leader is worse than one that is cut off: it wakes up with its old deadlines.
  void DeposeLeader() override {
    const int leader = cluster_.Leader();
    cluster_.Pause(leader);
    cluster_.Leader();
    cluster_.Resume(leader);
  }
  void TakeDown() override {
    for (int i = 0; i < cluster_.size(); ++i) cluster_.Kill(i);
  }
  bool Restart() override {
    cluster_.StartAnew();
    return true;
  }
  // gRPC starts and ends threads of its own.
  int ThreadSlack() const override { return 4; }
  bool IsSlow() const override { return true; }

 private:
  etcd::EtcdCluster& SpareOrNew(int members, Elections elections) {
    if (spare_ != nullptr) return *spare_;
    const bool alone = members == 1;
    // A lone member cannot lose an election, and etcd grants a TTL of 1 s only with a short
    // timeout.
    const int timeout_ms = alone ? 100 : elections == Elections::kSlow ? 1300 : 400;
    spare_ = std::make_unique<etcd::EtcdCluster>(etcd::EtcdOptions{
        .members = members, .election_timeout = absl::Milliseconds(timeout_ms), .newest = alone});
    if (alone) spare_->AddUsers();
    return *spare_;
  }

  std::unique_ptr<etcd::EtcdCluster>& spare_;

 protected:
  etcd::EtcdCluster& cluster_;
  const std::string prefix_ = "app/" + std::to_string(++spare_etcds->prefixes);
};

// One member of the newest etcd, and a user who has only a role for the prefix.
class RoleFixture final : public EtcdFixture {
 public:
  explicit RoleFixture(Elections elections) : EtcdFixture(1, elections) {
    std::ofstream(directory_ / "password") << "secret";
  }

  Coordinator Connect(CoordinatorOptions options) override {
    return Open(cluster_.Uri(prefix_ + "?user=alice&password_file=" + directory_ / "password"),
                std::move(options))
        .value();
  }
  bool Restart() override {
    cluster_.StartAnew();
    cluster_.AddUsers();
    return true;
  }

 private:
  const for_testing::ScratchDirectory directory_;
};

// Kills or pauses the leader while the third command of each test is in flight.
class LeaderFailsFixture final : public EtcdFixture {
 public:
  LeaderFailsFixture(Elections elections, bool pauses)
      : EtcdFixture(3, elections), pauses_(pauses) {}
  Coordinator Connect(CoordinatorOptions options) override {
    return tripwire_.Watch(EtcdFixture::Connect({}), std::move(options));
  }

 private:
  void Fail() {
    if (!pauses_) return cluster_.Kill(leader_);
    cluster_.Pause(leader_);
    cluster_.Leader();
    cluster_.Resume(leader_);
  }

  const bool pauses_;
  const int leader_ = cluster_.Leader();
  Tripwire tripwire_{3, [this] { Fail(); }};
};

std::unique_ptr<BackendFixture> OneWithRole(Elections elections) {
  return std::make_unique<RoleFixture>(elections);
}

std::unique_ptr<BackendFixture> ThreeMembers(Elections elections) {
  return std::make_unique<EtcdFixture>(3, elections);
}
template <bool kPauses>
std::unique_ptr<BackendFixture> LeaderFails(Elections elections) {
  return std::make_unique<LeaderFailsFixture>(elections, kPauses);
}

BackendCase EtcdCase(std::string name, decltype(BackendCase::make) make,
                     std::vector<Capability> lacks) {
  lacks.insert(lacks.end(), {Capability::kDeadlocks, Capability::kReservations, Capability::kHints,
                             Capability::kOwnChanges});
  return {std::move(name), make, std::move(lacks),
          etcd::EtcdCluster::IsInstalled()
              ? ""
              : "etcd is missing: install etcd-server and etcd-client"};
}

const std::vector<Capability> kNeedASoundCluster = {Capability::kLeaderKill, Capability::kLeaderCut,
                                                    Capability::kOutage, Capability::kRestart,
                                                    Capability::kSteady};
const BackendCase kOne =
    EtcdCase("one", &OneWithRole, {Capability::kLeaderKill, Capability::kLeaderCut});
const BackendCase kThree = EtcdCase("three", &ThreeMembers, {});

INSTANTIATE_CONFORMANCE(Etcd, kOne, kThree,
                        EtcdCase("leader_dies", &LeaderFails<false>, kNeedASoundCluster),
                        EtcdCase("leader_pauses", &LeaderFails<true>, kNeedASoundCluster));

}  // namespace
}  // namespace tenure::conformance
