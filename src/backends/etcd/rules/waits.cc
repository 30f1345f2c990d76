#include "backends/etcd/rules/waits.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backends/etcd/rules/checks.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/grants.h"
#include "backends/etcd/rules/holds.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/rules/room.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "protocol/refusals.h"
#include "tenure/reply_bytes.h"

namespace tenure::etcd {
namespace {

// After so many conflicts, a request takes a place in a queue instead of racing again.
constexpr int kConflictsMax = 3;

// The outcome or the refusal, if the operation's record allows no attempt by `begin`.
std::optional<Reply> WhyNoAttempt(const Begin& begin, const Facts& facts) {
  const Queue& queue = *facts.queues.back();
  const Record* const record = LiveRecord(queue, facts.scales);
  if (record == nullptr) return std::nullopt;
  if (record->fingerprint != begin.fingerprint)
    return Refusal(ReplyCode::kMismatch, "the key '", begin.key,
                   "' was begun with another fingerprint");
  if (record->done) return Reply{.result = DescribeOutcome(*record, facts.scales)};
  if (begin.lock.empty() || queue.holders().empty()) return std::nullopt;
  const Claim& attempt = queue.holders().begin()->second;
  const bool holds_lock = facts.queues[0]->FindHolder(attempt.id) != nullptr;
  if (holds_lock || (attempt.lock.empty() && attempt.overdue)) return std::nullopt;
  return Refusal(ReplyCode::kConflict, "the key '", begin.key, "' is attempted without the lock '",
                 begin.lock, "': all who may attempt it have to name the same");
}

// A hold of the same session and owner as `asked`, or null.
const Claim* HoldOfOwner(const Queue& queue, const Claim& asked) {
  for (const auto& [id, hold] : queue.holders()) {
    if (id.instance == asked.id.instance && hold.owner == asked.owner) return &hold;
  }
  return nullptr;
}

// The refusal, if the name's current use forbids `asked`.
std::optional<Reply> WhyConflict(const Queue& queue, const Claim& asked, bool reentrant) {
  const std::string& name = queue.name().name;
  const auto conflict = [](const auto&... why) { return Refusal(ReplyCode::kConflict, why...); };
  if (const Claim* const any = queue.AnyClaim(); any != nullptr && any->total != asked.total) {
    if (any->total == 0) return conflict("'", name, "' is a lock, no semaphore");
    return conflict("'", name, "' is a semaphore of ", any->total, " permits");
  }
  const Claim* const own = HoldOfOwner(queue, asked);
  if (own == nullptr) return std::nullopt;
  const bool shares_again = reentrant && asked.mode == LockMode::kShared;
  if (shares_again && own->mode == LockMode::kExclusive)
    return conflict("this owner holds the lock '", name,
                    "' exclusively and cannot share it too: downgrade it");
  if (shares_again && queue.Waiting() > 0)
    return conflict("this owner shares the lock '", name,
                    "', and somebody waits for that to end: release it first");
  if (own->mode != LockMode::kShared || asked.mode != LockMode::kExclusive) return std::nullopt;
  return conflict(kSessionSharesLock, name,
                  "' and cannot wait for it to be free of itself: release it first");
}

Decision HoldAgain(const Queue& queue, Claim hold, const Facts& facts) {
  ++hold.more_holds;
  const std::string key = queue.keys().Holder(hold.id);
  return Commit(
      {{ModifiedAt(key, hold.modified)}, {Write(key, Encode(hold), facts.caller.lease)}},
      LockGranted{.token = facts.scales.RevisionOf(hold.created), .holds = 1 + hold.more_holds});
}

// What must happen before a request whose turn has come can be granted.
std::optional<Decision> Prepare(const Request& request, const Facts& facts) {
  for (const Queue* queue : facts.queues) {
    if (std::optional<Decision> step = EndOverdueAttempt(*queue, facts, "taken over")) return step;
  }
  // A watch may have missed a holder. The grant's compare finds it only if it is newer than all
  // known holders and chosen requests. Seats depend on each holder, and a fence on any.
  const bool seats =
      request.claims[0].mode == LockMode::kPermits && !facts.queues[0]->holders().empty();
  const bool beside_chosen = std::ranges::any_of(
      facts.queues, [](const Queue* queue) { return !queue->chosen().empty(); });
  if ((seats || beside_chosen) && !facts.fresh) return Decision();
  return std::nullopt;
}

Decision Take(const Request& request, const Facts& facts) {
  if (std::optional<Decision> step = Prepare(request, facts)) return *std::move(step);
  Decision decision = Grant(request, facts, {});
  // These come last, because etcd reads each key of a range, until a compare fails.
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    decision.txn.compare.push_back(NoneCreatedAfter(queue.keys().waiters(), 0));
    if (queue.keys().has_tickets())
      decision.txn.compare.push_back(
          NoneCreatedAfter(queue.keys().foreign(), queue.foreign_created()));
  }
  return decision;
}

// The answer for a request that `queue` keeps from being granted.
ReplyResult Obstacle(const Request& request, const Queue& queue, const Scales& scales) {
  if (request.begin.has_value()) return DescribeAttempt(queue, scales);
  const std::string name = request.is_set ? queue.name().name : "";
  if (request.wait_ns == 0) {
    auto held = DescribeObstacle<LockHeld>(queue, scales);
    held.waiting = queue.Waiting();
    held.name = name;
    return held;
  }
  auto queued = DescribeObstacle<LockQueued>(queue, scales);
  queued.ahead = queue.Waiting();
  queued.name = name;
  return queued;
}

Decision Enqueue(const Request& request, const Queue& blocking, const Facts& facts) {
  Txn txn;
  if (request.begin.has_value()) {  // a Begin that waits can lengthen the retention
    if (!facts.fresh) return {};
    const Record* const record = LiveRecord(*facts.queues.back(), facts.scales);
    if (record != nullptr && record->retention_s < CeilSeconds(request.begin->retention_ns)) {
      Record longer = *record;
      longer.retention_s = CeilSeconds(request.begin->retention_ns);
      WriteRecord(facts.keys, facts.scales, *facts.queues.back(), std::move(longer), txn);
    }
  }
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    if (queue.waiters().size() >= kWaitersMax) {
      return Answer(facts, Refusal(ReplyCode::kLimit, kWaitersMax, " are waiting for '",
                                   queue.name().name, "' already, which is the limit on etcd"));
    }
    Claim waiter = request.claims[i];
    waiter.since_unix_ms = facts.scales.unix_ms;
    txn.success.push_back(
        Write(queue.keys().Waiter(request.id), Encode(waiter), facts.caller.lease));
  }
  return Commit(std::move(txn), Obstacle(request, blocking, facts.scales));
}

