#include "client/session/command_window.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "tenure/errors.h"

namespace tenure::client_internal {

void CommandWindow::HoldBack(const CallPtr& call) {
  call->backlog_mark_ = pace_.mark();
  held_back_[static_cast<std::size_t>(call->rank_)].push_back(call);
  on_held_back_(*call);
}

bool CommandWindow::HoldsBack(Call::Rank through) const {
  const auto end = held_back_.begin() + static_cast<std::ptrdiff_t>(through) + 1;
  return std::any_of(held_back_.begin(), end, [](const auto& queue) { return !queue.empty(); });
}

CallPtr CommandWindow::PopSendable(absl::FunctionRef<bool(const Call&)> must_wait) {
  const auto pop = [](std::deque<CallPtr>& queue, const auto& place) {
    CallPtr call = std::move(*place);
    queue.erase(place);
    return call;
  };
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

void CommandWindow::Measure(Call& call, Instant now) {
  limit_.OnFirstReply(call.ticket_, call.patience(),
                      /*has_backlog=*/!held_back(Call::Rank::kNew).empty(), now);
}

bool CommandWindow::MayJoinBacklog(const Call& call, Instant now) {
  if (!call.may_be_shed()) return true;
  const absl::Duration wait = pace_.WaitBehind(held_back(Call::Rank::kNew).size(), now);
  if (wait == absl::ZeroDuration() || !limit_.IsOverloaded(absl::ZeroDuration(), now)) return true;
  // The pace varies, and half the backlog keeps the cluster as busy.
  if (call.TimeLeft(now) >= 2 * wait + limit_.TimeNeeded(now)) return true;
  pace_.OnRefused(now);
  return false;
}

bool CommandWindow::MayLeaveBacklog(const Call& call, Instant now) {
  if (call.may_be_shed()) {
    const absl::Duration left = call.TimeLeft(now);
    pace_.OnFront(call.backlog_mark_, std::max(call.patience() - left, absl::ZeroDuration()));
    if (left < limit_.TimeNeeded(now)) {
      pace_.OnRefused(now);
      return false;
    }
  }
  if (call.rank_ == Call::Rank::kNew) pace_.OnSent();
  return true;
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
  order_.ForEach(visit);
}

void CommandWindow::DropAll() {
  open_ = {};
  held_back_ = {};
  order_ = {};
}

}  // namespace tenure::client_internal
