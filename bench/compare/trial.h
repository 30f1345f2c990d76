// One run of one shape on one system, with new servers and new clients.
#ifndef TENURE_BENCH_COMPARE_TRIAL_H_
#define TENURE_BENCH_COMPARE_TRIAL_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "bench/compare/plan.h"
#include "bench/compare/servers.h"

namespace tenure::bench {

// A cycle is an acquire and a release, or one idempotent operation.
struct Figures {
  int workers = 0;  // of each process
  double cycles_per_second = 0;
  // Latencies of a cycle, over the cycles of all processes. Zero if the systems took turns.
  double p50_us = 0;
  double p99_us = 0;
  double p999_us = 0;
  // CPU time for a cycle. A process that has both working threads and a member counts as a client.
  double client_cpu_us = 0;
  double server_cpu_us = 0;
  double messages = 0;         // TCP segments with data, for a cycle
  double slowest_percent = 0;  // the cycles of the slowest process, against the mean
  std::vector<std::uint64_t> cycles_of_processes;
};

// All methods call Abort if a process or an operation fails.
class Trial {
 public:
  using Clock = std::chrono::steady_clock;

  // Starts all processes, and waits until each worker has completed a cycle.
  Trial(const Shape& shape, const System& system);

  // Lets one more client with 64 threads work for `seconds`. Java compiles only code that has run
  // often, and a lone client would take minutes to get there.
  void WarmUpServers(double seconds);

  // Lets all clients work for the warm-up and then for `seconds`. Call it once.
  Figures Measure(double warmup_seconds, double seconds);
  // The same for all `trials`, which take short turns while the others are stopped. So a change in
  // the host's speed affects them alike. Each runs for about the given times.
  static std::vector<Figures> MeasureInTurns(std::deque<Trial>& trials, double warmup_seconds,
                                             double seconds);

  // The processes with working threads, and all others.
  std::vector<const Process*> clients() const;
  std::vector<const Process*> servers() const;

 private:
  struct Usage {
    double seconds = 0;
    double client_cpu_seconds = 0;
    double server_cpu_seconds = 0;
    double relay_cpu_seconds = 0;
    double messages = 0;
  };

  // Lets the clients work. They count the cycles that end between the two times.
  void Begin(Clock::time_point begin, Clock::time_point end);
  void Signal(int signal);
  Usage ReadUsage() const;
  void CountUsageSince(const Usage& before);
  // Collects the clients' results. They have worked for `seconds` between the two times.
  Figures Finish(double seconds);

  // The flags of tenure_load for the member that its process `i` embeds.
  CommandLine MemberFlags(const TenureServers::Options& options, const std::string& cluster,
                          int i) const;

  const Shape shape_;
  const std::size_t working_;     // the first so many of `loads_` have working threads
  std::unique_ptr<Zones> zones_;  // null unless the shape has them
  std::unique_ptr<Servers> servers_;
  Processes loads_;
  CommandLine last_load_;
  Clock::time_point begin_;
  Clock::time_point end_;
  Usage used_;
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_TRIAL_H_
