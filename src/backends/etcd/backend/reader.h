// Answers the reads. Each reply shows one revision of etcd.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_READER_H_
#define TENURE_BACKENDS_ETCD_BACKEND_READER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/backend/retention_clock.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/queue.h"
#include "tenure/command.h"

namespace tenure::etcd {

// Serves one read.
class Reader {
 public:
  Reader(Context& context, RetentionClock& clock, RetryState& retry)
      : context_(context), clock_(clock), retry_(retry) {}

  // `operation` must outlive the task.
  // With `brief`, a status counts no sessions and locks.
  Task<absl::StatusOr<Reply>> Run(const Operation& operation, bool brief);

 private:
  // Returns false to end the scan.
  using Visit = std::function<bool(const Queue& queue)>;

  Task<absl::Status> Dispatch(const Operation& operation);
  Task<absl::Status> Get(Name name, Revision after);
  Task<absl::Status> ListNames(const Name& start, std::string after, std::uint32_t limit);
  Task<absl::Status> List(ObjectKind kind, KeyRange keys, std::uint32_t limit);
  Task<absl::Status> List(const ReadValues& read);
  Task<absl::Status> List(const HolderQuery& query);
  Task<absl::Status> List(const ListSessions& list);
  Task<absl::Status> Status();

  // Runs `reads`, and sets `scales_` and the reply's revision.
  Task<absl::StatusOr<TxnResponse>> ReadNow(std::vector<Op> reads);
  // Visits the queues in `keys`, in pages.
  Task<absl::Status> Scan(KeyRange keys, bool keys_only, Visit visit);

  Context& context_;
  RetentionClock& clock_;
  RetryState& retry_;
  bool brief_ = false;
  Scales scales_;
  Reply reply_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_READER_H_