Decision ArriveToAwait(const Facts& facts) {
  const Queue& queue = *facts.queues[0];
  const Record* const record = LiveRecord(queue, facts.scales);
  if (record == nullptr)
    return Answer(facts,
                  Refusal(ReplyCode::kAbsent, "nobody began the key '", queue.name().name, "'"));
  if (record->done) return Answer(facts, DescribeOutcome(*record, facts.scales));
  return Answer(facts, DescribeAttempt(queue, facts.scales));
}

// ---- Requests that wait

Decision Stay(bool chosen = false) { return Commit({}, LockQueued{.ahead = chosen ? 0u : 1u}); }

// Removes the request from all queues, unless it was granted.
Txn Leaving(const ClaimId& id, const Facts& facts) {
  Txn txn;
  for (const Queue* queue : facts.queues) {
    const NameKeys& keys = queue->keys();
    txn.compare.push_back(Absent(keys.Holder(id)));
    txn.success.push_back(Erase(keys.Waiter(id)));
    if (!keys.has_tickets()) continue;
    txn.success.push_back(Erase(keys.Chosen(id)));
    txn.success.push_back(Erase(keys.Ticket(id)));
  }
  return txn;
}

bool HasKeysInForeignRange(const Facts& facts) {
  return std::ranges::any_of(facts.queues,
                             [](const Queue* queue) { return queue->foreign_created() != 0; });
}

// Adds to `txn`: put the request into etcd's own queue, if nobody else was chosen or granted.
void Choose(const Queue& queue, const Claim& claim, const Facts& facts, Txn& txn) {
  const NameKeys& keys = queue.keys();
  txn.compare.push_back(NoneModifiedAfter(keys.held(), queue.HeldModified()));
  txn.success.push_back(Write(keys.Chosen(claim.id), Encode(claim), facts.caller.lease));
  txn.success.push_back(Write(keys.Ticket(claim.id), claim.value, facts.caller.lease));
}

