// The network, the DNS and the volumes of a cluster of Kubernetes, played on this machine.
#ifndef TENURE_TESTS_PLATFORM_PLATFORM_H_
#define TENURE_TESTS_PLATFORM_PLATFORM_H_

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "tenure/loop.h"
#include "tests/platform/manifests.h"
#include "tests/platform/pod.h"
#include "tests/platform/programs.h"
#include "tests/support/scratch_directory.h"

namespace tenure::platform {

// Each new pod gets a new address. Other pods resolve its name only `name_delay` later. Until then,
// a new name does not resolve. An earlier name leads, in turns, to its dead address or to another
// pod. Not thread-safe.
class Platform {
 public:
  // Moves this process into a network namespace of its own. Returns why it cannot play a platform,
  // or an empty string.
  static std::string Prepare();

  explicit Platform(absl::Duration name_delay);
  // Kills the pods. Prints their logs if the test has failed, or if TENURE_TEST_LOGS is set.
  ~Platform();

  // Creates or replaces the secret tenure-secret of a namespace. `text` is its file.
  void SetSecret(const std::string& name_space, const std::string& text);
  // Creates or renews the secret tenure-tls of a namespace, for the StatefulSet `name`. All secrets
  // have the same authority. Returns the certificate in PEM. The first call also creates
  // the secret tenure-monitor, and the ConfigMap tenure-rules.
  std::string IssueCertificate(const std::string& name_space, const std::string& name);
  // Appends a line to the ConfigMap tenure-rules.
  void AddRule(const std::string& name_space, const std::string& rule);
  // The directory of a ConfigMap or a claim, which need not exist.
  std::string Volume(const std::string& name_space, const std::string& name) const;

  // Starts a pod. `service` is its headless Service, or empty. `claims` names the volumes that
  // outlast the pod. The pod object lives as long as this platform.
  Pod& Start(const Json& pod_template, const std::string& name_space, const std::string& name,
             const std::string& service = "", const std::vector<std::string>& claims = {});
  // Lets other pods resolve the pod's name, after the delay.
  void Publish(const Pod& pod);
  // Kills the pod if it still runs, and disconnects its address.
  void Remove(Pod& pod);

  // All pods so far, also the removed ones.
  std::deque<Pod>& pods() { return pods_; }

 private:
  struct Record {
    std::string name;
    std::string address;
    Instant due;
  };

  std::string MountSecret(const Json& pod_template, const std::string& name_space,
                          const Json& secret);
  // Does nothing unless a pod has mounted the secret. `file` is one of its files.
  void UpdateMountedSecret(const std::string& name_space, const std::string& name,
                           const std::string& file);
  void ServeNames();
  void WriteNames() const;  // with `mutex_`

  const absl::Duration name_delay_;
  const for_testing::ScratchDirectory scratch_;
  int secret_versions_ = 0;

  std::mutex mutex_;  // for changes of `pods_`, and for all below
  std::deque<Pod> pods_;
  std::map<std::string, std::string> names_;
  std::deque<Record> pending_;
  std::vector<const Pod*> connected_;
  int moves_ = 0;
  bool stopping_ = false;
  std::condition_variable changed_;
  std::thread name_server_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_PLATFORM_H_
