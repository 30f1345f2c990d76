#include "backends/etcd/backend/lease_keeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// A nested Txn needs some of kTxnOpsMax for itself.
constexpr std::size_t kNestedMax = 100;
// Txns that are under way together share a write to etcd's disks.
constexpr int kTxnsAtOnce = 8;
// A renewal has two thirds of the TTL, and must get past a paused member in that time.
constexpr int kAttemptsPerTtl = 8;

}  // namespace

LeaseKeeper::LeaseKeeper(SharedSession& session, std::uint64_t term)
    : session_(session),
      settled_lease_(session.caller.lease),
      settled_term_(term),
      leases_{settled_lease_},
      watch_(session.context.watcher,
             {.keys = session.OwnKeys(),
              .on_start = [this] { tasks_.Spawn(CheckInBackground()); },
              .on_events = [this](std::vector<Event>& events) { OnEvents(events); }}) {}

void LeaseKeeper::OnEvents(const std::vector<Event>& events) {
  for (const Event& event : events) {
    if (!event.deleted) {
      session_.OnPut(event.kv);
    } else if (session_.context.keys.IsSession(event.kv.key) &&
               session_.RevisionOf(event.kv.mod_revision) > session_.caller.session) {
      session_.End(SessionEnd::kExpired, "has expired, or was closed");
    }
  }
}

Task<absl::StatusOr<std::uint64_t>> LeaseKeeper::Check(RetryState& retry) {
  const Txn read{.success = {Read(session_.OwnKeys()), Read({session_.context.keys.meta()})}};
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(read, retry);
  if (!response.ok()) co_return response.status();
  const absl::StatusOr<Meta> meta = MetaOf(FirstKey(*response, 1));
  if (!meta.ok() || !IsSameMeta(*meta, session_.meta))
    session_.End(SessionEnd::kUnknown,
                 "has ended, because etcd was restored or its data was deleted");
  session_.OnOwnKeys(response->responses[0].range.kvs);
  co_return response->header.raft_term;
}

Task<> LeaseKeeper::CheckInBackground() {
  RetryState retry;
  const absl::StatusOr<std::uint64_t> term = co_await Check(retry);
  term.IgnoreError();  // the next renewal checks too
}

// The client counts the lease from its call, so repeating a request here cannot lengthen it.
Task<absl::StatusOr<Reply>> LeaseKeeper::Renew(std::uint64_t attempt, RetryState& retry) {
  retry.urgent = true;
  retry.attempt_timeout =
      std::min(retry.attempt_timeout, absl::Seconds(session_.ttl_s) / kAttemptsPerTtl);
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.mutex.Enter({"lease"});
  co_await turn->Begin();
  const LeaseId lease = session_.caller.lease;
  const absl::StatusOr<LeaseResponse> kept =
      co_await session_.context.client.AskLease(Method::kLeaseKeepAlive, lease, retry);
  if (!kept.ok()) co_return kept.status();
  // A keep-alive alone proves nothing: a leader that is cut off still acknowledges it.
  const absl::StatusOr<std::uint64_t> term = co_await Check(retry);
  if (!term.ok()) co_return term.status();
  if (session_.ended()) co_return session_.end();
  if (kept->ttl_s <= 0) co_return absl::UnavailableError("etcd did not renew the session's lease");
  if (*term != settled_term_ || lease != settled_lease_ || session_.caller.lease != lease) {
    const absl::Status moved = co_await Move(*term, retry);
    if (session_.ended()) co_return session_.end();
    if (!moved.ok()) co_return moved;
  }
  DropReceipts(1);
  Reply reply;
  reply.result = SessionRenewed{attempt, session_.ttl_s * kSecondNs};
  co_return reply;
}

Task<absl::Status> LeaseKeeper::Move(std::uint64_t term, RetryState& retry) {
  const KeySpace& keys = session_.context.keys;
  const absl::StatusOr<LeaseResponse> lease =
      co_await session_.context.client.GrantLease(session_.ttl_s, retry);
  if (!lease.ok()) co_return lease.status();
  leases_.insert(lease->id);
  const auto move = [&lease](const std::string& key) {
    return Op{Put{.key = key, .lease = lease->id, .ignore_value = true}};
  };
  // The session's key goes first. From then on, no write of the session uses a former lease.
  Txn first{.compare = {session_.IsAlive()}};
  first.failure = {Read(session_.OwnKeys()),
                   ReadKeys(keys.Receipts(session_.caller.instance, session_.floor, ~Sequence{0}))};
  first.success = first.failure;
  first.success.insert(first.success.begin(), move(keys.Session(session_.caller.instance)));
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(first, retry);
  if (!response.ok()) co_return response.status();
  session_.OnOwnKeys(response->responses[response->responses.size() - 2].range.kvs);
  if (session_.caller.lease != lease->id)
    co_return absl::UnavailableError("the session's lease has changed");

  std::vector<std::vector<Op>> groups;
  for (const KeyValue& receipt : response->responses.back().range.kvs)
    groups.push_back({If(Exists(receipt.key), move(receipt.key))});
  for (const std::vector<std::string>& group : session_.holdings.KeyGroups()) {
    std::vector<Op>& moves = groups.emplace_back();
    for (const std::string& key : group) moves.push_back(If(Exists(key), move(key)));
  }
  const absl::Status moved = co_await RunGroups(groups, retry);
  if (!moved.ok()) co_return moved;
  settled_lease_ = lease->id;
  settled_term_ = term;
  leases_ = {lease->id};
  co_return absl::OkStatus();
}

