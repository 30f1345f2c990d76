// tenure_driven_replica: one replica of tenure_takeover, with its settings in the environment. It
// runs one command for each line of its input, and then prints one line:
//
//   leader   waits until the cluster can lose a member, and prints the leader's name
//   lock     takes the benchmark's lock
//   unlock   releases it
#include <cstdlib>
#include <iostream>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "tenure/replica.h"

namespace {

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status << "\n";
  std::_Exit(1);
}

std::string AwaitLeader(tenure::Coordinator& coordinator) {
  while (true) {
    const absl::StatusOr<tenure::ClusterStatus> status = coordinator.Status();
    if (status.ok() && status->may_stop_one) return status->leader.name;
    absl::SleepFor(absl::Milliseconds(20));
  }
}

}  // namespace

int main() {
  const absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  Require(replica.status());
  tenure::Coordinator coordinator = replica->coordinator();
  tenure::LockGuard guard;
  for (std::string command; std::getline(std::cin, command);) {
    if (command == "leader") {
      std::cout << AwaitLeader(coordinator);
    } else if (command == "lock") {
      absl::StatusOr<tenure::LockGuard> taken = coordinator.mutex("bench/takeover").Lock();
      Require(taken.status());
      guard = *std::move(taken);
    } else if (command == "unlock") {
      Require(guard.Unlock(absl::Minutes(1)));
    } else {
      Require(absl::InvalidArgumentError("unknown command: " + command));
    }
    std::cout << std::endl;
  }
}
