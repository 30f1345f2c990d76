// The shortcut carries replies and events from a member that follows to the clients in its own
// process. The leader sends the same ones later, and a client uses whichever come first. So the
// shortcut may fail at any time (docs/internals/raft.md, The shortcut).
#ifndef TENURE_PROTOCOL_SHORTCUT_H_
#define TENURE_PROTOCOL_SHORTCUT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure {

// Lists the sessions of the process's clients. It outlives the restarts of a member. Thread-safe.
class Shortcut {
 public:
  struct Answer {
    SessionId session = 0;
    Sequence sequence = 0;
    std::string reply;  // encoded, as the leader sends it
  };
  // All unacknowledged events of `session` that are later than revision `after`.
  struct Events {
    SessionId session = 0;
    Revision after = 0;
    std::vector<SessionEvent> events;
  };
  struct Delivery {
    std::vector<Answer> answers;
    std::vector<Events> events;
  };
  // One client's end. `deliver` runs on the member's Loop under the mutex, so it must only post.
  struct Inbox {
    std::function<void(Delivery)> deliver;
    Delivery unsent;
  };

  // ---- For a client

  // Lists the session, in place of an earlier entry. The client has its events up to `after`.
  void Listen(SessionId session, const InstanceKey& key, Revision after,
              std::shared_ptr<Inbox> inbox) {
    const std::lock_guard lock(mutex_);
    sessions_[session] = {key, after, std::move(inbox)};
    is_wanted_ = true;
  }
  void Unlisten(SessionId session) {
    const std::lock_guard lock(mutex_);
    sessions_.erase(session);
  }
  // Removes the inbox's sessions. Its `deliver` does not run after this.
  void Close(const std::shared_ptr<Inbox>& inbox) {
    const std::lock_guard lock(mutex_);
    absl::erase_if(sessions_, [&inbox](const auto& each) { return each.second.inbox == inbox; });
    std::erase(filled_, inbox);
  }
  // The client has got `count` replies and events here before the leader's.
  void CountEarly(std::uint64_t count) { early_ += count; }

  // ---- For the member

  // True once a client has had a session.
  bool is_wanted() const { return is_wanted_; }
  // Whether the session belongs to a client in this process.
  bool Lists(SessionId session) {
    const std::lock_guard lock(mutex_);
    return sessions_.contains(session);
  }
  // The sum of CountEarly() since the last call.
  std::uint64_t PopEarlyCount() { return early_.exchange(0); }

  // Does nothing unless the command's session is listed with the command's key.
  void AddAnswer(const Command& command, absl::FunctionRef<std::string()> encode_reply) {
    const std::lock_guard lock(mutex_);
    const auto listed = sessions_.find(command.session);
    if (listed == sessions_.end() || listed->second.key != command.key) return;
    UnsentOf(listed->second).answers.push_back({command.session, command.sequence, encode_reply()});
  }
  // If the session is listed, adds its events after those that the client has from here. `find`
  // gets the listed key and that revision.
  using FindEvents = absl::FunctionRef<std::vector<SessionEvent>(const InstanceKey&, Revision)>;
  void AddEvents(SessionId session, FindEvents find) {
    const std::lock_guard lock(mutex_);
    const auto listed = sessions_.find(session);
    if (listed == sessions_.end()) return;
    Listener& listener = listed->second;
    std::vector<SessionEvent> events = find(listener.key, listener.after);
    if (events.empty()) return;
    const Revision after = std::exchange(listener.after, events.back().revision);
    UnsentOf(listener).events.push_back({session, after, std::move(events)});
  }
  // Delivers what was added, in one piece for each client.
  void Flush() {
    const std::lock_guard lock(mutex_);
    for (const auto& inbox : filled_) inbox->deliver(std::exchange(inbox->unsent, {}));
    filled_.clear();
  }

 private:
  struct Listener {
    InstanceKey key;
    Revision after = 0;
    std::shared_ptr<Inbox> inbox;
  };

  Delivery& UnsentOf(const Listener& listener) {
    Delivery& delivery = listener.inbox->unsent;
    if (delivery.answers.empty() && delivery.events.empty()) filled_.push_back(listener.inbox);
    return delivery;
  }

  std::mutex mutex_;
  absl::flat_hash_map<SessionId, Listener> sessions_;
  std::vector<std::shared_ptr<Inbox>> filled_;  // the inboxes that have an unsent delivery
  std::atomic<bool> is_wanted_ = false;
  std::atomic<std::uint64_t> early_ = 0;
};

}  // namespace tenure

#endif  // TENURE_PROTOCOL_SHORTCUT_H_
