// Passes the results of entries to the clients in this member's process, while the member follows.
// The numbered rules are those of docs/internals/raft.md, The shortcut.
#ifndef TENURE_MEMBER_REPLIES_EARLY_REPLIES_H_
#define TENURE_MEMBER_REPLIES_EARLY_REPLIES_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "member/host.h"
#include "protocol/shortcut.h"
#include "tenure/command.h"
#include "tenure/raft_types.h"

namespace tenure::member {

class EarlyReplies final : private Part {
 public:
  explicit EarlyReplies(Host* host) : Part(host) {}

  // Null: the member serves no client in this way.
  void set_shortcut(std::shared_ptr<Shortcut> shortcut) { shortcut_ = std::move(shortcut); }
  // Call once a turn. Asks for offers once a client of the process has a session.
  void Advance();

  // Whether the entry's results may be passed on. The next two calls require that.
  bool MayPassOn(const raft::Entry& entry) const;
  void OnReply(const Command& command, const Reply& reply);
  // `events` are those of the entry that the state machine has just applied.
  void OnEvents(const std::vector<SessionEvent>& events);
  // Call after a batch of entries.
  void Flush();

  // How many replies and events reached a client before the leader's, since the last call.
  std::uint64_t PopCount() { return shortcut_ == nullptr ? 0 : shortcut_->PopEarlyCount(); }

 private:
  std::shared_ptr<Shortcut> shortcut_;
  bool asks_for_offers_ = false;
  bool may_have_news_ = false;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPLIES_EARLY_REPLIES_H_
