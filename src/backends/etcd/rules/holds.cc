#include "backends/etcd/rules/holds.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/rules/value_writes.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "base/require.h"

namespace tenure::etcd {
namespace {

constexpr std::int64_t kBreakKeptS = 3600;

// A Txn that holds only while `hold` is as it was read.
Txn IfUnchanged(const Queue& queue, const Claim& hold) {
  return {{ModifiedAt(queue.keys().Holder(hold.id), hold.modified)}};
}

Txn Replacing(const Queue& queue, const Claim& changed, const Facts& facts) {
  Txn txn = IfUnchanged(queue, changed);
  for (const Name& name : NamesOfHold(queue.name(), changed))
    txn.success.push_back(
        Write(facts.keys.Of(name).Holder(changed.id), Encode(changed), facts.caller.lease));
  return txn;
}

// Leaves the lock's delay in place.
Txn Ending(const Queue& queue, const Claim& hold, const Facts& facts) {
  Txn txn = IfUnchanged(queue, hold);
  for (const Name& name : NamesOfHold(queue.name(), hold)) {
    const NameKeys keys = facts.keys.Of(name);
    txn.success.push_back(Erase(keys.Holder(hold.id)));
    if (keys.has_tickets()) txn.success.push_back(Erase(keys.Ticket(hold.id)));
  }
  return txn;
}

// Ends another session's hold. The notice gets the hold's lease, and then moves like the hold
// would.
Txn Revoking(const Queue& queue, const Claim& hold, const Facts& facts, const std::string& by,
             bool broken) {
  Txn txn = Ending(queue, hold, facts);
  const Notice notice{{}, queue.name(), hold, facts.scales.RevisionOf(hold.created), by, broken};
  txn.success.push_back(Write(facts.keys.NoticeOf(hold.id, hold.part), Encode(notice), hold.lease));
  return txn;
}

std::string ByCaller(absl::string_view how, const Facts& facts) {
  return absl::StrCat(how, " by ", facts.caller.label, " (session ", facts.caller.session, ")");
}

class Rules {
 public:
  explicit Rules(const Facts& facts) : facts_(facts), queue_(*facts.queues.at(0)) {}

  const Claim* OwnHold(Revision token) const {
    const Claim* const hold = queue_.HolderCreatedAt(facts_.scales.EtcdRevisionOf(token));
    return hold != nullptr && hold->id.instance == facts_.caller.instance ? hold : nullptr;
  }

  Decision operator()(const ReleaseLock& release) const { return Release(release.token); }
  Decision operator()(const Resign& resign) const { return Release(resign.term); }

  Decision operator()(const Downgrade& downgrade) const {
    const Claim* const hold = OwnHold(downgrade.token);
    if (hold == nullptr || hold->mode == LockMode::kPermits) return NotHeld(downgrade.token);
    const LockGranted granted{downgrade.token, hold->fence != 0 ? hold->fence : downgrade.token};
    if (hold->mode == LockMode::kShared) return Answer(facts_, granted);
    if (hold->more_holds > 0) {
      return Refuse(ReplyCode::kConflict, "'", downgrade.name, "' is held ", 1 + hold->more_holds,
                    " times: release all but one first");
    }
    if (!hold->lock.empty())
      return Refuse(ReplyCode::kConflict, "'", downgrade.name, "' is held as one with an attempt");
    Claim shared = *hold;
    shared.mode = LockMode::kShared;
    shared.delay_ns = 0;
    Txn txn = Replacing(queue_, shared, facts_);
    txn.success.push_back(Erase(queue_.keys().delay()));
    return Commit(std::move(txn), granted);
  }

  Decision operator()(const Proclaim& proclaim) const {
    const Claim* const term = OwnHold(proclaim.term);
    if (term == nullptr) return NotHeld(proclaim.term);
    Claim changed = *term;
    changed.value = proclaim.value;
    ++changed.proclaims;
    Txn txn = Replacing(queue_, changed, facts_);
    txn.success.push_back(
        Write(queue_.keys().Ticket(term->id), proclaim.value, facts_.caller.lease));
    return Commit(std::move(txn), Proclaimed{});
  }

  // Puts the candidate first in the queue. It then takes over like any waiter.
  Decision operator()(const HandOver& hand_over) const {
    const Claim* const term = OwnHold(hand_over.term);
    if (term == nullptr) return NotHeld(hand_over.term);
    for (const auto& [rank, waiter] : queue_.waiters()) {
      if (waiter.session != hand_over.candidate || waiter.id.sequence != hand_over.campaign)
        continue;
      Claim successor = waiter;
      successor.priority = kSuccessorPriority;
      Txn txn = Ending(queue_, *term, facts_);
      txn.compare.push_back(ModifiedAt(queue_.keys().Waiter(waiter.id), waiter.modified));
      txn.success.push_back(Rewrite(queue_.keys().Waiter(waiter.id), Encode(successor)));
      return Commit(std::move(txn), LockReleased{});
    }
    return Refuse(ReplyCode::kAbsent, "session ", hand_over.candidate,
                  " is no candidate of the election '", hand_over.name, "' by its campaign ",
                  hand_over.campaign);
  }

