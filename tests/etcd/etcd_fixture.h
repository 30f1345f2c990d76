// The fixture and matchers for tests that judge the backend by real etcd processes.
#ifndef TENURE_TESTS_ETCD_ETCD_FIXTURE_H_
#define TENURE_TESTS_ETCD_ETCD_FIXTURE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "nlohmann/json.hpp"
#include "tenure/tenure.h"
#include "tests/etcd/etcd_cluster.h"
#include "tests/process/cluster.h"
#include "tests/support/awaited.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::etcd {

using for_testing::Awaited;
using for_testing::StatusIn;
using process::Eventually;
using process::Process;

using for_testing::FailsWith;

// One member, which elects itself soon, and grants leases of one second.
inline EtcdOptions OneMember(std::vector<std::string> flags = {}) {
  return {.members = 1, .election_timeout = absl::Milliseconds(200), .flags = std::move(flags)};
}

// Skips the test if etcd is missing.
class EtcdTest : public process::ProcessTest {
 protected:
  void SetUp() override { NEEDS_ETCD(); }

  void StartEtcd(EtcdOptions options = OneMember()) { etcd_.emplace(std::move(options)); }
  EtcdCluster& etcd() { return *etcd_; }
  // Restarts the only member from a file of `etcdctl snapshot save`.
  void RestoreEtcd(const std::string& snapshot);

  // A new coordinator. `rest` is the prefix and any settings.
  Coordinator Client(const std::string& rest = "app", SessionOptions session = {});
  Process StartCtl(const std::vector<std::string>& arguments);
  // The output of etcdctl, which must succeed.
  std::string Ctl(const std::vector<std::string>& arguments);
  // Starts `tenure` on the prefix "app".
  Process StartTenure(std::vector<std::string> arguments, const std::string& rest = "app");

  // The keys that begin with `prefix`, in their order.
  std::vector<std::string> Keys(const std::string& prefix);
  bool AwaitKeys(const std::string& prefix, std::size_t count);
  // The fields of a key, such as "lease" and "create_revision".
  nlohmann::json Fields(const std::string& key);
  std::int64_t EtcdRevisionNow();
  void Compact();
  // Writes a file of this test, and returns its path.
  std::string WriteFile(const std::string& name, const std::string& content);

 private:
  std::optional<EtcdCluster> etcd_;
};

// Waits until `count` requests wait for the lock, or campaign.
[[nodiscard]] bool AwaitWaiting(Mutex mutex, std::uint64_t count);
[[nodiscard]] bool AwaitWaiting(Election election, std::uint64_t count);
// The next result of `observer`. Fails the test if there is none.
News NextOf(Observer& observer);
// Takes and releases the lock, and returns its token. Fails the test if that is impossible.
Revision TokenFrom(const Coordinator& coordinator, const std::string& name = "token");

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_ETCD_FIXTURE_H_
