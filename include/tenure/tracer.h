// SPDX-License-Identifier: Apache-2.0
// The interface through which a service traces its calls (docs/operate/slow_calls.md).
#ifndef TENURE_TRACER_H_
#define TENURE_TRACER_H_

#include "tenure/internal/toolchain.h"

#include <memory>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure {

// The texts last until Tracer::Begin returns.
struct CallBegin {
  // For locks: lock, lock_shared, acquire_permits, acquire_all, unlock, downgrade, reserve, break,
  // inspect. For elections: campaign, proclaim, resign, hand_over, get_election. For keys: begin,
  // wait, checkpoint, extend, complete, fail, abandon, forget, get_key. For values: get_value,
  // list_values, set_value, erase_value. Execute is a begin, and then a complete, fail or abandon.
  absl::string_view kind;
  // Any bytes. A key is "scope/key", with the scope() of IdempotencyStore::ForCaller if it has a
  // caller. A set of locks has its first three names.
  absl::string_view name;
};

// The three times add up to the call's duration.
struct CallEnd {
  absl::Status status;  // the call's result. kAborted for a key that is still in progress
  Revision token = 0;   // of the grant that the call got or used, or 0
  // Until the call was sent: it waited for a session, for earlier calls, or because of overload.
  absl::Duration in_client;
  // Until the cluster's first answer. That includes the search for a leader.
  absl::Duration on_the_way;
  absl::Duration in_queue;  // from the answer that the call is queued, until its end
  // The label of the holder that the call first waited for, or empty. It lasts until End returns.
  absl::string_view holder;
};

// Is told of each call that asks the cluster about a lock, an election, a key or a value. That
// includes the calls of electors, jobs and work groups. It is not told of observers, or of the
// release by a guard's destructor.
//
// Tenure calls it from several threads at once, and holds no mutex meanwhile. Both methods may run
// on a Loop, so they must neither block nor throw.
class Tracer {
 public:
  class Span {
   public:
    virtual ~Span() = default;
    // Runs once, on any thread, before the caller gets its result. The span is then destroyed.
    virtual void End(const CallEnd& end) = 0;
  };

  virtual ~Tracer() = default;

  // Runs inside the call, on the caller's thread, so it can read that thread's trace context. Only
  // the test kit uses another thread. Return null to leave the call out.
  virtual std::unique_ptr<Span> Begin(const CallBegin& begin) = 0;
};

}  // namespace tenure

#endif  // TENURE_TRACER_H_
