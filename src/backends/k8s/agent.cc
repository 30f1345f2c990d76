#include "backends/k8s/agent.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace tenure::k8s {
namespace {

bool IsRequest(const Wait& wait) { return !wait.after.has_value(); }

}  // namespace

Agent::Agent(Context& context, ObjectKind kind, std::string name, std::function<void()> on_news)
    : context_(context),
      kind_(kind),
      name_(std::move(name)),
      on_news_(std::move(on_news)),
      mirror_(context, LeaseName(context.options.prefix, kind, name_), *this) {}

// ---- What is wanted

void Agent::Add(Wait wait) {
  wait.tick = context_.NextTick();
  const auto added = waits_.insert(waits_.end(), std::move(wait));
  if (added->wait_ns == kWaitForever) return;
  added->until = context_.loop.Now().PlusNs(added->wait_ns);
  if (added->wait_ns == 0) return;
  // A silent watch does not tell an outage from a holder that stays. This read does, in time.
  const absl::Duration overdue = TimeBudget{absl::Seconds(added->session->ttl_s)}.overdue();
  const absl::Duration look_after = absl::Nanoseconds(added->wait_ns) - 1.1 * overdue;
  if (look_after > absl::ZeroDuration()) {
    added->last_look = context_.loop.At(context_.loop.Now() + look_after, [this] {
      mirror_.Doubt();
      on_news_();
    });
  }
  added->deadline = context_.loop.At(added->until, [this, added] {
    if (added->call->answered()) {
      const Wait over = Take(added);
      over.session->events.Emit(context_.NextRevision(), WaitEndedEvent{over.sequence, name_});
    } else if (const absl::Status why = trouble(); !why.ok()) {
      Take(added).call->Fail(why);
    } else {
      added->wait_ns = 0;
    }
    on_news_();
  });
}

void Agent::Describe(CallPtr call, Revision after) {
  reads_.push_back({std::move(call), after, context_.NextTick()});
}

bool Agent::Holds(const ClientSession& session, Revision token) const {
  return hold_ && hold_->session.get() == &session && hold_->state == Hold::State::kGranted &&
         hold_->tenancy.holder.token == token;
}

void Agent::Release(const ClientSession& session, Revision token, CallPtr call) {
  if (!Holds(session, token))
    return call->Refuse(ReplyCode::kNotHeld, name_, " is not held with the token ", token);
  hold_->releases.push_back(std::move(call));
  Leave();
}

void Agent::Proclaim(const ClientSession& session, Revision token, std::string value,
                     CallPtr call) {
  if (!Holds(session, token))
    return call->Refuse(ReplyCode::kNotHeld, name_, " is not led with the term ", token);
  hold_->tenancy.holder.value = std::move(value);
  hold_->value_tick = context_.NextTick();
  hold_->proclaims.push_back(std::move(call));
}

std::list<Wait>::iterator Agent::Find(const ClientSession& session, Sequence sequence) {
  return std::ranges::find_if(waits_, [&](const Wait& wait) {
    return wait.session.get() == &session && wait.sequence == sequence;
  });
}

bool Agent::Cancel(const ClientSession& session, Sequence sequence, const CallPtr& call) {
  const bool claims = hold_ && hold_->session.get() == &session && hold_->sequence == sequence;
  if (claims && hold_->state == Hold::State::kGranted) {
    call->Answer(LockGranted{hold_->tenancy.holder.token});
    return true;
  }
  const auto wait = Find(session, sequence);
  if (wait == waits_.end()) return false;
  Take(wait).call->Answer(WaitCancelled{});
  const auto gone = std::make_shared<Ending>(call, WaitCancelled{});
  if (claims) hold_->until_gone.push_back(gone);
  return true;
}

void Agent::Close(const ClientSession& session, const std::shared_ptr<Ending>& closed) {
  for (auto wait = waits_.begin(); wait != waits_.end();) {
    if (const auto own = wait++; own->session.get() == &session)
      Take(own).call->Refuse(ReplyCode::kSessionEnded, "session ", session.id, " was closed");
  }
  if (!hold_ || hold_->session.get() != &session) return;
  hold_->until_gone.push_back(closed);
  Leave();
}

bool Agent::IsClaimedFor(const Wait& wait) const {
  return hold_ && hold_->session == wait.session && hold_->sequence == wait.sequence;
}

Wait Agent::Take(std::list<Wait>::iterator wait) {
  Wait taken = std::move(*wait);
  taken.deadline.Cancel();
  waits_.erase(wait);
  if (IsClaimedFor(taken) && hold_->state == Hold::State::kClaiming) Leave();
  return taken;
}

