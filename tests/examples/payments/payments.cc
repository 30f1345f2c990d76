// A gRPC service whose three replicas are a cluster. A charge that a client repeats takes effect
// once, whichever replica gets it. One replica at a time pays out.
//
//   export TENURE_CLUSTER=n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403
//   TENURE_ID=n1 payments serve 127.0.0.1:8001 LEDGER        # also start n2 and n3
//   tenure init --endpoints=127.0.0.1:7401
//   payments charge 127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003 KEY alice 1000
//
// All replicas share the file LEDGER. SIGTERM ends a replica within 15 seconds. gRPC's health
// service reports whether it accepts requests, for example to Kubernetes.
#include "tests/examples/payments/payments.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <signal.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "tenure/replica.h"

namespace {

void Pause(absl::Duration duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock<std::mutex> lock(mutex);
  stopped.wait_for(lock, stop, absl::ToChronoMilliseconds(duration), [] { return false; });
}

absl::Status Serve(const std::string& address, const std::string& path) {
  // Blocks SIGTERM before there are threads, because they inherit the signal mask.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  if (!replica.ok()) return replica.status();
  tenure::Coordinator coordinator = replica->coordinator();

  payments::Ledger ledger(path);
  payments::Replica service(replica->name(), coordinator, ledger, Pause);
  grpc::EnableDefaultHealthCheckService(true);
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr || port == 0)
    return absl::UnavailableError(address + ": the port is taken");
  std::jthread payout([&](const std::stop_token& stop) { service.PayOut(stop).IgnoreError(); });

  const timespec second = {.tv_sec = 1, .tv_nsec = 0};
  do {
    server->GetHealthCheckService()->SetServingStatus(replica->readiness().passes_probe);
  } while (sigtimedwait(&ends, nullptr, &second) < 0);

  server->GetHealthCheckService()->SetServingStatus(false);
  // Drains the requests first, because they still need the replica.
  // wall-clock: gRPC's deadlines are times of the system clock
  server->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(10));
  return replica->Shutdown(absl::Seconds(10), [&] {
    payout = {};  // stops and joins the payout thread
  });
}

int Charge(const std::string& replicas, const std::string& key,
           const payments::ChargeRequest& request) {
  // gRPC retries the call with the same key, on any replica. CANCELLED is retried too, because a
  // gRPC server that shuts down cancels the calls that no handler has yet.
  grpc::ChannelArguments arguments;
  arguments.SetLoadBalancingPolicyName("round_robin");
  arguments.SetServiceConfigJSON(R"({"methodConfig": [{"name": [{}], "retryPolicy": {
      "maxAttempts": 5, "initialBackoff": "0.2s", "maxBackoff": "2s", "backoffMultiplier": 2,
      "retryableStatusCodes": ["UNAVAILABLE", "ABORTED", "CANCELLED"]}}]})");
  const auto service = payments::Payments::NewStub(
      grpc::CreateCustomChannel("ipv4:" + replicas, grpc::InsecureChannelCredentials(), arguments));
  grpc::ClientContext context;
  context.AddMetadata(tenure::grpc::kIdempotencyKey, key);
  context.set_wait_for_ready(true);
  // wall-clock: gRPC's deadlines are times of the system clock
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(1));
  payments::ChargeReply reply;
  const grpc::Status status = service->Charge(&context, request, &reply);
  const char* const replayed =
      context.GetServerTrailingMetadata().count(tenure::grpc::kIdempotencyReplayed) > 0
          ? " (as before)"
          : "";
  if (!status.ok()) {
    std::fprintf(stderr, "%d %s%s\n", status.error_code(), status.error_message().c_str(),
                 replayed);
    return 1;
  }
  std::printf("%s%s\n", reply.receipt().c_str(), replayed);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string verb = argc > 1 ? argv[1] : "";
  if (verb == "serve" && argc == 4) {
    const absl::Status status = Serve(argv[2], argv[3]);
    if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
    return status.ok() ? 0 : 1;
  }
  if (verb == "charge" && argc == 6) {
    payments::ChargeRequest request;
    request.set_account(argv[4]);
    request.set_cents(std::atoll(argv[5]));
    return Charge(argv[2], argv[3], request);
  }
  std::fprintf(stderr,
               "usage: payments serve ADDRESS LEDGER\n"
               "       payments charge ADDRESS,... KEY ACCOUNT CENTS\n");
  return 64;
}
