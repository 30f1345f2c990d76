// Runs the short blocks of C++ in the manual. Each test supplies the names that its block takes for
// granted.
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/elector.h"
#include "tenure/member.h"
#include "tenure/replica.h"
#include "tenure/scheduled_job.h"
#include "tenure/tenure.h"
#include "tests/examples/payments/payments.grpc.pb.h"
#include "tests/support/awaited.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#if __has_include(<asio.hpp>)
#include "tenure/awaitable.h"
#include "tests/support/asio_coroutines.h"
#endif

namespace {

std::atomic<int> cards_charged = 0;

grpc::Status ChargeCard(const payments::ChargeRequest& /*request*/, const std::string& key,
                        payments::ChargeReply* reply) {
  ++cards_charged;
  reply->set_receipt("for " + key);
  return grpc::Status::OK;
}

std::string CustomerOf(const grpc::ServerContext& /*context*/) { return "alice"; }

}  // namespace

#include "blocks/idempotency_grpc_service.inc"

namespace tenure::manual {
namespace {

TEST(ManualFragment, ReadmeLocksLeadsChargesAndStartsItsJob) {
  Revision locked = 0;
  std::atomic<bool> led = false;
  const auto UpdateInvoice = [&](int /*id*/, Revision token) { locked = token; };
  const auto AssignWork = [&](Revision /*term*/) { led = true; };
  const auto Charge = [](const std::string& key) { return "receipt for " + key; };
  const auto WriteReport = [](absl::Time /*due*/) { return absl::OkStatus(); };
  const auto run_blocks = [&]() -> absl::Status {
#include "blocks/readme_start_replica.inc"
    EXPECT_TRUE(replica->readiness().can_grant);
#include "blocks/readme_take_lock.inc"
    EXPECT_EQ(coordinator.mutex("invoices/42").Inspect()->holder.token, locked);
#include "blocks/readme_elect_leader.inc"
    EXPECT_TRUE(process::Eventually([&] { return led.load(); }));
#include "blocks/readme_charge_once.inc"
    EXPECT_EQ(receipt.value_or("none"), "receipt for b3bb6c2081bfc6f17b11322ed66b41b3");
#include "blocks/readme_hourly_job.inc"
    return report.status();
  };
  setenv("TENURE_CLUSTER", "memory:", /*overwrite=*/1);
  EXPECT_OK(run_blocks());
  unsetenv("TENURE_CLUSTER");
}

TEST(ManualFragment, LeaderWritesAValueThatOthersReadAndFollow) {
  const Coordinator coordinator = Open("memory:").value();
  const Leadership leadership = coordinator.election("db").Campaign().value();
  std::string connected;
  const auto ConnectTo = [&](const std::string& address) { connected = address; };
  const auto write = [&]() -> absl::Status {
#include "blocks/values_set_and_get.inc"
    return absl::OkStatus();
  };
  EXPECT_OK(write());
  EXPECT_EQ(connected, "10.0.0.5:5432");

  std::stop_source source;
  const std::stop_token stop = source.get_token();
  std::vector<bool> seen;
  const auto SetPaused = [&](bool paused) {
    seen.push_back(paused);
    if (paused) return void(source.request_stop());
    EXPECT_OK(coordinator.shared_value("db/paused").Set(""));
  };
  const auto follow = [&]() -> absl::Status {
#include "blocks/values_observe.inc"
  };
  EXPECT_TRUE(absl::IsCancelled(follow()));
  EXPECT_THAT(seen, ::testing::ElementsAre(false, true));
}

TEST(ManualFragment, LockIsHeldDuringTheUpdateAndFreeAfterwards) {
  const Coordinator coordinator = Open("memory:").value();
  const int database = 0;
  Revision used = 0;
  const auto UpdateInvoice = [&](int /*database*/, int /*id*/, Revision token) {
    EXPECT_EQ(coordinator.mutex("invoices/42").Inspect()->holder.token, used = token);
  };
  const auto run = [&]() -> absl::Status {
#include "blocks/lock_update_invoice.inc"
  };
  const auto run_function = [&]() -> absl::Status {
#include "blocks/lock_with_function.inc"
  };
  EXPECT_OK(run());
  const Revision first = used;
  EXPECT_NE(first, 0u);
  EXPECT_OK(run_function());
  EXPECT_GT(used, first);
  EXPECT_OK(coordinator.mutex("invoices/42").TryLock());
}

// The test decides when the second is over.
std::binary_semaphore second_ends(0);
constexpr auto SleepFor = [](absl::Duration /*second*/) { second_ends.acquire(); };

TEST(ManualFragment, RateLimitKeepsEachPermitAfterItsCall) {
  const Semaphore semaphore = Open("memory:")->semaphore("provider", 1);
  const auto SendRequest = [] { return absl::OkStatus(); };
  const auto call = [&]() -> absl::Status {
#include "blocks/limit_rate.inc"
  };
  ASSERT_OK(call());
  EXPECT_TRUE(absl::IsAborted(semaphore.TryAcquire().status()));
  second_ends.release();
  EXPECT_OK(semaphore.Acquire());
}

#if __has_include(<asio.hpp>)
// Whether the lock came before the timer.
asio::awaitable<bool> RaceTimer(Mutex mutex, std::chrono::milliseconds limit) {
  asio::steady_timer timer(co_await asio::this_coro::executor, limit);
#include "blocks/lock_race_timer.inc"
  co_return first.index() == 0;
}

TEST(ManualFragment, TimerOfAsioEndsOnlyTheWaitForAHeldLock) {
  const Coordinator coordinator = OpenLocal().value();
  const absl::StatusOr<LockGuard> held = coordinator.mutex("held").Lock();
  asio::io_context context;
  std::vector<bool> locked;
  const auto note = [&locked](const std::exception_ptr& /*none*/, bool got) {
    locked.push_back(got);
  };
  asio::co_spawn(context, RaceTimer(coordinator.mutex("free"), std::chrono::hours(1)), note);
  context.run();
  asio::co_spawn(context, RaceTimer(coordinator.mutex("held"), {}), note);
  context.restart();
  context.run();
  EXPECT_THAT(locked, ::testing::ElementsAre(true, false));
}
#endif

TEST(ManualFragment, FreeLockIsTakenAfterTheDeadline) {
  const Mutex mutex = OpenLocal().value().mutex("a");
  const absl::Time deadline = absl::UnixEpoch();
  Revision used = 0;
  const auto Work = [&used](Revision token) { used = token; };
  const auto run = [&]() -> absl::Status {
#include "blocks/calls_share_a_deadline.inc"
  };
  EXPECT_OK(run());
  EXPECT_NE(used, 0u);
}

TEST(ManualFragment, SessionHasItsOwnTtlAndLocks) {
  const Coordinator coordinator = OpenLocal().value();
  for_testing::Awaited<SessionState> told;
  const auto Report = [tell = told.Callback()](SessionState state) {
    if (state == SessionState::kClosed) tell(state);
  };
  const auto run = [&]() -> absl::Status {
#include "blocks/session_open_own.inc"
    EXPECT_EQ(session->ttl(), absl::Seconds(5));
    const absl::StatusOr<LockGuard> guard = mutex.Lock();
    EXPECT_EQ(mutex.Inspect()->holder.session, session->id());
    return session->Close();
  };
  EXPECT_OK(run());
  EXPECT_EQ(told.Get(), SessionState::kClosed);
}

TEST(ManualFragment, SeatGatesAdmitAPermit) {
  const LockGuard guard = OpenLocal().value().semaphore("printers", 4).Acquire().value();
  const auto run = [&]() -> absl::Status {
#include "blocks/fencing_seat_gates.inc"
    return gates.Admit(guard.seats(), guard.fence() - 1).ok() ? absl::UnknownError("not fenced")
                                                              : absl::OkStatus();
  };
  EXPECT_OK(run());
}

TEST(ManualFragment, HistoryIsReadToItsEnd) {
  Coordinator coordinator = OpenLocal().value();
  const absl::StatusOr<LockGuard> guard = coordinator.mutex("printer/3").Lock();
  ASSERT_OK(coordinator.BreakLock("printer/3", guard->token(), "stuck"));
  std::vector<Revision> shown;
  const auto Show = [&shown](const HistoryRecord& record) { shown.push_back(record.token); };
  const auto run = [&]() -> absl::Status {
#include "blocks/history_read_in_pages.inc"
    return absl::OkStatus();
  };
  EXPECT_OK(run());
  EXPECT_THAT(shown, ::testing::ElementsAre(guard->token()));
}

TEST(ManualFragment, ExecuteChargesEachCustomerOnce) {
  const Coordinator coordinator = Open("memory:").value();
  const struct {
    static std::string key() { return "order-1"; }
    static std::string body() { return "500 cents"; }
  } request;
  int charges = 0;
  const auto Charge = [&charges](const auto& /*request*/, const std::string& key) {
    ++charges;
    return absl::StatusOr<std::string>("for " + key);
  };
  for (const std::string customer : {"alice", "bob", "alice"}) {
#include "blocks/idempotency_execute.inc"
    const std::string scope = coordinator.idempotency("payments").ForCaller(customer).scope();
    EXPECT_EQ(receipt.value_or(""), "for " + UniqueKey(scope, "order-1"));
  }
  EXPECT_EQ(charges, 2);
}

TEST(ManualFragment, PaymentEndpointChargesOnceAndStopsWithItsMember) {
  const std::unique_ptr<InProcessNetwork> network = NewInProcessNetwork();
  const std::unique_ptr<Member> member =
      Member::Start({.id = "n1", .cluster = "n1=a:1", .assert_new = true}, network->NewTransport(),
                    NewMemoryStorage())
          .value();
  cards_charged = 0;
  PaymentService service(member->coordinator());
  const std::unique_ptr<::grpc::Server> server =
      ::grpc::ServerBuilder().RegisterService(&service).BuildAndStart();
  const auto stub = payments::Payments::NewStub(server->InProcessChannel({}));
  const std::string order_id = "order-1";
  const auto pay = [&] {
    ::grpc::ClientContext context;
#include "blocks/idempotency_grpc_client.inc"
    payments::ChargeReply reply;
    return stub->Charge(&context, {}, &reply).ok() ? reply.receipt() : "refused";
  };
  const std::string receipt = pay();
  EXPECT_THAT(receipt, ::testing::MatchesRegex("for [0-9a-f]{32}"));
  EXPECT_EQ(pay(), receipt);
  EXPECT_EQ(cards_charged, 1);
  const Mutex mutex = member->coordinator().mutex("a");
#include "blocks/stop_server_then_member.inc"
  stopped.IgnoreError();  // a sole member in memory reports that its state is gone
  server->Wait();
  EXPECT_FALSE(mutex.TryLock().status().ok());
}

}  // namespace
}  // namespace tenure::manual