// A release that has not got through for a TTL is worth nothing, because the Lease has run out.
void Agent::Leave() {
  if (std::exchange(hold_->state, Hold::State::kLeaving) == Hold::State::kLeaving) return;
  hold_->gives_up =
      context_.loop.At(context_.loop.Now() + absl::Seconds(hold_->tenancy.ttl_s), [this] {
        const absl::Status why = absl::UnknownError(
            absl::StrCat("the release of ", name_, " was given up: ", trouble().message()));
        for (const CallPtr& call : hold_->releases) call->Fail(why);
        for (const auto& ending : hold_->until_gone) ending->call->Fail(why);
        EndHold("has not been released");
        on_news_();
      });
}

void Agent::EndHold(absl::string_view why) {
  const Hold ended = *std::exchange(hold_, std::nullopt);
  for (const auto& calls : {ended.releases, ended.proclaims}) {
    for (const CallPtr& call : calls) call->Refuse(ReplyCode::kNotHeld, name_, " ", why);
  }
}

bool Agent::AllowsRenewal(const ClientSession& session, std::uint64_t renewal) const {
  if (!hold_ || hold_->session.get() != &session || hold_->state == Hold::State::kLeaving)
    return true;
  // A claim that a renewal has overtaken writes again. No further renewal may overtake that write.
  if (hold_->state == Hold::State::kClaiming) return !mirror_.lease().IsHeldBy(hold_->tenancy.id);
  return hold_->written_tick > renewal;
}

bool Agent::IsWantedBy(const ClientSession& session) const {
  return (hold_ && hold_->session.get() == &session && hold_->state != Hold::State::kLeaving) ||
         std::ranges::any_of(waits_, [&](const Wait& wait) {
           return wait.session.get() == &session && !wait.after.has_value();
         });
}

// ---- What the server says

absl::Status Agent::trouble() {
  absl::Status trouble = mirror_.failures().trouble();
  // Slow writes can use up a short wait long before they endanger a hold.
  const bool hurries = std::ranges::any_of(waits_, [this](const Wait& wait) {
    return (context_.loop.Now() + absl::Seconds(1)).Reached(wait.until);
  });
  if (mirror_.requests().WriteDelay() > (hurries ? absl::Seconds(1) : Budget().ttl / 3))
    trouble.Update(mirror_.failures().Slowness(Verb::kUpdate));
  return trouble;
}

void Agent::OnWritten(const Requests::Sent& write) {
  if (!hold_ || write.tick <= std::max(hold_->began_tick, hold_->written_tick)) return;
  hold_->written_tick = write.tick;
  hold_->written_at = write.at;
}

void Agent::OnFailure(const Failure& failure) {
  if (failure.kind == Failure::Kind::kPassing) return;
  const absl::Status& why = failure.why;
  const bool final = failure.kind == Failure::Kind::kFinal;
  const bool writes = failure.verb == Verb::kUpdate || failure.verb == Verb::kCreate;
  const bool watches = failure.verb == Verb::kWatch;
  const Instant next_answer = context_.loop.Now() + failure.pause + TimeBudget::kBackoffMax;
  FailWaits(why, [&](const Wait& wait) {
    if (!IsRequest(wait)) return !writes && (final || !wait.call->answered());
    if (watches && (wait.wait_ns == 0 || IsClaimedFor(wait) || !mirror_.seen().Obstacle()))
      return false;
    return final || next_answer.Reached(wait.until);
  });
  if (watches && final && hold_) hold_->watches = false;
  if (watches) return;
  if (!writes) {
    for (const Read& read : std::exchange(reads_, {})) read.call->Fail(why);
  }
  if (!hold_.has_value()) return;
  for (const CallPtr& call : hold_->releases) call->Fail(why);  // the release goes on
  if (hold_->state != Hold::State::kGranted) return;
  for (const auto& renewal : std::exchange(hold_->session->renewals, {})) renewal.call->Fail(why);
}

void Agent::FailWaits(const absl::Status& why, absl::FunctionRef<bool(const Wait&)> which) {
  for (auto next = waits_.begin(); next != waits_.end();) {
    const auto wait = next++;
    if (!which(*wait)) continue;
    const Wait failed = Take(wait);
    if (!failed.call->answered()) {
      failed.call->Fail(why);
    } else {
      context_.trouble = why;
      failed.session->events.Emit(context_.NextRevision(),
                                  WaitEndedEvent{failed.sequence, name_, WaitEnd::kDenied});
    }
  }
}

// ---- What is due

