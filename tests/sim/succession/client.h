// A process that takes a lock, campaigns, works in a group, and observes.
#ifndef TENURE_TESTS_SIM_SUCCESSION_CLIENT_H_
#define TENURE_TESTS_SIM_SUCCESSION_CLIENT_H_

#include <list>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "tenure/work_group.h"
#include "tests/sim/succession/watcher.h"

namespace tenure::sim::succession {

class Client {
 public:
  Client(Scene& scene, Judge& judge, testing::VirtualNode& node);
  // Kills the process.
  ~Client();

  testing::VirtualNode& node() { return node_; }
  // The first mistake of its observers, or empty.
  std::string Mistake() const;

 private:
  template <typename Guard>
  struct Claim {
    bool asking = false;
    std::shared_ptr<Guard> guard;
  };

  void Step();
  // Sometimes releases the guard. True if the client should ask for a new one.
  template <typename Guard>
  bool Wants(Claim<Guard>& claim);
  template <typename Guard>
  std::shared_ptr<Guard> Hold(Guard guard, std::string name, Revision token, absl::Duration asked);

  Scene& scene_;
  Judge& judge_;
  testing::VirtualNode& node_;
  Coordinator coordinator_;
  Claim<LockGuard> lock_;
  Claim<Leadership> election_;
  std::vector<std::shared_ptr<Partition>> partitions_;
  std::stop_source leave_;
  std::list<Watcher> watchers_;
  TimerHandle timer_;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_CLIENT_H_
