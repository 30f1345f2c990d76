// Books seats in two requests, which may reach different replicas (docs/use/locks.md,
// Reservations). Start several copies on one cluster and one ledger:
//
//   tenure serve &
//   TENURE_CLUSTER=tenure://127.0.0.1:7400 seats 127.0.0.1:8000 ledger.db &
//   call="grpcurl -plaintext -proto examples/seats/seats.proto -H x-customer:alice"
//   $call -H idempotency-key:1 -d '{"seats":["A1"]}' 127.0.0.1:8000 seats.Seats/Reserve >booking
//   $call -H idempotency-key:2 -d @ 127.0.0.1:8000 seats.Seats/Confirm <booking
//
// With CRASH_AFTER=charging, a copy dies after that step. A retry on another copy then finishes.
// It believes x-customer, so it belongs behind a gateway that authenticates and sets that metadata.
#include <grpcpp/grpcpp.h>
#include <signal.h>

#include <algorithm>
#include <coroutine>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "examples/seats/seats.grpc.pb.h"
#include "ledger.h"
#include "tenure/awaitable.h"
#include "tenure/grpc/idempotent_handler.h"
#include "tenure/replica.h"

namespace seats {
namespace {

using grpc::CallbackServerContext;
using grpc::ServerUnaryReactor;
using tenure::grpc::FinishCall;

void After(const std::string& step) {
  const char* const fatal = std::getenv("CRASH_AFTER");
  if (fatal != nullptr && fatal == step) raise(SIGKILL);
}

// The ledger blocks, so a handler leaves the threads of gRPC and Tenure. Use your own pool here.
void OnWorker(absl::AnyInvocable<void() &&> work) { std::thread(std::move(work)).detach(); }

// A coroutine whose result answers a call.
struct Handler {
  struct promise_type {
    Handler get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept {
      std::move(finish)(tenure::grpc::ToGrpcStatus(result));
      return {};
    }
    void return_value(absl::Status status) { result = std::move(status); }
    void unhandled_exception() { result = absl::UnavailableError("the ledger fails: call again"); }

    FinishCall finish;
    absl::Status result;
  };

  void Start(FinishCall finish) const {
    coroutine.promise().finish = std::move(finish);
    OnWorker(coroutine);
  }

  std::coroutine_handle<promise_type> coroutine;
};

struct Order {
  std::string customer;
  std::vector<std::string> seats;
  std::string id = {};  // of its reservation, its payment and its sale
};

// Refunds what an earlier attempt has charged. False if the order is sold.
bool Withdraw(Ledger& ledger, const Order& order) {
  if (!ledger.Withdraw(order.id)) return false;
  ledger.Refund(order.id);
  return true;
}

class SeatService final : public Seats::CallbackService {
 public:
  SeatService(tenure::Coordinator coordinator, std::string ledger)
      : coordinator_(std::move(coordinator)), ledger_(std::move(ledger)) {}

  ServerUnaryReactor* Reserve(CallbackServerContext* context, const Wish* wish,
                              Booking* booking) override {
    return Once("seats.Reserve", context, *wish, booking,
                [=, this](tenure::Attempt& attempt, std::stop_token gone) {
                  booking->set_id(attempt.unique_key());  // a retry gets the same
                  *booking->mutable_seats() = wish->seats();
                  return ReserveSeats(OrderOf(*context, *booking), std::move(gone));
                });
  }
  ServerUnaryReactor* Confirm(CallbackServerContext* context, const Booking* booking,
                              Done* done) override {
    return Once("seats.Confirm", context, *booking, done,
                [=, this](tenure::Attempt&, std::stop_token gone) {
                  return Buy(OrderOf(*context, *booking), std::move(gone));
                });
  }
  ServerUnaryReactor* Cancel(CallbackServerContext* context, const Booking* booking,
                             Done* done) override {
    return Once("seats.Cancel", context, *booking, done,
                [=, this](tenure::Attempt&, const std::stop_token&) {
                  return FreeSeats(OrderOf(*context, *booking));
                });
  }

 private:
  static std::string CustomerOf(const CallbackServerContext& context) {
    const auto found = context.client_metadata().find("x-customer");
    if (found == context.client_metadata().end()) return "";
    return {found->second.data(), found->second.size()};
  }

  // Another customer, or another list of seats, gives another id, and so finds no reservation.
  static Order OrderOf(const CallbackServerContext& context, const Booking& booking) {
    Order order = {CustomerOf(context), {booking.seats().begin(), booking.seats().end()}};
    std::string parts = tenure::Fingerprint(order.customer) + tenure::Fingerprint(booking.id());
    for (const std::string& seat : order.seats) parts += tenure::Fingerprint(seat);
    order.id = tenure::Fingerprint(parts);
    return order;
  }

