// The lock of etcd's Go client (client/v3/concurrency/mutex.go), on the fake etcd's store.
#ifndef TENURE_TESTS_ETCD_SIM_GO_MUTEX_H_
#define TENURE_TESTS_ETCD_SIM_GO_MUTEX_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "backends/etcd/schema/txn.h"
#include "tests/etcd_sim/scene.h"

namespace tenure::etcd {

// One request for the lock, with a lease of its own. Without Unlock, it ends with that lease.
class GoMutex {
 public:
  GoMutex(Scene& scene, const std::string& name, std::int64_t ttl_s = 600)
      : etcd_(scene.etcd),
        folder_(absl::StrCat(scene.keys.prefix(), name, "/")),
        lease_(etcd_.Grant(ttl_s)),
        key_(absl::StrCat(folder_, absl::Hex(lease_))) {
    etcd_.store().Run({{Absent(key_)}, {Write(key_, "", lease_)}}).IgnoreError();
  }

  // True if its key is the oldest under "NAME/".
  bool Holds() const {
    const std::vector<KeyValue> all = etcd_.store().Find(Under(folder_));
    const auto oldest = std::min_element(all.begin(), all.end(), [](const auto& a, const auto& b) {
      return a.create_revision < b.create_revision;
    });
    return oldest != all.end() && oldest->key == key_;
  }
  // False if the lease is over.
  bool KeepAlive() { return etcd_.KeepAlive(lease_) > 0; }
  void Unlock() { etcd_.store().Run({.success = {Erase(key_)}}).IgnoreError(); }

 private:
  FakeEtcd& etcd_;
  const std::string folder_;
  const LeaseId lease_;
  const std::string key_;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_GO_MUTEX_H_
