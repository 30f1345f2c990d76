// The Backend over Kubernetes' Leases. src/backends/k8s/README.md says how it works.
#ifndef TENURE_BACKENDS_K8S_ENGINE_H_
#define TENURE_BACKENDS_K8S_ENGINE_H_

#include <memory>

#include "backends/k8s/context.h"
#include "tenure/backend.h"

namespace tenure::k8s {

// `options.http` runs its callbacks on `loop`.
std::shared_ptr<Backend> NewLeaseBackend(std::shared_ptr<Loop> loop, BackendOptions options);

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_ENGINE_H_
