// A real control plane of Kubernetes on loopback: etcd, the API server, the scheduler and some
// controllers.
#ifndef TENURE_TESTS_PLATFORM_API_SERVER_H_
#define TENURE_TESTS_PLATFORM_API_SERVER_H_

#include <string>
#include <vector>

#include "tests/platform/programs.h"
#include "tests/support/process.h"
#include "tests/support/scratch_directory.h"

namespace tenure::platform {

// There is no kubelet. So pods stay pending until a test writes their status. A test may add nodes.
class ApiServer {
 public:
  // The name of a program that is missing, or an empty string.
  static std::string MissingProgram();

  // Returns when the API server is ready. Throws if it does not start.
  explicit ApiServer(bool with_controllers = true);
  void Kill() { server_ = {}; }
  // Kills the API server, and returns when a new one is ready.
  void Restart();

  int port() const { return port_; }
  // Of a file in the scratch directory, which has ca.pem and kubeconfig.
  std::string Path(const std::string& name) const { return scratch_.path() + "/" + name; }

  // Runs a script with `bash -e`, in a scratch directory that has a link to examples. There,
  // kubectl talks to this server only.
  process::Result Run(const std::string& script, const std::string& input = "") const;
  // The same, but returns the standard output, and throws if the script fails.
  std::string Must(const std::string& script) const;

 private:
  const for_testing::ScratchDirectory scratch_;
  int port_ = 0;
  std::string etcd_url_;
  process::Process etcd_;
  process::Process server_;
  process::Process controllers_;
  process::Process scheduler_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_API_SERVER_H_
