#include "bench/compare/restart_waits.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <thread>
#include <utility>

#include "bench/compare/driven_replica.h"
#include "bench/compare/files.h"
#include "bench/compare/loopback.h"
#include "bench/compare/process.h"

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;

// Three replicas, each with an Elector.
class Service {
 public:
  // The leading copy is `offset` (0 to 2) names after the one with the Raft leader.
  Service(RestartOptions options, int offset) : options_(std::move(options)) {
    for (const std::string& name : queue_) Start(name, /*is_new=*/true);
    std::rotate(queue_.begin(), std::ranges::find(queue_, RaftLeader()), queue_.end());
    std::rotate(queue_.begin(), queue_.begin() + offset, queue_.end());
    for (const std::string& name : queue_) Tell(*replicas_[name], "campaign");
    Tell(*replicas_[queue_[0]], "elected");
  }

  void KillAndRestartLeadingCopy() {
    const std::string& victim = queue_[0];
    had_raft_leader_ = RaftLeader() == victim;
    killed_ = Clock::now();
    replicas_[victim].reset();
    Start(victim, /*is_new=*/false);
    replicas_[victim]->WriteLine("campaign");
  }

  // The successor has noted the time itself, so a late call adds the same wait.
  void AwaitSuccessor(RestartWaits& waits) {
    const std::string elected_ns = Tell(*replicas_[queue_[1]], "elected");
    const Clock::time_point elected(std::chrono::nanoseconds(std::stoll(elected_ns)));
    if (elected < killed_) Abort("the leading copy lost its term before it was killed");
    replicas_[queue_[0]]->RequireRunning();
    const double wait_ms = std::chrono::duration<double, std::milli>(elected - killed_).count();
    waits.all_ms.push_back(wait_ms);
    if (had_raft_leader_) waits.with_raft_leader_ms.push_back(wait_ms);
  }

 private:
  void Start(const std::string& name, bool is_new) {
    const std::string path = directory_.path() + "/" + name;
    CommandLine variables = {"TENURE_CLUSTER=" + cluster_, "TENURE_ID=" + name,
                             "TENURE_TRANSPORT=" + options_.transport};
    if (is_new) variables.emplace_back("TENURE_NEW=true");
    if (options_.disk) variables.push_back("TENURE_DATA=" + path);
    if (options_.session_file) variables.push_back("TENURE_SESSION_FILE=" + path + ".sessions");
    replicas_[name] = StartDrivenReplica(options_.bin, variables);
  }

  std::string RaftLeader() { return Tell(*replicas_[queue_.back()], "leader"); }

  const RestartOptions options_;
  const std::string cluster_ = FreeCluster();
  const TemporaryDirectory directory_;
  std::vector<std::string> queue_ = {"n1", "n2", "n3"};  // in the order in which they lead
  std::map<std::string, std::unique_ptr<Process>> replicas_;
  Clock::time_point killed_;
  bool had_raft_leader_ = false;
};

}  // namespace

RestartWaits MeasureRestartWaits(const RestartOptions& options, int times) {
  // Without a session file, a service idles until the lease ends. So several wait side by side.
  const std::size_t services_max = options.session_file ? 1 : 6;
  std::deque<Service> services;
  RestartWaits waits;
  for (int i = 0; i < times; ++i) {
    if (services.size() == services_max) {
      services.front().AwaitSuccessor(waits);
      services.pop_front();
    }
    Service& service = services.emplace_back(options, i % 3);
    std::this_thread::sleep_for((i + 0.5) / times * kRenewalInterval);
    service.KillAndRestartLeadingCopy();
  }
  for (Service& service : services) service.AwaitSuccessor(waits);
  return waits;
}

}  // namespace tenure::bench
