// A cluster of three members in this process, for testing the member and remote backends. Also
// Tripwire, which runs an action, such as killing the leader, in the middle of a test.
#ifndef TENURE_TESTS_CONFORMANCE_CLUSTER_H_
#define TENURE_TESTS_CONFORMANCE_CLUSTER_H_

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "conformance/conformance.h"
#include "tenure/backend.h"
#include "tenure/coordinator.h"
#include "tenure/member.h"
#include "tenure/transport.h"

namespace tenure::conformance {

class Cluster {
 public:
  static constexpr int kSize = 3;
  using Addresses = std::array<std::string, kSize>;

  // Starts three members. If any fails to start, stops the others and returns the error.
  static absl::StatusOr<std::unique_ptr<Cluster>> Start(
      Addresses addresses, Elections elections,
      std::function<std::unique_ptr<Transport>()> new_transport);

  const Addresses& addresses() const { return addresses_; }
  Member& member(int i) { return *members_[static_cast<std::size_t>(i)]; }
  bool running(int i) const { return members_[static_cast<std::size_t>(i)] != nullptr; }

  // Waits for a Raft leader that serves reads, and returns its index. If `can_lead` is given,
  // considers only the members for whose index it returns true.
  int AwaitLeader(const std::function<bool(int)>& can_lead = nullptr);
  // Stops member `i` abruptly, without a leadership transfer. Thread-safe.
  void Kill(int i);
  // Kills all members, and starts a new, empty cluster with the same names and addresses.
  absl::Status Restart();

 private:
  Cluster(Addresses addresses, Elections elections,
          std::function<std::unique_ptr<Transport>()> new_transport)
      : addresses_(std::move(addresses)),
        elections_(elections),
        new_transport_(std::move(new_transport)) {}

  absl::Status StartMembers();

  const Addresses addresses_;
  const Elections elections_;
  const std::function<std::unique_ptr<Transport>()> new_transport_;
  std::mutex killing_;
  std::array<std::unique_ptr<Member>, kSize> members_;
};

// Runs `action` on its own thread once the watched coordinators have sent `at` commands in total.
// The last of these commands is then in flight.
class Tripwire {
 public:
  Tripwire(int at, std::function<void()> action);
  ~Tripwire();

  // Returns a new coordinator on the backend of `coordinator`, whose commands count towards `at`.
  // The new coordinator may outlive this object.
  Coordinator Watch(const Coordinator& coordinator, CoordinatorOptions options);

 private:
  class WatchedBackend;
  struct Wire {
    const int at;
    std::atomic<int> sent = 0;
    std::atomic<bool> tripped = false;

    void Trip() {
      tripped = true;
      tripped.notify_all();
    }
  };

  const std::shared_ptr<Wire> wire_;
  std::atomic<bool> ended_ = false;
  std::thread thread_;
};

}  // namespace tenure::conformance

#endif  // TENURE_TESTS_CONFORMANCE_CLUSTER_H_
