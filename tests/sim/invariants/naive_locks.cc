// Compares locks, semaphores, sets of locks, attempts with a lock, and elections with a simple
// model. The model has a list of waiters and a list of holders, and searches both linearly. It gets
// every command, answer and event, entry by entry, and checks these rules:
// - No two holders conflict.
// - Waiters are served in their order, and candidates by priority first.
// - A waiter that can be served is served soon.
// - All holders of a shared lock have the same fence.
// - Each seat has one holder, and the permits fit under the total of each holder.
// reservations.cc checks the locks that clients reserve.
#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

// For how many log entries a waiter may stay unserved although it could be granted. Some delay is
// normal, because the machine limits its grants and its clean-up per entry.
constexpr int kGrantDelayMaxEntries = 40;

class NaiveLocks final : public Invariant {
  using Claim = std::pair<SessionId, Sequence>;
  struct Part {
    std::string name;
    LockMode mode = LockMode::kExclusive;
  };
  struct Wait {
    Claim claim;
    std::uint64_t order = 0;
    std::vector<Part> parts;
    std::uint64_t permits = 0, total = 0;
    std::int64_t delay_ns = 0;
    std::uint32_t priority = 0;   // for a candidate in an election
    std::string key;              // the key of the attempt that takes the lock
    std::int64_t attempt_ns = 0;  // the time limit of that attempt
    int served_late = 0;          // the number of entries since the wait could have been granted
  };
  struct Holder {
    Claim claim;
    Revision token = 0;
    Part part;
    std::uint64_t permits = 0, total = 0;
    std::int64_t delay_ns = 0;
    std::uint64_t holds = 1;
    Revision fence = 0;
    std::uint64_t seat = 0;
    std::string key;
    std::int64_t attempt_ns = 0;
    std::int64_t deadline_at_ns = kWaitForever;  // in cluster time, if the holder is an attempt
  };
  struct Grant {  // a grant made by the log entry that is being checked
    Wait wait;
    Revision token = 0;
  };