  Decision operator()(const Checkpoint& checkpoint) const {
    const Claim* const attempt = OwnHold(checkpoint.token);
    if (attempt == nullptr || !queue_.record().has_value()) return NotHeld(checkpoint.token);
    Decision decision = Prolong(*attempt, attempt->attempt_ns);
    Record record = *queue_.record();
    record.point = checkpoint.point;
    WriteRecord(facts_.keys, facts_.scales, queue_, std::move(record), decision.txn);
    return decision;
  }

  Decision operator()(const Extend& extend) const {
    const Claim* const attempt = OwnHold(extend.token);
    return attempt == nullptr ? NotHeld(extend.token) : Prolong(*attempt, extend.deadline_ns);
  }

  Decision operator()(const FinishAttempt& finish) const {
    const Claim* const attempt = OwnHold(finish.token);
    if (attempt == nullptr || !queue_.record().has_value()) return NotHeld(finish.token);
    Txn txn = Ending(queue_, *attempt, facts_);
    // An abandoned attempt only deletes, which a full database allows. Sweep settles its record.
    if (finish.outcome != Outcome::kAbandoned) {
      Record record = *queue_.record();
      record.done = record.settled = true;
      record.failed = finish.outcome == Outcome::kFailed;
      record.response = finish.response;
      record.finished_by = facts_.caller.label;
      record.finished_unix_ms = facts_.scales.unix_ms;
      WriteRecord(facts_.keys, facts_.scales, queue_, std::move(record), txn);
    }
    return Commit(std::move(txn), AttemptFinished{});
  }

  Decision operator()(const Forget& forget) const {
    if (!facts_.fresh || !queue_.record().has_value()) return Answer(facts_, OperationForgotten{});
    const bool running = !queue_.holders().empty() && !queue_.holders().begin()->second.overdue;
    if (running || !queue_.waiters().empty()) {
      return Refuse(ReplyCode::kConflict, "the key '", forget.key, "' has ",
                    running ? "an attempt in progress" : "somebody who waits for it");
    }
    if (std::optional<Decision> step = EndOverdueAttempt(queue_, facts_, "forgotten")) return *step;
    Txn txn;
    EraseRecord(facts_.keys, queue_, txn);
    return Commit(std::move(txn), OperationForgotten{});
  }

  Decision operator()(const BreakLock& broken) const {
    const Claim* const hold = queue_.HolderCreatedAt(facts_.scales.EtcdRevisionOf(broken.token));
    const bool delayed = broken.token != 0 && DelayToken(queue_, facts_.scales) == broken.token;
    if (hold == nullptr && !delayed) {
      const LockHolder other = DescribeHolder(queue_, facts_.scales);
      if (other.session == 0 || other.token != broken.token)
        return Refuse(ReplyCode::kAbsent, "nobody holds '", broken.name, "' with token ",
                      broken.token);
      return Refuse(ReplyCode::kVersion, "'", broken.name, "' is held by ", other.label,
                    ", which is no Tenure client: end it with `etcdctl lease revoke`");
    }
    LastBreak last{.token = broken.token, .at_unix_ms = facts_.scales.unix_ms};
    last.by = absl::StrCat(ByCaller(delayed ? "ended" : "broken", facts_), ": ", broken.reason);
    Txn txn;
    if (delayed) {
      txn = {{ModifiedAt(queue_.keys().delay(), queue_.delay()->modified)},
             {Erase(queue_.keys().delay())}};
    } else {
      txn = Revoking(queue_, *hold, facts_, last.by, /*broken=*/true);
      last.session = hold->session;
      last.label = hold->label;
    }
    txn.success.push_back(Write(queue_.keys().broken(), Encode(last), kNewLease));
    Decision decision = Commit(std::move(txn), LockBroken{});
    decision.new_lease_s = kBreakKeptS;
    return decision;
  }

  Decision operator()(const WriteValue& write) const { return DecideWrite(write, facts_); }

 private:
  template <typename... Why>
  Decision Refuse(ReplyCode code, const Why&... why) const {
    return Answer(facts_, Refusal(code, why...));
  }

