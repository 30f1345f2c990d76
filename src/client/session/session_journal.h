// Records a coordinator's sessions on disk, so that the next process can close them after a crash
// (docs/internals/raft.md).
#ifndef TENURE_CLIENT_SESSION_SESSION_JOURNAL_H_
#define TENURE_CLIENT_SESSION_SESSION_JOURNAL_H_

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Thread-safe, and never blocks. Changes take effect in the order of the calls. The callback `done`
// may be null. It runs on any thread, or never if the disk hangs.
class SessionJournal {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  virtual ~SessionJournal() = default;

  virtual void Record(SessionId session, InstanceKey key, Done done) = 0;
  // After `done` has got OK, no later process finds the session.
  virtual void Erase(SessionId session, Done done) = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_SESSION_JOURNAL_H_
