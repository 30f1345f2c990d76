#include "client/session/command_window.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "tenure/errors.h"

namespace tenure::client_internal {

void CommandWindow::HoldBack(const CallPtr& call) {
  (call->is_reserved_ ? reserved_ : ordinary_).push_back(call);
  on_held_back_(*call);
}

CallPtr CommandWindow::PopSendable(absl::FunctionRef<bool(const Call&)> must_wait) {
  const auto pop = [](std::deque<CallPtr>& queue, const auto& place) {
    CallPtr call = std::move(*place);
    queue.erase(place);
    return call;
  };
  for (std::deque<CallPtr>* queue : {&reserved_, &ordinary_}) {
    if (!queue->empty() && !must_wait(*queue->front()) && HasRoomFor(*queue->front()))
      return pop(*queue, queue->begin());
  }
  // If the backend has given up the oldest command, only the answer to its cancel makes room.
  const CallPtr& oldest = open_.Find(sequences_.through() + 1);
  if (oldest == nullptr || oldest->failures_ == 0) return nullptr;
  const auto place = std::ranges::find_if(reserved_, [&oldest](const CallPtr& call) {
    const auto* cancel = std::get_if<CancelWait>(&call->operation());
    return cancel != nullptr && cancel->acquire == oldest->sequence();
  });
  return place == reserved_.end() ? nullptr : pop(reserved_, place);
}

CommandWindow::Step CommandWindow::OnAnswer(Call& call, const absl::StatusOr<Reply>& answer) {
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

void CommandWindow::Finish(const Call& call) {
  sequences_.Finish(call.sequence());
  if (call.blocks_name_) order_.Finish(call, [this](const CallPtr& next) { HoldBack(next); });
  open_.Extract(call.sequence());
}

void CommandWindow::CountFailure(Call& wait) {
  if (++wait.failures_ == 2) sequences_.Finish(wait.sequence());
}

void CommandWindow::ForEach(Visit visit) const {
  open_.ForEach(visit);
  std::ranges::for_each(ordinary_, visit);
  std::ranges::for_each(reserved_, visit);
  order_.ForEach(visit);
}

void CommandWindow::DropAll() {
  open_ = {};
  ordinary_ = {};
  reserved_ = {};
  order_ = {};
}

}  // namespace tenure::client_internal
