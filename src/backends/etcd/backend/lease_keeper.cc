#include "backends/etcd/backend/lease_keeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backends/etcd/rpc/in_parallel.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// A nested Txn needs some of kTxnOpsMax for itself.
constexpr std::size_t kNestedMax = 100;
// Txns that are under way together share a write to etcd's disks.
constexpr int kTxnsAtOnce = 8;

Op MoveTo(LeaseId lease, const std::string& key) {
  return {Put{.key = key, .lease = lease, .ignore_value = true}};
}

}  // namespace

LeaseKeeper::LeaseKeeper(SharedSession& session, FurtherLeases& further, std::uint64_t term)
    : session_(session),
      further_(further),
      settled_term_(term),
      leases_{session.caller.lease},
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
  const KeySpace& keys = session_.context.keys;
  Txn read{.success = {Read(session_.OwnKeys()), Read({keys.meta()})}};
  const std::vector<LeaseId> further = further_.all();
  if (!further.empty()) read.success.push_back(Read(keys.LeaseKeys(session_.caller.instance)));
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(read, retry);
  if (!response.ok()) co_return response.status();
  const absl::StatusOr<Meta> meta = MetaOf(FirstKey(*response, 1));
  if (!meta.ok() || !IsSameMeta(*meta, session_.meta))
    session_.End(SessionEnd::kUnknown,
                 "has ended, because etcd was restored or its data was deleted");
  session_.OnOwnKeys(response->responses[0].range.kvs);
  if (!further.empty()) further_.OnLeaseKeys(further, response->responses[2].range.kvs);
  co_return response->header.raft_term;
}

Task<> LeaseKeeper::CheckInBackground() {
  RetryState retry;
  const absl::StatusOr<std::uint64_t> term = co_await Check(retry);
  term.IgnoreError();  // the next renewal checks too
}

