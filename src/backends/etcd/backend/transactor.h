// Runs a rule against etcd until its decision holds, and makes a command take effect only once.
//
// A command writes a receipt with its reply, in the same Txn as its effect. That Txn compares that
// there is no receipt yet, and that the sequence number is above the session's floor. So it can be
// sent again, and a copy that arrives late does nothing.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_TRANSACTOR_H_
#define TENURE_BACKENDS_ETCD_BACKEND_TRANSACTOR_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/etcd/backend/further_leases.h"
#include "backends/etcd/backend/mirrors.h"
#include "backends/etcd/backend/retention_clock.h"
#include "backends/etcd/backend/shared_session.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rules/decision.h"

namespace tenure::etcd {

// The pause before a write that etcd has refused is tried again.
inline constexpr absl::Duration kAfterRefusal = absl::Milliseconds(500);

struct Job {
  // Where the first facts come from. A name that the source does not know counts as unused.
  enum class Guess : std::uint8_t { kNone, kMirrors, kHolds };

  std::vector<Name> names;
  Guess guess = Guess::kNone;
  std::function<Decision(const Facts&)> rule;
  Sequence sequence =
      0;  // 0: the job needs no receipt, because its compares make it safe to repeat
  Sequence cancelled = 0;  // the command whose receipt is Facts::cancelled
};

class Transactor {
 public:
  Transactor(SharedSession& session, FurtherLeases& further, const Mirrors& mirrors,
             RetentionClock& clock)
      : session_(session), further_(further), mirrors_(mirrors), clock_(clock) {}

  // The caller must have the turn for the job's names. Errors are those of Client.
  Task<absl::StatusOr<Reply>> Run(const Job& job, RetryState& retry);

 private:
  // The facts of one read.
  struct Snapshot {
    std::vector<Queue> queues;
    std::optional<Reply> receipt;
    std::optional<Reply> cancelled;
    Revision revision = 0;
  };

  // What the earlier writes of a job have met.
  struct Failures {
    Backoff pauses;  // after conflicts
    int conflicts = 0;
    absl::Status full = {};  // set once etcd has refused a write for lack of space
  };
  // Without `answer` and `reads`, the facts must be read again.
  struct WriteResult {
    std::optional<absl::StatusOr<Reply>> answer;  // ends the job
    std::optional<TxnResponse> reads;             // the results of Reads(), after a conflict
    bool may_be_applied = false;                  // although etcd has refused it
  };

  // Applies the rule, writes its decision, and learns the new facts, until there is an answer.
  Task<absl::StatusOr<Reply>> Decide(const Job& job, RetryState& retry);
  Decision Apply(const Job& job, const std::optional<Snapshot>& snapshot, int conflicts) const;
  bool NeedsNoWrite(const Job& job, const Decision& decision, const RetryState& retry) const;
  Task<WriteResult> TryToWrite(const Job& job, Decision& decision, Failures& failures,
                               RetryState& retry);
  // If a compare fails, the response has the results of Reads().
  Task<absl::StatusOr<TxnResponse>> Write(const Job& job, Decision& decision, bool with_receipt,
                                          RetryState& retry);
  Task<absl::StatusOr<TxnResponse>> ReadFacts(const Job& job, bool may_be_applied,
                                              RetryState& retry);
  std::vector<Op> Reads(const Job& job) const;
  Snapshot Learn(const Job& job, const TxnResponse& response);
  // The answer to a command that has run before, or whose session has ended.
  std::optional<Reply> AnswerWithoutRule(const Job& job, const Snapshot& snapshot) const;

  SharedSession& session_;
  FurtherLeases& further_;
  const Mirrors& mirrors_;
  RetentionClock& clock_;
  // Commands up to this one may have a write under way that was never answered.
  Sequence uncertain_through_ = 0;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_TRANSACTOR_H_
