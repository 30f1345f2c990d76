// Tracks all sessions of one coordinator, or of one member, so that a shutdown can end them
// together. Also has the check that refuses calls on empty handles and in forked children.
#ifndef TENURE_CLIENT_SESSION_SESSION_GROUP_H_
#define TENURE_CLIENT_SESSION_SESSION_GROUP_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/log/seen_literals.h"
#include "base/log/standard_error_log.h"
#include "base/threads/scoped_lock.h"
#include "client/errors/describe.h"
#include "client/errors/fork_check.h"
#include "client/session/call.h"
#include "client/session/keepers.h"
#include "client/session/local_wins.h"
#include "client/session/session_closer.h"
#include "client/session/session_journal.h"
#include "client/session/work_list.h"
#include "client/waiting/stop_hook.h"
#include "client/waiting/user_code.h"
#include "tenure/backend.h"
#include "tenure/log_record.h"

namespace tenure::client_internal {

class WaitWatch;

// Tracks each session from its creation until the cluster has confirmed its end. Holds only weak
// references to the sessions. Lives as long as the coordinator or one of its sessions. Thread-safe.
class SessionGroup : public std::enable_shared_from_this<SessionGroup> {
 public:
  using Log = std::function<void(const LogRecord&)>;

  explicit SessionGroup(Log log = nullptr) : log_(std::move(log)) {}

  const Log& log() const { return log_; }  // CoordinatorOptions::log_record
  // Whether Warn writes anywhere. A member's coordinator and the test kit have no default log.
  bool HasLog(const Loop& loop) const;
  // Writes to log(), or else to standard error. Never blocks. Call it without a mutex held.
  void Warn(const LogRecord& record, const Loop& loop) const;
  // Waits briefly until standard error has the lines of Warn. Do not call it on a Loop.
  void FlushLog() const;
  // Logs that the API call named by the literal `call` was refused for where it was made, such as
  // in a callback. For calls that cannot return a status. Writes once per `call`: to log() if set,
  // else to standard error, even if HasLog() is false. A forked child writes to standard error,
  // without taking a lock.
  void WarnOfMisplacedCall(const char* call, absl::string_view why) const;
  // Logs `record` once for each `key`, which is a literal. Do not call it in a forked child.
  void WarnOnce(const char* key, const LogRecord& record) const;
  // True from when the coordinator's Replica stops its member and its log, until
  // WarnOfMissingMember() has warned of that stop.
  bool lacks_member() const { return lacks_member_.load(std::memory_order_relaxed); }
  void set_lacks_member() { lacks_member_ = true; }
  void WarnOfMissingMember() const;
  // Logs that calls time out for overload, at most once a minute. Call it without a mutex held.
  void WarnOfOverload(Instant now, const Loop& loop) const;
  // Count the unanswered calls that need no session. Beyond kReadsMax, such a call fails at once on
  // its caller's thread, so that a thread cannot start them faster than the Loop ends them.
  static constexpr std::size_t kReadsMax = 65536;
  bool has_room_for_read() const { return reads_.load(std::memory_order_relaxed) < kReadsMax; }
  void OnReadStarted() const { reads_.fetch_add(1, std::memory_order_relaxed); }
  void OnReadEnded() const { reads_.fetch_sub(1, std::memory_order_relaxed); }
  LocalWins& wins() const { return wins_; }
  Keepers& keepers() const { return keepers_; }
  WorkList& work() const { return *work_; }

  // Makes this group a part of `parent`: shutting down `parent` then also ends this group's
  // sessions, and InForkedChild() compares with the process that created `parent`. Call it before
  // this group is used.
  void Join(const std::shared_ptr<SessionGroup>& parent);

  // The journal that records this group's sessions, or null. Set it before this group is used.
  // Every guard, such as a LockGuard, keeps the journal alive.
  const std::shared_ptr<SessionJournal>& journal() const { return journal_; }
  void set_journal(std::shared_ptr<SessionJournal> journal) { journal_ = std::move(journal); }

  bool InForkedChild() const { return fork_check_->InChild(); }
  void Add(const SessionPtr& session);
  // Whether a session of this group, which may have ended, has that id. Takes O(sessions).
  bool Has(SessionId id);
  // Whether a session is being opened, or has an unfinished call. Takes O(sessions).
  bool HasCalls() const;
  // Whether a session that has not ended holds a grant, except for idle kept locks.
  bool HoldsAnything() const;
  // The number of sessions that were lost while they held a grant other than an idle kept lock.
  std::uint32_t holders_lost() const { return holders_lost_; }
  void CountLostHolder() { ++holders_lost_; }