// The waiter's turn has come. It becomes a holder, or chosen if other etcd clients may be ahead.
Decision TakeTurn(const Request& request, const Facts& facts) {
  if (std::optional<Decision> step = Prepare(request, facts)) return *std::move(step);
  const bool alone = !HasKeysInForeignRange(facts);
  Txn txn;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    const NameKeys& keys = queue.keys();
    txn.compare.push_back(Exists(keys.Waiter(request.id)));
    txn.success.push_back(Erase(keys.Waiter(request.id)));
    if (!alone) {
      Claim waiter = *queue.FindWaiter(request.id);
      if (waiter.queued == 0) waiter.queued = waiter.created;
      Choose(queue, waiter, facts, txn);
    } else if (keys.has_tickets()) {
      txn.compare.push_back(NoneCreatedAfter(keys.foreign(), 0));
    }
  }
  return alone ? Grant(request, facts, std::move(txn)) : Step(std::move(txn));
}

// The first queue in which another etcd client is older than the ticket of the chosen request.
const Queue* BehindForeigner(const Request& request, const Facts& facts) {
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    const EtcdRevision ticket = queue.FindChosen(request.id)->created;
    if (!queue.foreigners().empty() && queue.foreigners().begin()->first < ticket) return &queue;
  }
  return nullptr;
}

// Makes a chosen candidate a waiter again, in its former place, if one with a higher priority
// waits.
std::optional<Decision> StepBack(const Request& request, const Facts& facts) {
  const Queue& queue = *facts.queues[0];
  const Claim& chosen = *queue.FindChosen(request.id);
  if (queue.waiters().empty() || queue.waiters().begin()->second.priority <= chosen.priority)
    return std::nullopt;
  const NameKeys& keys = queue.keys();
  return Step({{CreatedAt(keys.Chosen(request.id), chosen.created)},
               {Erase(keys.Chosen(request.id)), Erase(keys.Ticket(request.id)),
                Write(keys.Waiter(request.id), Encode(chosen), facts.caller.lease)}});
}

// Grants a chosen request once no other etcd client is older than its tickets. That cannot become
// false again while the held range is unchanged, so it needs no compare.
Decision Confirm(const Request& request, const Facts& facts) {
  if (!facts.fresh) return {};
  if (BehindForeigner(request, facts) != nullptr) return Stay(/*chosen=*/true);
  Txn txn;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    txn.compare.push_back(Exists(queue.keys().Chosen(request.id)));
    txn.success.push_back(Erase(queue.keys().Chosen(request.id)));
  }
  if (std::optional<Decision> step = Prepare(request, facts)) return *std::move(step);
  return Grant(request, facts, std::move(txn));
}

// ---- Tries beside longer names
//
// The foreign range of "jobs" has the tickets of "jobs/1" too. While such names are being taken,
// Take's compare of that range may never hold. So the try is chosen, which needs no such compare.

Decision ChooseTry(const Request& request, const Facts& facts) {
  if (std::optional<Decision> step = Prepare(request, facts)) return *std::move(step);
  Txn txn;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    Choose(*facts.queues[i], request.claims[i], facts, txn);
    txn.compare.push_back(NoneCreatedAfter(facts.queues[i]->keys().waiters(), 0));
  }
  return {.kind = Decision::Kind::kStep, .txn = std::move(txn), .leaves_keys = true};
}

// Grants a try that is chosen, or takes it out again.
Decision EndChosenTry(const Request& request, const Facts& facts) {
  if (!facts.fresh) return {};
  std::optional<Reply> refusal;
  if (request.begin.has_value()) refusal = WhyNoAttempt(*request.begin, facts);
  // Some of its keys are gone if its lease has ended.
  const Queue* blocking = nullptr;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    if (facts.queues[i]->FindChosen(request.id) == nullptr) blocking = facts.queues[i];
  }
  if (blocking == nullptr) blocking = BehindForeigner(request, facts);
  if (!refusal.has_value() && blocking == nullptr) return Confirm(request, facts);
  if (!refusal.has_value()) refusal = Reply{.result = Obstacle(request, *blocking, facts.scales)};
  return {Decision::Kind::kFinal, Leaving(request.id, facts), *std::move(refusal)};
}

Decision AdvanceToOutcome(bool expired, const Facts& facts) {
  const std::optional<Record>& record = facts.queues[0]->record();
  if (!record.has_value() || record->done) return Answer(facts, OperationDone{});
  return expired ? Commit({}, WaitCancelled{}) : Stay();
}

}  // namespace

