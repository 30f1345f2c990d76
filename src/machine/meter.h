// Lets a member measure what its machine does.
#ifndef TENURE_MACHINE_METER_H_
#define TENURE_MACHINE_METER_H_

#include <cstdint>

#include "tenure/history.h"
#include "tenure/reply.h"

namespace tenure::machine {

// The machine calls these while it applies an entry, at every machine version. They must not call
// the machine. Times are cluster time.
class Meter {
 public:
  // `waited_ns` is 0 if the request did not queue.
  virtual void OnGranted(ObjectKind kind, LockMode mode, std::int64_t waited_ns) = 0;
  virtual void OnEnded(ObjectKind kind, HistoryEvent how, std::int64_t held_ns) = 0;
  // `left_ns` is what was left of the lease when the renewal arrived.
  virtual void OnRenewed(std::int64_t left_ns, std::int64_t ttl_ns) = 0;
  // `how` is kClosed, or a loss.
  virtual void OnSessionEnded(HistoryEvent how) = 0;

 protected:
  ~Meter() = default;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_METER_H_
