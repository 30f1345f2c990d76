// The blocking form of WorkGroup::Run. The calling thread starts and joins one thread for each
// partition, so the Loop does neither.
#ifndef TENURE_GROUPS_PARTITION_THREADS_H_
#define TENURE_GROUPS_PARTITION_THREADS_H_

#include <exception>
#include <list>
#include <optional>
#include <stop_token>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/threads/user_threads.h"
#include "groups/group_run.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

class PartitionThreads {
 public:
  PartitionThreads(Loop& loop, absl::FunctionRef<void(const Partition&)> work)
      : loop_(loop), work_(work), monitor_(loop) {}

  // Starts the GroupRun.
  using Start = absl::FunctionRef<void(WorkOptions, GroupRun::WorkFunction, GroupRun::Done)>;
  // Call it once. Rethrows the first exception of `work`.
  absl::Status Run(Start start, WorkOptions options);

 private:
  using Threads = std::list<UserThread>;

  // What other threads pass to the thread of Run().
  struct Mail {
    std::vector<Partition> granted;
    std::vector<Threads::iterator> ended;
    std::exception_ptr thrown;
    std::optional<absl::Status> left;
  };
  void Send(absl::FunctionRef<void(Mail&)> write);
  void StartWork(Partition partition);

  Loop& loop_;
  const absl::FunctionRef<void(const Partition&)> work_;
  std::stop_source leave_;
  Threads threads_;

  Monitor monitor_;
  std::optional<Mail> mail_;  // guarded by monitor_
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_PARTITION_THREADS_H_
