#include "backends/etcd/backend/transactor.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <variant>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "tenure/reply_bytes.h"

namespace tenure::etcd {
namespace {

// After so many conflicts, a job pauses before each further try.
constexpr int kConflictsAtOnce = 1;
// Only one of the requests that race for a semaphore's seats wins. Hundreds must spread this far.
constexpr absl::Duration kConflictPauseMax = absl::Seconds(2);
constexpr absl::Duration kFirstConflictPause = absl::Milliseconds(4);

std::optional<Reply> ReceiptOf(const KeyValue* kv, const SharedSession& session) {
  if (kv == nullptr) return std::nullopt;
  absl::StatusOr<Reply> reply = ReplyFromBytes(kv->value);
  if (!reply.ok()) return Refusal(ReplyCode::kForgotten, "the receipt ", kv->key, " is damaged");
  return Stamped(*std::move(reply), session.RevisionOf(kv->create_revision));
}

bool OnlyDeletes(const Txn& txn) {
  return std::ranges::all_of(
      txn.success, [](const Op& op) { return std::holds_alternative<Delete>(op.request); });
}

bool IsOperation(const Name& name) { return name.kind == ObjectKind::kOperation; }

}  // namespace

Task<absl::StatusOr<Reply>> Transactor::Run(const Job& job, RetryState& retry) {
  if (std::ranges::any_of(job.names, IsOperation)) {
    const absl::Status read = co_await clock_.Read(absl::InfiniteDuration(), retry);
    if (!read.ok()) co_return read;
  }
  absl::StatusOr<Reply> reply = co_await Decide(job, retry);
  if (!reply.ok() && retry.unresolved > 0)
    uncertain_through_ = std::max(uncertain_through_, job.sequence);
  co_return reply;
}

Task<absl::StatusOr<Reply>> Transactor::Decide(const Job& job, RetryState& retry) {
  std::optional<Snapshot> snapshot;
  Failures failures{session_.context.client.NewBackoff(kConflictPauseMax, kFirstConflictPause)};
  while (!session_.ended()) {
    Decision decision = Apply(job, snapshot, failures.conflicts);
    if (NeedsNoWrite(job, decision, retry)) {
      if (snapshot.has_value()) decision.reply.revision = snapshot->revision;
      co_return std::move(decision.reply);
    }
    WriteResult written;
    if (decision.kind != Decision::Kind::kRead)
      written = co_await TryToWrite(job, decision, failures, retry);
    if (written.answer.has_value()) co_return *std::move(written.answer);
    if (!written.reads.has_value()) {
      absl::StatusOr<TxnResponse> reads = co_await ReadFacts(job, written.may_be_applied, retry);
      if (!reads.ok()) co_return reads.status();
      written.reads = *std::move(reads);
    }
    snapshot = Learn(job, *written.reads);
    std::optional<Reply> answer = AnswerWithoutRule(job, *snapshot);
    if (answer.has_value()) co_return *std::move(answer);
    if (!snapshot->queues.empty() && clock_.MayHaveExpired(snapshot->queues.back())) {
      const absl::Status read = co_await clock_.Read(absl::Seconds(1), retry);
      read.IgnoreError();  // the record then counts as kept
    }
  }
  co_return session_.end();
}

// An answer without an effect needs a receipt only to stop an earlier write that may still land.
bool Transactor::NeedsNoWrite(const Job& job, const Decision& decision,
                              const RetryState& retry) const {
  const bool in_doubt =
      job.sequence != 0 && (retry.unresolved > 0 || job.sequence <= uncertain_through_);
  return decision.kind == Decision::Kind::kFinal && decision.txn.success.empty() && !in_doubt;
}

Task<Transactor::WriteResult> Transactor::TryToWrite(const Job& job, Decision& decision,
                                                     Failures& failures, RetryState& retry) {
  WriteResult result;
  // A full database still deletes. So a release works, but without its receipt.
  if (!failures.full.ok() && (decision.txn.success.empty() || !OnlyDeletes(decision.txn))) {
    result.answer = failures.full;
    co_return result;
  }
  const bool final = decision.kind == Decision::Kind::kFinal;
  const bool with_receipt = final && job.sequence != 0 && failures.full.ok();
  absl::StatusOr<TxnResponse> response = co_await Write(job, decision, with_receipt, retry);
  result.may_be_applied = IsFull(response.status());
  if (result.may_be_applied && failures.full.ok()) {
    failures.full = response.status();
  } else if (!response.ok()) {
    // kNotFound: a new lease has expired, and the next try gets another one.
    if (!absl::IsNotFound(response.status())) result.answer = response.status();
  } else if (response->succeeded) {
    const Revision revision = session_.RevisionOf(response->header.revision);
    if (final) result.answer = Stamped(std::move(decision.reply), revision);
  } else if (++failures.conflicts > kConflictsAtOnce) {
    // The reads in the response are out of date after this pause.
    co_await Sleep(session_.context.loop, failures.pauses.Next());
  } else {
    result.reads = *std::move(response);
  }
  co_return result;
}

// Only this read shows whether a full database has applied the write that it refused.
Task<absl::StatusOr<TxnResponse>> Transactor::ReadFacts(const Job& job, bool may_be_applied,
                                                        RetryState& retry) {
  retry.unresolved += may_be_applied;
  const Txn read{.success = Reads(job)};
  absl::StatusOr<TxnResponse> response = co_await session_.Run(read, retry);
  if (response.ok()) retry.unresolved -= may_be_applied;
  co_return response;
}

std::optional<Reply> Transactor::AnswerWithoutRule(const Job& job, const Snapshot& snapshot) const {
  if (snapshot.receipt.has_value()) return snapshot.receipt;
  if (session_.ended()) return session_.end();
  if (job.sequence != 0 && job.sequence <= session_.floor)
    return Refusal(ReplyCode::kForgotten, "sequence ", job.sequence, " was acknowledged before");
  return std::nullopt;
}

Decision Transactor::Apply(const Job& job, const std::optional<Snapshot>& snapshot,
                           int conflicts) const {
  if (!snapshot.has_value() && job.guess == Job::Guess::kNone) return {};
  const KeySpace& keys = session_.context.keys;
  Facts facts{keys, session_.caller, {session_.meta.base, session_.context.UnixMs()}};
  clock_.Fill(facts.scales);
  facts.conflicts = conflicts;
  std::deque<Queue> unused;
  if (snapshot.has_value()) {
    facts.fresh = true;
    facts.cancelled = snapshot->cancelled;
    for (const Queue& queue : snapshot->queues) facts.queues.push_back(&queue);
  } else {
    for (const Name& name : job.names) {
      const Queue* const known =
          job.guess == Job::Guess::kHolds ? session_.holdings.Find(name) : mirrors_.Find(name);
      facts.queues.push_back(known != nullptr ? known : &unused.emplace_back(keys.Of(name)));
    }
  }
  return job.rule(facts);
}

Task<absl::StatusOr<TxnResponse>> Transactor::Write(const Job& job, Decision& decision,
                                                    bool with_receipt, RetryState& retry) {
  Txn& txn = decision.txn;
  // The rule has used this lease, so take it before anything is awaited.
  std::vector<Compare> guards = {session_.IsAlive()};
  if (job.sequence != 0 && (decision.kind == Decision::Kind::kFinal || decision.leaves_keys)) {
    const std::string receipt =
        session_.context.keys.Receipt({session_.caller.instance, job.sequence});
    guards.push_back(ValueBelow(guards[0].keys.key, FloorBytes(job.sequence)));
    guards.push_back(Absent(receipt));
    if (with_receipt)
      txn.success.push_back(
          etcd::Write(receipt, ReplyToBytes(decision.reply), session_.caller.lease));
    session_.last_receipt = std::max(session_.last_receipt, job.sequence);
  }
  txn.compare.insert(txn.compare.begin(), guards.begin(), guards.end());
  txn.failure = Reads(job);
  const absl::Status spread = co_await further_.Spread(guards[0].lease, txn, retry);
  if (!spread.ok()) co_return spread;
  if (decision.new_lease_s > 0) {
    const absl::StatusOr<LeaseResponse> lease =
        co_await session_.context.client.GrantLease(decision.new_lease_s, retry);
    if (!lease.ok()) co_return lease.status();
    for (Op& op : txn.success) {
      if (auto* const put = std::get_if<Put>(&op.request); put && put->lease == kNewLease)
        put->lease = lease->id;
    }
  }
  absl::StatusOr<TxnResponse> response = co_await session_.Run(txn, retry);
  if (retry.unresolved > 0) session_.holdings.RetireSlots();
  if (!response.ok() || !response->succeeded) co_return response;
  // The session may have ended one of its own holds, and must hear of that first.
  for (const Op& op : txn.success) {
    if (const auto* const put = std::get_if<Put>(&op.request))
      session_.OnPut(
          {.key = put->key, .create_revision = response->header.revision, .value = put->value});
  }
  session_.holdings.OnWritten(txn, response->header.revision);
  co_return response;
}

std::vector<Op> Transactor::Reads(const Job& job) const {
  const KeySpace& keys = session_.context.keys;
  std::vector<Op> reads = {Read(session_.OwnKeys())};
  for (const Sequence sequence : {job.sequence, job.cancelled}) {
    if (sequence != 0) reads.push_back(Read({keys.Receipt({session_.caller.instance, sequence})}));
  }
  for (const Name& name : job.names) {
    const NameKeys own = keys.Of(name);
    reads.push_back(Read(own.all()));
    if (own.has_tickets()) reads.push_back(Read(own.foreign()));
  }
  return reads;
}

Transactor::Snapshot Transactor::Learn(const Job& job, const TxnResponse& response) {
  Snapshot snapshot{.revision = session_.RevisionOf(response.header.revision)};
  std::size_t next = 0;
  // Notices come first: Holdings forgets a hold that is gone, and would not report it any more.
  session_.OnOwnKeys(response.responses[next++].range.kvs);
  if (job.sequence != 0) snapshot.receipt = ReceiptOf(FirstKey(response, next++), session_);
  if (job.cancelled != 0) snapshot.cancelled = ReceiptOf(FirstKey(response, next++), session_);
  // The floor does the work of a receipt below it.
  if (job.cancelled != 0 && job.cancelled <= session_.floor && !snapshot.cancelled.has_value())
    snapshot.cancelled = Reply();
  for (const Name& name : job.names) {
    Queue& queue = snapshot.queues.emplace_back(session_.context.keys.Of(name));
    queue.SetAll(response.responses[next++].range.kvs);
    if (queue.keys().has_tickets()) queue.SetAll(response.responses[next++].range.kvs);
    session_.holdings.OnRead(queue);
  }
  return snapshot;
}

}  // namespace tenure::etcd
