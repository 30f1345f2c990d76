// A replica that takes part in the job "report" until SIGTERM. The job is due each second:
//
//   job_replica DIRECTORY SKEW
//
// Its clock stops at the Unix time in DIRECTORY/limit, so that a slow host misses no tick. A run
// that can remove DIRECTORY/hold lasts until it is told to stop.
#include <algorithm>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "absl/time/clock.h"
#include "tenure/replica.h"
#include "tenure/scheduled_job.h"

int main(int argc, char** argv) {
  absl::Duration skew;
  if (argc != 3 || !absl::ParseDuration(argv[2], &skew)) return 64;
  const std::filesystem::path directory = argv[1];
  sigset_t term;
  sigemptyset(&term);
  sigaddset(&term, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &term, nullptr);

  tenure::ReplicaOptions options;
  options.client.coordinator.session.ttl = absl::Seconds(3);
  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica(std::move(options));
  if (!replica.ok()) {
    std::cerr << replica.status() << "\n";
    return 69;
  }
  const auto clock = [&] {
    std::int64_t limit_ms = 0;
    std::ifstream(directory / "limit") >> limit_ms;
    return std::min(absl::Now() + skew, absl::FromUnixMillis(limit_ms));
  };
  tenure::ScheduledJob job(replica->coordinator(), "report",
                           {.schedule = tenure::Every(absl::Seconds(1)), .wall_clock = clock},
                           [&](tenure::JobRun& run) {
                             const bool holds = std::filesystem::remove(directory / "hold");
                             std::cout << (holds ? "holds " : "does ") << run.key() << std::endl;
                             if (holds && run.AwaitStop()) return absl::CancelledError("stopped");
                             return absl::OkStatus();
                           });
  int signal = 0;
  sigwait(&term, &signal);
  job.Stop();
  return replica->Shutdown().ok() ? 0 : 1;
}
