// Lists the grants of a session's handles, and finds those that a revocation or a hint affects. A
// "hint" tells the session that another request wants one of its locks (EventSink::OnHint).
#ifndef TENURE_CLIENT_SESSION_GRANT_LIST_H_
#define TENURE_CLIENT_SESSION_GRANT_LIST_H_

#include <array>
#include <cstddef>
#include <deque>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "client/metrics/client_metrics.h"
#include "client/session/sequences.h"
#include "client/waiting/blocking_caller.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::client_internal {

class Grant;

// The names of the locks that `request` asks for in exclusive mode. Empty if the request sets an
// owner (LockOptions::owner).
std::vector<absl::string_view> OwnerlessExclusiveNames(const Operation& request);

// A hash table by token, whose nodes are the grants themselves. So a break or a hint costs O(1),
// and Add() allocates only to grow the table. Not thread-safe: the session's mutex guards it.
class GrantList {
 public:
  void Add(Grant* grant);
  void Remove(Grant* grant);
  // Marks as broken the grants that the event `lost` revokes, after an administrator's break or the
  // takeover of an overdue attempt. Reentrant holds share a token, and all are lost. The locks of a
  // set also share a token, but only the named lock is lost. `revision` is the revision of the
  // event. `sequences` shows which of the session's commands are unanswered. Returns the stop
  // sources that the caller must fire after it releases the mutex.
  std::vector<std::stop_source> Break(Revision revision, const LockLostEvent& lost,
                                      const Sequences& sequences);
  // Between BeginDelayedGrant() and EndDelayedGrant(), Break() forgets no revocation. They enclose
  // the time from a command's answer until its Grant is added. Such times may overlap.
  void BeginDelayedGrant() { ++delayed_grants_; }
  void EndDelayedGrant() { --delayed_grants_; }
  // Records that the session, and so every grant, is lost. Returns the stop sources that the caller
  // must fire after it releases the mutex.
  std::vector<std::stop_source> LoseAll();
  // Does what Grant::Disown() does, for each grant. Returns stop sources, as LoseAll() does.
  std::vector<std::stop_source> DisownAll(const std::string& how);
  // Counts the grants that are still held as lost, in the metrics.
  void CountLosses(Loss loss) const;
  // True if a grant is not released yet. Idle kept locks do not count.
  bool HoldsAnything() const;
  bool all_lost() const { return all_lost_; }

  // Records that the lock `name` is held in shared mode, by the grants with `token`.
  void MarkShared(absl::string_view name, Revision token);
  bool has_shares() const { return !shares_.empty(); }
  // The tokens of this session's valid shared holds on the locks in OwnerlessExclusiveNames(). A
  // nonzero `thread` selects only that thread's holds. Takes O(log n) for each lock.
  std::vector<Revision> SharesAgainst(const Operation& request, ThreadNumber thread = 0) const;

  // Starts to track hints for OnHint(). False if that had already started.
  bool BeginHints();
  // Marks the grants with `token` as contended. Returns stop sources, as Break does.
  std::vector<std::stop_source> OnHint(Revision token);

 private:
  static bool Matches(const LockLostEvent& lost, const Grant& grant);
  static void MarkBroken(const LockLostEvent& lost, Grant& grant);

  // A past revocation, which Add() applies to a grant that arrives later. The LockLostEvent may
  // overtake the reply that brings the grant: with the local backend, the breaking thread may
  // deliver the event first, and with other backends the reply may be lost and requested again. One
  // revocation may match several guards of one owner.
  struct Broken {
    Revision revision = 0;
    LockLostEvent lost;
    Sequence sent_through = 0;  // kept until the commands up to this sequence are all answered
  };
  // At least this many of the latest breaks are kept, even if all commands are answered: a thread
  // may have received its grant but not have called Add() yet.
  static constexpr std::size_t kBreaksMin = 64;

  struct Hints {
    // The tokens of the latest hints that matched no grant. A hint can arrive before its grant.
    std::array<Revision, 64> early = {};
    std::size_t early_count = 0;
    Revision forgotten_through = 0;  // the highest token dropped from `early`
  };
  // Marks a new grant as contended, if a hint for its token may have come before it.
  void ApplyEarlierHints(Grant& grant);

  static constexpr std::size_t kBucketsMin = 8;
  // The first node of the list that has the grants of `token`, among others.
  Grant*& BucketOf(Revision token);
  void Link(Grant* grant);
  void Rehash(std::size_t bucket_count);
  // Calls `visit` for each grant, until it returns true. Returns whether it did.
  bool AnyOf(absl::FunctionRef<bool(Grant&)> visit) const;
  void ForEach(absl::FunctionRef<void(Grant&)> visit) const;

  std::vector<Grant*> buckets_ = std::vector<Grant*>(kBucketsMin);  // their count is a power of two
  std::size_t size_ = 0;
  absl::btree_set<std::pair<absl::string_view, const Grant*>> shares_;  // by the name of the lock
  std::unique_ptr<Hints> hints_;  // null while nobody has asked for hints
  bool all_lost_ = false;
  int delayed_grants_ = 0;
  std::deque<Broken> breaks_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_GRANT_LIST_H_
