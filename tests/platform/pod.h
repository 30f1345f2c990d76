// One pod with one container, as a real process. Plays the part of the kubelet.
#ifndef TENURE_TESTS_PLATFORM_POD_H_
#define TENURE_TESTS_PLATFORM_POD_H_

#include <map>
#include <string>
#include <vector>

#include "tests/platform/manifests.h"
#include "tests/support/process.h"

namespace tenure::platform {

// What the platform decides about a pod.
struct Placement {
  std::string name;
  std::string name_space;
  std::string full_name;  // in the DNS
  std::string address;
  std::string link;                            // the name of the pod's port on the bridge
  std::string root;                            // a new directory
  std::map<std::string, std::string> volumes;  // directories, by the volumes' names
};

// The process has its own address, host name, root directory and /etc/hosts. It gets the command,
// environment, mounts and user of the pod's template. Its image is this machine's /usr, with the
// built programs in /usr/local/bin. It is killed when this object is destroyed.
class Pod {
 public:
  Pod(Json pod_template, Placement placement);

  const Placement& placement() const { return placement_; }
  const Json& spec() const { return template_.at("spec"); }
  process::Process& process() { return process_; }

  // Asks the container's "startupProbe", "livenessProbe" or "readinessProbe" once.
  bool Probe(const std::string& kind) const;
  // As `kubectl exec`.
  process::Result Exec(const std::vector<std::string>& command) const;
  // Sets the names that the pod can resolve, as lines of /etc/hosts. The pod's own name always
  // resolves, because the kubelet writes it into that file.
  void SetNames(const std::string& lines) const;

 private:
  const Json& container() const { return spec().at("containers").at(0); }
  std::string Expand(std::string text) const;
  std::string Field(const std::string& path) const;
  int Port(const Json& port) const;
  std::vector<std::string> PrepareMounts() const;
  // Appends the words that run `command` with the container's user and environment.
  void AppendCommand(const std::vector<std::string>& command,
                     std::vector<std::string>& words) const;

  const Json template_;
  const Placement placement_;
  std::map<std::string, std::string> environment_;
  process::Process process_;
};

// Whether gRPC's health service at `address` reports SERVING for `service`.
bool IsServing(const std::string& address, const std::string& service);

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_POD_H_
