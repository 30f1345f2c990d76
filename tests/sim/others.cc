#include "tests/sim/others.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/semaphore.h"
#include "tests/sim/clients.h"

namespace tenure::sim {
namespace {

bool IsBreakable(const std::string& name) { return name == kBreakable; }

}  // namespace

// ---- Requests

void Others::Act(Session& session, Coordinator& coordinator) {
  if (scene_.plan.reservations && Chance(0.5)) return UseSeats(session, coordinator);
  const std::uint64_t dice = Below(100);
  const bool more = waits_.size() < 4 && !quiescent_;
  if (dice < 18) {
    if (more) LockOne(session);
  } else if (dice < 28) {
    if (more) LockJournaled(session);
  } else if (dice < 45) {
    if (more) AcquirePermits(session);
  } else if (dice < 60) {
    if (more) AcquireSet(session);
  } else if (dice < 80) {
    if (more) CampaignFor(session);
  } else if (dice < 88) {
    if (scene_.faulty) Break(coordinator);
  } else {
    Chance(0.5) ? InspectElection(coordinator) : InspectLock(coordinator);
  }
}

absl::Duration Others::RandomWait() {
  switch (Below(4)) {
    case 0:
      return absl::ZeroDuration();
    case 1:
      return Random(absl::Milliseconds(5), absl::Milliseconds(400));
    case 2:
      return Random(absl::Milliseconds(200), absl::Seconds(5));
    default:
      return absl::InfiniteDuration();
  }
}

// Registers the wait `id` and returns its stop token. Sometimes a timer cancels the wait.
std::stop_token Others::RegisterWait(std::uint64_t id) {
  std::stop_token token = waits_[id].get_token();
  if (Chance(0.15)) {
    cancels_[id] = machine_.loop().At(
        machine_.loop().Now() + Random(absl::ZeroDuration(), absl::Seconds(1)), IfAlive([this, id] {
          const auto it = waits_.find(id);
          if (it == waits_.end()) return;
          std::stop_source stop = it->second;
          stop.request_stop();
        }));
  }
  return token;
}

void Others::LockOne(Session& session) {
  const std::uint64_t id = ++last_id_;
  const std::string name =
      Chance(0.2) ? kBreakable : absl::StrCat(kSharedPrefix, Below(kSharedCount));
  const bool shared = Chance(0.6);
  LockOptions options;
  options.wait = RandomWait();
  options.cancel = RegisterWait(id);
  if (Chance(0.5)) options.owner = absl::StrCat("o", Below(2));
  options.reentrant = !shared && !options.owner.empty() && Chance(0.5);
  options.detect_deadlock = !options.owner.empty() && Chance(0.5);
  if (!shared && Chance(0.2)) options.lock_delay = Random(absl::Milliseconds(10), absl::Seconds(1));
  SharedMutex mutex = session.shared_mutex(name);
  auto done = IfAlive([this, id, mutex, shared, session = session.id(),
                       again = options.reentrant](absl::StatusOr<LockGuard> guard) {
    waits_.erase(id);
    cancels_.erase(id);
    if (!guard.ok()) return;
    Share share{.name = mutex.name(), .token = guard->token(), .shared = shared};
    share.fence = guard->fence();
    Kept& kept = Keep(id, session, {share});
    kept.guard = *std::move(guard);
    // A reentrant lock may have several holds of one grant, and then cannot be downgraded.
    if (!again && !shared) kept.mutex = mutex;
    Rearm(id);
  });
  if (shared) {
    mutex.LockShared(std::move(options), std::move(done));
  } else {
    mutex.Lock(std::move(options), std::move(done));
  }
}

// Takes a lock whose calls and answers are recorded for the linearizability check. No other action
// locks these names, so their history is complete.
void Others::LockJournaled(Session& session) {
  const std::uint64_t id = ++last_id_;
  const std::string name = absl::StrCat(kJournaledPrefix, Below(kJournaledCount));
  const bool shared = Chance(0.5);
  LockOptions options;
  options.wait = RandomWait();
  options.cancel = RegisterWait(id);
  const auto asked = history_.Asked(name, session.id(), now(), shared);
  SharedMutex mutex = session.shared_mutex(name);
  auto done = IfAlive(
      [this, id, mutex, shared, asked, session = session.id()](absl::StatusOr<LockGuard> guard) {
        waits_.erase(id);
        cancels_.erase(id);
        if (!guard.ok()) return;
        if (shared) {
          history_.GrantedShare(asked, guard->token(), now());
        } else {
          history_.Granted(asked, guard->token(), now());
        }
        Share share{.name = mutex.name(), .token = guard->token(), .shared = shared};
        share.fence = guard->fence();
        Kept& kept = Keep(id, session, {share});
        kept.guard = *std::move(guard);
        kept.journaled = true;
        kept.last_valid = history_.asked(asked);
        if (!shared) kept.mutex = mutex;
        Rearm(id);
      });
  if (shared) {
    mutex.LockShared(std::move(options), std::move(done));
  } else {
    mutex.Lock(std::move(options), std::move(done));
  }
}

void Others::AcquirePermits(Session& session) {
  const std::uint64_t id = ++last_id_;
  AcquireOptions options;
  const std::uint64_t total = scene_.plan.reservations ? 2 + Below(kPermits - 1) : kPermits;
  options.permits = scene_.plan.reservations && Chance(0.7) ? 1 : 1 + Below(total);
  options.wait = RandomWait();
  options.cancel = RegisterWait(id);
  const std::uint64_t permits = options.permits;
  session.semaphore(kSemaphore, total)
      .Acquire(
          std::move(options), IfAlive([this, id, permits, total,
                                       session = session.id()](absl::StatusOr<LockGuard> guard) {
            waits_.erase(id);
            cancels_.erase(id);
            if (!guard.ok()) return;
            Share share{
                .name = kSemaphore, .token = guard->token(), .permits = permits, .total = total};
            Keep(id, session, {share}).guard = *std::move(guard);
            Rearm(id);
          }));
}

void Others::AcquireSet(Session& session) {
  const std::uint64_t id = ++last_id_;
  std::vector<LockInSet> locks;
  std::vector<Share> shares;
  for (int i = 0; i < kSharedCount; ++i) {
    if (Chance(0.5)) continue;
    const bool shared = Chance(0.5);
    locks.push_back(
        {absl::StrCat(kSharedPrefix, i), shared ? LockMode::kShared : LockMode::kExclusive});
    shares.push_back({.name = locks.back().name, .shared = shared});
  }
  if (locks.empty()) {
    locks.push_back({absl::StrCat(kSharedPrefix, 0)});
    shares.push_back({.name = absl::StrCat(kSharedPrefix, 0)});
  }
  std::reverse(locks.begin(), locks.end());
  std::reverse(shares.begin(), shares.end());
  AcquireAllOptions options;
  options.wait = RandomWait();
  options.cancel = RegisterWait(id);
  if (Chance(0.3)) {
    options.owner = absl::StrCat("o", Below(2));
    options.detect_deadlock = true;
  }
  const bool alone =
      std::any_of(shares.begin(), shares.end(), [](auto& one) { return !one.shared; });
  if (alone && Chance(0.2)) options.lock_delay = Random(absl::Milliseconds(10), absl::Seconds(1));
  session.AcquireAll(std::move(locks), std::move(options),
                     IfAlive([this, id, shares = std::move(shares),
                              session = session.id()](absl::StatusOr<LockSetGuard> set) mutable {
                       waits_.erase(id);
                       cancels_.erase(id);
                       if (!set.ok()) return;
                       for (std::size_t i = 0; i < shares.size(); ++i) {
                         shares[i].token = (*set)[i].token();
                         shares[i].fence = (*set)[i].fence();
                       }
                       Keep(id, session, std::move(shares)).set = *std::move(set);
                       Rearm(id);
                     }));
}

void Others::CampaignFor(Session& session) {
  const std::uint64_t id = ++last_id_;
  CampaignOptions options;
  options.value = absl::StrCat("c", client_);
  options.wait = RandomWait();
  options.cancel = RegisterWait(id);
  options.priority = static_cast<std::uint32_t>(Below(3));
  const std::string name = Chance(0.3) ? kBreakable : "race";
  const auto asked = history_.Asked(absl::StrCat("election ", name), session.id(), now());
  Election election = session.election(name);
  election.Campaign(std::move(options),
                    IfAlive([this, id, name, asked, election,
                             session = session.id()](absl::StatusOr<Leadership> lead) {
                      waits_.erase(id);
                      cancels_.erase(id);
                      if (!lead.ok()) return;
                      history_.Granted(asked, lead->term(), now());
                      Share share{.name = absl::StrCat("election ", name), .token = lead->term()};
                      share.breakable = IsBreakable(name);
                      Kept& kept = Keep(id, session, {share});
                      kept.lead = *std::move(lead);
                      kept.election = election;
                      kept.journaled = true;
                      kept.last_valid = history_.asked(asked);
                      Rearm(id);
                    }));
}

// Reads the current holder or lock delay of kBreakable, and breaks it.
void Others::Break(Coordinator& coordinator) {
  if (Chance(0.5)) {
    coordinator.shared_mutex(kBreakable)
        .Inspect(absl::Seconds(2),
                 IfAlive([this, coordinator](const absl::StatusOr<LockDescription>& seen) mutable {
                   if (!seen.ok()) return;
                   const Revision token = seen->delay != 0 ? seen->delay : seen->holder.token;
                   if (token == 0) return;
                   coordinator.BreakLock(kBreakable, token, "sim", absl::Seconds(2),
                                         TrackCall([](const absl::Status&) {}));
                 }));
    return;
  }
  coordinator.election(kBreakable)
      .Describe(
          absl::Seconds(2),
          IfAlive([this, coordinator](const absl::StatusOr<ElectionDescription>& seen) mutable {
            if (!seen.ok() || seen->leader.token == 0) return;
            history_.MayEnd(absl::StrCat("election ", kBreakable), seen->leader.token, now());
            coordinator.BreakLeadership(kBreakable, seen->leader.token, "sim", absl::Seconds(2),
                                        TrackCall([](const absl::Status&) {}));
          }));
}

void Others::InspectElection(Coordinator& coordinator) {
  const std::string name = Chance(0.3) ? kBreakable : "race";
  const auto read = history_.Reading(absl::StrCat("election ", name), now());
  coordinator.election(name).Describe(
      absl::Seconds(5), IfAlive([this, read](const absl::StatusOr<ElectionDescription>& seen) {
        if (seen.ok()) history_.Read(read, seen->leader.token, seen->leader.session, now());
      }));
}

void Others::InspectLock(Coordinator& coordinator) {
  const std::string name = absl::StrCat(kJournaledPrefix, Below(kJournaledCount));
  const auto read = history_.Reading(name, now());
  coordinator.shared_mutex(name).Inspect(
      absl::Seconds(5), IfAlive([this, read](const absl::StatusOr<LockDescription>& seen) {
        if (!seen.ok()) return;
        std::vector<checker::LockHistory::Sharer> sharers;
        for (const LockHolder& each : seen->sharers) sharers.push_back({each.token, each.session});
        if (sharers.empty()) {
          history_.Read(read, seen->holder.token, seen->holder.session, now());
        } else {
          history_.ReadShared(read, sharers, now());
        }
      }));
}

// ---- Grants

Others::Kept& Others::Keep(std::uint64_t id, SessionId session, std::vector<Share> shares) {
  Kept& kept = kept_[id];
  kept.session = session;
  kept.shares = std::move(shares);
  for (std::size_t i = 0; i < kept.shares.size(); ++i) {
    Share& share = kept.shares[i];
    share.id = id;
    share.client = client_;
    share.session = session;
    share.breakable = share.breakable || IsBreakable(share.name);
    share.valid = [&kept, i] {
      if (kept.lead.term() != 0) return kept.lead.Valid();
      return kept.set.size() > 0 ? kept.set[i].Valid() : kept.guard.Valid();
    };
  }
  return kept;
}

// Schedules the next action on a grant. Called when the grant is stored, and after each action.
void Others::Rearm(std::uint64_t id) {
  const auto it = kept_.find(id);
  if (it == kept_.end()) return;
  Kept& kept = it->second;
  if (!std::exchange(kept.invariants_notified, true)) {
    scene_.world.MixIntoTrace(kept.shares[0].token);
    const std::vector<const Share*> all = all_shares_();
    for (const Share& share : kept.shares)
      scene_.NotifyInvariants([&](Invariant& each) { each.OnShared(share, all); });
  }
  if (kept.over || !scene_.sessions.contains(kept.session)) return Forget(id);
  if (quiescent_) return Release(id);
  const absl::Duration how_long = Chance(0.1) ? scene_.plan.ttl_max : absl::Milliseconds(300);
  kept.timer = machine_.loop().At(machine_.loop().Now() + Random(absl::Milliseconds(1), how_long),
                                  IfAlive([this, id] { ActOnGrant(id); }));
}

void Others::ActOnGrant(std::uint64_t id) {
  const auto it = kept_.find(id);
  if (it == kept_.end() || it->second.under_way) return;
  Kept& kept = it->second;
  if (kept.lead.term() != 0) {
    const std::uint64_t dice = Below(10);
    if (dice < 3) {
      kept.under_way = true;
      kept.lead.Proclaim(absl::StrCat("v", Below(100)), RandomTimeout(),
                         TrackCall([this, id](const absl::Status&) {
                           const auto still = kept_.find(id);
                           if (still == kept_.end()) return;
                           still->second.under_way = false;
                           Rearm(id);
                         }));
      return;
    }
    return dice < 6 ? HandOver(id) : Release(id);
  }
  if (kept.may_reserve && Chance(0.7)) return Reserve(id);
  if (!kept.mutex.name().empty() && Chance(kept.journaled ? 0.5 : 0.3)) return DowngradeLock(id);
  Release(id);
}

void Others::DowngradeLock(std::uint64_t id) {
  Kept& kept = kept_.at(id);
  kept.under_way = true;
  kept.shares[0].shared = true;  // readers may be granted as soon as the call is sent
  checker::LockHistory::Id downgrade = 0;
  if (kept.journaled) {
    RecordPossibleExpiry(kept);
    downgrade = history_.Downgrading(kept.guard.name(), kept.guard.token(), now());
  }
  SharedMutex mutex = std::exchange(kept.mutex, SharedMutex());
  mutex.Downgrade(
      kept.guard, RandomTimeout(),
      TrackCall([this, id, downgrade, journaled = kept.journaled](const absl::Status& status) {
        if (journaled && status.ok()) {
          scene_.marks.Visit("journaled lock downgraded");
          history_.Downgraded(downgrade, true, now());
        }
        if (journaled && ClusterSaysNotHeld(status)) history_.Downgraded(downgrade, false, now());
        const auto still = kept_.find(id);
        if (still == kept_.end()) return;
        still->second.under_way = false;
        Rearm(id);
      }));
}

void Others::Release(std::uint64_t id) {
  const auto it = kept_.find(id);
  if (it == kept_.end()) return;
  if (it->second.under_way) return;  // Rearm releases it after the answer
  if (Chance(0.1)) return Forget(id);
  if (it->second.lead.term() != 0) return EndLead(id);
  if (it->second.journaled) return EndJournaled(id);
  Kept& kept = it->second;
  if (kept.set.size() > 0) {
    LockSetGuard set = std::move(kept.set);
    kept_.erase(it);
    return set.Unlock(RandomTimeout(), TrackCall([](const absl::Status&) {}));
  }
  LockGuard guard = std::move(kept.guard);
  kept_.erase(it);
  guard.Unlock(RandomTimeout(), TrackCall([](const absl::Status&) {}));
}

absl::Duration Others::LastValid(Kept& kept) {
  const bool valid = kept.lead.term() != 0 ? kept.lead.Valid() : kept.guard.Valid();
  if (!scene_.plan.wild_clocks && valid) kept.last_valid = now();
  return kept.last_valid;
}

void Others::RecordPossibleExpiry(Kept& kept) {
  const absl::Duration valid = LastValid(kept);
  if (valid < now()) history_.MayEnd(kept.shares[0].name, kept.shares[0].token, valid);
}

// The callback that records the answer to an unlock or a resignation.
absl::AnyInvocable<void(const absl::Status&)> Others::UnlockCallback(
    checker::LockHistory::Id unlock) {
  return TrackCall([this, unlock](const absl::Status& status) {
    if (status.ok()) history_.Unlocked(unlock, true, now());
    if (ClusterSaysNotHeld(status)) history_.Unlocked(unlock, false, now());
  });
}

void Others::EndLead(std::uint64_t id) {
  Kept& kept = kept_.at(id);
  RecordPossibleExpiry(kept);
  const auto unlock = history_.Unlocking(kept.shares[0].name, kept.lead.term(), now());
  Leadership lead = std::move(kept.lead);
  kept_.erase(id);
  lead.Resign(RandomTimeout(), UnlockCallback(unlock));
}

void Others::EndJournaled(std::uint64_t id) {
  Kept& kept = kept_.at(id);
  RecordPossibleExpiry(kept);
  const auto unlock = history_.Unlocking(kept.guard.name(), kept.guard.token(), now());
  LockGuard guard = std::move(kept.guard);
  kept_.erase(id);
  guard.Unlock(RandomTimeout(), UnlockCallback(unlock));
}

// Hands over to the last candidate, to test a hand-over out of queue order.
void Others::HandOver(std::uint64_t id) {
  Kept& kept = kept_.at(id);
  kept.under_way = true;
  ++under_way_;
  kept.election.Describe(
      absl::Seconds(2), IfAlive([this, id](const absl::StatusOr<ElectionDescription>& seen) {
        --under_way_;
        const auto it = kept_.find(id);
        if (it == kept_.end()) return;
        Kept& still = it->second;
        still.under_way = false;
        if (!seen.ok() || seen->candidates.empty() || still.over) return Rearm(id);
        still.under_way = true;
        const std::string& election = still.shares[0].name;
        const Revision term = still.lead.term();
        RecordPossibleExpiry(still);
        const auto unlock = history_.Unlocking(election, term, now());
        still.lead.HandOver(seen->candidates.back(), RandomTimeout(),
                            TrackCall([this, id, unlock](const absl::Status& status) {
                              if (status.ok()) history_.Unlocked(unlock, true, now());
                              const auto last = kept_.find(id);
                              if (last == kept_.end()) return;
                              last->second.under_way = false;
                              if (last->second.lead.Valid()) return Rearm(id);
                              Forget(id);
                            }));
      }));
}

// Drops the handle. The grant is released in the background, or ends with its session.
void Others::Forget(std::uint64_t id) {
  const auto it = kept_.find(id);
  if (it == kept_.end()) return;
  Kept& kept = it->second;
  if (kept.journaled) history_.MayEnd(kept.shares[0].name, kept.shares[0].token, LastValid(kept));
  kept_.erase(it);
}

void Others::OnSessionEnded(SessionId session) {
  std::vector<std::uint64_t> ids;
  for (auto& [id, kept] : kept_) {
    if (kept.session != session) continue;
    kept.over = true;
    if (!kept.under_way) ids.push_back(id);
  }
  for (const std::uint64_t id : ids) Forget(id);
}

void Others::Quiesce() {
  quiescent_ = true;
  std::vector<std::stop_source> stops;
  for (const auto& [id, stop] : waits_) stops.push_back(stop);
  for (std::stop_source& stop : stops) stop.request_stop();
  std::vector<std::uint64_t> ids;
  for (const auto& [id, kept] : kept_) ids.push_back(id);
  for (const std::uint64_t id : ids) Release(id);
}

void Others::Die() {
  *alive_ = false;
  for (auto& [id, kept] : kept_) {
    if (kept.journaled) history_.MayEnd(kept.shares[0].name, kept.shares[0].token, LastValid(kept));
  }
  kept_.clear();
  cancels_.clear();
  waits_.clear();
}

void Others::AddShares(std::vector<const Share*>* shares) const {
  for (const auto& [id, kept] : kept_) {
    for (const Share& share : kept.shares) shares->push_back(&share);
  }
}

std::string Others::Describe() const {
  return absl::StrCat(waits_.size(), " other waits, ", kept_.size(), " other grants, ", under_way_,
                      " other calls under way");
}

}  // namespace tenure::sim