// The client counts the lease from its call, so repeating a request here cannot lengthen it.
Task<absl::StatusOr<Reply>> LeaseKeeper::Renew(std::uint64_t attempt, RetryState& retry) {
  session_.Hurry(retry);
  const std::uint64_t number = ++renewals_;
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.EnterLeases(/*urgent=*/true);
  co_await turn->Begin();
  // On a slow etcd, renewals would otherwise queue up, and each would be older than the last.
  if (number != renewals_) co_return absl::UnavailableError("a later renewal has taken its place");
  const LeaseId lease = session_.caller.lease;
  const absl::Status further = co_await further_.KeepAlive(lease, retry);
  if (!further.ok() && !absl::IsNotFound(further)) co_return further;
  const absl::StatusOr<LeaseResponse> kept =
      co_await session_.context.client.AskLease(Method::kLeaseKeepAlive, lease, retry);
  if (!kept.ok()) co_return kept.status();
  // A keep-alive alone proves nothing: a leader that is cut off still acknowledges it.
  const absl::StatusOr<std::uint64_t> term = co_await Check(retry);
  if (!term.ok()) co_return term.status();
  if (session_.ended()) co_return session_.end();
  if (kept->ttl_s <= 0) co_return absl::UnavailableError("etcd did not renew the session's lease");
  if (!further.ok()) co_return further;
  // A move that has a lease must end, because its first write may still arrive.
  const bool must_move = *term != settled_term_ || leases_.size() > 1;
  if (must_move || further_.AreMostlyUnused()) {
    const absl::Status moved = co_await Move(*term, retry);
    if (session_.ended()) co_return session_.end();
    // Only tidying up may fail, as on a full etcd, and only before it has a lease.
    if (!moved.ok() && (must_move || leases_.size() > 1)) co_return moved;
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
  // The session's key goes first. From then on, no write of the session uses a former lease.
  Txn first{.compare = {session_.IsAlive()}};
  first.failure = {Read(session_.OwnKeys()),
                   ReadKeys(keys.Receipts(session_.caller.instance, session_.floor, ~Sequence{0}))};
  first.success = first.failure;
  first.success.insert(first.success.begin(),
                       MoveTo(lease->id, keys.Session(session_.caller.instance)));
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(first, retry);
  if (!response.ok()) co_return response.status();
  session_.OnOwnKeys(response->responses[response->responses.size() - 2].range.kvs);
  if (session_.caller.lease != lease->id)
    co_return absl::UnavailableError("the session's lease has changed");

  const absl::Status moved =
      co_await MoveKeys(lease->id, response->responses.back().range.kvs, retry);
  if (!moved.ok()) co_return moved;
  // The move skips keys that are gone, so it has not noticed if a further lease was revoked.
  if (!further_.all().empty()) {
    const absl::StatusOr<std::uint64_t> checked = co_await Check(retry);
    if (!checked.ok()) co_return checked.status();
  }
  settled_term_ = term;
  leases_ = {lease->id};
  further_.KeepOnly(lease->id);
  co_return absl::OkStatus();
}

Task<absl::Status> LeaseKeeper::MoveKeys(LeaseId lease, const std::vector<KeyValue>& receipts,
                                         RetryState& retry) {
  std::vector<Holdings::KeyGroup> all = session_.holdings.KeyGroups();
  for (const KeyValue& receipt : receipts) {
    const Sequence sequence = session_.context.keys.ReceiptSequenceOf(receipt.key);
    all.push_back({further_.ShardOfReceipt(sequence), {receipt.key}});
  }
  // etcd checks a Txn's Puts against the keys that their leases had before it.
  std::ranges::stable_sort(all, [](const auto& a, const auto& b) { return a.shard < b.shard; });
  std::vector<Shard> shards;
  for (const Holdings::KeyGroup& group : all) {
    if (shards.empty() || shards.back() != group.shard) shards.push_back(group.shard);
  }
  const absl::Status provided = co_await further_.Provide(lease, shards, retry);
  if (!provided.ok()) co_return provided;
  std::vector<std::vector<Op>> groups;
  for (const Holdings::KeyGroup& group : all) {
    std::vector<Op>& moves = groups.emplace_back();
    for (const std::string& key : group.keys)
      moves.push_back(If(Exists(key), MoveTo(further_.Find(lease, group.shard), key)));
  }
  co_return co_await RunGroups(lease, groups, retry);
}

Task<absl::Status> LeaseKeeper::RunGroups(LeaseId lease, const std::vector<std::vector<Op>>& groups,
                                          RetryState& retry) {
  const Compare is_current =
      OnLease(session_.context.keys.Session(session_.caller.instance), lease);
  std::vector<Txn> txns;
  for (auto group = groups.begin(); group != groups.end();) {
    Txn& txn = txns.emplace_back(Txn{.compare = {is_current}});
    // etcd refuses a Txn that may put a key twice. The two names of an attempt share their notice.
    std::set<std::string> named;
    for (; group != groups.end() && txn.success.size() + group->size() <= kNestedMax; ++group) {
      for (const Op& op : *group) {
        if (named.insert(std::get<Txn>(op.request).compare.at(0).keys.key).second)
          txn.success.push_back(op);
      }
    }
  }
  InParallel sending(session_.context.loop, txns.size(),
                     [&](std::size_t i) { return Send(txns[i], retry); });
  co_return co_await sending.Run(kTxnsAtOnce);
}

Task<absl::Status> LeaseKeeper::Send(const Txn& txn, RetryState& retry) {
  const absl::StatusOr<TxnResponse> response = co_await session_.Run(txn, retry);
  if (!response.ok() || response->succeeded) co_return response.status();
  co_return absl::UnavailableError("the session's lease has changed");
}

Task<absl::StatusOr<Reply>> LeaseKeeper::Close(RetryState& retry) {
  session_.closing = true;
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.mutex.EnterAll();
  co_await turn->Begin();
  const std::unique_ptr<KeyedMutex::Turn> leases_turn = session_.EnterLeases(/*urgent=*/true);
  co_await leases_turn->Begin();
  retry.urgent = true;
  // Only a lost holder leaves a delay behind.
  std::vector<std::vector<Op>> delays;
  for (const auto& entry : session_.holdings.holds()) {
    const NameKeys& keys = entry.second.keys();
    const Claim& hold = entry.second.holders().begin()->second;
    if (hold.delay_ns > 0)
      delays.push_back({If(Exists(keys.Holder(hold.id)), Erase(keys.delay()))});
  }
  const absl::Status erased = co_await RunGroups(session_.caller.lease, delays, retry);
  if (absl::IsCancelled(erased)) co_return erased;
  session_.revoking = !further_.all().empty();
  const absl::StatusOr<Reply> reply = co_await Revoke(retry);
  const bool may_have_missed_end = std::exchange(session_.revoking, false);
  if (reply.ok()) {
    session_.End(SessionEnd::kClosed, "was closed");
  } else if (may_have_missed_end) {
    tasks_.Spawn(CheckInBackground());
  }
  co_return reply;
}

// The session's key goes first, so that observers take all holds for lost.
Task<absl::StatusOr<Reply>> LeaseKeeper::Revoke(RetryState& retry) {
  Reply reply =
      Refusal(ReplyCode::kSessionEnded, "session ", session_.caller.session, " has expired");
  const std::set<LeaseId> leases = leases_;
  for (const LeaseId lease : leases) {
    const absl::StatusOr<LeaseResponse> revoked =
        co_await session_.context.client.AskLease(Method::kLeaseRevoke, lease, retry);
    if (!revoked.ok() && !absl::IsNotFound(revoked.status())) co_return revoked.status();
    if (revoked.ok() || retry.unresolved > 0) reply = {.result = SessionClosed{}};
  }
  const absl::Status revoked = co_await further_.RevokeAll(retry);
  if (!revoked.ok()) co_return revoked;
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
