#include "machine/sequence_window.h"

#include <algorithm>
#include <utility>

#include "absl/types/span.h"
#include "base/require.h"

namespace tenure::machine {

std::vector<SequenceWindow::Slot>::const_iterator SequenceWindow::From(Sequence sequence) const {
  return std::partition_point(first(), slots_.end(),
                              [sequence](const Slot& slot) { return slot.sequence < sequence; });
}

const SequenceWindow::Slot* SequenceWindow::Find(Sequence sequence) const {
  if (slots_.empty() || slots_.back().sequence < sequence) return nullptr;
  const auto it = From(sequence);
  return it->sequence == sequence ? &*it : nullptr;
}

SequenceWindow::Slot& SequenceWindow::FindOrInsert(Sequence sequence) {
  if (slots_.empty() || slots_.back().sequence < sequence)
    return slots_.emplace_back(Slot{sequence});
  // The sequence arrived out of order. Inserting its slot shifts the higher slots, at most one
  // window of them.
  const auto place = From(sequence);
  return place->sequence == sequence ? const_cast<Slot&>(*place)
                                     : *slots_.insert(place, {sequence});
}

[[gnu::noinline]] void SequenceWindow::Compact() {
  slots_.erase(slots_.begin(), first());
  dropped_ = 0;
  // Frees the extra capacity after a burst.
  if (slots_.capacity() > 64 && slots_.size() * 8 < slots_.capacity()) slots_.shrink_to_fit();
}

SequenceWindow::State SequenceWindow::StateOf(Sequence sequence, std::uint64_t window) const {
  if (sequence <= floor_) return State::kForgotten;
  if (const Slot* slot = Find(sequence)) {
    return slot->kind == Kind::kAcknowledged ? State::kForgotten : State::kKept;
  }
  return sequence - floor_ > window ? State::kBeyond : State::kNew;
}

Reply SequenceWindow::KeptReply(Sequence sequence) const {
  const Slot* const found = Find(sequence);
  Require(found != nullptr, "the reply to a retry was kept");
  const Slot& slot = *found;
  if (slot.kind == Kind::kWhole) return *slot.whole;
  Reply reply;
  reply.revision = slot.revision;
  switch (slot.kind) {
    case Kind::kGranted:
      reply.result = LockGranted{slot.token};
      break;
    case Kind::kReleased:
      reply.result = LockReleased{};
      break;
    default:
      reply.result = WaitCancelled{};
      break;
  }
  return reply;
}

[[gnu::flatten]] void SequenceWindow::Keep(Sequence sequence, const Reply& reply) {
  Slot& slot = FindOrInsert(sequence);
  slot.revision = reply.revision;
  slot.whole.reset();
  const auto* granted = std::get_if<LockGranted>(&reply.result);
  const auto* released = std::get_if<LockReleased>(&reply.result);
  if (granted != nullptr && granted->fence == 0 && granted->seat == 0 && granted->holds == 1 &&
      granted->fences.empty() && granted->seats.empty()) {
    slot.kind = Kind::kGranted;
    slot.token = granted->token;
  } else if (released != nullptr && released->holds == 0) {
    slot.kind = Kind::kReleased;
  } else if (std::holds_alternative<WaitCancelled>(reply.result)) {
    slot.kind = Kind::kCancelled;
  } else {
    slot.kind = Kind::kWhole;
    slot.whole = std::make_shared<const Reply>(reply);
  }
}

bool SequenceWindow::Next(Sequence after, Sequence* sequence,
                          std::unique_ptr<const Reply>* reply) const {
  const auto it =
      std::upper_bound(first(), slots_.end(), after,
                       [](Sequence wanted, const Slot& slot) { return wanted < slot.sequence; });
  if (it == slots_.end()) return false;
  *sequence = it->sequence;
  const bool kept = it->kind != Kind::kAcknowledged;
  *reply = kept ? std::make_unique<const Reply>(KeptReply(it->sequence)) : nullptr;
  return true;
}

void SequenceWindow::Acknowledge(Sequence through, const std::vector<Sequence>& single,
                                 std::uint64_t window) {
  floor_ = std::max(floor_, through);
  for (const Sequence sequence : single) {
    if (sequence <= floor_ || sequence - floor_ > window) continue;
    Slot& slot = FindOrInsert(sequence);
    slot.kind = Kind::kAcknowledged;
    slot.whole.reset();
  }
  for (Slot& slot : absl::MakeSpan(slots_).subspan(dropped_)) {
    // The floor advances over consecutive acknowledged sequences.
    if (slot.sequence == floor_ + 1 && slot.kind == Kind::kAcknowledged) ++floor_;
    if (slot.sequence > floor_) break;
    slot.whole.reset();
    ++dropped_;
  }
  if (dropped_ > 3 * size()) Compact();
}

}  // namespace tenure::machine