Task<absl::Status> LeaseKeeper::RunGroups(const std::vector<std::vector<Op>>& groups,
                                          RetryState& retry) {
  Batch batch{{}, Signal(session_.context.loop)};
  for (auto group = groups.begin(); group != groups.end();) {
    Txn& txn = batch.txns.emplace_back(Txn{.compare = {session_.IsAlive()}});
    // etcd refuses a Txn that may put a key twice. The two names of an attempt share their notice.
    std::set<std::string> named;
    for (; group != groups.end() && txn.success.size() + group->size() <= kNestedMax; ++group) {
      for (const Op& op : *group) {
        if (named.insert(std::get<Txn>(op.request).compare.at(0).keys.key).second)
          txn.success.push_back(op);
      }
    }
  }
  Tasks senders;
  for (int i = 0; i < kTxnsAtOnce; ++i) senders.Spawn(Send(batch, retry));
  while (!senders.empty()) co_await batch.progress.Next();
  co_return batch.status;
}

Task<> LeaseKeeper::Send(Batch& batch, RetryState& retry) {
  while (batch.next < batch.txns.size() && batch.status.ok()) {
    const absl::StatusOr<TxnResponse> response =
        co_await session_.Run(batch.txns[batch.next++], retry);
    batch.status.Update(response.status());
    if (response.ok() && !response->succeeded)
      batch.status.Update(absl::UnavailableError("the session's lease has changed"));
  }
  batch.progress.Set();
}

Task<absl::StatusOr<Reply>> LeaseKeeper::Close(RetryState& retry) {
  session_.closing = true;
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.mutex.EnterAll();
  co_await turn->Begin();
  retry.urgent = true;
  // Only a lost holder leaves a delay behind.
  std::vector<std::vector<Op>> delays;
  for (const auto& entry : session_.holdings.holds()) {
    const NameKeys& keys = entry.second.keys();
    const Claim& hold = entry.second.holders().begin()->second;
    if (hold.delay_ns > 0)
      delays.push_back({If(Exists(keys.Holder(hold.id)), Erase(keys.delay()))});
  }
  const absl::Status erased = co_await RunGroups(delays, retry);
  if (absl::IsCancelled(erased)) co_return erased;

  Reply reply =
      Refusal(ReplyCode::kSessionEnded, "session ", session_.caller.session, " has expired");
  const std::set<LeaseId> leases = leases_;
  for (const LeaseId lease : leases) {
    const absl::StatusOr<LeaseResponse> revoked =
        co_await session_.context.client.AskLease(Method::kLeaseRevoke, lease, retry);
    if (!revoked.ok() && !absl::IsNotFound(revoked.status())) co_return revoked.status();
    if (revoked.ok() || retry.unresolved > 0) reply = {.result = SessionClosed{}};
  }
  session_.End(SessionEnd::kClosed, "was closed");
  co_return reply;
}

void LeaseKeeper::DropReceipts(Sequence at_least) {
  const Sequence through = std::min(session_.acknowledged, session_.last_receipt);
  if (floors_.empty() && !session_.closing && through >= session_.floor + at_least)
    floors_.Spawn(RaiseFloor());
}

Task<> LeaseKeeper::RaiseFloor() {
  const ClaimId last{session_.caller.instance, session_.acknowledged};
  const std::string key = session_.context.keys.Session(last.instance);
  const std::string floor = FloorBytes(last.sequence);
  const Txn raise{
      {session_.IsAlive(), ValueBelow(key, floor)},
      {Rewrite(key, floor + Encode(SessionInfo{session_.caller.label, session_.ttl_s})),
       {Delete{session_.context.keys.Receipts(last.instance, session_.floor, last.sequence)}}}};
  RetryState retry;
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(raise, retry);
  if (response.ok() && response->succeeded)
    session_.floor = std::max(session_.floor, last.sequence);
}

void LeaseKeeper::DropNotice(const std::string& key) {
  tasks_.Spawn(RunInBackground({.success = {Erase(key)}}));
}

Task<> LeaseKeeper::RunInBackground(Txn txn) {
  RetryState retry;
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(txn, retry);
  response.IgnoreError();
}

}  // namespace tenure::etcd
