// A simple reference model of the machine, with plain lists and linear searches. It does all
// clean-up at once. So a test that compares the two must give the real machine an ample budget.
#ifndef TENURE_TESTS_MACHINE_MODEL_H_
#define TENURE_TESTS_MACHINE_MODEL_H_

#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tenure/command.h"

namespace tenure::machine {

class Model {
 public:
  // The model identifies a grant by the session and sequence number of its request, not by its
  // token. The real machine chooses the token, and the test records it in `grants`.
  using GrantId = std::pair<SessionId, Sequence>;
  struct Waiter {
    GrantId who;
    std::int64_t deadline;
    std::uint64_t order;
    std::uint32_t priority;
  };
  struct RecordedChange {
    ChangeKind kind;
    SessionId session;
    Revision revision = 0;  // the test copies it from the real machine
  };
  struct Observer {
    GrantId who;
    std::size_t seen;  // the number of changes that the observer has seen
  };
  struct Lock {
    GrantId holder;  // {0, 0}: free
    std::list<Waiter> queue;
    bool election = false;  // an election is never removed, and uses the fields below
    std::vector<RecordedChange> changes;
    std::list<Observer> observers;
  };
  struct Attempter {
    GrantId who;
    std::int64_t deadline;
    std::uint64_t order;
    std::int64_t attempt;
  };
  struct Record {
    std::string fingerprint, point, response;
    bool done = false, failed = false, overdue = false;
    GrantId holder;
    std::uint64_t attempts = 0;
    std::int64_t retention = 0;
    std::int64_t attempt = kWaitForever, deadline = kWaitForever, expires = kWaitForever;
    std::uint64_t deadline_order = 0, expiry_order = 0;
    std::list<Attempter> queue, awaiting;
  };
  struct Session {
    InstanceKey key;
    std::int64_t ttl = 0;
    std::int64_t due = 0;
    bool alive = true;
    SessionEnd end = SessionEnd::kExpired;
    Sequence floor = 0;
    std::set<Sequence> acknowledged;
    std::map<Sequence, std::string> replies;
  };

  Model(std::int64_t grants_from, std::uint64_t window, std::uint32_t version)
      : grants_from_(grants_from),
        window_(window),
        expiry_last_(version >= 3),
        outcome_once_(version >= 5) {}

  void PassTime(std::int64_t now);
  // Returns the expected reply, in the format of Show(). `opened` is the id that the real machine
  // gave to a new session.
  std::string Run(const Command& command, SessionId opened);

  static std::string Show(const Reply& reply);
  static std::string Show(const SessionEvent& event);

  // The events that the model expects from the current log entry, in order and in the format of
  // Show(). The test clears the list.
  std::vector<std::string> event_texts;
  // All elections, and the locks that are held or waited for. Both share this table, so their names
  // must differ.
  std::map<std::string, Lock> locks;
  std::map<std::string, Record> operations;  // by key; the model has one scope
  std::map<SessionId, Session> sessions;
  std::map<Revision, GrantId> grants;

 private:
  void End(SessionId id, SessionEnd reason);
  void ReleaseLocksOf(SessionId dead);
  // Runs the earliest due timer. False if none is due.
  bool RunFirstTimer(bool expiries);
  void Settle(const std::string& name);
  void RemoveUnusedLocks();
  void RecordChange(const std::string& name, ChangeKind kind, SessionId session);
  void NotifyObservers(std::uint64_t most);
  void Acknowledge(Session& session, const Command& command);
  std::string Open(const Command& command, SessionId opened);
  std::string RunOnce(Session& session, const Command& command);
  std::string Execute(Session& session, const Command& command);
  std::string Acquire(const Command& command, const std::string& name, std::int64_t wait_ns,
                      bool election, std::uint32_t priority);
  // Null unless the command's session holds the lock or election with that token.
  Lock* Held(const Command& command, const std::string& name, Revision token, bool election);
  std::string Release(const Command& command, const std::string& name, Revision token,
                      bool election);
  std::string RunHandOver(const Command& command, const HandOver& hand_over);
  std::string Watch(const Command& command, const Observe& observe);
  std::string Operate(const Command& command);
  std::string Ask(const Command& command, const Begin& begin);
  std::string Finish(const Command& command, const FinishAttempt& finish);
  std::string Remove(const std::string& key);
  Record* Attempted(const Command& command, const std::string& key, Revision token);
  void Start(Record& record, GrantId who, std::int64_t attempt);
  void EndAttempt(Record& record);
  void EndOverdueAttempt(const std::string& key, Record& record);
  void SettleRecord(const std::string& key);
  bool Awaited(const std::string& key);
  std::string Progress(const Record* record) const;
  std::string Outcome(const Record& record) const;
  void Expire(const std::string& key);
  std::string Cancel(Session& session, const Command& command, const CancelWait& cancel);

  std::int64_t now_ = 0;
  std::int64_t grants_from_;
  std::uint64_t window_;
  bool expiry_last_;   // keys expire after all other timers and clean-up
  bool outcome_once_;  // the retry of a command that got an outcome can only get an outcome
  std::uint64_t order_ = 0;
  std::vector<std::string> to_notify_;  // elections and keys with waits to notify
  std::vector<std::string> held_back_;  // locks waited for during the initial pause, in order
};

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_MODEL_H_
