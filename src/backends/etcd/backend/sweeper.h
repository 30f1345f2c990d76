// Deletes expired records. Every client that uses idempotency keys does so.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_SWEEPER_H_
#define TENURE_BACKENDS_ETCD_BACKEND_SWEEPER_H_

#include <string>

#include "backends/etcd/backend/context.h"
#include "backends/etcd/backend/retention_clock.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"

namespace tenure::etcd {

class Sweeper {
 public:
  Sweeper(Context& context, RetentionClock& clock) : context_(context), clock_(clock) {}

  // Sweeps now and about once a minute from then on. Does nothing the second time.
  void Start();

 private:
  Task<> Run();
  // Sweeps from the key `from` on, and advances that. True if more records are due.
  Task<bool> SweepSome(std::string& from, RetryState& retry);

  Context& context_;
  RetentionClock& clock_;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_SWEEPER_H_
