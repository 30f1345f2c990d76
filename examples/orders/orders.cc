// An order service on gRPC and libpqxx. Each call takes effect once: its key, its lock's fence and
// its writes commit together. Start several copies on one cluster and one database:
//
//   export DATABASE=dbname=shop
//   (tenure schema; cat examples/{bank,orders}/schema.sql) | psql $DATABASE
//   tenure serve &
//   TENURE_CLUSTER=tenure://127.0.0.1:7400 orders 127.0.0.1:8000 &
//   call="grpcurl -plaintext -proto examples/orders/orders.proto -H x-customer:alice"
//   $call -H idempotency-key:1 -d '{"cents":500}' 127.0.0.1:8000 orders.Orders/Deposit
//   $call -H idempotency-key:2 -d '{"item":"nail","quantity":9}' 127.0.0.1:8000 orders.Orders/Place
//
// Without `tenure serve`, three copies can be the cluster themselves (docs/use/replicas.md).
//
// It believes x-customer, so it belongs behind a gateway that authenticates and sets that metadata.
#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <signal.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <pqxx/pqxx>
#include <string>
#include <utility>

#include "examples/orders/orders.grpc.pb.h"
#include "tenure/elector.h"
#include "tenure/grpc/idempotent_handler.h"
#include "tenure/postgres/pqxx.h"
#include "tenure/replica.h"

namespace orders {
namespace {

using tenure::postgres::PqxxDriver;

std::string CustomerOf(const grpc::ServerContext& context) {
  const auto found = context.client_metadata().find("x-customer");
  if (found == context.client_metadata().end()) return "";
  return {found->second.data(), found->second.size()};
}

class OrderService final : public Orders::Service {
 public:
  explicit OrderService(tenure::Coordinator coordinator) : coordinator_(std::move(coordinator)) {}

  grpc::Status Deposit(grpc::ServerContext* context, const DepositRequest* request,
                       Receipt* receipt) override {
    if (request->cents() <= 0) return {grpc::INVALID_ARGUMENT, "deposit at least one cent"};
    return Once("orders.Deposit", context, *request, receipt, [&](PqxxDriver& database) {
      return Book(database, CustomerOf(*context), request->cents(), receipt);
    });
  }

  grpc::Status Place(grpc::ServerContext* context, const PlaceRequest* request,
                     Receipt* receipt) override {
    if (request->quantity() <= 0) return {grpc::INVALID_ARGUMENT, "order at least one piece"};
    if (request->item().find('\0') != std::string::npos)  // libpqxx would cut it there
      return {grpc::INVALID_ARGUMENT, "the name of an item has no NUL"};
    return Once("orders.Place", context, *request, receipt, [&](PqxxDriver& database) {
      pqxx::work& work = database.transaction();
      const pqxx::result price =
          work.exec_params("SELECT price_cents FROM items WHERE name = $1", request->item());
      if (price.empty()) return grpc::Status(grpc::NOT_FOUND, "there is no such item");
      const std::int64_t cents = price[0][0].as<std::int64_t>() * request->quantity();
      grpc::Status paid = Book(database, CustomerOf(*context), -cents, receipt);
      if (!paid.ok()) return paid;
      work.exec_params("INSERT INTO orders VALUES ($1, $2, $3)", receipt->number(), request->item(),
                       request->quantity());
      return grpc::Status::OK;
    });
  }

 private:
  // Runs `handler` in a transaction, unless the call's key has an answer.
  grpc::Status Once(const char* scope, grpc::ServerContext* context,
                    const google::protobuf::Message& request, Receipt* receipt,
                    const std::function<grpc::Status(PqxxDriver&)>& handler) {
    try {
      pqxx::connection connection(std::getenv("DATABASE"));  // or take one from your pool
      PqxxDriver database(connection);
      return tenure::grpc::RunIdempotent(
          context, coordinator_.idempotency(scope), request, receipt,
          [&](tenure::Attempt& /*attempt*/) { return handler(database); },
          {.database = database.keys(), .caller = CustomerOf(*context)});
    } catch (const pqxx::broken_connection& error) {
      std::cerr << error.what();
      return {grpc::UNAVAILABLE, "the database does not answer"};
    }
  }

  // The lock ends before the transaction does. The next holder's fence waits for that end.
  grpc::Status Book(PqxxDriver& database, const std::string& account, std::int64_t cents,
                    Receipt* receipt) {
    const std::string name = "accounts/" + account;
    const auto guard = coordinator_.mutex(name).Lock({.wait = absl::Seconds(5)});
    const absl::Status held = guard.ok() ? database.Fence(name, guard->token()) : guard.status();
    // A lost lock is a FAILED_PRECONDITION too, which the client would take for a lack of money.
    if (tenure::MayRetry(held)) return {grpc::UNAVAILABLE, "the account is busy: call again"};
    if (!held.ok()) return {grpc::INTERNAL, std::string(held.message())};

    pqxx::work& work = database.transaction();
    const pqxx::result old =
        work.exec_params("SELECT cents FROM accounts WHERE name = $1", account);
    const std::int64_t balance_cents = (old.empty() ? 0 : old[0][0].as<std::int64_t>()) + cents;
    if (balance_cents < 0) return {grpc::FAILED_PRECONDITION, "insufficient funds"};
    work.exec_params(
        "INSERT INTO accounts VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET cents = $2", account,
        balance_cents);
    const pqxx::result booked = work.exec_params(
        "INSERT INTO transfers VALUES (DEFAULT, $1, $2) RETURNING receipt", account, cents);
    receipt->set_number(booked[0][0].as<std::int64_t>());
    return grpc::Status::OK;
  }

  const tenure::Coordinator coordinator_;
};

// The elector logs an exception, and campaigns again.
void SweepOldKeys(tenure::Leadership& term) {
  pqxx::connection connection(std::getenv("DATABASE"));
  do {
    pqxx::nontransaction(connection).exec("SELECT tenure_kit.sweep('24 hours')");
  } while (!term.AwaitStop(absl::Seconds(1)));
}

absl::Status Serve(const std::string& address) {
  sigset_t ending;  // blocked before any thread starts, so that sigtimedwait gets them
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);

  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  if (!replica.ok()) return replica.status();
  OrderService service(replica->coordinator());
  grpc::EnableDefaultHealthCheckService(true);
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials());
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("cannot listen on " + address);
  tenure::Elector sweeper(replica->coordinator(), "sweeper", {}, SweepOldKeys);

  const timespec second = {.tv_sec = 1, .tv_nsec = 0};
  do {
    server->GetHealthCheckService()->SetServingStatus(replica->readiness().passes_probe);
  } while (sigtimedwait(&ending, nullptr, &second) < 0);

  server->GetHealthCheckService()->SetServingStatus(false);
  // Drains the requests first, because they still need the replica.
  // wall-clock: gRPC's deadlines are times of the system clock
  server->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(10));
  return replica->Shutdown(absl::Seconds(10), [&] { sweeper.Stop(); });
}

}  // namespace
}  // namespace orders

int main(int argc, char** argv) {
  if (argc != 2 || std::getenv("DATABASE") == nullptr) {
    std::cerr << "usage: DATABASE=CONNECTION_STRING orders HOST:PORT\n";
    return 64;
  }
  const absl::Status status = orders::Serve(argv[1]);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
