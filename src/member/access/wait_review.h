// Repeatedly scans the waits and watches of the sessions that this member's clients use. The gate
// ends those that the rules no longer allow.
//
// The scan reads this member's copy of the replicated state machine. So it also finds a wait that
// began at another member, or whose command was still in flight when the rules changed.
#ifndef TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_
#define TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_

#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "machine/machine.h"
#include "member/member_view.h"
#include "tenure/transport.h"

namespace tenure::member {

// Use this class only on the Loop's thread.
class WaitReview : private ReadingPart {
 public:
  explicit WaitReview(const MemberView* host) : ReadingPart(host) {}

  // Adds the session to the scan, with the client on `connection` as its user. That client's
  // permissions then apply to the session's waits. A later client replaces an earlier one. A call
  // with a wrong `key` has no effect.
  void Track(SessionId session, const InstanceKey& key, ConnectionId connection);
  // Makes the next call of Next() scan from the first session again, without the usual pause.
  void Restart();

  struct Found {
    ConnectionId connection = 0;
    SessionId session = 0;
    InstanceKey key;
    machine::Machine::WaitPage::Name wait;
  };
  // Call once a turn. Continues the scan, and returns up to a few thousand waits, whether the rules
  // allow them or not. Pauses for a heartbeat interval between such batches, and for a second after
  // a complete scan. Forgets sessions that have ended or whose connection is closed.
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
  // Where the scan continues: in this session, after the wait with this sequence number.
  SessionId session_ = 0;
  Sequence after_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_WAIT_REVIEW_H_
