// The Backend for a replicated cluster. It finds and follows the leader over Links, resends
// requests where that is safe, and carries all sessions of a process over one connection. The Links
// are a transport's connections for remote clients, an in-memory port for a member's own process,
// and virtual connections in tests.
#ifndef TENURE_BACKENDS_REMOTE_REMOTE_BACKEND_H_
#define TENURE_BACKENDS_REMOTE_REMOTE_BACKEND_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "protocol/shortcut.h"
#include "tenure/backend.h"
#include "tenure/link.h"
#include "tenure/log_record.h"
#include "tenure/loop.h"

namespace tenure::backends {

struct RemoteBackendOptions {
  // The addresses to try first, in turn. The client learns the leader and the other members from
  // them.
  std::vector<std::string> endpoints;
  // The id of the only cluster to accept, besides its successors after a disaster recovery. Empty:
  // the client adopts the first cluster that answers.
  ClusterId cluster = {};
  // Every link leads to the member in this process, which forwards requests by itself.
  bool own_member = false;
  // The limit on pending reads, and that on other calls. Further calls fail with
  // kResourceExhausted, except those that renew or release something.
  std::size_t calls_max = 65536;
  // How long the backend's destructor waits for answers to closes and unlocks that were sent
  // already, if a member is connected. Tests on simulated time set it to zero.
  absl::Duration linger = absl::Milliseconds(300);
  std::uint64_t seed = 1;                                 // seeds the random jitter of the backoff
  std::function<void(const LogRecord&)> log_record = {};  // as in CoordinatorOptions
};

// The backend does its work on `loop`. When it is destroyed, it drops its reference to `loop`:
// never on the Loop's own thread, unless `linger` is zero. Objects that `factory` uses must live as
// long as `loop`.
std::shared_ptr<Backend> NewRemoteBackend(std::shared_ptr<Loop> loop, LinkFactory factory,
                                          const RemoteBackendOptions& options);

// The base class of the backends of NewRemoteBackend.
class BackendWithShortcut : public Backend {
 public:
  virtual void UseShortcut(std::shared_ptr<Shortcut> shortcut) = 0;
};

// Lets `backend` take answers from the member of its process. `backend` must come from
// NewRemoteBackend, and must have no session yet. Call it at most once. It is inline, because
// StartReplica must also link in a program without this layer (tenure/impl/core.h).
inline void UseShortcut(Backend& backend, std::shared_ptr<Shortcut> shortcut) {
  static_cast<BackendWithShortcut&>(backend).UseShortcut(std::move(shortcut));
}

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REMOTE_BACKEND_H_
