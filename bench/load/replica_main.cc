// tenure_driven_replica: one replica of tenure_takeover, with its settings in the environment. It
// runs one command for each line of its input, and then prints one line:
//
//   leader     waits until the cluster can lose a member, and prints the Raft leader's name
//   lock       takes the benchmark's lock
//   unlock     releases it
//   campaign   starts an Elector, and waits until it leads or is queued
//   elected    waits for that Elector's first term, and prints when it began, in nanoseconds of the
//              steady clock
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "tenure/elector.h"
#include "tenure/replica.h"

namespace {

constexpr char kElection[] = "bench/job";
constexpr absl::Duration kPollInterval = absl::Milliseconds(20);

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status << "\n";
  std::_Exit(1);
}

std::string AwaitLeader(tenure::Coordinator& coordinator) {
  while (true) {
    const absl::StatusOr<tenure::ClusterStatus> status = coordinator.Status();
    if (status.ok() && status->may_stop_one) return status->leader.name;
    absl::SleepFor(kPollInterval);
  }
}

bool LeadsOrIsQueued(tenure::Coordinator& coordinator, const std::string& value) {
  const absl::StatusOr<tenure::ElectionDescription> election =
      coordinator.election(kElection).Describe();
  if (!election.ok()) return false;
  for (const auto& candidate : election->candidates) {
    if (candidate.value == value) return true;
  }
  return election->leader.value == value;
}

std::int64_t SteadyNs() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

}  // namespace

int main() {
  const absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  Require(replica.status());
  tenure::Coordinator coordinator = replica->coordinator();
  tenure::LockGuard guard;
  std::atomic<std::int64_t> elected_ns = 0;
  const auto lead = [&elected_ns](tenure::Leadership& leadership) {
    if (elected_ns == 0) elected_ns = SteadyNs();
    leadership.AwaitStop();
  };
  std::optional<tenure::Elector> elector;
  for (std::string command; std::getline(std::cin, command);) {
    if (command == "leader") {
      std::cout << AwaitLeader(coordinator);
    } else if (command == "lock") {
      absl::StatusOr<tenure::LockGuard> taken = coordinator.mutex("bench/takeover").Lock();
      Require(taken.status());
      guard = *std::move(taken);
    } else if (command == "unlock") {
      Require(guard.Unlock(absl::Minutes(1)));
    } else if (command == "campaign") {
      elector.emplace(coordinator, kElection, tenure::ElectorOptions{.value = replica->name()},
                      lead);
      while (!LeadsOrIsQueued(coordinator, replica->name())) absl::SleepFor(kPollInterval);
    } else if (command == "elected") {
      while (elected_ns == 0) absl::SleepFor(kPollInterval);
      std::cout << elected_ns;
    } else {
      Require(absl::InvalidArgumentError("unknown command: " + command));
    }
    std::cout << std::endl;
  }
}
