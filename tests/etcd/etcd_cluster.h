// Real etcd processes on loopback, for tests.
#ifndef TENURE_TESTS_ETCD_ETCD_CLUSTER_H_
#define TENURE_TESTS_ETCD_ETCD_CLUSTER_H_

#include <mutex>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/missing.h"
#include "tests/support/process.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"

namespace tenure::etcd {

// Skips the test if etcd is missing. Put it at the start of the test.
#define NEEDS_ETCD()                               \
  if (!::tenure::etcd::EtcdCluster::IsInstalled()) \
  SKIP_OUTSIDE_CI("etcd is missing: install etcd-server and etcd-client")

struct EtcdOptions {
  int members = 3;
  // etcd grants no TTL below 1.5 times this, rounded up to seconds.
  absl::Duration election_timeout = absl::Milliseconds(600);
  std::vector<std::string> flags = {};      // for each member
  bool newest = false;                      // use the newest etcd that is installed
  bool tls = false;                         // clients use https; `flags` name the files
  std::vector<std::string> ctl_flags = {};  // for etcdctl, such as its certificate
};

// Only Leader, Kill, Pause, Resume and the addresses may be used from other threads.
class EtcdCluster {
 public:
  // True if `etcd` and `etcdctl` are in PATH. The variable ETCD can name another etcd.
  static bool IsInstalled();

  // Returns when there is a leader.
  explicit EtcdCluster(EtcdOptions options = {});

  int size() const { return options_.members; }
  const std::string& endpoint(int i) const {
    return ports_.address(2 * static_cast<std::size_t>(i));
  }
  std::string peer_url(int i) const;
  std::string data(int i) const;
  process::Process& member(int i) { return members_[static_cast<std::size_t>(i)]; }
  // "etcd://all endpoints/" and `rest`, which is the prefix and any settings.
  std::string Uri(const std::string& rest = "app") const;
  EtcdOptions& options() { return options_; }

  // Waits until a member that was neither killed nor paused leads, and serves reads.
  int Leader();
  // True if no member is killed or paused.
  bool AllServe() const;
  void Kill(int i);
  void Pause(int i);
  void Resume(int i);
  // Starts a member that was killed. It has what is in data(i).
  void Start(int i);
  // Kills all members, and starts an empty cluster at the same addresses.
  void StartAnew();

  // Enables users. "alice" has the password "secret", and may use only the keys under "app/".
  // etcdctl acts as root from then on.
  void AddUsers();

  // The command line of etcdctl for the members that run, and its result.
  std::vector<std::string> CtlCommand(const std::vector<std::string>& arguments) const;
  process::Result Ctl(const std::vector<std::string>& arguments) const;
  // The flags that say who member `i` is, which `etcdctl snapshot restore` takes too.
  std::vector<std::string> IdentityFlags(int i) const;

 private:
  std::string Url(int i) const;
  void SetServes(int i, bool serves);

  EtcdOptions options_;
  const for_testing::ScratchDirectory directory_;
  const for_testing::ReservedPorts ports_;
  std::vector<process::Process> members_;
  mutable std::mutex mutex_;
  std::vector<bool> serves_;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_ETCD_CLUSTER_H_
