// A simulated client's sessions, locks and guards, and the methods that the phases in run.cc call.
#include "tests/sim/process.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure::sim {

void Process::Rearm() {
  next_ = In(Random(absl::Milliseconds(2), scene_.plan.think_max), [this] { Act(); });
}

// ---- Sessions

void Process::Open(Slot& slot) {
  slot.opening = true;
  SessionOptions options;
  options.ttl = Random(scene_.plan.ttl_min, scene_.plan.ttl_max);
  options.clock_drift_max = scene_.plan.drift_max;
  options.label = absl::StrCat("c", number_);
  options.open_timeout = absl::Seconds(10);
  Slot* const where = &slot;
  coordinator_.OpenSession(std::move(options),
                           IfAlive([this, where](absl::StatusOr<Session> session) {
                             where->opening = false;
                             if (session.ok()) OnSession(*where, *std::move(session));
                           }));
}

void Process::OnSession(Slot& slot, Session session) {
  slot.session = std::move(session);
  const SessionId id = slot.session.id();
  scene_.sessions[id] = slot.session;
  RecordDeadline(slot);
  slot.session.Watch(IfAlive([this, id](SessionState state) {
    if (state == SessionState::kJeopardy) scene_.marks.Visit("session in jeopardy");
    if (state != SessionState::kExpired) return;
    OnExpired(id);
    OnSessionEnded(id, /*report_loss=*/true);
  }));
}

void Process::RecordDeadline(Slot& slot) {
  slot.seen_at = machine_.loop().Now();
  slot.seen_left = slot.session.remaining();
}

void Process::RecordDeadlines() {
  for (Slot& slot : sessions_) {
    if (slot.session.id() != 0 && slot.session.Valid()) RecordDeadline(slot);
  }
}

void Process::OnExpired(SessionId session) {
  const auto it = scene_.sessions.find(session);
  if (it == scene_.sessions.end()) return;
  scene_.NotifyInvariants([&](Invariant& each) { each.OnExpired(session, it->second.ttl()); });
}

// Drops all grants of the session, even if the cluster still considers them held.
void Process::OnSessionEnded(SessionId session, bool report_loss) {
  for (Slot& slot : sessions_) {
    if (slot.session.id() != session || session == 0) continue;
    const absl::Duration left = slot.seen_left - machine_.loop().Now().HolderElapsed(slot.seen_at);
    if (report_loss) scene_.NotifyInvariants([&](Invariant& each) { each.OnLost(session, left); });
    slot.session = Session();
  }
  if (extra_.id() == session) extra_ = Session();
  scene_.sessions.erase(session);
  std::vector<std::uint64_t> ids;
  for (const auto& [id, held] : holds_) {
    if (held.hold.session == session) ids.push_back(id);
  }
  for (const std::uint64_t id : ids) Drop(id);
  others_->OnSessionEnded(session);
  std::erase_if(attempts_,
                [session](const auto& each) { return each.second.share.session == session; });
}

// ---- Random actions

void Process::Act() {
  Rearm();
  RecordDeadlines();
  if (all_.quiescent_) return;
  Slot& slot = sessions_[scene_.world.RandomBelow(sessions_.size())];
  if (slot.session.id() == 0) {
    if (!slot.opening) Open(slot);
    return;
  }
  if (scene_.plan.On(Fault::kUpgrade) && Chance(0.05)) {
    const auto newer =
        static_cast<std::uint32_t>(1 + scene_.world.RandomBelow(kNewestProgram - kMachineVersion));
    return SendVersionedCommand(kMachineVersion + newer, [](std::optional<bool>) {});
  }
  if (scene_.plan.values && Chance(0.4)) return UseValue(slot);
  if (scene_.plan.varied && Chance(0.4)) return others_->Act(slot.session, coordinator_);
  const std::uint64_t dice = scene_.world.RandomBelow(100);
  if (dice < 50) {
    if (waits_.size() < 4) LockOne(slot);
  } else if (dice < 62) {
    if (waits_.size() < 4) BeginOne(slot);
  } else if (dice < 92) {
    Inspect();
  } else if (dice < 93 && scene_.faulty) {
    Transfer();
  } else if (dice < 95 && scene_.faulty) {
    scene_.marks.Visit("session closed");
    const SessionId id = slot.session.id();
    Session session = slot.session;
    session.Close(absl::Seconds(5), [](absl::Status) {});
    OnSessionEnded(id, /*report_loss=*/false);
  } else if (dice < 97) {
    std::vector<std::uint64_t> ids;
    for (const auto& [id, held] : holds_) ids.push_back(id);
    if (!ids.empty()) {
      scene_.marks.Visit("guard dropped");
      Drop(ids[scene_.world.RandomBelow(ids.size())]);
    }
  } else {
    List([](absl::StatusOr<LockList>) {});
  }
}

