// SPDX-License-Identifier: Apache-2.0
// A coordinator on the Lease objects of Kubernetes (docs/use/k8s_leases.md). It has elections,
// their observers, and a few exclusive locks. Part of tenure::k8s.
#ifndef TENURE_K8S_CONNECT_H_
#define TENURE_K8S_CONNECT_H_

#include "tenure/internal/toolchain.h"

#include <string>

#include "absl/status/statusor.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"

namespace tenure::k8s {

struct ConnectOptions {
  CoordinatorOptions coordinator = {};
  // The namespace of the Leases. Empty: that of the pod.
  std::string name_space = {};
  // Each Lease's name begins with this. With "shop-", the election "billing" is the Lease
  // "shop-billing". At most 100 lower-case letters, digits, '-' and '.'.
  std::string prefix = {};

  // The API server, as "https://host:port". Empty: that of the pod, whose service account then also
  // gives the next two if they are empty. Otherwise nothing comes from the pod.
  std::string server = {};
  // The path of the authorities to trust, in PEM. Empty: those of the system.
  std::string tls_ca = {};
  // The path of a bearer token. It is read again for each request.
  std::string token_file = {};
};

// Returns at once, and starts two threads. It loads libcurl. It does not fail if the API server is
// down; the coordinator's calls do.
//   kInvalidArgument     An option is wrong or missing, or a file cannot be read
//   kFailedPrecondition  libcurl is not installed
//   kResourceExhausted   The process is at its limit of threads or of open files
absl::StatusOr<Coordinator> Connect(ConnectOptions options);

// Connects by a URI, as tenure::Open does: "k8s://NAMESPACE/PREFIX". It takes the settings server,
// tls_ca and token_file, which override those of `defaults`. The errors are those of Connect.
absl::StatusOr<Coordinator> Open(TextArg uri, ConnectOptions defaults = {});

}  // namespace tenure::k8s

#endif  // TENURE_K8S_CONNECT_H_
