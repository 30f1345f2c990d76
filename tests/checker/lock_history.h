// Records the clients' calls on each lock and their results, for the linearizability checker.
#ifndef TENURE_TESTS_CHECKER_LOCK_HISTORY_H_
#define TENURE_TESTS_CHECKER_LOCK_HISTORY_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/types.h"
#include "tests/checker/lock_model.h"

namespace tenure::checker {

// The times of all clients must come from one clock: the simulator's true time, or the clock of
// their common host.
class LockHistory {
 public:
  using Id = std::size_t;

  // Records the start of an exclusive or shared acquire. If Granted() or GrantedShare() is never
  // called for it, the checker assumes that the cluster may still have granted the lock, and that
  // this grant may have ended.
  Id Asked(const std::string& lock, SessionId session, absl::Duration now, bool to_share = false);
  absl::Duration asked(Id wait) const { return absl::Nanoseconds(waits_[wait].asked); }
  void Granted(Id wait, Revision token, absl::Duration now) { Granted(wait, token, false, now); }
  void GrantedShare(Id wait, Revision token, absl::Duration now) {
    Granted(wait, token, true, now);
  }

  // Records the start of a release. Until Unlocked() is called, its outcome is unknown.
  Id Unlocking(const std::string& lock, Revision token, absl::Duration now);
  void Unlocked(Id unlock, bool held, absl::Duration now);
  // Records the start of a downgrade. Until Downgraded() is called, its outcome is unknown.
  Id Downgrading(const std::string& lock, Revision token, absl::Duration now);
  void Downgraded(Id downgrade, bool held, absl::Duration now) { Unlocked(downgrade, held, now); }
  // From `when` on, the grant `token` may have ended: its guard was dropped, its session was lost,
  // or its holder died.
  void MayEnd(const std::string& lock, Revision token, absl::Duration when);
  // Records that the cluster lost all its data at `now`, so every grant asked for earlier may have
  // ended.
  void AllMayEnd(absl::Duration now);

  Id Reading(const std::string& lock, absl::Duration now);
  void Read(Id read, Revision holder, SessionId session, absl::Duration now);
  struct Sharer {
    Revision token = 0;
    SessionId session = 0;
  };
  // Records that a read returned these shared holders. `sharers` must not be empty.
  void ReadShared(Id read, const std::vector<Sharer>& sharers, absl::Duration now);

  // Returns an empty string if every lock's history is linearizable, or else describes a failure.
  // Adds the number of calls to `operations`, and to `slow` the number of locks for which
  // CheckLock() needed the full search.
  std::string Check(std::uint64_t* operations, std::uint64_t* slow) const;

 private:
  using Calls = std::vector<Call<LockOperation>>;
  struct Wait {
    std::string lock;
    SessionId session = 0;
    std::int64_t asked = 0;
    Revision token = 0;  // 0: not granted, as far as the client knows
    bool to_share = false;
  };
  struct Open {
    std::string lock;
    Revision token = 0;
    std::int64_t start = 0;
    std::size_t place = 0;  // for an unlock or a downgrade: its index in calls_of_[lock]
  };
  // A holder that a read returned.
  struct Seen {
    SessionId session = 0;
    bool shares = false;
    std::int64_t end = 0;  // when the read ended
  };
  using Requester = std::pair<SessionId, bool>;  // the session, and whether it asked for a share

  void Granted(Id wait, Revision token, bool shared, absl::Duration now);
  Id BeginChange(const std::string& lock, const LockOperation& operation, absl::Duration now);
  // Adds to `calls` the grants that reads showed but no client received, and the ends of grants
  // that no client saw. Returns an error text if a read shows a grant that no request explains;
  // otherwise an empty string.
  std::string AddUnreportedGrants(const std::string& lock, Calls* calls) const;

  std::vector<Wait> waits_;
  std::vector<Open> open_;
  std::vector<std::int64_t> wipes_;
  std::map<std::string, Calls> calls_of_;
  std::map<std::string, std::map<Revision, std::vector<Seen>>> seen_;
};

}  // namespace tenure::checker

#endif  // TENURE_TESTS_CHECKER_LOCK_HISTORY_H_