  Decision NotHeld(Revision token) const {
    const Name& name = queue_.name();
    if (name.kind == ObjectKind::kOperation)
      return Refuse(ReplyCode::kNotHeld, "token ", token,
                    " is not, or no longer, that of the current attempt");
    if (name.kind == ObjectKind::kElection)
      return Refuse(ReplyCode::kNotHeld, "this session does not lead the election '", name.name,
                    "' in term ", token);
    return Refuse(ReplyCode::kNotHeld, "this session does not hold the lock '", name.name,
                  "' with token ", token);
  }

  Decision Release(Revision token) const {
    const Claim* const hold = OwnHold(token);
    if (hold == nullptr) return NotHeld(token);
    if (hold->more_holds > 0) {
      Claim fewer = *hold;
      --fewer.more_holds;
      return Commit(Replacing(queue_, fewer, facts_), LockReleased{hold->more_holds});
    }
    Txn txn = Ending(queue_, *hold, facts_);
    if (hold->delay_ns > 0) txn.success.push_back(Erase(queue_.keys().delay()));
    return Commit(std::move(txn), LockReleased{});
  }

  Decision Prolong(Claim attempt, std::int64_t deadline_ns) const {
    SetDeadline(attempt, deadline_ns, facts_.scales);
    return Commit(Replacing(queue_, attempt, facts_), AttemptExtended{deadline_ns});
  }

  const Facts& facts_;
  const Queue& queue_;
};

}  // namespace

std::optional<Name> NameOfChange(const Operation& operation) {
  return std::visit(
      []<typename T>(const T& one) -> std::optional<Name> {
        if constexpr (!std::is_invocable_v<Rules, T>) {
          return std::nullopt;
        } else if constexpr (std::is_same_v<T, BreakLock>) {
          return Name{one.kind, one.name, one.kind == ObjectKind::kOperation ? one.scope : ""};
        } else if constexpr (std::is_same_v<T, WriteValue>) {
          return Name{ObjectKind::kValue, one.name};
        } else if constexpr (requires { one.key; }) {
          return Name{ObjectKind::kOperation, one.key, one.scope};
        } else if constexpr (requires { one.term; }) {
          return Name{ObjectKind::kElection, one.name};
        } else {
          return Name{ObjectKind::kLock, one.name};
        }
      },
      operation);
}

Decision Decide(const Operation& operation, const Facts& facts) {
  return std::visit(
      [&facts]<typename T>(const T& one) -> Decision {
        if constexpr (std::is_invocable_v<Rules, T>) return Rules(facts)(one);
        Broken("Decide is called for the commands that NameOfChange names");
      },
      operation);
}

Decision MarkOverdue(Revision token, const Facts& facts) {
  const Claim* const attempt = Rules(facts).OwnHold(token);
  if (attempt == nullptr || attempt->overdue) return Answer(facts, Reply());
  Claim overdue = *attempt;
  overdue.overdue = true;
  return Commit(Replacing(*facts.queues[0], overdue, facts), {});
}

std::optional<Decision> StartDelay(const Queue& queue, const Facts& facts) {
  if (!queue.IsDelayed() || queue.delay()->lease != 0) return std::nullopt;
  if (!facts.fresh) return Decision();  // no compare can show that the holder is gone
  Delay delay = *queue.delay();
  const std::int64_t lease_s = std::max<std::int64_t>(1, CeilSeconds(delay.delay_ns));
  delay.ends_unix_ms = facts.scales.unix_ms + lease_s * 1000;
  Decision decision = Step({{ModifiedAt(queue.keys().delay(), delay.modified)},
                            {Write(queue.keys().delay(), Encode(delay), kNewLease)}});
  decision.new_lease_s = lease_s;
  return decision;
}

std::optional<Decision> EndOverdueAttempt(const Queue& queue, const Facts& facts,
                                          absl::string_view how) {
  if (queue.holders().empty()) return std::nullopt;
  const Claim& hold = queue.holders().begin()->second;
  if (!hold.overdue) return std::nullopt;
  return Step(
      Revoking(queue, hold, facts, ByCaller(how, facts) + " after its deadline", /*broken=*/false));
}

void SetDeadline(Claim& attempt, std::int64_t deadline_ns, const Scales& scales) {
  attempt.attempt_ns = deadline_ns;
  attempt.ends_unix_ms = deadline_ns == kWaitForever ? 0 : scales.unix_ms + deadline_ns / 1'000'000;
  attempt.overdue = false;
}

std::vector<Name> NamesOfHold(const Name& name, const Claim& hold) {
  if (hold.lock.empty()) return {name};
  return {{ObjectKind::kLock, hold.lock},
          {ObjectKind::kOperation, hold.operation.name, hold.operation.scope}};
}

}  // namespace tenure::etcd
