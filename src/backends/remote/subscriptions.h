// The sessions whose events a remote backend wants, and their requests of the kind kListen.
#ifndef TENURE_BACKENDS_REMOTE_SUBSCRIPTIONS_H_
#define TENURE_BACKENDS_REMOTE_SUBSCRIPTIONS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/btree_map.h"
#include "tenure/backend.h"
#include "tenure/command.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::backends {

// Set in the ids of kListen requests, to tell their replies from those of other requests.
inline constexpr std::uint64_t kListenBit = std::uint64_t{1} << 63;

// Each connection needs one answered kListen for each session. Pure, and not thread-safe.
class Subscriptions {
 public:
  using Sink = std::shared_ptr<EventSink>;

  // Replaces an earlier subscription of the session.
  void Add(SessionId session, Revision after, Sink sink);
  bool Remove(SessionId session);  // false if the session has none
  std::vector<Sink> RemoveAll();

  // The sessions that need a kListen on the present connection.
  std::vector<SessionId> Unrequested() const;
  // The kListen for one of those sessions, which now counts as sent.
  ClientRequest NewRequest(SessionId session);
  // Returns the session whose kListen is answered, or nullopt for a late reply.
  std::optional<SessionId> OnReply(const ClientReply& reply);
  void OnDisconnected();

  // Returns the sink that must get `event`. Null if the event is not new, or has no subscription.
  Sink Accept(const SessionEvent& event);
  // True if the session has a subscription, and has got all its events up to `revision`.
  bool HasThrough(SessionId session, Revision revision) const;
  Sink SinkOf(SessionId session) const;  // null without a subscription

  bool empty() const { return sessions_.empty(); }
  bool contains(SessionId session) const { return sessions_.contains(session); }
  bool awaits_reply() const { return !requests_.empty(); }
  bool AreConfirmed() const { return !awaits_reply() && Unrequested().empty(); }

 private:
  enum class State : std::uint8_t { kUnrequested, kRequested, kConfirmed };
  struct Subscription {
    Revision after = 0;
    Sink sink;
    State state = State::kUnrequested;
    std::uint64_t request = 0;  // the id of its last kListen
  };

  absl::btree_map<SessionId, Subscription> sessions_;
  absl::btree_map<std::uint64_t, SessionId> requests_;  // the unanswered ones, by their ids
  std::uint64_t last_request_ = 0;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_SUBSCRIPTIONS_H_
