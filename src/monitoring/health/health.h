// Whether a member is live and ready (docs/operate/metrics.md). The object
// outlives the member, so it also answers while the member starts and stops.
#ifndef TENURE_MONITORING_HEALTH_HEALTH_H_
#define TENURE_MONITORING_HEALTH_HEALTH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/threads/steady_condition.h"
#include "tenure/member.h"

namespace tenure::monitoring {

enum class Phase : std::uint8_t { kStarting, kRunning, kStopping, kFailed };

struct HealthReport {
  Phase phase = Phase::kStarting;
  bool live = true;
  std::string summary;  // for operators, such as "leader in term 3"
};

struct ProbeAnswer {
  bool passes = false;
  // Why the member is not live or ready; empty if it is. One of a few fixed sentences, which anyone
  // may read.
  std::string reason = {};
  std::string details = {};  // may name members and their addresses; may be empty
};

// Has the contract of Health::AskReadiness.
using AskReadiness =
    std::function<void(bool for_platform, absl::AnyInvocable<void(ProbeAnswer) &&> done)>;

// Thread-safe. No call waits for the member's Loop.
class Health {
 public:
  struct Options {
    // How often the member's Loop gets a task, to see whether it turns.
    absl::Duration interval = absl::Seconds(1);
    // The member is not live while that task has waited for this many intervals.
    int missed_intervals_max = 10;
    // Whether the cluster runs without the member that gave the status. Runs on this object's
    // thread, and may block for about a second.
    std::function<bool(const ClusterStatus&)> is_outside = {};
    // Runs on this object's thread in each interval, and after a change of the phase. Optional.
    std::function<void(const HealthReport&)> on_report = {};
  };
  using Done = absl::AnyInvocable<void(ProbeAnswer) &&>;

  explicit Health(Options options) : options_(std::move(options)) {}
  ~Health();
  // Starts the thread. Without it, SetMember and SetPhase cost nothing, and nobody may ask.
  // kUnavailable: the process may start no more threads.
  absl::Status Start();

  // Sets the member. Set null before it is destroyed, and destroy it before this object.
  void SetMember(Member* member);
  void SetPhase(Phase phase);
  // Calls `use`, which must not block, while the member cannot be destroyed. False: there is none.
  bool WithMember(absl::FunctionRef<void(Member&)> use);

  ProbeAnswer Liveness() const;
  // Answers like `tenure status --ready`, or like `--probe` if `for_platform`. `done` runs inside
  // this call or on another thread, and must not block. Concurrent calls share one question to the
  // member.
  void AskReadiness(bool for_platform, Done done);

 private:
  struct Waiter {
    bool for_platform = false;
    Done done;
  };

  void Run();
  void Ping();
  void AnswerWaiters(const ClusterStatus& status, std::vector<Waiter> waiters);
  // Both need `mutex_`. They return null if the member can be asked.
  const char* WhyNotLive() const;
  const char* WhyNotRunning() const;

  const Options options_;

  std::mutex member_mutex_;
  Member* member_ = nullptr;

  mutable std::mutex mutex_;
  SteadyCondition changed_;
  Phase phase_ = Phase::kStarting;
  bool report_due_ = false;
  bool ending_ = false;
  int ping_age_intervals_ = 0;  // 0: no task waits for the Loop
  std::string summary_;
  std::vector<Waiter> waiters_;
  std::optional<ClusterStatus> status_;  // the member's answer for `waiters_`

  std::thread thread_;
};

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HEALTH_HEALTH_H_
