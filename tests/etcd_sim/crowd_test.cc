// Many requests for one name. The tests count writes, which do not depend on the machine.
#include <cstddef>
#include <string>
#include <vector>

#include "tenure/semaphore.h"
#include "tests/etcd_sim/fault_test.h"

namespace tenure::etcd {
namespace {

class Crowd : public FaultTest {
 protected:
  static constexpr std::size_t kSize = 60;

  Crowd() {
    Always("", [this](const Sent& sent) { return (grants_ += sent.Puts("!h/"), false); }, {});
  }

  // Lets kSize clients ask by `ask` while `held` is held, releases that, and expects that all are
  // granted. Returns how many grants they tried.
  std::size_t TriesOfAll(Later<LockGuard> held, const auto& ask) {
    std::vector<Coordinator> clients;
    std::vector<Later<LockGuard>> guards(kSize);
    for (Later<LockGuard>& guard : guards)
      ask(clients.emplace_back(Connect(absl::StrCat("c", clients.size()))), guard.Callback());
    world.RunFor(absl::Seconds(1));
    grants_ = 0;
    EXPECT_TRUE(held->Unlock().ok());
    world.RunFor(absl::Seconds(10));
    for (const Later<LockGuard>& guard : guards) EXPECT_TRUE(guard.ok()) << guard.status();
    return grants_;
  }

  std::size_t grants_ = 0;
  Coordinator a_ = Connect("a");
};

TEST_F(Crowd, ReadersDoNotSpoilEachOthersGrants) {
  const auto share = [](const Coordinator& client, auto done) {
    client.shared_mutex("x").LockShared({}, std::move(done));
  };
  EXPECT_LE(TriesOfAll(Lock(a_, "x"), share), 2 * kSize);
}

TEST_F(Crowd, RequestsForPermitsSpreadOut) {
  Later<LockGuard> all;
  a_.semaphore("x", kSize).Acquire({.permits = kSize}, all.Callback());
  Settle();
  const auto take = [](const Coordinator& client, auto done) {
    client.semaphore("x", kSize).Acquire({}, std::move(done));
  };
  EXPECT_LE(TriesOfAll(all, take), 10 * kSize);
}

TEST_F(Crowd, ReleasePassesTheNewRequestsOfItsSession) {
  Later<LockGuard> held = Lock(a_, "x");
  std::vector<Later<LockGuard>> guards(kSize);
  for (Later<LockGuard>& guard : guards) a_.mutex("x").Lock({}, guard.Callback());
  EXPECT_TRUE(held->Unlock().ok());
  EXPECT_LT(KeysWith("!w/").size(), 3u);
  world.RunFor(absl::Seconds(5));
  EXPECT_TRUE(guards[0].ok());
  EXPECT_THAT(KeysWith("!w/"), SizeIs(kSize - 1));
}

}  // namespace

}  // namespace tenure::etcd