void Agent::Advance() {
  SettleHold();
  AnswerReads();
  AnswerWaits();
  // A holder watches too, so that it notices a deletion at once.
  if (hold_ && hold_->state == Hold::State::kGranted && hold_->watches)
    mirror_.Follow(absl::Seconds(hold_->tenancy.ttl_s));
  if (mirror_.requests().may_write() && WriteHold()) return;
  if (mirror_.requests().may_read() && !is_unused()) SendNext();
  if (mirror_.lease().exists()) mirror_.failures().Forget(Verb::kCreate);
  // Between two tries of a caller, the failure stays.
  const bool only_observed = !is_unused() && std::ranges::none_of(waits_, IsRequest);
  if (!hold_ && (mirror_.seen().tenant() || only_observed)) {
    for (const Verb unneeded : {Verb::kCreate, Verb::kUpdate}) mirror_.failures().Forget(unneeded);
  }
}

void Agent::SettleHold() {
  if (!hold_.has_value()) return;
  Hold& hold = *hold_;
  const Lease& lease = mirror_.lease();
  if (!lease.IsHeldBy(hold.tenancy.id)) {
    if (hold.state == Hold::State::kGranted) {
      const Revision token = hold.tenancy.holder.token;
      const std::string by = !lease.exists() ? "lost, because its Lease was deleted"
                                             : "lost, because another client wrote its Lease";
      hold.session->events.Emit(context_.NextRevision(token),
                                LockLostEvent{hold.sequence, name_, token, by});
      return EndHold(absl::StrCat("was ", by));
    }
    // The claim cannot land once the Lease has another version. Until then, it may be on its way.
    if (lease.version == hold.claimed_version && mirror_.requests().MayStillReplace(lease.version))
      return;
    if (hold.release_sent) {
      for (const CallPtr& call : hold.releases) call->Answer(LockReleased{});
    }
    return EndHold("was not held any more");
  }
  if (hold.written_tick > hold.value_tick) {
    for (const CallPtr& call : std::exchange(hold.proclaims, {})) call->Answer(Proclaimed{});
  }
  // Rule 6: otherwise the session's deadline could pass that of the Lease.
  if (hold.state != Hold::State::kClaiming || hold.written_tick <= hold.session->renewed_tick)
    return;
  hold.state = Hold::State::kGranted;
  // A brief hold is not worth a connection.
  hold.starts_watch = context_.loop.At(context_.loop.Now() + absl::Milliseconds(250), [this] {
    hold_->watches = true;
    on_news_();
  });
  const Wait granted = Take(Find(*hold.session, hold.sequence));
  const Revision token = hold.tenancy.holder.token;
  if (!granted.call->answered()) return granted.call->Answer(LockGranted{token});
  hold.session->events.Emit(context_.NextRevision(), LockGrantedEvent{hold.sequence, name_, token});
}

void Agent::AnswerReads() {
  std::erase_if(reads_, [this](const Read& read) {
    if (mirror_.fresh_tick() < read.tick) return read.call->answered();
    Observed observed = mirror_.seen().ChangesAfter(read.after);
    if (kind_ == ObjectKind::kLock) {
      read.call->Answer(LockDescription{.name = name_, .holder = observed.holder});
    } else {
      read.call->Answer(ElectionDescription{.name = name_,
                                            .leader = observed.holder,
                                            .changes = std::move(observed.changes),
                                            .gap = observed.gap});
    }
    return true;
  });
}

void Agent::AnswerWaits() {
  if (mirror_.lease().assigned && !mirror_.is_doubtful() && IsFreshForAll()) {
    FailWaits(absl::InvalidArgumentError(absl::StrCat(
                  "a controller assigns the Lease ", mirror_.name(),
                  " (spec.strategy), so Tenure must not take it: choose another name")),
              IsRequest);
  }
  if (waits_.empty()) return;
  const std::optional<LockHeld> held = mirror_.seen().Obstacle();
  for (auto next = waits_.begin(); next != waits_.end();) {
    const auto wait = next++;
    const bool fresh = mirror_.fresh_tick() > wait->tick;
    if (wait->after.has_value()) {
      if (fresh || mirror_.is_watching() || wait->call->answered()) {
        if (AnswerObserver(*wait)) Take(wait);
      }
      continue;
    }
    if (wait->call->answered()) mirror_.Follow(absl::Seconds(wait->session->ttl_s));
    if (!fresh || !held || (hold_ && hold_->state != Hold::State::kGranted)) continue;
    if (wait->wait_ns == 0) {
      Take(wait).call->Answer(*held);
      continue;
    }
    // The answer waits for the watch, so that it can name a missing right.
    mirror_.Follow(absl::Seconds(wait->session->ttl_s));
    if (mirror_.is_watching())
      wait->call->Answer(LockQueued{.holder = held->holder, .held_back_ns = held->held_back_ns});
  }
}