  // Returns the group's WaitWatch, which finds out why calls wait. Calls `make` if none exists.
  std::shared_ptr<WaitWatch> ShareWaitWatch(
      absl::FunctionRef<std::shared_ptr<WaitWatch>()> make) const;
  // Whether the group's WaitWatch has reported an outage to log(), and the outage still lasts.
  bool outage_is_logged() const { return outage_is_logged_; }
  void set_outage_is_logged(bool is_logged) const { outage_is_logged_ = is_logged; }

  // Ends all current and future waits and session openings with kCancelled.
  void EndWaits();
  // Fires when EndWaits() is called.
  std::stop_token ending() const { return ending_.get_token(); }
  bool is_ending() const {
    return ending_.stop_requested() || (parent_ != nullptr && parent_->is_ending());
  }

  // Blocks until no RunningWork is left, except on the calling thread. After `limit`, returns an
  // error that names the work. Call EndWaits() first.
  // An infinite `limit` makes all grants invalid after kValidWithoutLimit.
  static constexpr absl::Duration kValidWithoutLimit = absl::Seconds(10);
  absl::Status AwaitWork(Loop& loop, absl::Duration limit) const;
  bool HasWork() const { return work_->Has(WorkExcept(0)); }

  // Makes the cluster's history record the closes of the current sessions as expired leases
  // (CloseSession::lapsed). For a holder that gives up shortly before its leases end.
  void ReportLapses();

  // Closes all sessions. `done` gets OK if the cluster confirms every end within `timeout`, and
  // otherwise the first error. Sessions whose backend is gone use `fallback`.
  //
  // If HasWork(), this only makes all grants invalid, and `done` gets kFailedPrecondition at once.
  // The sessions are then renewed until that work has ended. Call EndWaits() and AwaitWork() first.
  void Close(const std::shared_ptr<Backend>& fallback, absl::Duration timeout, StatusDone done);

 private:
  struct Entry {
    std::weak_ptr<SessionCore> session;
    std::shared_ptr<SessionCloser> closer;
  };

  std::vector<Entry> Entries() const;
  std::vector<SessionPtr> LiveSessions() const;
  WorkList::Selection WorkExcept(ThreadNumber thread) const {
    return {parent_ == nullptr ? nullptr : this, thread};
  }
  void DisownGrants() const;
  void CloseAfterWork();
  StandardErrorLog& standard_error() const;

  const Log log_;
  mutable LocalWins wins_;
  mutable Keepers keepers_;
  std::shared_ptr<const ForkCheck> fork_check_ = std::make_shared<const ForkCheck>();
  std::shared_ptr<SessionGroup> parent_;                           // null unless Join() was called
  std::shared_ptr<WorkList> work_ = std::make_shared<WorkList>();  // the parent's, if there is one
  std::shared_ptr<SessionJournal> journal_;
  std::stop_source ending_;
  StopHook on_parent_ending_;

  std::atomic<std::uint32_t> holders_lost_ = 0;
  mutable std::atomic<std::size_t> reads_ = 0;
  mutable std::atomic<bool> lacks_member_ = false;
  mutable std::atomic<bool> outage_is_logged_ = false;
  mutable SeenLiterals misplaced_calls_;
  mutable SeenLiterals misplaced_calls_in_child_;
  mutable AnnotatedMutex mutex_;
  mutable std::weak_ptr<WaitWatch> wait_watch_ ABSL_GUARDED_BY(mutex_);
  mutable std::optional<StandardErrorLog> standard_error_ ABSL_GUARDED_BY(mutex_);
  mutable Instant next_overload_warning_ ABSL_GUARDED_BY(mutex_);
  std::vector<Entry> entries_ ABSL_GUARDED_BY(mutex_);
  // Add() drops ended sessions when entries_ reaches this size.
  std::size_t clean_at_ ABSL_GUARDED_BY(mutex_) = 64;
};

// Returns an error if a handle must refuse calls: if it is empty (`group` is null), or in a forked
// child. Every call of a handle makes this check first.
inline absl::Status HandleRefusal(const SessionGroup* group) {
  if (group == nullptr) return EmptyStatus();
  return group->InForkedChild() ? ForkedStatus() : absl::OkStatus();
}

// If HandleRefusal() is an error, passes it to `done` and returns true.
template <typename Done>
bool Refuses(const SessionGroup* group, Done& done) {
  const absl::Status refusal = HandleRefusal(group);
  if (!refusal.ok()) RunCallback(done, refusal);
  return !refusal.ok();
}

// True if the handle is empty, or if this is a forked child. It is for a call that can report no
// error, and so logs the refusal in a forked child. `call` is a literal that names the call.
bool LogIfUnusable(const SessionGroup* group, const char* call);

// Sleeps until `timeout` or `stop`, for the methods named AwaitStop. On the Loop, where nothing may
// block, it logs a warning instead.
void SleepOrWarn(const SessionGroup& group, Loop& loop, absl::Duration timeout,
                 const std::stop_token& stop);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_SESSION_GROUP_H_
