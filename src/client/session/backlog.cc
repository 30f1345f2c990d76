#include "client/session/backlog.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "protocol/refusals.h"

namespace tenure::client_internal {

bool Backlog::WouldOvertake(const CallState& call) const {
  if (!queue(Rank::kReserved).empty()) return true;
  if (call.rank == Rank::kReserved) return false;
  if (MayPassReplays(call) && passing_count_ == 0 && window_.HasRoomBesideReplays()) return false;
  return !queue(Rank::kFetch).empty() || (call.rank == Rank::kNew && !queue(Rank::kNew).empty());
}

void Backlog::Add(const CallPtr& call) {
  if (queue(Rank::kNew).empty()) {
    gave_up_after_ns_ = 0;
    has_seen_stop_ = false;
  }
  if (MayPassReplays(*call)) ++passing_count_;
  ++size_;
  MutableQueue(call->rank).push_back(call);
}

CallPtr Backlog::Pop(Queue& queue, const Queue::iterator& position) {
  CallPtr call = std::move(*position);
  if (call->rank == Rank::kNew && position - queue.begin() < impatient_count_) --impatient_count_;
  queue.erase(position);
  if (MayPassReplays(*call)) --passing_count_;
  --size_;
  return call;
}

bool Backlog::IsPatient(const CallState& call) const {
  return !(call.is_stoppable && has_seen_stop_) &&
         !call.unsent_since.PlusNs(2 * gave_up_after_ns_).Reached(call.deadline);
}

// If callers give up in the backlog, its oldest call will probably be next, and a reply to it would
// come too late. So the newest call goes first. Patient calls keep their order among themselves.
Backlog::Queue::iterator Backlog::ChooseNewCall(Instant now) {
  Queue& calls = MutableQueue(Rank::kNew);
  // The oldest call goes first if it is patient, or has waited twice as long as the callers that
  // gave up. Such a call's stop token fires later than theirs, or never.
  const CallState& oldest = *calls.front();
  if (IsPatient(oldest) || now.HolderElapsedNs(oldest.unsent_since) >= 2 * gave_up_after_ns_)
    return calls.begin();
  auto chosen = calls.end() - 1;
  if (IsPatient(**chosen)) {
    chosen = std::find_if(calls.begin() + impatient_count_, chosen,
                          [this](const CallPtr& call) { return IsPatient(*call); });
    impatient_count_ = chosen - calls.begin();
  }
  return MaySend(**chosen) ? chosen : calls.begin();
}

CallPtr Backlog::PopSendable(Instant now) {
  Queue& new_calls = MutableQueue(Rank::kNew);
  while (!new_calls.empty() && new_calls.front()->stage == Stage::kDone)
    Pop(new_calls, new_calls.begin());
  if (passing_count_ > 0 && !MayPassReplays(*new_calls.front()) && window_.HasRoomBesideReplays()) {
    std::ranges::stable_partition(new_calls,
                                  [](const CallPtr& call) { return MayPassReplays(*call); });
    impatient_count_ = 0;
  }
  for (Queue& queue : queues_) {
    if (queue.empty() || !MaySend(*queue.front())) continue;
    if (&queue != &new_calls) return Pop(queue, queue.begin());
    moved_at_ = now;
    return Pop(queue, ChooseNewCall(now));
  }
  return PopCancelOfOldest();
}

// If the backend has given up the window's oldest command, only the answer to its cancel makes
// room. So that cancel gets the window's last slot.
CallPtr Backlog::PopCancelOfOldest() {
  const CallPtr oldest = window_.oldest();
  if (oldest == nullptr || oldest->doubts == 0) return nullptr;
  Queue& reserved = MutableQueue(Rank::kReserved);
  const auto cancel = std::ranges::find_if(reserved, [&oldest](const CallPtr& call) {
    return call->undoes == oldest && std::holds_alternative<CancelWait>(call->operation());
  });
  return cancel == reserved.end() ? nullptr : Pop(reserved, cancel);
}

void Backlog::Clear() {
  queues_ = {};
  size_ = passing_count_ = 0;
  impatient_count_ = 0;
}

void Backlog::OnGaveUp(const CallState& wait, Instant now) {
  if (wait.rank != Rank::kNew) return;
  has_seen_stop_ |= !now.Reached(wait.deadline);
  gave_up_after_ns_ = std::max(gave_up_after_ns_, now.HolderElapsedNs(wait.unsent_since));
}

bool Backlog::WasCrowdedOut(const CallState& wait, const absl::Status& trouble, Instant now) const {
  if (wait.stage == Stage::kQueued) return false;
  if (IsFullQueue(trouble)) return true;
  if (wait.is_postponed) return false;
  if (limit_.HasHeldBackWithin(wait.total_timeout(), now))
    return trouble.ok() || absl::IsResourceExhausted(trouble);
  // A full window means overload while the backlog moves, and an outage otherwise.
  return wait.stage == Stage::kBacklog && trouble.ok() &&
         !now.Reached(moved_at_ + wait.total_timeout());
}

}  // namespace tenure::client_internal
