// Tests examples/seats as processes, of which one dies at each step of a booking.
#include <grpcpp/grpcpp.h>
#include <signal.h>

#include <future>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/seats/seats.grpc.pb.h"
#include "gmock/gmock.h"
#include "tests/examples/payments/ledger.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using Stub = seats::Seats::Stub;

class SeatsTest : public ProcessTest {
 protected:
  struct Copy {
    Process process;
    std::unique_ptr<Stub> stub;
  };

  Copy Start(const std::string& crash_after = "") {
    Process process({TENURE_BIN_DIR "/seats", "127.0.0.1:0", Path("ledger")},
                    {.environment = {"TENURE_CLUSTER=tenure://" + cluster_.endpoints(),
                                     "CRASH_AFTER=" + crash_after}});
    const std::string before = "listens on port ";
    EXPECT_TRUE(process.AwaitErr(before)) << process.err();
    const std::string err = process.err();
    const int port = std::stoi(err.substr(err.find(before) + before.size()));
    return {std::move(process),
            seats::Seats::NewStub(::grpc::CreateChannel(absl::StrCat("127.0.0.1:", port),
                                                        ::grpc::InsecureChannelCredentials()))};
  }

  // Each customer has one idempotency key for each method.
  template <typename Request, typename Response>
  static ::grpc::StatusCode Call(Copy& copy, const std::string& customer,
                                 ::grpc::Status (Stub::*method)(::grpc::ClientContext*,
                                                                const Request&, Response*),
                                 const Request& request, Response* response) {
    ::grpc::ClientContext context;
    context.AddMetadata("x-customer", customer);
    context.AddMetadata("idempotency-key", "1");
    return (copy.stub.get()->*method)(&context, request, response).error_code();
  }
  // Repeats the call until its answer is final.
  static ::grpc::StatusCode Insist(Copy& copy, const std::string& customer, auto method,
                                   const auto& request, auto* response) {
    ::grpc::StatusCode code = ::grpc::UNKNOWN;
    EXPECT_TRUE(Eventually([&] {
      code = Call(copy, customer, method, request, response);
      return code == ::grpc::OK || code == ::grpc::ALREADY_EXISTS || code == ::grpc::NOT_FOUND ||
             code == ::grpc::FAILED_PRECONDITION;
    }));
    return code;
  }
  // False if a seat is sold.
  static bool Buys(Copy& copy, const std::string& customer, const seats::Wish& wish) {
    seats::Booking booking;
    seats::Done done;
    if (Insist(copy, customer, &Stub::Reserve, wish, &booking) == ::grpc::ALREADY_EXISTS)
      return false;
    EXPECT_EQ(Insist(copy, customer, &Stub::Confirm, booking, &done), ::grpc::OK) << customer;
    return true;
  }

  static seats::Wish Wish(const std::string& first, const std::string& second) {
    seats::Wish wish;
    wish.add_seats(first);
    wish.add_seats(second);
    return wish;
  }
  std::string Ledger(const std::string& sql) const {
    return payments::Ledger(Path("ledger")).Run(sql).value();
  }

  // A dead replica's lease is over soon.
  Cluster cluster_{{.flags = {"--ttl-max=2s"}}};
  Copy healthy_ = Start();
};

struct Crash {
  bool confirms;
  std::string after;
};

class SeatsCrashTest : public SeatsTest, public ::testing::WithParamInterface<Crash> {};

