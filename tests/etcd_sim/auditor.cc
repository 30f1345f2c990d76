#include "tests/etcd_sim/auditor.h"

#include <algorithm>

#include "backends/etcd/schema/coding.h"
#include "gtest/gtest.h"

namespace tenure::etcd {
namespace {

const Event* EventOf(const Committed& committed, const std::string& key) {
  for (const Event& event : committed.events) {
    if (event.kv.key == key) return &event;
  }
  return nullptr;
}

}  // namespace

Auditor::Scope::Scope(Auditor& auditor, Belief belief)
    : auditor_(auditor),
      place_(auditor.beliefs_.insert(auditor.beliefs_.end(), std::move(belief))) {
  auditor_.Require(auditor_.FindGrant(place_->name, place_->token) != nullptr, "token ",
                   place_->token, " of ", place_->name.name, " was never granted");
  auditor_.Check(*place_);
}

void Auditor::OnCommit(const Committed& committed) {
  std::set<Name> changed;
  for (const Event& event : committed.events) {
    const std::string& key = event.kv.key;
    if (key == keys_.meta()) base_ = ValueOf<Meta>(event.kv).base;
    const std::optional<Name> name = keys_.NameOf(key);
    if (!name.has_value()) continue;
    const NameKeys keys = keys_.Of(*name);
    if (key == keys.record()) OnRecord(*name, event, committed);
    if (key == keys.delay() && event.deleted) OnDelayDeleted(*name, committed);
    if (!key.starts_with(keys.path() + "h/")) continue;
    changed.insert(*name);
    std::map<std::string, Claim>& holders = states_[*name].holders;
    if (event.deleted) {
      OnEnd(*name, holders.extract(key).mapped(), committed);
      continue;
    }
    const auto hold = ValueOf<Claim>(event.kv);
    holders.contains(key) ? OnChange(*name, holders[key], hold) : OnGrant(*name, hold, committed);
    holders[key] = hold;
  }
  for (const Name& name : changed) CheckHolders(name);
  for (const Belief& belief : beliefs_) Check(belief);
}

void Auditor::OnGrant(const Name& name, const Claim& hold, const Committed& committed) {
  const NameKeys keys = keys_.Of(name);
  State& state = states_[name];
  state.overdue_at = world_.now() + absl::Nanoseconds(hold.attempt_ns);
  Require(granted_keys_.insert(absl::StrCat(keys.Holder(hold.id), " ", hold.id.sequence)).second,
          keys.Holder(hold.id), " is granted twice");
  Require(world_.now() >= state.delayed_until, "the delay of ", name.name, " is cut short");
  const bool waited = EventOf(committed, keys.Waiter(hold.id)) != nullptr ||
                      EventOf(committed, keys.Chosen(hold.id)) != nullptr;
  Require(waited || store_.Find(keys.waiters()).empty(), "a new request passes the waiters of ",
          name.name);
  if (hold.mode == LockMode::kShared) {
    Revision fence = 0;
    for (const auto& [key, other] : state.holders)
      fence = other.fence != 0 ? other.fence : RevisionOf(other.created);
    Require(hold.fence == fence, "a reader of ", name.name, " has the fence ", hold.fence,
            " instead of ", fence);
  }
  Granted& granted = grants_[{name, Now()}] = {hold};
  if (const Event* const record = EventOf(committed, keys.record()))
    granted.record = ValueOf<Record>(record->kv);
  history_.push_back({Now(), name, Now(), ChangeKind::kGranted});
}

void Auditor::OnChange(const Name& name, const Claim& former, const Claim& hold) {
  if (former.proclaims != hold.proclaims)
    history_.push_back({Now(), name, RevisionOf(hold.created), ChangeKind::kValue});
  absl::Duration& overdue_at = states_[name].overdue_at;
  if (former.ends_unix_ms != hold.ends_unix_ms)
    overdue_at = world_.now() + absl::Nanoseconds(hold.attempt_ns);
  Require(!hold.overdue || world_.now() >= overdue_at, "an attempt at ", name.name,
          " is overdue before its deadline");
}

void Auditor::OnEnd(const Name& name, const Claim& hold, const Committed& committed) {
  const Revision token = RevisionOf(hold.created);
  std::optional<ChangeKind> kind = committed.by_lease ? ChangeKind::kLost : ChangeKind::kReleased;
  const Event* const notice = EventOf(committed, keys_.NoticeOf(hold.id, hold.part));
  if (notice != nullptr && !notice->deleted) {
    const bool broken = ValueOf<Notice>(notice->kv).broken;
    Require(broken || hold.overdue, "an attempt at ", name.name, " is taken over too early");
    grants_[{name, token}].revoked = true;
    kind = broken ? ChangeKind::kBroken : ChangeKind::kLost;
  }
  State& state = states_[name];
  if (!std::exchange(state.delay_waived, false) && kind != ChangeKind::kReleased)
    state.delayed_until = world_.now() + absl::Nanoseconds(hold.delay_ns);
  // The lease has ended while its session moved to another one.
  if (committed.by_lease && store_.keys().contains(keys_.Session(hold.id.instance))) kind.reset();
  history_.push_back({Now(), name, token, kind});
}

void Auditor::OnDelayDeleted(const Name& name, const Committed& committed) {
  State& state = states_[name];
  if (committed.by_lease) return;
  state.delay_waived = !state.holders.empty();
  if (EventOf(committed, keys_.Of(name).broken()) != nullptr) state.delayed_until = world_.now();
}

void Auditor::OnRecord(const Name& name, const Event& event, const Committed& committed) {
  State& state = states_[name];
  std::optional<Record> record;
  if (!event.deleted) record = ValueOf<Record>(event.kv);
  const std::optional<Record> former = std::exchange(state.record, record);
  const bool was_done = former.has_value() && former->done;
  const bool is_done = record.has_value() && record->done;
  if (was_done && is_done) {
    Require(former->response == record->response, name.name, " gets a second outcome");
  } else if (was_done) {
    state.outcomes[former->response] = Now();
    const absl::Duration early = kept_until_[former->response] - world_.now();
    Require(early <= absl::ZeroDuration(), "the outcome of ", name.name, " expires ",
            absl::FormatDuration(early), " early");
  } else if (is_done) {
    Require(state.outcomes.emplace(record->response, 0).second, "an outcome is stored twice");
    const std::string holders = keys_.Of(name).path() + "h/";
    Require(std::any_of(committed.events.begin(), committed.events.end(),
                        [&holders](const Event& other) {
                          return other.deleted && other.kv.key.starts_with(holders);
                        }),
            name.name, " gets an outcome without an attempt");
  }
}

void Auditor::CheckHolders(const Name& name) {
  const NameKeys keys = keys_.Of(name);
  const std::map<std::string, Claim>& holders = states_[name].holders;
  std::set<std::uint64_t> taken;
  for (const auto& [key, hold] : holders) {
    Require(holders.size() == 1 ||
                (hold.mode != LockMode::kExclusive && hold.mode == holders.begin()->second.mode),
            name.name, " has holders in conflict");
    std::uint64_t permits = 0;
    for (const SeatRange& seats : hold.seats) {
      for (std::uint64_t seat = seats.first; seat < seats.first + seats.count; ++seat, ++permits)
        Require(seat < hold.total && taken.insert(seat).second, "seat ", seat, " is not free");
    }
    Require(permits == hold.permits, key, " has the wrong number of seats");
    if (!keys.has_tickets()) continue;
    const auto ticket = store_.keys().find(keys.Ticket(hold.id));
    if (ticket == store_.keys().end()) return Violate(key + " has no ticket");
    for (const KeyValue& other : store_.Find(keys.foreign())) {
      Require(!keys.IsForeign(other.key) || other.create_revision > ticket->second.create_revision,
              key, " passes ", other.key);
    }
  }
}

void Auditor::Check(const Belief& belief) {
  const Granted* const granted = FindGrant(belief.name, belief.token);
  if (granted == nullptr || granted->revoked) return;
  const std::map<std::string, Claim>& holders = states_[belief.name].holders;
  const auto hold = holders.find(keys_.Of(belief.name).Holder(granted->hold.id));
  if (hold != holders.end() && (!belief.exclusive || hold->second.mode == LockMode::kExclusive))
    return;
  Require(!belief.valid(), "the guard of ", belief.name.name, " with token ", belief.token - base_,
          " is valid without its key");
}

void Auditor::ExpectKept(const std::string& response, absl::Duration retention) {
  kept_until_[response] = world_.now() + retention;
}

const Auditor::Granted* Auditor::FindGrant(const Name& name, Revision token) const {
  const auto granted = grants_.find({name, token});
  return granted == grants_.end() ? nullptr : &granted->second;
}

bool Auditor::WasOutcome(const Name& operation, const std::string& response, Revision since) const {
  const auto state = states_.find(operation);
  if (state == states_.end()) return false;
  const auto until = state->second.outcomes.find(response);
  return until != state->second.outcomes.end() && (until->second == 0 || until->second > since);
}

// Later violations mostly follow from the first one.
void Auditor::Violate(const std::string& what) {
  if (std::exchange(violated_, true)) return;
  ADD_FAILURE() << "at " << world_.now() << ", revision " << store_.revision() << ": " << what;
}

}  // namespace tenure::etcd
