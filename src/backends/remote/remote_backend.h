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

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "protocol/shortcut.h"
#include "tenure/backend.h"
#include "tenure/condition.h"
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

// For a backend whose only endpoint is a name that resolves to replicas. Each function runs on the
// backend's Loop.
struct NameOptions {
  using Found = absl::AnyInvocable<void(absl::StatusOr<std::vector<std::string>>) &&>;
  // Gives the name's addresses, at once or later. It calls nothing after its destruction.
  using LookUp = std::function<void(Found)>;

  LookUp look_up;
  // These may be null. The first gets each view of the cluster that the client has chosen. Until
  // then, the second gets the reason after each try, and a cluster that has answered, if any.
  std::function<void(const ClusterView&)> on_view = nullptr;
  std::function<void(const Condition&, const ClusterId& seen)> on_trouble = nullptr;
};

// The base class of the backends of NewRemoteBackend.
class BackendOfMembers : public Backend {
 public:
  virtual void UseShortcut(std::shared_ptr<Shortcut> shortcut) = 0;
  virtual void UseName(NameOptions options) = 0;
};

// Lets `backend` take answers from the member of its process. `backend` must come from
// NewRemoteBackend, and must have no session yet. Call it at most once. It is inline, because
// StartReplica must also link in a program without this layer (tenure/impl/core.h).
inline void UseShortcut(Backend& backend, std::shared_ptr<Shortcut> shortcut) {
  static_cast<BackendOfMembers&>(backend).UseShortcut(std::move(shortcut));
}

// Makes `backend` ask all addresses of its endpoint before it chooses a cluster. The conditions of
// UseShortcut apply, and `backend` has had no call yet.
inline void UseName(Backend& backend, NameOptions options) {
  static_cast<BackendOfMembers&>(backend).UseName(std::move(options));
}

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REMOTE_BACKEND_H_