// Returns whether the wait is over.
bool Agent::AnswerObserver(Wait& wait) {
  mirror_.Follow(absl::Seconds(wait.session->ttl_s));
  Observed observed = mirror_.seen().ChangesAfter(*wait.after);
  if (*wait.after != 0 && observed.changes.empty() && !observed.gap) {
    if (mirror_.is_watching()) wait.call->Answer(Observing{});
    return false;
  }
  if (wait.call->answered()) {
    // An event without a change makes the client ask again.
    wait.session->events.Emit(context_.NextRevision(), ChangedEvent{wait.sequence, name_});
  }
  wait.call->Answer(std::move(observed));
  return true;
}

bool Agent::IsFreshForAll() const {
  return (reads_.empty() || reads_.back().tick < mirror_.fresh_tick()) &&
         std::ranges::all_of(waits_, [this](const Wait& wait) {
           return wait.tick < mirror_.fresh_tick() || wait.call->answered() ||
                  (wait.after.has_value() && mirror_.is_watching());
         });
}

TimeBudget Agent::Budget() const {
  if (!hold_)
    return waits_.empty() ? TimeBudget() : TimeBudget{absl::Seconds(waits_.front().session->ttl_s)};
  const absl::Duration ttl = absl::Seconds(hold_->tenancy.ttl_s);
  if (hold_->state != Hold::State::kGranted) return {ttl};
  return {ttl, ttl - context_.loop.Now().HolderElapsed(hold_->written_at)};
}

bool Agent::WriteHold() {
  if (!hold_.has_value()) return false;
  const auto& renewals = hold_->session->renewals;
  const bool renews = !renewals.empty() && renewals.back().tick > hold_->written_tick;
  if (hold_->state == Hold::State::kGranted && hold_->proclaims.empty() && !renews) return false;
  // A claim that is not wanted any more is written too, because only another version stops a stray
  // copy of it. It is released at once.
  const Lease& lease = mirror_.lease();
  const absl::Time now = context_.options.wall_clock();
  const bool releases = hold_->state == Hold::State::kLeaving && lease.IsHeldBy(hold_->tenancy.id);
  // On a slow server, the next renewal would wait too long for this write. So both go together.
  const absl::Duration age = context_.loop.Now().HolderElapsed(hold_->session->renewed_at);
  const bool has_claimed = lease.IsHeldBy(hold_->tenancy.id);
  if (has_claimed && !releases && !renews &&
      !Budget().HasTimeForTwoWrites(age, mirror_.requests().write_took()))
    return false;
  ++hold_->tenancy.writes;
  hold_->release_sent |= releases;
  mirror_.Write(releases ? lease.Released(now) : lease.Held(hold_->tenancy, now), Budget());
  return true;
}

void Agent::SendNext() {
  if (mirror_.is_doubtful() || !IsFreshForAll()) return mirror_.Read(Budget());
  mirror_.failures().Forget(Verb::kGet);
  const Lease& lease = mirror_.lease();
  const auto first = std::ranges::find_if(waits_, IsRequest);
  if (hold_ || first == waits_.end() || mirror_.seen().Obstacle() || lease.assigned) return;
  // Rule 2. A late copy of a creation that has a holder could follow a deletion.
  if (!lease.exists()) return mirror_.Write(Lease::Empty(mirror_.name()), Budget());
  Claim(*first);
}

void Agent::Claim(const Wait& wait) {
  const absl::Time now = context_.options.wall_clock();
  const absl::StatusOr<Revision> floor = FirstTokenAt(now);
  if (!floor.ok() && mirror_.seen().highest_token() == 0)
    return FailWaits(absl::PermissionDeniedError(floor.status().message()), IsRequest);
  hold_ = Hold{.session = wait.session,
               .sequence = wait.sequence,
               .tenancy = {absl::StrCat(absl::Hex(context_.random(), absl::kZeroPad16),
                                        absl::Hex(context_.random(), absl::kZeroPad16)),
                           wait.holder, wait.session->ttl_s},
               .claimed_version = mirror_.lease().version,
               .began_tick = context_.NextTick()};
  hold_->tenancy.holder.token = std::max(mirror_.seen().highest_token() + 1, floor.value_or(0));
  WriteHold();
}

}  // namespace tenure::k8s
