#include "backends/etcd/backend/sweeper.h"

#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kSweepEveryMax = absl::Seconds(80);  // with jitter, from half of this
constexpr std::int64_t kRecordsAtOnce = 64;
// Records that are written again must fit into one request of 1.5 MiB.
constexpr std::size_t kTxnBytesMax = 512 << 10;

}  // namespace

void Sweeper::Start() {
  if (tasks_.empty()) tasks_.Spawn(Run());
}

Task<> Sweeper::Run() {
  RetryState retry;
  Backoff pauses = context_.client.NewBackoff(kSweepEveryMax, /*first=*/kSweepEveryMax);
  while (true) {
    const absl::Status read = co_await clock_.Read(absl::Seconds(1), retry);
    // A read from the beginning would visit all entries that were deleted so far.
    std::string from = context_.keys.ExpiriesThrough(0).key;
    for (bool more = read.ok(); more;) more = co_await SweepSome(from, retry);
    co_await Sleep(context_.loop, pauses.Next());
  }
}

Task<bool> Sweeper::SweepSome(std::string& from, RetryState& retry) {
  Scales scales;
  clock_.Fill(scales);
  const Txn list{.success = {{Range{{from, context_.keys.ExpiriesThrough(scales.clock_min_s).end},
                                    kRecordsAtOnce}}}};
  const absl::StatusOr<TxnResponse> due = co_await context_.client.Run(list, retry);
  if (!due.ok() || FirstKey(*due, 0) == nullptr) co_return false;
  const std::vector<KeyValue>& entries = due->responses[0].range.kvs;

  std::vector<Queue> queues;
  Txn read;
  for (const KeyValue& entry : entries) {
    Name name = Parse<Name>(entry.value).value_or(Name());
    name.kind = ObjectKind::kOperation;
    read.success.push_back(Read(queues.emplace_back(context_.keys.Of(name)).keys().all()));
  }
  const absl::StatusOr<TxnResponse> records = co_await context_.client.Run(read, retry);
  if (!records.ok()) co_return false;

  if (!clock_.has_reading()) co_return false;
  clock_.Fill(scales);
  Txn sweep;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < entries.size() && bytes < kTxnBytesMax; ++i) {
    queues[i].SetAll(records->responses[i].range.kvs);
    bytes +=
        Encode(sweep.success.emplace_back(Op{Sweep(context_.keys, scales, entries[i], queues[i])}))
            .size();
  }
  from = entries[sweep.success.size() - 1].key + '\0';
  const absl::StatusOr<TxnResponse> swept = co_await context_.client.Run(sweep, retry);
  co_return swept.ok() && (due->responses[0].range.more || sweep.success.size() < entries.size());
}

}  // namespace tenure::etcd
