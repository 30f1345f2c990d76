#include "client/session/backlog.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/refusals.h"

namespace tenure::client_internal {

bool Backlog::WouldOvertake(const CallState& call) const {
  if (!queue(Rank::kReserved).empty()) return true;
  if (call.rank == Rank::kReserved) return false;
  if (MayPassReplays(call) && passing_count_ == 0 && window_.HasRoomBesideReplays()) return false;
  return !queue(Rank::kFetch).empty() || (call.rank == Rank::kNew && !queue(Rank::kNew).empty());
}

void Backlog::Add(const CallPtr& call) {
  if (queue(Rank::kNew).empty()) gave_up_after_ns_ = 0;
  if (MayPassReplays(*call)) ++passing_count_;
  ++size_;
  MutableQueue(call->rank).push_back(call);
}

CallPtr Backlog::Pop(Queue& queue, const Queue::iterator& position) {
  CallPtr call = std::move(*position);
  queue.erase(position);
  if (MayPassReplays(*call)) --passing_count_;
  --size_;
  return call;
}

// If callers time out in the backlog, its oldest call will probably do so next, and a reply to it
// would come too late. But a call that has already waited twice as long as those callers has a
// later deadline, or none.
bool Backlog::IsAboutToGiveUp(const CallState& oldest, Instant now) const {
  return gave_up_after_ns_ > 0 && now.HolderElapsedNs(oldest.unsent_since) < 2 * gave_up_after_ns_;
}

CallPtr Backlog::PopSendable(Instant now) {
  Queue& new_calls = MutableQueue(Rank::kNew);
  while (!new_calls.empty() && new_calls.front()->stage == Stage::kDone)
    Pop(new_calls, new_calls.begin());
  if (passing_count_ > 0 && !MayPassReplays(*new_calls.front()) && window_.HasRoomBesideReplays()) {
    std::stable_partition(new_calls.begin(), new_calls.end(),
                          [](const CallPtr& call) { return MayPassReplays(*call); });
  }
  for (Queue& queue : queues_) {
    if (queue.empty() || !MaySend(*queue.front())) continue;
    if (&queue != &new_calls) return Pop(queue, queue.begin());
    moved_at_ = now;
    const bool takes_newest = IsAboutToGiveUp(*queue.front(), now) && MaySend(*queue.back());
    return Pop(queue, takes_newest ? queue.end() - 1 : queue.begin());
  }
  return PopCancelOfOldest();
}

// If the backend has given up the window's oldest command, only the answer to its cancel makes
// room. So that cancel gets the window's last slot.
CallPtr Backlog::PopCancelOfOldest() {
  const CallPtr& oldest = window_.oldest();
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
}

void Backlog::OnGaveUp(const CallState& wait, Instant now) {
  if (wait.rank != Rank::kNew) return;
  gave_up_after_ns_ = std::max(gave_up_after_ns_, now.HolderElapsedNs(wait.unsent_since));
}

bool Backlog::WasCrowdedOut(const CallState& wait, const absl::Status& trouble, Instant now) const {
  if (wait.stage == Stage::kQueued || wait.is_postponed) return false;
  const absl::string_view why = trouble.message();
  if (MeansFullQueue({why.data(), why.size()})) return true;
  if (limit_.HasHeldBackWithin(wait.total_timeout(), now))
    return trouble.ok() || absl::IsResourceExhausted(trouble);
  // A full window means overload while the backlog moves, and an outage otherwise.
  return wait.stage == Stage::kBacklog && trouble.ok() &&
         !now.Reached(moved_at_ + wait.total_timeout());
}

}  // namespace tenure::client_internal
