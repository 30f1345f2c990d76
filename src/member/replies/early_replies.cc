#include "member/replies/early_replies.h"

#include <string>
#include <utility>
#include <vector>

#include "machine/codec.h"
#include "machine/machine.h"

namespace tenure::member {

void EarlyReplies::Advance() {
  if (asks_for_offers_ || shortcut_ == nullptr || !shortcut_->is_wanted() || !has_core()) return;
  asks_for_offers_ = true;
  host_.Step(raft::WantOffers{});
}

// Rules 1 and 5. Not every committed entry may be answered: a recovered cluster commits entries
// that the old one never did, and a short-handed leader commits without a majority.
bool EarlyReplies::MayPassOn(const raft::Entry& entry) const {
  return asks_for_offers_ && shortcut_ != nullptr && core().CommittedByOffer(entry) &&
         core().diverged_at() == 0;
}

// Rule 2. Only a sequence number tells which call a reply answers.
void EarlyReplies::OnReply(const Command& command, const Reply& reply) {
  if (command.sequence == 0) return;
  may_have_news_ = true;
  shortcut_->AddAnswer(command, [&reply] { return machine::EncodeReply(reply); });
}

// Rule 4. The events come from the state machine, which also has those of earlier entries.
void EarlyReplies::OnEvents(const std::vector<SessionEvent>& events) {
  for (const SessionEvent& event : events) {
    may_have_news_ = true;
    shortcut_->AddEvents(event.session, [&](const InstanceKey& key, Revision after) {
      const bool lives = state().ClaimsOf(event.session, key).has_value();
      return lives ? state().EventsAfter(event.session, after) : std::vector<SessionEvent>();
    });
  }
}

void EarlyReplies::Flush() {
  if (std::exchange(may_have_news_, false) && shortcut_ != nullptr) shortcut_->Flush();
}

}  // namespace tenure::member
