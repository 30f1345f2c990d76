// Many requests for one name. The tests count writes, which do not depend on the machine.
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "tenure/semaphore.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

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
    EXPECT_OK(held->Unlock());
    world.RunFor(absl::Seconds(10));
    for (const Later<LockGuard>& guard : guards) EXPECT_OK(guard);
    return grants_;
  }

  // Queues a request of `a_` that no client cancels.
  void RawWait(absl::Duration wait, Sequence sequence) {
    Later<Reply> opened;
    Command command{.key = {1, 2},
                    .operation = OpenSession{absl::ToInt64Nanoseconds(absl::Seconds(30))}};
    a_.backend()->Call(command, {}, opened.Callback());
    Settle();
    command.session = std::get<SessionOpened>(opened->result).session;
    command.sequence = sequence;
    command.operation = AcquireLock{"x", absl::ToInt64Nanoseconds(wait)};
    a_.backend()->Call(command, {}, Later<Reply>().Callback());
    world.RunFor(absl::Seconds(2));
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
  EXPECT_OK(held->Unlock());
  EXPECT_LT(KeysWith("!w/").size(), 3u);
  world.RunFor(absl::Seconds(5));
  EXPECT_OK(guards[0]);
  EXPECT_THAT(KeysWith("!w/"), SizeIs(kSize - 1));
}

// etcd's reads of a range get slower with each key that it ever had.
TEST_F(Crowd, CyclesOfOneSessionUseTheSameKeys) {
  std::set<std::string> used;
  for (std::size_t i = 0; i < kSize; ++i) {
    const absl::StatusOr<LockGuard> guard = a_.mutex("x").Lock();
    for (const std::string& key : Claims()) used.insert(key);
  }
  EXPECT_LE(used.size(), 6u);
}

TEST_F(Crowd, LateWriteOfAnEarlierRequestLeavesALaterOneAlone) {
  const Coordinator b = Connect("b");
  Later<LockGuard> held = Lock(b, "x");
  // The wait's own timer withdraws it with a write that has no receipt.
  Once("a", Deleting("!w/"), {Fate::kLate});
  RawWait(absl::Milliseconds(50), 1);
  RawWait(absl::Minutes(1), 2);
  Land();
  EXPECT_THAT(KeysWith("!w/"), SizeIs(1));
}

}  // namespace
}  // namespace tenure::etcd