void Process::LockOne(Slot& slot) {
  LockOptions options;
  switch (scene_.world.RandomBelow(4)) {
    case 0:
      options.wait = absl::ZeroDuration();
      break;
    case 1:
      options.wait = Random(absl::Milliseconds(5), absl::Milliseconds(400));
      break;
    case 2:
      options.wait = Random(absl::Milliseconds(200), absl::Seconds(5));
      break;
    default:
      break;
  }
  options.value = absl::StrCat("c", number_);
  const bool keep = scene_.faulty && Chance(0.02);
  RequestLock(slot.session, RandomLock(), std::move(options), keep, nullptr);
}

void Process::RequestLock(const Session& session, const std::string& lock, LockOptions options,
                          bool keep, absl::AnyInvocable<void(Revision)> done) {
  const std::uint64_t id = ++all_.last_id_;
  const checker::LockHistory::Id asked = all_.history_.Asked(lock, session.id(), now());
  Wait& wait = waits_[id];
  options.cancel = wait.stop.get_token();
  if (done == nullptr && Chance(0.15)) {
    wait.cancel_timer = In(Random(absl::ZeroDuration(), absl::Seconds(1)), [this, id] {
      const auto it = waits_.find(id);
      if (it == waits_.end()) return;
      scene_.marks.Visit("wait cancelled");
      // Uses a copy of the stop source, because request_stop runs the callback that erases the
      // wait.
      std::stop_source stop = it->second.stop;
      stop.request_stop();
    });
  }
  Mutex mutex = session.mutex(lock);
  mutex.Lock(std::move(options),
             IfAlive([this, id, asked, keep, session_id = session.id(),
                      done = std::move(done)](absl::StatusOr<LockGuard> guard) mutable {
               waits_.erase(id);
               if (!guard.ok()) {
                 if (done) done(0);
                 if (absl::IsAborted(guard.status())) scene_.marks.Visit("wait in vain");
                 return;
               }
               const Revision token = guard->token();
               OnGuard(*std::move(guard), session_id, asked,
                       keep && (scene_.faulty || done != nullptr),
                       /*pinned=*/done != nullptr);
               if (done) done(token);
             }));
}

void Process::OnGuard(LockGuard guard, SessionId session, checker::LockHistory::Id asked, bool keep,
                      bool pinned) {
  const std::uint64_t id = ++all_.last_id_;
  Held& held = holds_[id];
  held.hold = {id, number_, guard.name(), guard.token(), session, std::move(guard)};
  held.keep = keep;
  held.last_valid = all_.history_.asked(asked);
  const Hold& hold = held.hold;
  all_.history_.Granted(asked, hold.token, now());
  all_.NoteGrant(hold);
  scene_.world.MixIntoTrace(hold.token);
  const std::vector<const Hold*> holds = all_.Holds();
  scene_.NotifyInvariants([&](Invariant& each) { each.OnGranted(hold, holds); });
  // The session may have ended before the guard arrived.
  if (!scene_.sessions.contains(session)) return Drop(id);
  if (!hold.guard.Valid()) scene_.marks.Visit("granted after the lease was over");
  GuardedWrite(id);
  if (keep) {
    scene_.marks.Visit("guard kept");
  } else {
    // Holds a lock for long only during the fault phase. Afterwards every client must get a lock in
    // bounded time.
    const bool for_long = Chance(0.1) && scene_.faulty;
    const absl::Duration how_long = for_long ? scene_.plan.ttl_max : absl::Milliseconds(300);
    held.timer = In(Random(absl::Milliseconds(1), how_long), [this, id] { Release(id); });
  }
  if (all_.quiescent_ && !pinned) Release(id);
}

