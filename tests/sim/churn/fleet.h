// The replicas of one service under dns://, on virtual time. Each has the real member, client and
// notices. The Fleet plays the platform, DNS, and the threads of StartReplica.
#ifndef TENURE_TESTS_SIM_CHURN_FLEET_H_
#define TENURE_TESTS_SIM_CHURN_FLEET_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "open/volunteering.h"
#include "protocol/replica_board.h"
#include "tenure/testing/world.h"

namespace tenure::sim::churn {

struct PodOptions {
  std::string place = {};
  bool has_disk = false;
  std::uint32_t machine_version = kNewestMachineVersion;
  std::string address = {};  // empty: a new one
};

struct Pod {
  bool runs() const { return volunteering != nullptr; }
  bool stays() const { return runs() && !stop_at.has_value(); }
  client_internal::ReplicaBoard::Facts facts() const { return board->Read(); }

  std::string name;
  PodOptions options;
  for_testing::VirtualNode* node = nullptr;
  std::shared_ptr<client_internal::ReplicaBoard> board;
  Coordinator coordinator;
  std::shared_ptr<Volunteering> volunteering;
  std::unique_ptr<tenure::Member> member;
  std::optional<absl::Status> member_stopped;
  std::optional<absl::Duration> stop_at;  // the end of its shutdown
  bool stopped_as_member = false;
  std::vector<std::string> warnings;  // of its member's log
};

class Fleet {
 public:
  static constexpr absl::Duration kShutdownLimit = absl::Seconds(20);

  // `service` begins each name.
  Fleet(for_testing::World* world, std::string service, int voters)
      : world_(*world), service_(std::move(service)), voters_(voters) {}
  Fleet(const Fleet&) = delete;
  Fleet& operator=(const Fleet&) = delete;
  ~Fleet();

  // What DNS answers. By default: the running pods.
  std::function<std::vector<std::string>()> dns = [this] { return Addresses(); };
  std::function<void(const std::string& line)> log = [](const std::string&) {};

  Pod& Add(PodOptions options = {});
  void Terminate(Pod& pod, absl::Duration limit = kShutdownLimit);
  void Kill(Pod& pod);
  void Restart(Pod& pod);  // in place, after Kill
  // Sends that pod the order of `tenure init`.
  void Order(Pod& pod);
  // A client that is no replica, and knows only the name.
  Coordinator Connect(for_testing::VirtualNode& node);

  void RunFor(absl::Duration duration) {
    RunUntil([] { return false; }, duration);
  }
  bool RunUntil(absl::FunctionRef<bool()> done, absl::Duration limit);

  const std::deque<Pod>& pods() const { return pods_; }
  std::vector<Pod*> Staying();
  std::vector<std::string> Addresses() const;
  // What that pod's member knows. It must run.
  ClusterStatus StatusOf(Pod& pod);
  // The status of the member with the highest term among those that lead.
  std::optional<ClusterStatus> LeadersStatus();
  // The leader comes first. Empty unless each member is dead, or stays, votes and answers.
  std::vector<Pod*> Voters();
  // No pod is stopping, and as many vote as can.
  bool IsSettled();

 private:
  std::shared_ptr<Backend> NewBackend(for_testing::VirtualNode& node, std::string endpoint);
  backends::NameOptions::LookUp LookUp();
  void Start(Pod& pod);
  void StartMember(Pod& pod);
  void Tend(Pod& pod);

  for_testing::World& world_;
  const std::string service_;
  const int voters_;
  std::deque<Pod> pods_;
  int orders_ = 0;
};

}  // namespace tenure::sim::churn

#endif  // TENURE_TESTS_SIM_CHURN_FLEET_H_
