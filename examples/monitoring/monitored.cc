// A service that exports Tenure's metrics beside its own. It holds a lock, leads an election and
// runs a job until it gets SIGTERM.
//
//   TENURE_CLUSTER=memory: monitored 127.0.0.1:9100 &
//   curl http://127.0.0.1:9100/metrics
#include <prometheus/exposer.h>
#include <prometheus/registry.h>
#include <signal.h>

#include <exception>
#include <iostream>
#include <memory>
#include <string>

#include "tenure/elector.h"
#include "tenure/prometheus/metrics.h"
#include "tenure/replica.h"
#include "tenure/scheduled_job.h"

namespace {

absl::Status Serve(const std::string& address) {
  // Blocks the signals before there are threads, because they inherit the signal mask.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

  auto registry = std::make_shared<prometheus::Registry>();  // also for your own metrics
  prometheus::Exposer exposer(address);                      // serves /metrics
  exposer.RegisterCollectable(registry);
  absl::StatusOr<tenure::Replica> replica =
      tenure::StartReplica({.member = {.metrics = tenure::NewPrometheusMetrics(registry)}});
  if (!replica.ok()) return replica.status();

  const absl::StatusOr<tenure::LockGuard> guard =
      replica->coordinator().mutex("orders/import").Lock({.wait = absl::Minutes(2)});
  if (!guard.ok()) return guard.status();
  tenure::Elector scheduler(replica->coordinator(), "scheduler");
  tenure::ScheduledJob report(replica->coordinator(), "report",
                              {.schedule = tenure::Cron("@hourly")},
                              [](tenure::JobRun&) { return absl::OkStatus(); });
  std::cout << "holds the lock" << std::endl;
  int signal = 0;
  sigwait(&ends, &signal);
  report.Stop();
  scheduler.Stop();
  return replica->Shutdown(absl::Seconds(5));
}

}  // namespace

int main(int argc, char** argv) {
  try {
    const absl::Status status = Serve(argc > 1 ? argv[1] : "127.0.0.1:9100");
    if (status.ok()) return 0;
    std::cerr << status << '\n';
  } catch (const std::exception& error) {  // the Exposer cannot listen
    std::cerr << error.what() << '\n';
  }
  return 1;
}