// ---- Guards

void Process::GuardedWrite(std::uint64_t id) {
  const auto it = holds_.find(id);
  if (it == holds_.end()) return;
  Held& held = it->second;
  if (held.hold.guard.Valid()) {
    LastValid(held);
    scene_.NotifyInvariants([&](Invariant& each) { each.OnGuardedWrite(held.hold); });
  }
  held.write_timer =
      In(Random(absl::Milliseconds(20), absl::Milliseconds(500)), [this, id] { GuardedWrite(id); });
}

void Process::Release(std::uint64_t id) {
  const auto it = holds_.find(id);
  if (it == holds_.end()) return;
  if (Chance(0.1)) return Drop(id);
  const absl::Duration valid = LastValid(it->second);
  if (valid < now()) all_.history_.MayEnd(it->second.hold.lock, it->second.hold.token, valid);
  Hold hold = std::move(it->second.hold);
  holds_.erase(it);
  const checker::LockHistory::Id unlock = all_.history_.Unlocking(hold.lock, hold.token, now());
  ++unlocking_;
  hold.guard.Unlock(Random(absl::Milliseconds(100), absl::Seconds(6)),
                    IfAlive([this, unlock](absl::Status status) {
                      --unlocking_;
                      if (status.ok()) {
                        ++scene_.counts.unlocks;
                        progressed_ = true;
                        all_.history_.Unlocked(unlock, true, now());
                      } else if (ClusterSaysNotHeld(status)) {
                        scene_.marks.Visit("unlock found nothing held");
                        all_.history_.Unlocked(unlock, false, now());
                      } else {
                        scene_.marks.Visit("unlock without an answer");
                      }
                    }));
}

void Process::Drop(std::uint64_t id) {
  const auto it = holds_.find(id);
  if (it == holds_.end()) return;
  Held held = std::move(it->second);
  holds_.erase(it);
  all_.history_.MayEnd(held.hold.lock, held.hold.token, LastValid(held));
}

void Process::Inspect() {
  const std::string lock = RandomLock();
  const checker::LockHistory::Id read = all_.history_.Reading(lock, now());
  const Revision committed = scene_.facts.revision;
  Command command;
  command.operation = GetLock{lock};
  // Calls the backend directly, because its reply includes the revision.
  coordinator_.backend()->Call(
      std::move(command), {.timeout = absl::Seconds(5), .retry = true},
      IfAlive([this, read, committed](absl::StatusOr<Reply> reply) {
        if (!reply.ok()) return scene_.marks.Visit("read failed");
        const auto* described = std::get_if<LockDescription>(&reply->result);
        if (described == nullptr) return;
        ++scene_.counts.reads;
        all_.history_.Read(read, described->holder.token, described->holder.session, now());
        scene_.NotifyInvariants([&](Invariant& each) { each.OnRead(committed, reply->revision); });
      }));
}

// Transfers the leadership, as an operator would: to a named member, or to the most up-to-date one.
void Process::Transfer() {
  const std::uint64_t size = static_cast<std::uint64_t>(all_.members_.size());
  const std::uint64_t target = scene_.world.RandomBelow(size + 1);
  Command command;
  command.operation =
      ChangeMembers{MemberAction::kTransfer, target == 0 ? "" : absl::StrCat("n", target), ""};
  coordinator_.backend()->Call(std::move(command), {.timeout = absl::Seconds(5), .retry = true},
                               IfAlive([this](absl::StatusOr<Reply> reply) {
                                 const bool done = reply.ok() && reply->code == ReplyCode::kOk;
                                 scene_.marks.Visit(done ? "transfer done" : "transfer failed");
                               }));
}

