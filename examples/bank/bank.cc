// An HTTP service that books each transfer once. It has a lock, a fence, a leader's job, a
// readiness probe and a graceful shutdown. Start several copies on one cluster and one database:
//
//   export DATABASE=dbname=bank
//   (tenure schema; cat examples/bank/schema.sql) | psql $DATABASE
//   tenure serve &
//   TENURE_CLUSTER=tenure://127.0.0.1:7400 bank 127.0.0.1 8000 &
//   curl -H 'X-Customer: alice' -H 'Idempotency-Key: order-1' -d 500 127.0.0.1:8000/transfers
//
// A negative amount withdraws. If the account lacks the money, that key is declined for good.
//
// It believes X-Customer, so it belongs behind a gateway that authenticates and sets that header.
#include <httplib.h>
#include <signal.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <thread>

#include "tenure/elector.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/postgres/kit.h"
#include "tenure/replica.h"

namespace {

namespace pg = tenure::postgres;

// This thread's connection. Call it between transactions.
PGconn* Connect() {
  thread_local const std::unique_ptr<PGconn, decltype(&PQfinish)> database(
      PQconnectdb(std::getenv("DATABASE")), PQfinish);
  if (PQstatus(database.get()) != CONNECTION_OK) PQreset(database.get());
  return database.get();
}

// Runs inside the request's transaction. The next holder's fence waits for its end.
absl::StatusOr<tenure::http::Response> Book(const tenure::Coordinator& coordinator,
                                            PGconn* database, const std::string& account,
                                            const std::string& amount) {
  std::int32_t cents = 0;
  if (!absl::SimpleAtoi(amount, &cents) || cents == 0)
    return tenure::http::Response{400, {}, "send a number of cents"};
  const std::string name = "accounts/" + account;
  const auto guard = coordinator.mutex(name).Lock({.wait = absl::Seconds(5)});
  if (!guard.ok()) return guard.status();
  if (absl::Status fenced = pg::Fence(database, name, guard->token()); !fenced.ok()) return fenced;

  pg::Cell cell = pg::Query(database, "SELECT cents FROM accounts WHERE name = $1", {account});
  if (!cell.ok()) return cell.status();
  const std::int64_t balance_cents = std::stoll(cell->value_or("0")) + cents;
  if (balance_cents < 0) return tenure::http::Response{402, {}, "insufficient funds"};
  cell = pg::Query(
      database, "INSERT INTO accounts VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET cents = $2",
      {account, std::to_string(balance_cents)});
  if (!cell.ok()) return cell.status();
  cell = pg::Query(database, "INSERT INTO transfers VALUES (DEFAULT, $1, $2) RETURNING receipt",
                   {account, std::to_string(cents)});
  if (!cell.ok()) return cell.status();
  return tenure::http::Response{201, {{"Content-Type", "text/plain"}}, **cell};
}

void Transfer(const tenure::Coordinator& coordinator, const httplib::Request& request,
              httplib::Response& response) {
  PGconn* const database = Connect();
  const std::string customer = request.get_header_value("X-Customer");
  const tenure::http::Response answer = tenure::http::RunIdempotent(
      coordinator,
      {.caller = customer,
       .key = request.get_header_value("Idempotency-Key"),
       .method = request.method,
       .target = request.target,
       .body = request.body},
      [&] { return Book(coordinator, database, customer, request.body); },
      {.database = pg::KeysIn(database), .scope = "bank"});
  if (!answer.cause.ok()) std::cerr << absl::CEscape(answer.cause.ToString()) + "\n";
  response.status = answer.status;
  response.headers.insert(answer.headers.begin(), answer.headers.end());
  response.body = answer.body;
}

void SweepOldKeys(tenure::Leadership& term) {
  do {
    const pg::Cell swept = pg::Query(Connect(), "SELECT tenure_kit.sweep('24 hours')");
    if (!swept.ok()) std::cerr << swept.status().ToString() + "\n";
  } while (!term.AwaitStop(absl::Seconds(1)));
}

absl::Status Serve(const char* host, int port) {
  sigset_t ending;  // blocked before any thread starts, so that sigwait gets them
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);

  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  if (!replica.ok()) return replica.status();
  const tenure::Coordinator coordinator = replica->coordinator();
  httplib::Server server;
  server.set_payload_max_length(1024).set_tcp_nodelay(true);
  server.Post("/transfers", [&](const httplib::Request& request, httplib::Response& response) {
    Transfer(coordinator, request, response);
  });
  server.Get("/readyz", [&](const httplib::Request& /*request*/, httplib::Response& response) {
    response.status = replica->readiness().passes_probe ? 200 : 503;
  });
  if (!server.bind_to_port(host, port)) return absl::UnavailableError("cannot listen there");
  {
    const tenure::Elector sweeper(coordinator, "sweeper", {}, SweepOldKeys);
    const std::jthread serving([&] { server.listen_after_bind(); });
    while (!server.is_running()) std::this_thread::yield();  // or stop() would do nothing
    int received = 0;
    sigwait(&ending, &received);
    server.stop();
  }  // finishes the running requests, which still need the replica, and then resigns
  return replica->Shutdown();
}

}  // namespace

int main(int argc, char** argv) {
  int port = 0;
  if (argc != 3 || !absl::SimpleAtoi(argv[2], &port) || std::getenv("DATABASE") == nullptr) {
    std::cerr << "usage: DATABASE=CONNECTION_STRING bank HOST PORT\n";
    return 64;
  }
  const absl::Status status = Serve(argv[1], port);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
