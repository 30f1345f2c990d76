// Repeatedly scans the waits and watches of the sessions that this member's clients use. The gate
// ends those that the rules no longer allow.
//
// The scan reads this member's own machine. So it also finds a wait that began at another member,
// or whose command was still in flight when the rules changed.
#ifndef TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_
#define TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_

#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "machine/machine.h"
#include "member/host.h"
#include "tenure/transport.h"

namespace tenure::member {

// On the Loop only.
class WaitReview : private Part {
 public:
  explicit WaitReview(Host* host) : Part(host) {}

  // Records that the client on `connection` used the session with `key`. The latest client replaces
  // earlier ones.
  void Track(SessionId session, const InstanceKey& key, ConnectionId connection);
  // Begins the next round at once.
  void Restart();

  struct Found {
    ConnectionId connection = 0;
    SessionId session = 0;
    InstanceKey key;
    machine::Machine::WaitPage::Name wait;
  };
  // Call once a turn. Returns the next few thousand waits, at most once a heartbeat interval. A
  // full round begins at most once a second. Forgets sessions that have ended or lost their
  // connection.
  std::vector<Found> Next(absl::FunctionRef<bool(ConnectionId)> is_open);

 private:
  struct User {
    InstanceKey key;
    ConnectionId connection = 0;
  };
  // Whether the session may be so new that this member has not applied its OpenSession yet.
  bool MayBeUnapplied(SessionId session) const { return session > state().revision(); }

  absl::btree_map<SessionId, User> sessions_;
  Instant next_at_;
  // The position at which the round continues.
  SessionId session_ = 0;
  Sequence after_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_