TEST_P(SeatsCrashTest, EachSeatIsSoldOnceAndOnlyItsBuyerPays) {
  const Crash& crash = GetParam();
  const seats::Wish wish = Wish("A1", "A2");
  Copy doomed = Start(crash.after);
  seats::Booking booking;
  seats::Done done;
  if (crash.confirms) {
    ASSERT_EQ(Insist(healthy_, "alice", &Stub::Reserve, wish, &booking), ::grpc::OK);
  }
  ASSERT_TRUE(Eventually([&] {
    crash.confirms ? Call(doomed, "alice", &Stub::Confirm, booking, &done)
                   : Call(doomed, "alice", &Stub::Reserve, wish, &booking);
    return !doomed.process.running();
  }));

  Copy other = Start();
  auto rival = std::async(std::launch::async, [&] { return Buys(other, "bob", Wish("A2", "A3")); });
  const bool was_reserved = crash.confirms || crash.after == "reserving";
  if (was_reserved) {
    ASSERT_TRUE(Eventually([&] { return cluster_.Lock("seats/A3")["waiting"] == 1; }));
  }
  const bool alice_buys = Buys(healthy_, "alice", wish);
  EXPECT_TRUE(alice_buys || !was_reserved);
  EXPECT_NE(rival.get(), alice_buys);
  EXPECT_EQ(Ledger("SELECT group_concat(customer) FROM charges"), alice_buys ? "alice" : "bob");
  EXPECT_EQ(Ledger("SELECT group_concat(seat) FROM (SELECT seat FROM sales JOIN charges "
                   "USING (booking) ORDER BY seat)"),
            alice_buys ? "A1,A2" : "A2,A3");
  EXPECT_EQ(Ledger("SELECT count(*) FROM sales"), "2");
}
INSTANTIATE_TEST_SUITE_P(Steps, SeatsCrashTest,
                         ::testing::Values(Crash{false, "beginning"}, Crash{false, "locking"},
                                           Crash{false, "reserving"}, Crash{true, "beginning"},
                                           Crash{true, "locking"}, Crash{true, "reserving"},
                                           Crash{true, "charging"}, Crash{true, "selling"}),
                         [](const auto& test) {
                           return (test.param.confirms ? "confirm_" : "reserve_") +
                                  test.param.after;
                         });

TEST_F(SeatsTest, BookingServesOnlyItsCustomerAndItsWholeListOfSeats) {
  seats::Booking booking;
  seats::Done done;
  ASSERT_EQ(Insist(healthy_, "alice", &Stub::Reserve, Wish("A1", "A2"), &booking), ::grpc::OK);
  EXPECT_EQ(Insist(healthy_, "bob", &Stub::Confirm, booking, &done), ::grpc::NOT_FOUND);
  booking.mutable_seats()->RemoveLast();
  EXPECT_EQ(Insist(healthy_, "alice", &Stub::Confirm, booking, &done), ::grpc::NOT_FOUND);
  EXPECT_EQ(Ledger("SELECT count(*) FROM sales"), "0");
}

TEST_F(SeatsTest, CancellationRefundsWhatACrashedReplicaHasCharged) {
  seats::Booking booking;
  seats::Done done;
  ASSERT_EQ(Insist(healthy_, "alice", &Stub::Reserve, Wish("A1", "A2"), &booking), ::grpc::OK);
  Copy doomed = Start("charging");
  ASSERT_TRUE(Eventually([&] {
    Call(doomed, "alice", &Stub::Confirm, booking, &done);
    return !doomed.process.running();
  }));
  EXPECT_EQ(Ledger("SELECT count(*) FROM charges"), "1");
  EXPECT_EQ(Insist(healthy_, "alice", &Stub::Cancel, booking, &done), ::grpc::OK);
  EXPECT_EQ(Ledger("SELECT count(*) FROM charges"), "0");
}

TEST_F(SeatsTest, CancelledBookingFreesItsSeatsAndCostsNothing) {
  seats::Booking booking;
  seats::Done done;
  ASSERT_EQ(Insist(healthy_, "alice", &Stub::Reserve, Wish("A1", "A2"), &booking), ::grpc::OK);
  EXPECT_EQ(Insist(healthy_, "alice", &Stub::Cancel, booking, &done), ::grpc::OK);
  EXPECT_TRUE(Buys(healthy_, "bob", Wish("A2", "A3")));
  EXPECT_EQ(Insist(healthy_, "alice", &Stub::Confirm, booking, &done), ::grpc::NOT_FOUND);
  EXPECT_EQ(Ledger("SELECT group_concat(customer) FROM charges"), "bob");
  healthy_.process.Signal(SIGTERM);
  EXPECT_EQ(healthy_.process.Wait().status, 0);
}

}  // namespace
}  // namespace tenure::process