// Sends a command that needs `machine_version`. Each member accepts or refuses it by its active
// version, so a member with the wrong version would reach a different state hash. The command is an
// OpenSession, whose session is never used.
void Process::SendVersionedCommand(std::uint32_t machine_version,
                                   absl::AnyInvocable<void(std::optional<bool> taken)> done) {
  Command command;
  command.machine_version = machine_version;
  command.key = {1 + scene_.world.RandomBelow(std::uint64_t{1} << 62), 1};
  command.operation = OpenSession{absl::ToInt64Nanoseconds(scene_.plan.ttl_min), "newer"};
  coordinator_.backend()->Call(
      std::move(command), {.timeout = absl::Seconds(5), .retry = true},
      IfAlive([this, done = std::move(done)](const absl::StatusOr<Reply>& reply) mutable {
        const bool taken = reply.ok() && reply->code == ReplyCode::kOk;
        const bool refused = absl::IsUnimplemented(reply.status()) ||
                             (reply.ok() && reply->code == ReplyCode::kVersion);
        if (!taken && !refused) return done(std::nullopt);
        scene_.marks.Visit(taken ? "newer command taken" : "newer command refused");
        done(taken);
      }));
}

void Process::List(absl::AnyInvocable<void(absl::StatusOr<LockList>)> done) {
  Command command;
  command.operation = ListLocks{};
  coordinator_.backend()->Call(
      std::move(command), {.timeout = absl::Seconds(5), .retry = true},
      IfAlive([done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
        if (!reply.ok()) return done(reply.status());
        auto* list = std::get_if<LockList>(&reply->result);
        if (list == nullptr) return done(absl::InternalError("no list"));
        done(std::move(*list));
      }));
}

// ---- Methods that the phases in run.cc call

void Process::Quiesce() {
  machine_.loop().Post(IfAlive([this] {
    std::vector<std::stop_source> stops;
    for (auto& [id, wait] : waits_) stops.push_back(wait.stop);
    for (std::stop_source& stop : stops) stop.request_stop();
    std::vector<std::uint64_t> ids;
    for (const auto& [id, held] : holds_) ids.push_back(id);
    for (const std::uint64_t id : ids) Release(id);
    ids.clear();
    for (const auto& [id, working] : attempts_) ids.push_back(id);
    for (const std::uint64_t id : ids) FinishAttempt(id);
    others_->Quiesce();
  }));
}

void Process::ReleaseKept() {
  machine_.loop().Post(IfAlive([this] {
    std::vector<std::uint64_t> ids;
    for (const auto& [id, held] : holds_) {
      if (held.keep) ids.push_back(id);
    }
    for (const std::uint64_t id : ids) Release(id);
  }));
}

void Process::AcquireAndKeep(const std::string& lock, absl::Duration ttl,
                             absl::AnyInvocable<void(Revision)> done) {
  machine_.loop().Post(IfAlive([this, lock, ttl, done = std::move(done)]() mutable {
    SessionOptions options;
    options.ttl = ttl;
    options.clock_drift_max = scene_.plan.drift_max;
    options.label = absl::StrCat("c", number_);
    options.open_timeout = absl::Seconds(60);
    coordinator_.OpenSession(
        std::move(options),
        IfAlive([this, lock, done = std::move(done)](absl::StatusOr<Session> session) mutable {
          if (!session.ok()) return done(0);
          extra_ = *std::move(session);
          const SessionId id = extra_.id();
          scene_.sessions[id] = extra_;
          extra_.Watch(IfAlive([this, id](SessionState state) {
            if (state != SessionState::kExpired) return;
            OnExpired(id);
            OnSessionEnded(id, /*report_loss=*/false);
          }));
          RequestLock(extra_, lock, {}, /*keep=*/true, std::move(done));
        }));
  }));
}

std::string Process::Describe() const {
  std::string text =
      absl::StrCat("c", number_, ": ", waits_.size(), " waits, ", holds_.size(), " guards, ",
                   unlocking_, " unlocks under way, ", others_->Describe());
  for (const Slot& slot : sessions_) {
    absl::StrAppend(&text, ", session ", slot.session.id(), slot.opening ? " (opening)" : "",
                    slot.session.Valid() ? " valid" : "");
  }
  return text;
}

}  // namespace tenure::sim
