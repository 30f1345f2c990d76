// One member's machine, and what an operator can do there.
#ifndef TENURE_TESTS_SIM_SUCCESSION_SERVER_H_
#define TENURE_TESTS_SIM_SUCCESSION_SERVER_H_

#include <memory>
#include <string>

#include "tests/sim/succession/judge.h"

namespace tenure::sim::succession {

class Server {
 public:
  Server(Scene& scene, Judge& judge, std::string name, bool has_disk);
  ~Server() { Kill(); }

  // Does nothing if the member runs.
  void Start(bool assert_new = false);
  // Ends the process. It stays down until Start, or until `restart_at`.
  void Stop(bool gracefully);
  // Kills the process, and empties its directory.
  void Wipe();
  // Both kill the process. Between them, its directory is another one, which begins empty.
  void Unmount();
  void Mount();
  // Like Wipe, and then restores `file`. A member in memory gets a directory for that.
  void Restore(const std::string& file);
  // Restarts such a member without its directory.
  void ReturnToMemory();
  // What a service manager does. Call it often, and not from an event.
  void Supervise();

  // Asks the member for its status, which arrives in the next turn of its loop.
  void Poll();
  // leadership().term(), but 0 until the member has said in which cluster it has that term.
  Term Leads();

  const std::string& name() const { return name_; }
  std::string address() const { return name_ + ":1"; }
  testing::VirtualNode& node() { return on_disk_ ? disk_ : memory_; }
  bool has_disk() const { return has_disk_; }
  // What the member said when it last exited. Empty since its next start.
  const std::string& last_words() const { return last_words_; }
  bool running() const { return member_ != nullptr; }
  bool answers() { return running() && stopped_.ok() && !node().paused(); }
  // The last status. It outlasts the process if the data does.
  const ClusterStatus& status() const { return status_; }
  const ClusterId& cluster() const { return status_.cluster; }

  bool wait_if_removed = false;  // for the next start
  absl::Duration restart_at = absl::InfiniteDuration();

 private:
  void Kill();

  Scene& scene_;
  Judge& judge_;
  const std::string name_;
  const bool has_disk_;
  bool on_disk_;
  bool restored_ = false;  // the member has not yet named the restored cluster
  // Two nodes with one address, because a node's disk is either durable or not.
  testing::VirtualNode& disk_;
  testing::VirtualNode& memory_;
  std::unique_ptr<Member> member_;
  GroupLeadership leadership_;
  absl::Status stopped_;
  std::string last_words_;
  ClusterStatus status_;
  Term polled_term_ = 0;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_SERVER_H_
