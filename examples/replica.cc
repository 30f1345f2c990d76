// A service of identical replicas, of which one at a time runs a job. Tenure's settings come from
// the environment, so the same program runs alone and in a cluster:
//
//   TENURE_CLUSTER=memory: replica [ADDRESS]
//   TENURE_CLUSTER=a=a:7400,b=b:7400,c=c:7400 replica       (on a, b, c, and any other host)
//
// gRPC's health service answers on ADDRESS, by default on port 8080. It knows the names "liveness"
// and "readiness". examples/kubernetes/README.md deploys this program. With TENURE_HTTP, it also
// serves probes, metrics and the status page over HTTP.
#include "tenure/replica.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/strings/str_format.h"
#include "tenure/elector.h"
#include "tenure/grpc/process.h"

#ifdef WITH_MONITORING  // CMakeLists.txt defines it if tenure::monitoring exists
#include "tenure/monitoring/http_server.h"
#endif

namespace {

void Log(absl::string_view line) { absl::FPrintF(stderr, "%s\n", line); }

// Waits for the duration, or until a stop is requested.
void Pause(std::chrono::milliseconds duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any woken;
  std::unique_lock<std::mutex> lock(mutex);
  woken.wait_for(lock, stop, duration, [] { return false; });
}

std::int64_t MonotonicUs() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

// The job that only the leader runs. It writes a journal of its rounds to standard output.
void RunJob(const tenure::Leadership& leadership) {
  while (leadership.Valid() && !leadership.stop().stop_requested()) {
    const std::int64_t begin_us = MonotonicUs();
    // Your work goes here. Send the term with each write (docs/use/fencing.md).
    leadership.AwaitStop(absl::Milliseconds(200));
    absl::PrintF("round of term %d from %d to %d\n", leadership.term(), begin_us, MonotonicUs());
    std::fflush(stdout);
  }
}

// Whether the error lasts until an operator changes a setting or a permission.
bool IsPermanent(const absl::Status& error) {
  return absl::IsInvalidArgument(error) || absl::IsNotFound(error) ||
         absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error) ||
         absl::IsUnimplemented(error);
}

// Keeps the answer to the readiness probe current, and logs each change. The replica itself logs
// what lasts.
void ReportReadiness(const tenure::Replica& replica, grpc::HealthCheckServiceInterface& health,
                     const std::stop_token& stop) {
  std::optional<std::tuple<bool, bool, bool>> logged;
  while (!stop.stop_requested()) {
    const tenure::Readiness readiness = replica.readiness();
    health.SetServingStatus("readiness", readiness.passes_probe);
    const std::tuple state(readiness.can_grant, readiness.passes_probe, readiness.reason.empty());
    if (state != logged) Log(readiness.reason.empty() ? "ready" : readiness.reason);
    logged = state;
    Pause(std::chrono::milliseconds(readiness.passes_probe ? 1000 : 200), stop);
  }
}

absl::Status Serve(const std::string& address) {
  // Blocks the signals before there are threads, because they inherit the signal mask.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

  tenure::ReplicaOptions options = {.member = {.log = Log}};
#ifdef WITH_MONITORING
  tenure::EnableHttpServer(options);
#endif
  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica(std::move(options));
  if (!replica.ok()) return replica.status();

  grpc::EnableDefaultHealthCheckService(true);
  grpc::CallbackGenericService unimplemented;  // stands for your own services
  grpc::ServerBuilder builder;
  builder.RegisterCallbackGenericService(&unimplemented);
  int port = 0;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials(), &port);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("cannot listen on " + address);
  grpc::HealthCheckServiceInterface& health = *server->GetHealthCheckService();
  // Liveness never depends on the cluster, because a restart does not bring a majority back.
  health.SetServingStatus("liveness", true);
  Log(absl::StrFormat("%s answers probes on port %d", replica->name(), port));
  const std::jthread readiness(
      [&](const std::stop_token& stop) { ReportReadiness(*replica, health, stop); });

  absl::Status campaigned;
  const auto stop_if_permanent = [&campaigned](const absl::Status& error) {
    if (!IsPermanent(error)) return;  // the Elector tries again
    campaigned.Update(error);
    kill(getpid(), SIGTERM);
  };
  tenure::Elector elector(replica->coordinator(), "job",
                          {.value = replica->name(), .on_error = stop_if_permanent}, RunJob);
  if (!elector.status().ok()) return elector.status();

  int signal = 0;
  sigwait(&ends, &signal);
  elector.StepDown(absl::InfiniteDuration());  // the job resigns, and another replica takes over
  health.Shutdown();
  // Drains the requests first, because they still need the replica.
  // wall-clock: gRPC's deadlines are times of the system clock
  server->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(5));
  absl::Status stopped = replica->Shutdown(absl::Seconds(20), [&] { elector.Stop(); });
  return campaigned.ok() ? stopped : campaigned;
}

}  // namespace

int main(int argc, char** argv) {
  tenure::grpc::SilenceGrpc();
  tenure::grpc::RaiseFileLimit();  // a member needs two files for each replica
  const absl::Status status = Serve(argc > 1 ? argv[1] : "[::]:8080");
  if (!status.ok()) Log(status.ToString());
  return status.ok() ? 0 : 1;
}