  ServerUnaryReactor* Once(const char* scope, CallbackServerContext* context, const auto& request,
                           auto* response, auto make_handler) {
    const auto start = [make_handler](tenure::Attempt& attempt, FinishCall finish,
                                      std::stop_token gone) {
      make_handler(attempt, std::move(gone)).Start(std::move(finish));
    };
    return tenure::grpc::RunIdempotent(context, coordinator_.idempotency(scope), request, response,
                                       start, {.caller = CustomerOf(*context)});
  }

  // A new booking waits briefly, because a waiting set holds up all its seats. A confirmation
  // outwaits the lease of a replica that has died with them. `gone` fires if the customer leaves.
  auto Lock(const Order& order, bool must_be_reserved, std::stop_token gone = {}) const {
    std::vector<tenure::LockInSet> names;
    for (const std::string& seat : order.seats) names.push_back({"seats/" + seat});
    return tenure::co::AcquireAll(coordinator_, std::move(names),
                                  {.wait = absl::Seconds(must_be_reserved ? 15 : 1),
                                   .cancel = std::move(gone),
                                   .reservation = order.id,
                                   .must_be_reserved = must_be_reserved})
        .Via(OnWorker);
  }

  Handler ReserveSeats(Order order, std::stop_token gone) {
    After("beginning");
    const auto seats = co_await Lock(order, /*must_be_reserved=*/false, std::move(gone));
    if (!seats.ok()) co_return seats.status();
    After("locking");
    Ledger ledger(ledger_);
    if (std::ranges::any_of(order.seats, [&](const auto& seat) { return ledger.IsSold(seat); }))
      co_return absl::AlreadyExistsError("a seat is sold");
    const absl::Status reserved = co_await tenure::co::Reserve(*seats, absl::Minutes(2));
    After("reserving");
    co_return reserved;
  }

  Handler Buy(Order order, std::stop_token gone) {
    After("beginning");
    const auto seats = co_await Lock(order, /*must_be_reserved=*/true, std::move(gone));
    Ledger ledger(ledger_);
    const auto give_up = [&] {
      return Withdraw(ledger, order) ? absl::NotFoundError("the booking is over")
                                     : absl::OkStatus();
    };
    if (ledger.HasBought(order.id)) {  // an earlier attempt has died after the sale
      if (seats.ok()) (co_await tenure::co::Reserve(*seats, absl::ZeroDuration())).IgnoreError();
      co_return absl::OkStatus();
    }
    if (!seats.ok()) co_return absl::IsNotFound(seats.status()) ? give_up() : seats.status();
    After("locking");
    // This covers the payment and its retries.
    const absl::Status kept = co_await tenure::co::Reserve(*seats, absl::Minutes(5)).Via(OnWorker);
    if (!kept.ok()) co_return kept;
    After("reserving");
    ledger.Charge(order.id, order.customer);
    After("charging");
    absl::Status sold = ledger.Sell(order.id, order.seats) ? absl::OkStatus() : give_up();
    After("selling");
    // So other customers hear at once that the seats are sold.
    (co_await tenure::co::Reserve(*seats, absl::ZeroDuration())).IgnoreError();
    co_return sold;
  }

  Handler FreeSeats(Order order) {
    const auto seats = co_await Lock(order, /*must_be_reserved=*/true);
    if (!seats.ok() && !absl::IsNotFound(seats.status())) co_return seats.status();
    Ledger ledger(ledger_);
    if (!Withdraw(ledger, order)) co_return absl::FailedPreconditionError("the seats are sold");
    if (!seats.ok()) co_return absl::OkStatus();
    co_return co_await tenure::co::Reserve(*seats, absl::ZeroDuration());
  }

  const tenure::Coordinator coordinator_;
  const std::string ledger_;  // the file's path
};

absl::Status Serve(const std::string& address, const std::string& ledger) {
  sigset_t ending;  // blocked before any thread starts, so that sigwait gets them
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);

  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  if (!replica.ok()) return replica.status();
  SeatService service(replica->coordinator(), ledger);
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("cannot listen on " + address);
  std::cerr << absl::StrCat("listens on port ", port, "\n");

  int received = 0;
  sigwait(&ending, &received);
  server->Shutdown();  // drains the calls first, because they still need the replica
  return replica->Shutdown();
}

}  // namespace
}  // namespace seats

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: seats HOST:PORT LEDGER_FILE\n";
    return 64;
  }
  const absl::Status status = seats::Serve(argv[1], argv[2]);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
