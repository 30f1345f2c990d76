// The simulated clients. Each runs on its own machine, and uses the real handles and the real
// replicated backend.
#ifndef TENURE_TESTS_SIM_CLIENTS_H_
#define TENURE_TESTS_SIM_CLIENTS_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "tenure/coordinator.h"
#include "tests/checker/lock_history.h"
#include "tests/checker/value_history.h"
#include "tests/sim/members.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class Process;

class Clients {
 public:
  Clients(Scene& scene, Members& members, checker::LockHistory& history);
  ~Clients();
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  int size() const { return static_cast<int>(slots_.size()); }
  testing::VirtualNode& machine(int i) { return *slots_[i].machine; }
  bool running(int i) const { return slots_[i].process != nullptr; }
  const std::string& name(int i) const;
  void Start(int i);
  void Kill(int i);
  // Sets the client's round-trip time to all members. Its next process needs `set_up_trips` round
  // trips to open each connection.
  void SetDistance(int i, absl::Duration round_trip, int set_up_trips);
  // Makes the client record its sessions' current deadlines. Call it before changing the client's
  // clocks. The invariant "truthful loss" computes the remaining lease from the last record, and an
  // outdated record would give a wrong result after a clock jump.
  void RecordDeadlines(int i);

  // Clients stop starting new work, cancel their waits, and release all grants, including the
  // long-held ones.
  void Quiesce();
  // True if no client holds, waits for or is releasing anything.
  bool Idle() const;
  void Resume();  // ends Quiesce
  // Releases the long-held locks and resets the progress flags. AllMadeProgress is true once every
  // client has acquired and released a lock after that.
  void BeginRound();
  bool AllMadeProgress() const;
  std::string DescribeProcesses() const;

  // Client `i` waits for `lock` in a separate session, and keeps the lock. `done` gets the token,
  // or 0 on failure.
  void AcquireAndKeep(int i, const std::string& lock, absl::Duration ttl,
                      absl::AnyInvocable<void(Revision)> done);
  void ReleaseKept(int i);
  // Client `i` sends a command that needs `machine_version`. `done` gets true if the cluster
  // accepted the command, false if it refused the version, and nullopt otherwise.
  void SendVersionedCommand(int i, std::uint32_t machine_version,
                            absl::AnyInvocable<void(std::optional<bool> taken)> done);
  // Makes client `i` list all locks.
  void List(int i, absl::AnyInvocable<void(absl::StatusOr<LockList>)> done);

  // The unreleased guards of exclusive locks in all running processes.
  std::vector<const Hold*> Holds() const;
  // All other grants of running processes: shared locks, permits, sets of locks, leaderships and
  // attempts.
  std::vector<const Share*> Shares() const;

  const checker::ValueHistory& values() const { return values_; }
  // A recovery or a wipe can undo writes. So the values so far are not checked, and clients go on
  // to new ones.
  void ExcuseValues();

 private:
  friend class Process;
  std::string NextValueName();
  void NoteGrant(const Hold& hold);

  struct Slot {
    std::string name;
    testing::VirtualNode* machine = nullptr;
    std::unique_ptr<Process> process;
    // The time that a connection's set-up takes, without its last round trip.
    absl::Duration set_up;
  };
  Scene& scene_;
  Members& members_;
  checker::LockHistory& history_;
  std::vector<Slot> slots_;
  std::uint64_t last_id_ = 0;
  // The number in the key of the first operation not known to be done.
  std::uint64_t newest_key_ = 0;
  checker::ValueHistory values_;
  std::uint64_t value_calls_ = 0;
  std::deque<tenure::Hold> last_grants_;  // of plain locks
  bool quiescent_ = false;
};

// The client itself gives kNotFound if its lease ends before the command is sent. The cluster may
// then still have the hold.
inline bool ClusterSaysNotHeld(const absl::Status& status) {
  return absl::IsNotFound(status) && !absl::StrContains(status.message(), "was not held any more");
}

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_CLIENTS_H_
