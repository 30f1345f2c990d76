#include "backends/etcd/rules/changes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backends/etcd/rules/describe.h"
#include "backends/etcd/rules/queue.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

const Claim* FindSame(const std::vector<const Claim*>& holders, const Claim& hold) {
  const auto same = std::ranges::lower_bound(holders, hold.created, {}, &Claim::created);
  return same != holders.end() && (*same)->created == hold.created ? *same : nullptr;
}

// Says how `hold` ended. `after` has the waiters that changed at that revision, and `sessions` the
// sessions and notices.
void ExplainEnd(const KeySpace& keys, const Claim& hold, const Queue& after,
                const std::vector<KeyValue>& sessions, Change& change) {
  change.kind = after.waiters().empty() ? ChangeKind::kReleased : ChangeKind::kHandedOver;
  if (hold.session == 0) return;  // another etcd client
  const auto find = [&sessions](const std::string& key) {
    return std::ranges::find_if(sessions, [&key](const KeyValue& kv) { return kv.key == key; });
  };
  if (find(keys.Session(hold.id.instance)) == sessions.end()) change.kind = ChangeKind::kLost;
  const auto told = find(keys.NoticeOf(hold.id, hold.part));
  if (told == sessions.end()) return;
  const auto notice = ValueOf<Notice>(*told);
  change.kind = notice.broken ? ChangeKind::kBroken : ChangeKind::kLost;
  if (notice.broken) change.value = notice.by;
}

Change ChangeOfValue(const Event& event, const Scales& scales) {
  const Revision revision = scales.RevisionOf(event.kv.mod_revision);
  if (event.deleted) return {revision, ChangeKind::kReleased};
  const auto value = ValueOf<Value>(event.kv);
  return {revision, ChangeKind::kValue, revision, value.writer, value.label, value.bytes};
}

}  // namespace

KeyRange WatchedKeys(const KeySpace& keys, const Subject& subject) {
  if (subject.name.kind == ObjectKind::kValue) return {keys.Of(subject.name).value()};
  if (!subject.by_prefix) return Under(keys.Of(subject.name).folder());
  // Under() needs a byte below 0xff. Each ticket has a slash, so it sorts before this end.
  const std::string start = keys.prefix() + subject.name.name;
  constexpr std::size_t kLongerThanNames = 1024;
  return start.find_first_not_of('\xff') != start.npos
             ? Under(start)
             : KeyRange{start, std::string(kLongerThanNames, '\xff')};
}

void ForeignTerms::Correct(Change& change) {
  // Only for such a holder is the session the token (DescribeHold).
  if (change.session != change.token) return;
  if (change.kind == ChangeKind::kGranted) {
    session_ = change.session;
    token_ = change.revision;
  }
  if (change.session == session_) change.token = token_;
}

ChangeFinder::ChangeFinder(const KeySpace& keys, const Subject& subject,
                           const std::vector<Event>& events)
    : keys_(keys), by_prefix_(subject.by_prefix) {
  const NameKeys observed = keys.Of(subject.name);
  if (subject.name.kind == ObjectKind::kValue) {
    writes_ = events;
    return;
  }
  for (const Event& event : events) {
    const EtcdRevision revision = event.kv.mod_revision;
    const std::optional<std::pair<Name, ClaimId>> ticket = keys.TicketOf(event.kv.key);
    if (by_prefix_) {
      if (!ticket.has_value() || ticket->first.kind != ObjectKind::kLock) continue;
      if (!ticket->first.name.starts_with(subject.name.name)) continue;  // "a" has tickets in "a/"
      looks_.push_back({keys.Of(ticket->first), revision});
    } else if (ticket.has_value() ? ticket->first != subject.name
                                  : !observed.IsForeign(event.kv.key)) {
      continue;
    } else if (looks_.empty() || looks_.back().revision != revision) {
      Look& look = looks_.emplace_back(Look{observed, revision});
      // A semaphore can have thousands of holders. Only the oldest matters beside those that
      // change.
      Compare(look, {.keys = observed.holders(),
                     .limit = 1,
                     .ascending = true,
                     .sort_target = Range::SortTarget::kCreate});
      Compare(look, {observed.all_chosen()});
      Compare(look, {observed.foreign()});
      if (subject.name.kind == ObjectKind::kElection)  // only a HandOver also changes a waiter
        look.after.push_back(Add({Range{
            .keys = observed.waiters(), .revision = revision, .min_mod_revision = revision}}));
    }
    Look& look = looks_.back();
    if (!ticket.has_value()) continue;
    look.changed.insert(ticket->second);
    Compare(look, {{look.keys.Holder(ticket->second)}});
    if (event.deleted && look.instances.insert(ticket->second.instance).second)
      look.sessions.push_back(Add(Read(keys.SessionAndNotices(ticket->second.instance), revision)));
  }
}

std::size_t ChangeFinder::Add(Op read) {
  reads_.push_back(std::move(read));
  return reads_.size() - 1;
}

void ChangeFinder::Compare(Look& look, Range read) {
  read.revision = look.revision - 1;
  look.before.push_back(Add({read}));
  read.revision = look.revision;
  look.after.push_back(Add({std::move(read)}));
}

std::vector<Change> ChangeFinder::Find(const std::vector<OpResponse>& results,
                                       const Scales& scales) const {
  const auto gather = [&results](const std::vector<std::size_t>& reads) {
    std::vector<KeyValue> kvs;
    for (const std::size_t read : reads)
      kvs.insert(kvs.end(), results.at(read).range.kvs.begin(), results.at(read).range.kvs.end());
    return kvs;
  };
  std::vector<Change> changes;
  for (const Event& write : writes_) changes.push_back(ChangeOfValue(write, scales));
  for (const Look& look : looks_) {
    Queue before(look.keys), after(look.keys);
    before.SetAll(gather(look.before));
    after.SetAll(gather(look.after));
    const std::vector<const Claim*> former = before.AllHolders(), holders = after.AllHolders();
    const auto add = [&](const Claim& hold, ChangeKind kind) -> Change& {
      const LockHolder holder = DescribeHold(hold, scales);
      Change& change = changes.emplace_back(Change{scales.RevisionOf(look.revision), kind,
                                                   holder.token, holder.session, holder.label});
      if (by_prefix_) {
        change.lock = look.keys.name().name;
        change.permits = hold.permits;
        change.seat = hold.seats.empty() ? 0 : hold.seats[0].first;
        change.owner = hold.owner;
      } else if (!holders.empty() && holders[0]->mode != LockMode::kExclusive &&
                 holders[0]->created != hold.created) {
        change.shared_by.emplace_back(DescribeHold(*holders[0], scales)).held_ns = 0;
      }
      return change;
    };
    const std::vector<KeyValue> sessions = gather(look.sessions);
    const auto may_have_changed = [&look](const Claim* hold) {
      return hold->session == 0 || look.changed.contains(hold->id);
    };
    for (const Claim* hold : former) {
      if (may_have_changed(hold) && FindSame(holders, *hold) == nullptr)
        ExplainEnd(keys_, *hold, after, sessions, add(*hold, ChangeKind::kReleased));
    }
    for (const Claim* hold : holders) {
      if (!may_have_changed(hold)) continue;
      const Claim* const earlier = FindSame(former, *hold);
      if (earlier == nullptr || earlier->value != hold->value ||
          earlier->proclaims != hold->proclaims)
        add(*hold, earlier == nullptr ? ChangeKind::kGranted : ChangeKind::kValue).value =
            hold->value;
    }
  }
  return changes;
}

}  // namespace tenure::etcd
