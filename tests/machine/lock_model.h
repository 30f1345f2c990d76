// A simple reference model of all lock modes, and of attempts on idempotency keys with and without
// a lock. It keeps one list of requests in arrival order, and answers every question by a linear
// search. Unlike the real machine, it does all clean-up at once.
#ifndef TENURE_TESTS_MACHINE_LOCK_MODEL_H_
#define TENURE_TESTS_MACHINE_LOCK_MODEL_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tenure/command.h"

namespace tenure::machine {

class LockModel {
 public:
  struct Part {
    std::string name;
    LockMode mode;
    bool held = false;
    std::set<std::uint64_t> seats = {};  // the seats held, for a semaphore
    std::uint64_t holds = 1;
  };
  struct Request {
    std::size_t client;
    Sequence sequence;
    std::vector<Part> parts;
    std::uint64_t permits, total;
    std::int64_t delay;
    std::string owner;
    std::int64_t deadline;
    std::optional<Begin> begin = {};  // set for a Begin that wants an attempt with this lock
    bool waiting = true;
    Revision token = 0;  // the real machine's token, set by SetToken()
  };
  struct Granted {
    std::size_t client;
    Sequence sequence;
    std::set<std::uint64_t> seats;
    std::vector<std::string> shared;  // per part: the lock's name if shared, else empty
  };
  struct Attempt {
    std::size_t client;
    Sequence sequence;
    std::string lock;  // the lock held with the attempt; empty: none
    std::int64_t lasts, deadline;
    Revision token = 0;  // the real machine's token, set by SetToken()
  };
  // A wait on an idempotency key that involves no lock: a queued Begin, or an AwaitOperation.
  struct KeyWait {
    std::size_t client;
    Sequence sequence;
    std::int64_t deadline;
    std::int64_t attempt_lasts;
  };
  struct Record {
    std::string fingerprint, point, response;
    bool done = false, failed = false;
    std::uint64_t attempts = 0;
    std::int64_t retention = 0;
    std::int64_t expires = kWaitForever;  // when the record expires; never during an attempt
    std::optional<Attempt> attempt;
    std::list<KeyWait> queue, awaiting;
  };

  std::int64_t now = 0;
  std::list<Request> requests;
  std::map<std::string, std::int64_t> delays;  // when each lock's delay ends
  std::map<std::string, Revision> first;       // each shared lock's first token: its fence
  std::map<std::string, Record> records;       // by key; keys and locks have different names
  std::map<std::size_t, std::int64_t> dues;    // when each client's session expires
  // The grants and other events that the model expects from the last step. The test removes them as
  // it compares them with the real machine's.
  std::vector<Granted> granted;
  std::set<std::string> event_texts;

  // The first request that holds `name` in `mode`, or in any mode if `mode` is absent.
  Request* Holder(const std::string& name, std::optional<LockMode> mode);
  std::size_t Waiting(const std::string& name, const Request* before = nullptr);
  std::uint64_t Taken(const std::string& name);
  bool Overdue(const Record& record) const {
    return record.attempt && record.attempt->deadline <= now;
  }
  // When the next timer is due; kWaitForever: never.
  std::int64_t NextDue() const;

  // These run a command, and return the expected reply as text.
  std::string Acquire(Request request, std::int64_t wait, bool reentrant);
  std::string Release(std::size_t client, const std::string& name, Revision token);
  std::string Downgrade(std::size_t client, const std::string& name, Revision token);
  std::string Break(const std::string& name, Revision token);
  std::string EndDelay(const std::string& name);
  std::string Cancel(std::size_t client, Sequence sequence);
  std::string Ask(std::size_t client, Sequence sequence, const Begin& begin);
  std::string Store(std::size_t client, const Checkpoint& checkpoint);
  std::string RunExtend(std::size_t client, const Extend& extend);
  std::string Finish(std::size_t client, const FinishAttempt& finish);
  std::string Await(std::size_t client, Sequence sequence, const AwaitOperation& await);
  std::string Remove(const std::string& key);

  void End(std::size_t client, bool expired);
  void AdvanceTo(std::int64_t time);
  // Records the token that the real machine gave to that request.
  void SetToken(std::size_t client, Sequence sequence, Revision token);

 private:
  // ---- Locks
  bool Sharing(std::size_t client, const std::string& owner, const std::string& name);
  Part* Held(std::optional<std::size_t> client, const std::string& name, Revision token,
             Request** of);
  bool Free(const Request& request, const Part& part);
  bool Ready(const Request& request);
  bool IsOfAnotherKind(const Request& request, const Part& part);
  void Grant(Request& request);
  // Ends the request's hold on `part`. If the request was a Begin with a lock, also ends its
  // attempt. `uncleanly` (expired or broken) starts the lock delay.
  void Drop(Request& request, Part& part, bool uncleanly);

  // ---- Attempts
  enum class KeyState { kFree, kDone, kMismatch, kConflict };
  KeyState KeyStateOf(const Begin& begin);
  // Starts an attempt. If the Begin names a lock, that lock must be granted already.
  std::string Start(std::size_t client, Sequence sequence, const Begin& begin);
  std::string Start(const std::string& key, const KeyWait& wait);
  void StartAttempt(Record& record, Attempt attempt);
  // Ends the record's running attempt, if any, and releases the lock that the attempt holds.
  void EndAttempt(Record& record);
  void EndOverdueAttempt(Record& record);
  Record* Attempted(std::size_t client, const std::string& key, Revision token);
  std::string Progress(const Record* record) const;
  std::string ProgressUnder(const std::string& lock);
  std::string Outcome(const Record& record) const;
  std::int64_t After(std::int64_t time) const {
    return time == kWaitForever ? kWaitForever : now + time;
  }

  // ---- Locks and attempts
  // Grants locks and keys to waiters until no more grants are possible. Handles those in `names`
  // first.
  void Settle(const std::vector<std::string>& names);
  bool SettleLock(const std::string& name);
  bool SettleKey(const std::string& key);
  void Prune();
};

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_LOCK_MODEL_H_