Decision Arrive(const Request& request, const Facts& facts) {
  if (request.claims.empty()) return ArriveToAwait(facts);
  if (request.wait_ns == 0 && facts.queues[0]->FindChosen(request.id) != nullptr)
    return EndChosenTry(request, facts);
  if (request.begin.has_value()) {
    if (std::optional<Reply> why = WhyNoAttempt(*request.begin, facts))
      return Answer(facts, *std::move(why));
  }
  const Queue* blocking = nullptr;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    const Claim& asked = request.claims[i];
    if (std::optional<Reply> why = WhyConflict(queue, asked, request.reentrant))
      return Answer(facts, *std::move(why));
    const Claim* const own = request.reentrant ? HoldOfOwner(queue, asked) : nullptr;
    if (own != nullptr && own->mode == LockMode::kExclusive) return HoldAgain(queue, *own, facts);
    if (std::optional<Decision> step = StartDelay(queue, facts)) return *std::move(step);
    const bool free =
        queue.waiters().empty() && queue.foreigners().empty() && Room(queue).Admits(asked);
    if (!free && blocking == nullptr) blocking = &queue;
  }
  if (blocking == nullptr && facts.conflicts < kConflictsMax) return Take(request, facts);
  if (blocking == nullptr && request.wait_ns == 0)
    return HasKeysInForeignRange(facts) ? ChooseTry(request, facts) : Take(request, facts);
  if (request.wait_ns == 0) return Answer(facts, Obstacle(request, *blocking, facts.scales));
  return Enqueue(request, blocking == nullptr ? *facts.queues[0] : *blocking, facts);
}

bool MeetsOwnHold(const Queue& queue, const Claim& asked, bool reentrant) {
  const Claim* const own = HoldOfOwner(queue, asked);
  return own != nullptr && (reentrant || WhyConflict(queue, asked, reentrant).has_value());
}

bool IsQueued(const Request& request, const Reply& reply) {
  return std::holds_alternative<LockQueued>(reply.result) ||
         (request.wait_ns > 0 && std::holds_alternative<AttemptInProgress>(reply.result));
}

Decision Advance(const Request& request, bool expired, const std::vector<Notice>& lost,
                 const Facts& facts) {
  if (request.claims.empty()) return AdvanceToOutcome(expired, facts);
  // A Txn of an earlier turn may have arrived late, or its answer was lost.
  if (std::optional<ReplyResult> grant = EarlierGrant(request.id, facts, lost))
    return Answer(facts, *std::move(grant));
  std::size_t waits = 0, admitted = 0, chosen = 0;
  for (std::size_t i = 0; i < request.claims.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    if (std::optional<Decision> step = StartDelay(queue, facts)) return *std::move(step);
    const Claim* const waiter = queue.FindWaiter(request.id);
    const std::vector<const Claim*> first = AdmittedWaiters(queue);
    waits += waiter != nullptr;
    admitted += std::ranges::count(first, waiter);
    chosen += queue.FindChosen(request.id) != nullptr;
  }
  const std::size_t all = request.claims.size();
  const bool whole = waits == all || chosen == all;
  if (!whole && !facts.fresh) return {};
  // A Begin leaves when it sees an outcome, and the answer to that write can be lost.
  if (!whole && !expired && request.begin.has_value())
    return Commit(Leaving(request.id, facts), OperationDone{});
  if (!whole || expired) return Commit(Leaving(request.id, facts), WaitCancelled{});
  const bool its_turn = admitted == all || chosen == all;
  // A Begin that waits for a lock looks at its operation only when its turn has come.
  if (request.begin.has_value() && (its_turn || request.begin->lock.empty()) &&
      WhyNoAttempt(*request.begin, facts).has_value()) {
    if (!facts.fresh && !request.begin->lock.empty()) return {};
    return Commit(Leaving(request.id, facts), OperationDone{});
  }
  if (!its_turn) return Stay();
  if (chosen != all) return TakeTurn(request, facts);
  if (std::optional<Decision> step = StepBack(request, facts)) return *std::move(step);
  return Confirm(request, facts);
}

Decision Cancel(const ClaimId& id, bool queued, const Facts& facts) {
  if (!queued && !facts.fresh) return {};
  if (facts.cancelled.has_value() && IsGrant(*facts.cancelled))
    return Answer(facts, facts.cancelled->result);
  if (std::optional<ReplyResult> grant = EarlierGrant(id, facts, {}))
    return Answer(facts, *std::move(grant));
  Txn txn = Leaving(id, facts);
  if (!queued && !facts.cancelled.has_value()) {
    // The request may still be on its way. This receipt keeps it from taking effect.
    const std::string receipt = facts.keys.Receipt(id);
    txn.compare.push_back(Absent(receipt));
    txn.success.push_back(
        Write(receipt, ReplyToBytes({.result = WaitCancelled{}}), facts.caller.lease));
  }
  return Commit(std::move(txn), WaitCancelled{});
}

}  // namespace tenure::etcd
