#include "backends/etcd/backend/deadlines.h"

#include <memory>
#include <utility>

#include "backends/etcd/rules/holds.h"

namespace tenure::etcd {
namespace {

constexpr std::int64_t kRetryAfterNs = 1'000'000'000;

}  // namespace

void Deadlines::Set(const Name& operation, Revision token, std::int64_t deadline_ns) {
  if (deadline_ns == kWaitForever) return Clear(token);
  Loop& loop = session_.context.loop;
  const Instant at = loop.Now().PlusNs(deadline_ns);
  deadlines_[token] = {
      at, loop.At(at, [this, operation, token] { tasks_.Spawn(Mark(operation, token)); })};
}

Task<> Deadlines::Mark(Name operation, Revision token) {
  Job job{{std::move(operation)}, Job::Guess::kHolds};
  job.rule = [token](const Facts& facts) { return MarkOverdue(token, facts); };
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.Enter(job.names, /*urgent=*/true);
  co_await turn->Begin();
  const auto deadline = deadlines_.find(token);
  // An Extend may have had its turn first.
  if (deadline == deadlines_.end() || !session_.context.loop.Now().Reached(deadline->second.at))
    co_return;
  deadlines_.erase(deadline);
  RetryState retry;
  retry.wanted = [this] { return !session_.closing; };
  const absl::StatusOr<Reply> marked = co_await transactor_.Run(job, retry);
  if (!marked.ok() && !session_.closing) Set(job.names[0], token, kRetryAfterNs);
}

}  // namespace tenure::etcd
