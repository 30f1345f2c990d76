#include "machine/sessions.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/require.h"
#include "machine/locks/lock.h"

namespace tenure::machine {
namespace {

// How many ended sessions, and how many of their replies, are kept to answer late retries. These
// are not options, because all members must agree. Changing them would change the behaviour of
// machine version 1.
constexpr std::size_t kBuriedMax = 1024;
constexpr std::size_t kBuriedRepliesMax = 16'384;

// True for the locks of a work group other than its partitions.
bool IsBookkeeping(const Lock& lock) {
  return lock.kind == ObjectKind::kLock && lock.name.starts_with(kGroupPrefix) &&
         (lock.name.ends_with(":size") || lock.name.ends_with(":members") ||
          lock.name.ends_with(":memos"));
}

// Looks only at the oldest claims, because a session may have 100,000 waits.
std::vector<HeldName> FirstHolds(const Session& session) {
  int room = 5;
  int visits = 32;
  std::vector<HeldName> held;
  for (const Claim* const claim : session.claims) {
    if (room == 0 || visits-- == 0) break;
    if (claim->token == 0) continue;
    held.push_back({static_cast<HistorySubject>(claim->lock->kind), claim->lock->full_name()});
    if (!IsBookkeeping(*claim->lock)) --room;
  }
  return held;
}

}  // namespace

std::uint64_t ChangeBytes(const SessionEvent& event) {
  const auto* changed = std::get_if<ChangedEvent>(&event.body);
  if (changed == nullptr) return 0;
  return changed->name.size() + changed->change.lock.size() + changed->change.owner.size() +
         changed->change.label.size() + changed->change.value.size();
}

Session* Sessions::Find(SessionId id) const {
  if (last_found_ != nullptr && last_found_->id == id) return last_found_;
  const auto it = by_id_.find(id);
  return last_found_ = it == by_id_.end() ? nullptr : it->second.get();
}

void Sessions::SetTimer(Session& session) {
  session.timer_ns = session.due_ns;
  timers_.Add(session.timer_ns, session.id, &session);
}

void Sessions::Open(const Command& command, const OpenSession& open, Reply& reply) {
  const Limits& limits = core_->limits;
  if (command.session != 0 || command.sequence != 0) {
    return Refuse(reply, ReplyCode::kInvalid,
                  "opening a session takes neither a session nor a sequence");
  }
  if (command.key == InstanceKey{}) {
    return Refuse(reply, ReplyCode::kInvalid, "opening a session takes a random instance key");
  }
  if (open.ttl_ns <= 0) {
    return Refuse(reply, ReplyCode::kInvalid, "a session's TTL must be above zero");
  }
  if (!CheckLength("the session's label", open.label, *core_, &Limits::label_bytes_max, reply))
    return;
  if (const auto it = by_key_.find(command.key); it != by_key_.end()) {
    // A live session has this instance key, so this OpenSession is a retry. It does not extend the
    // lease: client and cluster both count the lease from the first OpenSession.
    reply.result = SessionOpened{it->second->id, it->second->ttl_ns};
    return;
  }
  constexpr std::uint64_t kReservedSessions = 16;
  if (counted() >= limits.sessions_max + (open.from_reserve ? kReservedSessions : 0)) {
    return Refuse(reply, ReplyCode::kLimit, "the cluster has ",
                  core_->version < kLimitsVersion ? limits.sessions_max : counted(), " sessions",
                  core_->ItsLimit(&Limits::sessions_max), "; close some, or wait until some expire",
                  core_->HowToRaise(&Limits::sessions_max));
  }
  if (std::string full = core_->quotas.NoRoomForSession(open.client); !full.empty()) {
    return Refuse(reply, ReplyCode::kLimit, full);
  }
  auto session = std::make_unique<Session>();
  session->epoch = core_->epoch;
  session->id = core_->Raise();
  session->key = command.key;
  session->ttl_ns = std::clamp(open.ttl_ns, limits.ttl_min_ns, limits.ttl_max_ns);
  session->due_ns = SaturatingAdd(core_->now_ns, session->ttl_ns);
  session->label = open.label;
  core_->hash.AddSigned(session->due_ns);
  core_->hash.AddBytes(session->label);
  session->client = open.client;
  if (!open.client.empty()) core_->hash.AddBytes(open.client);
  core_->quotas.CountClient(open.client, &Quota::sessions, 1);
  SetTimer(*session);
  by_key_.emplace(session->key, session.get());
  reply.result = SessionOpened{session->id, session->ttl_ns};
  const SessionId id = session->id;
  by_id_.try_emplace(by_id_.end(), id, std::move(session));
}

std::int64_t Sessions::LongestTtlNs() const {
  std::int64_t longest_ns = 0;
  for (const auto& [key, session] : by_key_) longest_ns = std::max(longest_ns, session->ttl_ns);
  return longest_ns;
}

void Sessions::Renew(Session& session, const RenewSession& renew, Reply& reply) {
  if (Meter* const meter = core_->recorder.meter())
    meter->OnRenewed(session.due_ns - core_->now_ns, session.ttl_ns);
  session.due_ns = SaturatingAdd(core_->now_ns, session.ttl_ns);
  core_->hash.AddSigned(session.due_ns);
  reply.result = SessionRenewed{renew.attempt, session.ttl_ns};
}

void Sessions::AcknowledgeEvents(Session& session, Revision through) {
  if (session.events.empty() || session.events.begin()->first > through) return;
  const auto last = session.events.upper_bound(through);
  for (auto it = session.events.begin(); it != last; ++it) {
    core_->Touch(it->second);
    session.changes_bytes -= ChangeBytes(it->second.event);
  }
  session.events.erase(session.events.begin(), last);
}

void Sessions::Notify(Session& session, SessionEvent event) {
  core_->events.push_back(event);
  session.changes_bytes += ChangeBytes(event);
  const Revision revision = event.revision;
  session.events.try_emplace(session.events.end(), revision,
                             KeptEvent{std::move(event), core_->epoch});
}

void Sessions::End(Session& session, SessionEnd reason, SessionLoss loss) {
  core_->Touch<SessionState>(session);
  session.dead = true;
  session.end = reason;
  if (core_->version >= kHistoryVersion) session.loss = loss;
  core_->recorder.OnSessionEnded(session);
  core_->quotas.CountClient(session.client, &Quota::sessions, -1);
  timers_.Remove(session.timer_ns, session.id);
  by_key_.erase(session.key);
  core_->hash.Add(session.id);
  session.ended = core_->Raise();
  dead_.emplace(session.ended, &session);
  core_->events.push_back({session.id, session.ended, SessionEndedEvent{reason}});
}

void Sessions::EndDue() {
  while (const auto due = timers_.PopDue(core_->now_ns)) {
    Session* const session = due->what;
    if (session->due_ns > session->timer_ns) {
      core_->Touch<SessionState>(*session);
      SetTimer(*session);  // the session was renewed: move its timer to the new due time
    } else {
      End(*session, SessionEnd::kExpired);
    }
  }
}

void Sessions::EndAll() {
  for (const auto& [id, session] : by_id_) {
    if (!session->dead) End(*session, SessionEnd::kExpired, SessionLoss::kRecovery);
  }
}

void Sessions::ForgetReplies() {
  buried_replies_ = 0;
  for (const auto& [id, session] : by_id_) {
    core_->Touch<SessionState>(*session);
    session->window = SequenceWindow();
  }
}

void Sessions::EraseAll() {
  Require(buried_.size() == by_id_.size() && core_->frozen == nullptr,
          "all sessions are buried, and no snapshot needs them");
  buried_.clear();
  buried_replies_ = 0;
  last_found_ = nullptr;
  by_id_.clear();
}

void Sessions::BuryFirstDead() {
  Session* session = FirstDead();
  Require(session->dead && session->claims.empty(), "a buried session is dead and has no claims");
  dead_.erase(dead_.begin());
  core_->Touch<SessionState>(*session);
  session->buried = true;
  buried_.emplace(session->ended, session);
  buried_replies_ += session->window.size();
  while (buried_.size() > kBuriedMax || buried_replies_ > kBuriedRepliesMax) {
    Session* oldest = buried_.begin()->second;
    buried_.erase(buried_.begin());
    buried_replies_ -= oldest->window.size();
    core_->Touch<SessionState>(*oldest);
    last_found_ = nullptr;
    by_id_.erase(oldest->id);
  }
}

std::vector<SessionEvent> Sessions::EventsAfter(SessionId id, Revision after) const {
  std::vector<SessionEvent> events;
  const Session* session = Find(id);
  if (session == nullptr || session->dead) {
    const SessionEnd reason = session == nullptr ? SessionEnd::kUnknown : session->end;
    events.push_back({id, std::max(after + 1, core_->revision), SessionEndedEvent{reason}});
    return events;
  }
  for (auto it = session->events.upper_bound(after); it != session->events.end(); ++it) {
    events.push_back(it->second.event);
  }
  return events;
}

void Sessions::List(const ListSessions& list, Reply& reply) const {
  const std::size_t limit = std::clamp<std::uint32_t>(list.limit, 1, kPageMax);
  SessionList& page = reply.result.emplace<SessionList>();
  std::size_t name_bytes = 0;
  for (auto it = by_id_.upper_bound(list.after); it != by_id_.end(); ++it) {
    const Session& session = *it->second;
    if (session.dead) continue;
    if (page.sessions.size() == limit || name_bytes >= kPageBytesMax) {
      page.more = true;
      return;
    }
    page.sessions.push_back({session.id, session.label, session.ttl_ns,
                             std::max<std::int64_t>(0, session.due_ns - core_->ReadTimeNs()),
                             session.claims.size() - session.waits, session.waits,
                             FirstHolds(session)});
    for (const HeldName& held : page.sessions.back().held) name_bytes += held.name.size();
  }
}

}  // namespace tenure::machine