 public:
  explicit NaiveLocks(Scene& scene) : Invariant(scene, "naive locks") {}

  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (!applied.first) return;
    state_ = &states_[applied.cluster];
    now_ns_ = applied.entry.stamp_ns;
    if (applied.entry.BeginsCluster()) {
      state_->began = applied.machine.revision();
      if (applied.entry.index > 1) state_->inherited_delay_ns = longest_delay_ns_;
    }
    order_before_ = state_->order;
    granted_.clear();
    attempted_.clear();
    handed_over_.clear();
    std::erase_if(state_->delays, [this](const auto& delay) { return delay.second <= now_ns_; });
    // Handles all requests and grants first, then all ends. So the state is right after the entry,
    // whatever the order within it.
    for (std::size_t i = 0; i < applied.commands.size(); ++i) {
      if (!excuses::GetsPreRecoveryAnswer(scene_.facts, applied.cluster, applied.machine.version(),
                                          applied.commands[i].session))
        OnRequest(applied.commands[i], applied.applied.replies[i]);
    }
    for (const SessionEvent& event : applied.applied.events) {
      if (const auto* grant = std::get_if<LockGrantedEvent>(&event.body)) OnGrant(event, *grant);
      if (const auto* start = std::get_if<AttemptStartedEvent>(&event.body)) OnStart(event, *start);
    }
    // Reentrant grants come after the others, because the first grant may be in this same entry.
    for (const auto& [wait, granted] : std::exchange(reentrant_grants_, {}))
      OnReentrantGrant(wait, granted);
    for (std::size_t i = 0; i < applied.commands.size(); ++i)
      End(applied.commands[i], applied.applied.replies[i]);
    for (const SessionEvent& event : applied.applied.events) End(event);
    for (const Grant& grant : granted_) CheckOrder(grant);
    CheckAttempts();
    CheckHolders();
    CheckNoWaiterStarves(applied.machine.grants_from_ns());
  }

 private:
  struct State {
    std::list<Wait> waits;  // in the order of arrival
    std::list<Holder> holders;
    // By lock name: the cluster time at which its lock delay ends.
    std::map<std::string, std::int64_t> delays;
    // By lock name: how long a holder of the cluster before a recovery can delay the first grant.
    std::map<std::string, std::int64_t> inherited_delay_ns;
    std::set<Claim> seen;
    std::uint64_t order = 0;
    Revision began = 0;
  };

  std::int64_t After(std::int64_t ns) const {
    return ns >= kWaitForever - now_ns_ ? kWaitForever : now_ns_ + ns;
  }
  static std::string KeyOf(const std::string& scope, const std::string& key) {
    return absl::StrCat(scope, "/", key);
  }
  // The model's name for the election `name`. The prefix keeps it apart from a lock of the same
  // name.
  static std::string Lead(const std::string& name) { return absl::StrCat("election ", name); }
  static std::string Show(const Claim& claim) {
    return absl::StrCat("session ", claim.first, " #", claim.second);
  }

  // ---- Requests and grants

  void OnRequest(const Command& command, const Reply& reply) {
    Wait wait;
    if (const auto* acquire = std::get_if<AcquireLock>(&command.operation)) {
      wait.parts = {{acquire->name, acquire->mode}};
      wait.permits = acquire->permits;
      wait.total = acquire->total;
      wait.delay_ns = acquire->delay_ns;
    } else if (const auto* all = std::get_if<AcquireAll>(&command.operation)) {
      if (absl::StartsWith(all->locks[0].name, kSeatPrefix)) return;
      for (const LockInSet& lock : all->locks) wait.parts.push_back({lock.name, lock.mode});
      wait.delay_ns = all->delay_ns;
    } else if (const auto* campaign = std::get_if<Campaign>(&command.operation)) {
      wait.parts = {{Lead(campaign->name), LockMode::kExclusive}};
      wait.priority = campaign->priority;
    } else if (const auto* begin = std::get_if<Begin>(&command.operation)) {
      if (!begin->lock.empty()) wait.parts = {{begin->lock, LockMode::kExclusive}};
      wait.key = KeyOf(begin->scope, begin->key);
      wait.attempt_ns = begin->deadline_ns;
    } else {
      return OnExtend(command, reply);
    }
    wait.claim = {command.session, command.sequence};
    wait.order = ++state_->order;
    for (const Part& part : wait.parts)
      longest_delay_ns_[part.name] = std::max(longest_delay_ns_[part.name], wait.delay_ns);
    const bool first = state_->seen.insert(wait.claim).second;
    if (const auto* granted = std::get_if<LockGranted>(&reply.result)) {
      if (granted->holds > 1) {
        if (first) reentrant_grants_.emplace_back(std::move(wait), *granted);
        return;
      }
      if (!first) return;  // the command is a repeat, so the model already has its grant
      AddHolders(std::move(wait), granted->token, granted->fence, granted->seat, granted->fences);
    } else if (const auto* started = std::get_if<AttemptStarted>(&reply.result)) {
      if (first) Attempt(std::move(wait), started->token);
    } else if (first && Queued(command, reply)) {
      state_->waits.push_back(std::move(wait));
    }
  }
  static bool Queued(const Command& command, const Reply& reply) {
    const auto* begin = std::get_if<Begin>(&command.operation);
    if (begin == nullptr) return std::holds_alternative<LockQueued>(reply.result);
    return !begin->lock.empty() && begin->wait_ns > 0 &&
           std::holds_alternative<AttemptInProgress>(reply.result);
  }
  // Extend and Checkpoint move an attempt's deadline.
  void OnExtend(const Command& command, const Reply& reply) {
    if (!std::holds_alternative<AttemptExtended>(reply.result)) return;
    const auto* checkpoint = std::get_if<Checkpoint>(&command.operation);
    const auto* extend = std::get_if<Extend>(&command.operation);
    // A repeated command does not move the deadline again.
    if (!state_->seen.insert({command.session, command.sequence}).second) return;
    for (Holder& holder : state_->holders) {
      if (holder.token != (extend != nullptr ? extend->token : checkpoint->token)) continue;
      if (extend != nullptr) holder.attempt_ns = extend->deadline_ns;
      holder.deadline_at_ns = After(holder.attempt_ns);
    }
  }
  void OnReentrantGrant(const Wait& wait, const LockGranted& granted) {
    for (Holder& holder : state_->holders) {
      if (holder.token != granted.token || holder.part.name != wait.parts[0].name) continue;
      if (holder.claim.first != wait.claim.first || ++holder.holds != granted.holds)
        Fail(absl::StrCat(Show(wait.claim), " has ", holder.part.name, " for the ", granted.holds,
                          "th time, and should not"));
      scene_.marks.Visit("lock held once more");
      return;
    }
    Fail(absl::StrCat(Show(wait.claim), " has ", wait.parts[0].name,
                      " once more, and nobody has it with token ", granted.token));
  }
  void OnStart(const SessionEvent& event, const AttemptStartedEvent& start) {
    const Claim claim{event.session, start.begin};
    const auto it = std::find_if(state_->waits.begin(), state_->waits.end(),
                                 [&](const Wait& wait) { return wait.claim == claim; });
    Wait wait{.claim = claim, .key = KeyOf(start.scope, start.key)};
    if (it != state_->waits.end()) {
      wait = std::move(*it);
      state_->waits.erase(it);
      scene_.marks.Visit("attempt waited for its lock");
    }
    Attempt(std::move(wait), start.token);
  }
  // An attempt starts, with or without a lock. Overdue attempts at the same key lose their locks.
  void Attempt(Wait wait, Revision token) {
    DropOverdueHolders([&](const Holder& holder) { return holder.key == wait.key; });
    // If one entry starts two attempts at a key, keeps the higher token. The order of these calls
    // does not show which came later, because all replies are handled before the events.
    Revision& latest = attempted_[wait.key];
    latest = std::max(latest, token);
    if (!wait.parts.empty()) AddHolders(std::move(wait), token, 0, 0, {});
  }
  template <typename Which>
  void DropOverdueHolders(Which which) {
    const auto ends = [&](const Holder& holder) {
      return holder.deadline_at_ns <= now_ns_ && which(holder);
    };
    if (std::erase_if(state_->holders, ends) > 0) scene_.marks.Visit("late attempt overtaken");
  }
  void OnGrant(const SessionEvent& event, const LockGrantedEvent& grant) {
    if (absl::StartsWith(grant.name, kSeatPrefix)) return;
    const Claim claim{event.session, grant.acquire};
    const auto it = std::find_if(state_->waits.begin(), state_->waits.end(),
                                 [&](const Wait& wait) { return wait.claim == claim; });
    if (it == state_->waits.end())
      return Fail(absl::StrCat(Show(claim), " is granted ", grant.name, " and did not wait"));
    Wait wait = std::move(*it);
    state_->waits.erase(it);
    AddHolders(std::move(wait), grant.token, grant.fence, grant.seat, grant.fences);
  }
  void AddHolders(Wait wait, Revision token, Revision fence, std::uint64_t seat,
                  const std::vector<Revision>& fences) {
    for (std::size_t i = 0; i < wait.parts.size(); ++i) {
      const Revision own = fences.empty() ? fence : fences[i];
      DropOverdueHolders(
          [&](const Holder& holder) { return holder.part.name == wait.parts[i].name; });
      Holder holder{wait.claim,    token, wait.parts[i],          wait.permits, wait.total,
                    wait.delay_ns, 1,     own == 0 ? token : own, seat};
      holder.key = wait.key;
      holder.attempt_ns = wait.attempt_ns;
      if (!wait.key.empty()) holder.deadline_at_ns = After(wait.attempt_ns);
      state_->holders.push_back(std::move(holder));
    }
    if (wait.parts.size() > 1) scene_.marks.Visit("set of locks granted");
    if (wait.parts[0].mode == LockMode::kShared) scene_.marks.Visit("lock shared");
    if (wait.parts[0].mode == LockMode::kPermits) scene_.marks.Visit("permits granted");
    granted_.push_back({std::move(wait), token});
  }

  // ---- Releases, cancellations and losses

  void End(const Command& command, const Reply& reply) {
    if (const auto* release = std::get_if<ReleaseLock>(&command.operation)) {
      const auto* released = std::get_if<LockReleased>(&reply.result);
      if (released != nullptr) Drop(release->name, release->token, released->holds);
    } else if (const auto* resign = std::get_if<Resign>(&command.operation)) {
      if (std::holds_alternative<LockReleased>(reply.result))
        Drop(Lead(resign->name), resign->term, 0);
    } else if (const auto* hand = std::get_if<HandOver>(&command.operation)) {
      if (!std::holds_alternative<LockReleased>(reply.result)) return;
      handed_over_.insert(Lead(hand->name));
      scene_.marks.Visit("lead handed over");
      Drop(Lead(hand->name), hand->term, 0);
    } else if (const auto* downgrade = std::get_if<Downgrade>(&command.operation)) {
      if (std::holds_alternative<LockGranted>(reply.result)) Share(*downgrade);
    } else if (const auto* broken = std::get_if<BreakLock>(&command.operation)) {
      if (!std::holds_alternative<LockBroken>(reply.result)) return;
      if (absl::StartsWith(broken->name, kSeatPrefix)) return;
      if (broken->kind == ObjectKind::kOperation) return Finish(broken->token);
      // A repeat gets the earlier answer and has no effect.
      if (!state_->seen.insert({command.session, command.sequence}).second) return;
      Break(broken->kind == ObjectKind::kLock ? broken->name : Lead(broken->name), broken->token);
    } else if (const auto* finish = std::get_if<FinishAttempt>(&command.operation)) {
      if (std::holds_alternative<AttemptFinished>(reply.result)) Finish(finish->token);
    } else if (const auto* forget = std::get_if<Forget>(&command.operation)) {
      if (!std::holds_alternative<OperationForgotten>(reply.result)) return;
      DropOverdueHolders(
          [&](const Holder& holder) { return holder.key == KeyOf(forget->scope, forget->key); });
    } else if (const auto* cancel = std::get_if<CancelWait>(&command.operation)) {
      if (std::holds_alternative<WaitCancelled>(reply.result))
        Leave({command.session, cancel->acquire});
    } else if (std::holds_alternative<Deadlock>(reply.result)) {
      scene_.marks.Visit("deadlock refused");
    }
  }
  void End(const SessionEvent& event) {
    if (const auto* over = std::get_if<WaitEndedEvent>(&event.body)) {
      Leave({event.session, over->acquire});
    } else if (const auto* outcome = std::get_if<OperationEndedEvent>(&event.body)) {
      Leave({event.session, outcome->begin});
    } else if (const auto* ended = std::get_if<SessionEndedEvent>(&event.body)) {
      std::erase_if(state_->waits,
                    [&](const Wait& wait) { return wait.claim.first == event.session; });
      const auto its = [&](const Holder& holder) { return holder.claim.first == event.session; };
      if (ended->reason == SessionEnd::kExpired) {
        Lose(its);
      } else {
        std::erase_if(state_->holders, its);
      }
    }
  }
  void Leave(const Claim& claim) {
    std::erase_if(state_->waits, [&](const Wait& wait) { return wait.claim == claim; });
  }
  // Ends an attempt, which also frees its lock.
  void Finish(Revision token) {
    std::erase_if(state_->holders, [token](const Holder& holder) {
      return !holder.key.empty() && holder.token == token;
    });
  }
  // Applies a release to the model. `holds` is the number of reentrant holds that remain. A
  // repeated release has no effect.
  void Drop(const std::string& name, Revision token, std::uint64_t holds) {
    const auto it = std::find_if(
        state_->holders.begin(), state_->holders.end(),
        [&](const Holder& holder) { return holder.token == token && holder.part.name == name; });
    if (it == state_->holders.end()) return;
    it->holds = std::min(it->holds, holds);
    if (holds == 0) state_->holders.erase(it);
  }
  // Removes holders that were broken or whose session expired, and starts their lock delays.
  template <typename Which>
  void Lose(Which which) {
    std::erase_if(state_->holders, [&](const Holder& holder) {
      if (!which(holder)) return false;
      if (holder.part.mode == LockMode::kExclusive && holder.delay_ns > 0)
        state_->delays[holder.part.name] = now_ns_ + holder.delay_ns;
      return true;
    });
  }
  // Applies an administrator's break: removes the holder with `token`. If no holder has that token,
  // the break ends the lock delay instead.
  void Break(const std::string& name, Revision token) {
    const std::size_t before = state_->holders.size();
    Lose([&](const Holder& holder) { return holder.token == token && holder.part.name == name; });
    if (state_->holders.size() < before) return scene_.marks.Visit("lock broken");
    if (token <= state_->began) return;  // the delay after a holder of the earlier cluster
    if (state_->delays.erase(name) == 0)
      return Fail(absl::StrCat(name, " is broken by token ", token, ", which is nobody's"));
    scene_.marks.Visit("delay ended by an administrator");
  }
  void Share(const Downgrade& downgrade) {
    for (Holder& holder : state_->holders) {
      if (holder.token != downgrade.token || holder.part.name != downgrade.name) continue;
      holder.part.mode = LockMode::kShared;
      scene_.marks.Visit("lock downgraded");
    }
  }

  // ---- Checks

  // Whether `earlier` must be served before `later` if both wait for the same name.
  static bool Before(const Wait& earlier, const Wait& later) {
    if (earlier.priority != later.priority) return earlier.priority > later.priority;
    return earlier.order < later.order;
  }
  static bool Wants(const Wait& wait, const std::string& name) {
    return std::any_of(wait.parts.begin(), wait.parts.end(),
                       [&](const Part& part) { return part.name == name; });
  }
  void CheckOrder(const Grant& grant) {
    for (const Part& part : grant.wait.parts) {
      if (handed_over_.contains(part.name)) continue;
      for (const Wait& wait : state_->waits) {
        if (!Wants(wait, part.name) || !Before(wait, grant.wait)) continue;
        // A candidate of greater priority may have come after the grant, in the same entry.
        if (wait.order > grant.wait.order && wait.order > order_before_) continue;
        return Fail(absl::StrCat(Show(grant.wait.claim), " is granted ", part.name, " with token ",
                                 grant.token, " before ", Show(wait.claim)));
      }
    }
  }
  // An attempt must have lost its lock once another attempt at its key has started.
  void CheckAttempts() {
    for (const Holder& holder : state_->holders) {
      const auto it = attempted_.find(holder.key);
      if (it == attempted_.end() || it->second == holder.token) continue;
      return Fail(absl::StrCat(Show(holder.claim), " has ", holder.part.name, " with token ",
                               holder.token, " for ", holder.key, ", which is attempted with ",
                               it->second));
    }
  }
  void CheckHolders() {
    std::map<std::string, std::vector<const Holder*>> by_name;
    for (const Holder& holder : state_->holders) by_name[holder.part.name].push_back(&holder);
    for (const auto& [name, holders] : by_name) {
      std::uint64_t taken = 0, total = holders[0]->total;
      std::set<std::uint64_t> seats;
      for (const Holder* holder : holders) {
        const Holder& first = *holders[0];
        const auto wrong = [&](absl::string_view what) {
          Fail(absl::StrCat(first.part.name, ": ", Show(holder->claim), " with token ",
                            holder->token, " beside ", Show(first.claim), " with token ",
                            first.token, what));
        };
        if (holder != &first &&
            (holder->part.mode == LockMode::kExclusive || first.part.mode != holder->part.mode)) {
          return wrong(", which keeps it out");
        }
        if (holder->part.mode == LockMode::kShared && holder->fence != first.fence)
          return wrong(absl::StrCat(", of another fence: ", holder->fence, ", ", first.fence));
        if (holder->part.mode != LockMode::kPermits) continue;
        taken += holder->permits;
        if (holder->total != total) scene_.marks.Visit("holders with different totals");
        total = std::min(total, holder->total);
        if (taken > total) return wrong(", of too few");
        if (!seats.insert(holder->seat).second || holder->seat >= holder->total)
          return wrong(absl::StrCat(", on seat ", holder->seat));
      }
    }
  }
  bool MayBeServed(const Wait& wait, std::int64_t grants_from_ns) const {
    for (const Part& part : wait.parts) {
      if (now_ns_ - state_->inherited_delay_ns[part.name] < grants_from_ns) return false;
      if (state_->delays.contains(part.name)) return false;
      for (const Wait& other : state_->waits) {
        if (&other != &wait && Wants(other, part.name) && Before(other, wait)) return false;
      }
      std::uint64_t taken = 0, total = wait.total;
      for (const Holder& holder : state_->holders) {
        if (holder.part.name != part.name || holder.deadline_at_ns <= now_ns_) continue;
        if (holder.part.mode == LockMode::kExclusive || holder.part.mode != part.mode) return false;
        taken += holder.permits;
        total = std::min(total, holder.total);
      }
      if (part.mode == LockMode::kPermits && taken + wait.permits > total) return false;
    }
    return true;
  }
  void CheckNoWaiterStarves(std::int64_t grants_from_ns) {
    for (Wait& wait : state_->waits) {
      wait.served_late = MayBeServed(wait, grants_from_ns) ? wait.served_late + 1 : 0;
      if (wait.served_late < kGrantDelayMaxEntries) continue;
      return Fail(absl::StrCat(Show(wait.claim), " waits for ", wait.parts[0].name,
                               ", and nothing keeps it out for ", kGrantDelayMaxEntries,
                               " entries"));
    }
  }

  std::map<ClusterId, State> states_;  // each cluster has locks of its own
  State* state_ = nullptr;             // the state of the cluster whose entry is being checked
  std::int64_t now_ns_ = 0;
  std::map<std::string, std::int64_t> longest_delay_ns_;        // by lock name, in all clusters
  std::uint64_t order_before_ = 0;                              // State::order before this entry
  std::vector<Grant> granted_;                                  // the grants of this entry
  std::vector<std::pair<Wait, LockGranted>> reentrant_grants_;  // reentrant grants in this entry
  // By key: the token of the last attempt that this entry started.
  std::map<std::string, Revision> attempted_;
  std::set<std::string> handed_over_;  // the elections handed over in this entry
};

}  // namespace

std::unique_ptr<Invariant> NewNaiveLocks(Scene& scene) {
  return std::make_unique<NaiveLocks>(scene);
}

}  // namespace tenure::sim
