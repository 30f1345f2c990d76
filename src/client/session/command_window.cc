#include "client/session/command_window.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "tenure/errors.h"

namespace tenure::client_internal {

bool CommandWindow::HasRoomBesideReplays() const {
  if (sequences_.ahead() < size_ / 2 || sequences_.ahead() >= size_ / 4 * 3) return false;
  const CallPtr& oldest = open_.Find(sequences_.through() + 1);
  return oldest != nullptr && oldest->is_postponed_ && ReadsOutcome(oldest->operation());
}

bool CommandWindow::IsNext(const Call& call) const {
  using enum Call::Rank;
  if (!held_back(kReserved).empty()) return false;
  if (call.rank_ == kReserved) return true;
  if (MayPassReplays(call) && passing_count_ == 0 && HasRoomBesideReplays()) return true;
  return held_back(kFetch).empty() && (call.rank_ == kFetch || held_back(kNew).empty());
}

void CommandWindow::HoldBack(const CallPtr& call) {
  if (MayPassReplays(*call)) ++passing_count_;
  held_back_[static_cast<std::size_t>(call->rank_)].push_back(call);
  on_held_back_(*call);
}

bool CommandWindow::holds_back() const {
  return std::ranges::any_of(held_back_, [](const auto& queue) { return !queue.empty(); });
}

CallPtr CommandWindow::PopSendable(absl::FunctionRef<bool(const Call&)> must_wait) {
  const auto pop = [this](std::deque<CallPtr>& queue, const auto& place) {
    CallPtr call = std::move(*place);
    queue.erase(place);
    if (MayPassReplays(*call)) --passing_count_;
    return call;
  };
  std::deque<CallPtr>& backlog = held_back_[static_cast<std::size_t>(Call::Rank::kNew)];
  if (passing_count_ > 0 && !MayPassReplays(*backlog.front()) && HasRoomBesideReplays())
    std::stable_partition(backlog.begin(), backlog.end(),
                          [](const CallPtr& call) { return MayPassReplays(*call); });
  for (std::deque<CallPtr>& queue : held_back_) {
    if (!queue.empty() && !must_wait(*queue.front()) && HasRoomFor(*queue.front()))
      return pop(queue, queue.begin());
  }
  // If the backend has given up the oldest command, only the answer to its cancel makes room.
  const CallPtr& oldest = open_.Find(sequences_.through() + 1);
  if (oldest == nullptr || oldest->failures_ == 0) return nullptr;
  std::deque<CallPtr>& reserved = held_back_[static_cast<std::size_t>(Call::Rank::kReserved)];
  const auto place = std::ranges::find_if(reserved, [&oldest](const CallPtr& call) {
    const auto* cancel = std::get_if<CancelWait>(&call->operation());
    return cancel != nullptr && cancel->acquire == oldest->sequence();
  });
  return place == reserved.end() ? nullptr : pop(reserved, place);
}

CommandWindow::Step CommandWindow::OnAnswer(Call& call, const absl::StatusOr<Reply>& answer) {
  Discount(call);
  if (!answer.ok()) sequences_.ResendAcks(call.command_.acknowledged);
  if (open_.Find(call.sequence()) == nullptr) return Step::kNone;
  const bool in_doubt = !answer.ok() && KindOf(answer.status()) == ErrorKind::kUncertain;
  if (call.is_wait_ && in_doubt) {
    CountFailure(call);
    return call.caller_notified_ ? Step::kAbandoned : Step::kInDoubt;
  }
  if (call.is_wait_ && call.caller_notified_) {
    // The wait leaves the window now, because its cancel may need that room. The cluster then
    // forgets this reply, so the cancel's answer may not report its grant.
    OnFirstReply(call);
    return Step::kAbandoned;
  }
  if (answer.ok() && call.IsQueuedReply(*answer)) {
    OnFirstReply(call);
    return Step::kQueued;
  }
  if (in_doubt) sequences_.Revoke(call.sequence());
  Finish(call);
  return Step::kFinished;
}

void CommandWindow::OnCancelAnswer(Call& wait, bool is_answered) {
  is_answered ? Finish(wait) : CountFailure(wait);
}

void CommandWindow::Measure(Call& call, ConcurrencyLimit::Clock clock) {
  limit_.OnFirstReply(call.ticket_, call.patience(),
                      /*has_backlog=*/!held_back(Call::Rank::kNew).empty(), clock);
}

void CommandWindow::OnPostponed(Call& call) {
  call.is_postponed_ = true;
  Discount(call);
}

bool CommandWindow::OnGaveUp(Call& wait, bool timed_out, Instant now) {
  wait.gave_up_ = true;
  const bool is_queued = wait.queued_ != nullptr;
  if (timed_out && is_queued) busy_.OnTimeout(wait, limit_.Sheds(now), now);
  AdvanceLine(wait, now);
  if (!timed_out) return false;
  if (!is_queued) return limit_.OnDeadlineMissed(wait.patience(), now);
  // The reply that a parked Begin has borrowed says nothing about its own key.
  return wait.sequence() == 0 && std::holds_alternative<Begin>(wait.operation());
}

bool CommandWindow::MayJoinBacklog(Call& call, bool may_refuse, Instant now) {
  call.backlog_mark_ = pace_.OnJoined(now);
  if (!may_refuse || !call.may_be_shed() || !limit_.Sheds(now)) return true;
  const absl::Duration wait = pace_.WaitBehind(held_back(Call::Rank::kNew).size());
  // The pace varies, and a call that is refused at the front has cost as much as a success.
  const absl::Duration margin = std::min(wait / 2, absl::Milliseconds(300));
  if (call.TimeLeft(now) >= wait + margin + limit_.TimeNeeded()) return true;
  Refuse(call, now);
  return false;
}

bool CommandWindow::MayLeaveBacklog(Call& call, Instant now) {
  if (call.may_be_shed() && limit_.Sheds(now) && call.TimeLeft(now) < limit_.TimeNeeded()) {
    Refuse(call, now);
    return false;
  }
  if (call.rank_ == Call::Rank::kNew) pace_.OnSent(call.backlog_mark_, now);
  return true;
}

void CommandWindow::Refuse(Call& call, Instant now) {
  call.gave_up_ = true;
  call.ClaimCaller();
  limit_.OnRefused(now);
  AdvanceLine(call, now);
}

void CommandWindow::AdvanceLine(const Call& ended, Instant now) {
  busy_.Advance(ended, limit_.TimeNeeded(), now, [this](const CallPtr& next) { HoldBack(next); });
}

void CommandWindow::OnLeaderReached(Instant now) {
  open_.ForEach([this](const CallPtr& call) { Discount(*call); });
  limit_.OnLeaderReached(now);
}

void CommandWindow::Finish(Call& call) {
  Discount(call);
  sequences_.Finish(call.sequence());
  if (call.blocks_name_) order_.Finish(call, [this](const CallPtr& next) { HoldBack(next); });
  open_.Extract(call.sequence());
}

void CommandWindow::CountFailure(Call& wait) {
  if (++wait.failures_ == 2) sequences_.Finish(wait.sequence());
}

void CommandWindow::ForEach(Visit visit) const {
  open_.ForEach(visit);
  for (const std::deque<CallPtr>& queue : held_back_) std::ranges::for_each(queue, visit);
  busy_.ForEach(visit);
  order_.ForEach(visit);
}

void CommandWindow::DropAll() {
  open_ = {};
  held_back_ = {};
  passing_count_ = 0;
  busy_ = {};
  order_ = {};
}

}  // namespace tenure::client_internal
