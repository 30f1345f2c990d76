#include "backends/etcd/backend/further_leases.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>

#include "backends/etcd/rpc/in_parallel.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// Observers take a hold for lost if its session's key is gone too. So a further lease lasts this
// much longer than the session's, which is renewed after it.
constexpr std::int64_t kOutlivesS = 2;
// Receipts stay on the session's lease until so many commands are not acknowledged.
constexpr Sequence kOwnReceiptsMax = 256;
// Further ones go round these shards, which have room for the 8,192 commands of a client.
constexpr Sequence kReceiptsInARow = 128;
constexpr Shard kReceiptShards = 64;
constexpr std::size_t kUnusedKept = 8;
constexpr int kLeasesAtOnce = 128;

}  // namespace

Shard FurtherLeases::ShardOfReceipt(Sequence sequence) const {
  if (sequence <= session_.acknowledged + kOwnReceiptsMax) return 0;
  return 1 + sequence / kReceiptsInARow % kReceiptShards;
}

Shard FurtherLeases::ShardOfKey(const std::string& key) const {
  const KeySpace& keys = session_.context.keys;
  if (const auto ticket = keys.TicketOf(key)) return ShardOf(ticket->second);
  if (const Sequence sequence = keys.ReceiptSequenceOf(key)) return ShardOfReceipt(sequence);
  const std::optional<ClaimId> id = ClaimIdOf(key);
  return id.has_value() && id->instance == session_.caller.instance ? ShardOf(*id) : 0;
}

Task<absl::Status> FurtherLeases::Spread(LeaseId own, Txn& txn, RetryState& retry) {
  for (Op& op : txn.success) {
    auto* const put = std::get_if<Put>(&op.request);
    if (put == nullptr || put->lease != own) continue;
    const Shard shard = ShardOfKey(put->key);
    if (Find(own, shard) == 0) {
      const absl::Status awaited = co_await Await(own, shard, retry);
      if (!awaited.ok()) co_return awaited;
      // The session has moved, so the Txn will fail its compare.
      if (Find(own, shard) == 0) break;
    }
    put->lease = Find(own, shard);
  }
  co_return absl::OkStatus();
}

// One turn also serves the requests that wait behind it.
Task<absl::Status> FurtherLeases::Await(LeaseId own, Shard shard, const RetryState& retry) {
  awaited_.insert(shard);
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.EnterLeases(/*urgent=*/false);
  co_await turn->Begin();
  awaited_.erase(shard);
  if (session_.caller.lease != own || Find(own, shard) != 0) co_return absl::OkStatus();
  std::vector<Shard> shards = {shard};
  while (!awaited_.empty() && shards.size() < kLeasesAtOnce)
    shards.push_back(awaited_.extract(awaited_.begin()).value());
  // Renewals wait for this. An unused lease leaves the caller's own command in no doubt.
  RetryState hurried{retry.wanted};
  session_.Hurry(hurried);
  co_return co_await Provide(own, std::move(shards), hurried);
}

LeaseId FurtherLeases::Find(LeaseId own, Shard shard) const {
  if (shard == 0) return own;
  const auto found = leases_.find({own, shard});
  return found == leases_.end() ? 0 : found->second;
}

Task<absl::Status> FurtherLeases::Provide(LeaseId own, std::vector<Shard> shards,
                                          RetryState& retry) {
  InParallel grants(session_.context.loop, shards.size(),
                    [&](std::size_t i) { return Grant(own, shards[i], retry); });
  co_return co_await grants.Run(kLeasesAtOnce);
}

Task<absl::Status> FurtherLeases::Grant(LeaseId own, Shard shard, RetryState& retry) {
  if (Find(own, shard) != 0) co_return absl::OkStatus();
  const KeySpace& keys = session_.context.keys;
  const std::string& instance = session_.caller.instance;
  if (!watch_.has_value()) {
    WatchOptions options{.keys = keys.LeaseKeys(instance)};
    options.on_events = [this](std::vector<Event>& events) {
      for (const Event& event : events) {
        if (event.deleted) OnGone(event.kv.key);
      }
    };
    watch_.emplace(session_.context.watcher, std::move(options));
  }
  const absl::StatusOr<LeaseResponse> lease =
      co_await session_.context.client.GrantLease(session_.ttl_s + kOutlivesS, retry);
  if (!lease.ok()) co_return lease.status();
  const Txn mark{.success = {Write(keys.LeaseKey(instance, lease->id), "", lease->id)}};
  const absl::StatusOr<TxnResponse> marked = co_await session_.Run(mark, retry);
  if (marked.ok()) leases_[{own, shard}] = lease->id;
  co_return marked.status();
}

Task<absl::Status> FurtherLeases::Ask(Method method, LeaseId lease, RetryState& retry) {
  const absl::StatusOr<LeaseResponse> answer =
      co_await session_.context.client.AskLease(method, lease, retry);
  if (method == Method::kLeaseRevoke && absl::IsNotFound(answer.status()))
    co_return absl::OkStatus();
  if (method == Method::kLeaseKeepAlive && answer.ok() && answer->ttl_s <= 0)
    co_return absl::NotFoundError("etcd did not renew one of the session's leases");
  co_return answer.status();
}

Task<absl::Status> FurtherLeases::KeepAlive(LeaseId own, RetryState& retry) {
  std::vector<LeaseId> leases;
  for (const auto& [of, lease] : leases_) {
    if (of.first == own) leases.push_back(lease);
  }
  InParallel renewals(session_.context.loop, leases.size(), [&](std::size_t i) {
    return Ask(Method::kLeaseKeepAlive, leases[i], retry);
  });
  co_return co_await renewals.Run(kLeasesAtOnce);
}

Task<absl::Status> FurtherLeases::RevokeAll(RetryState& retry) {
  const std::vector<LeaseId> leases = all();
  InParallel revocations(session_.context.loop, leases.size(), [&](std::size_t i) {
    return Ask(Method::kLeaseRevoke, leases[i], retry);
  });
  co_return co_await revocations.Run(kLeasesAtOnce);
}

void FurtherLeases::KeepOnly(LeaseId own) {
  std::erase_if(leases_, [own](const auto& entry) { return entry.first.first != own; });
}

bool FurtherLeases::AreMostlyUnused() const {
  return leases_.size() > 2 * session_.holdings.shards_in_use() + kUnusedKept &&
         ShardOfReceipt(session_.last_receipt) == 0;
}

std::vector<LeaseId> FurtherLeases::all() const {
  std::vector<LeaseId> leases;
  leases.reserve(leases_.size());
  for (const auto& [of, lease] : leases_) leases.push_back(lease);
  return leases;
}

void FurtherLeases::OnLeaseKeys(const std::vector<LeaseId>& expected,
                                const std::vector<KeyValue>& kvs) {
  std::set<LeaseId> present;
  for (const KeyValue& kv : kvs) present.insert(kv.lease);
  for (const LeaseId lease : expected) {
    if (!present.contains(lease))
      OnGone(session_.context.keys.LeaseKey(session_.caller.instance, lease));
  }
}

void FurtherLeases::OnGone(const std::string& lease_key) {
  const bool in_use = std::ranges::any_of(leases_, [&](const auto& entry) {
    return session_.context.keys.LeaseKey(session_.caller.instance, entry.second) == lease_key;
  });
  if (in_use)
    session_.End(SessionEnd::kExpired,
                 "has ended, because one of its leases was revoked or has expired");
}

}  // namespace tenure::etcd
