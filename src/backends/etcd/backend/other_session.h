// Commands for a session that this backend does not run: it has ended, or another client opened it.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_OTHER_SESSION_H_
#define TENURE_BACKENDS_ETCD_BACKEND_OTHER_SESSION_H_

#include "absl/status/statusor.h"
#include "backends/etcd/backend/call.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/task.h"
#include "tenure/reply.h"

namespace tenure::etcd {

// Closes the session, or repeats a receipt. It refuses all else, because only the backend that
// opened a session knows which keys to move to a new lease.
Task<absl::StatusOr<Reply>> RunForOtherSession(Context& context, Call& call);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_OTHER_SESSION_H_
