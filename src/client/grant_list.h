// Lists the grants that a session's handles hold, and finds the grants that a loss affects.
#ifndef TENURE_CLIENT_GRANT_LIST_H_
#define TENURE_CLIENT_GRANT_LIST_H_

#include <cstddef>
#include <deque>
#include <stop_token>
#include <vector>

#include "client/sequences.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::client_internal {

class Grant;

// Not thread-safe. The session's mutex guards it.
class GrantList {
 public:
  void Add(Grant* grant);
  void Remove(Grant* grant);
  // Marks the grants that `lost` revokes, after an administrator's break or the takeover of an
  // overdue attempt. Reentrant holds share a token, and all are lost. The locks of a set also share
  // a token, but only the named lock is lost. `revision` is the event's, `sequences` the session's.
  // Returns the stop sources that the caller must fire after it releases the mutex.
  std::vector<std::stop_source> Break(Revision revision, const LockLostEvent& lost,
                                      const Sequences& sequences);
  // Marks the session as lost. Returns the stop sources to fire, as Break() does.
  std::vector<std::stop_source> LoseAll();
  bool all_lost() const { return all_lost_; }

 private:
  static bool Matches(const LockLostEvent& lost, const Grant& grant);
  static void MarkBroken(const LockLostEvent& lost, Grant& grant);

  // A break is remembered, because its event may arrive before the reply that brings the grant.
  // With the local backend, the breaking thread may deliver the event first. With other backends,
  // the reply may be lost and requested again. One break may match several guards of one owner.
  struct Broken {
    Revision revision = 0;
    LockLostEvent lost;
    Sequence sent_through = 0;  // the break is kept until all commands up to here are answered
  };
  // The latest breaks are kept even if all commands are answered, because a thread may have its
  // reply but not have called Add() yet.
  static constexpr std::size_t kBreaksMin = 64;

  Grant* first_ = nullptr;
  bool all_lost_ = false;
  std::deque<Broken> breaks_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_GRANT_LIST_H_
