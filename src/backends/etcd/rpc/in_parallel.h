// Runs many requests, of which only some are under way at a time.
#ifndef TENURE_BACKENDS_ETCD_RPC_IN_PARALLEL_H_
#define TENURE_BACKENDS_ETCD_RPC_IN_PARALLEL_H_

#include <cstddef>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"
#include "tenure/loop.h"

namespace tenure::etcd {

class InParallel {
 public:
  using Job = std::function<Task<absl::Status>(std::size_t index)>;

  InParallel(Loop& loop, std::size_t count, Job job)
      : count_(count), job_(std::move(job)), progress_(loop) {}

  // Runs the job for each index below `count`. Starts no further one after an error, and returns
  // that error.
  Task<absl::Status> Run(int at_once) {
    Tasks workers;
    for (int i = 0; i < at_once && next_ < count_; ++i) workers.Spawn(Work());
    while (!workers.empty()) co_await progress_.Next();
    co_return status_;
  }

 private:
  Task<> Work() {
    while (next_ < count_ && status_.ok()) {
      const absl::Status status = co_await job_(next_++);
      status_.Update(status);
    }
    progress_.Set();
  }

  const std::size_t count_;
  const Job job_;
  Signal progress_;
  std::size_t next_ = 0;
  absl::Status status_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_IN_PARALLEL_H_
