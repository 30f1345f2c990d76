// The Backend over etcd. src/backends/etcd/README.md says how it works.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_ETCD_BACKEND_H_
#define TENURE_BACKENDS_ETCD_BACKEND_ETCD_BACKEND_H_

#include <memory>

#include "backends/etcd/backend/context.h"
#include "tenure/backend.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// The channels of `options.client.dialer` run on `loop`. The backend keeps `loop` alive, and never
// destroys it on the Loop's own thread. It repeats a request even without CallOptions::retry, where
// that cannot change what the answer promises.
std::shared_ptr<Backend> NewEtcdBackend(std::shared_ptr<Loop> loop, BackendOptions options);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_ETCD_BACKEND_H_
