// Tests RequestEnd and TimeLeft, with which a gRPC handler ends its lock wait when the RPC is
// cancelled or reaches its deadline.
#include "tenure/request.h"

#include <chrono>
#include <stop_token>

#include "client/fixture.h"

namespace tenure::client_internal {
namespace {

// The part of gRPC's server context that RequestEnd and TimeLeft use.
struct Context {
  std::chrono::system_clock::time_point deadline() const { return ends; }
  bool IsCancelled() const { return cancelled; }

  std::chrono::system_clock::time_point ends = std::chrono::system_clock::time_point::max();
  bool cancelled = false;
};

TEST_F(ClientTest, RequestEndCancelsALockWaitWhenTheGrpcCallIsCancelledOrTheServiceStops) {
  const Guard held = Lock(rival_, "a");
  Context context;
  std::stop_source service;
  for (const bool client_goes : {true, false}) {
    const RequestEnd end(context, client_, service.get_token());
    Captured<Guard> waiting;
    client_.mutex("a").Lock({.wait = TimeLeft(context), .cancel = end.token()}, waiting.Callback());
    world_.RunFor(absl::Minutes(1));
    EXPECT_FALSE(waiting.ready());
    if (client_goes) {
      context.cancelled = true;
    } else {
      service.request_stop();
    }
    world_.RunFor(absl::Milliseconds(101));
    ASSERT_TRUE(waiting.ready());
    EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
    context.cancelled = false;
  }
}

TEST_F(ClientTest, DestroyedRequestEndStopsPollingItsContext) {
  auto context = std::make_unique<Context>();
  auto end = std::make_unique<RequestEnd>(*context, client_.idempotency("s"));
  const std::stop_token token = end->token();
  end = nullptr;
  context = nullptr;
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(token.stop_requested());
}

TEST(Request, TimeLeftFollowsTheRequestsDeadline) {
  Context context;
  EXPECT_EQ(TimeLeft(context), absl::InfiniteDuration());
  context.ends = std::chrono::system_clock::now() + std::chrono::hours(1);
  EXPECT_GT(TimeLeft(context), absl::Minutes(1));
  EXPECT_LE(TimeLeft(context), absl::Hours(1));
  context.ends = std::chrono::system_clock::now() - std::chrono::hours(1);
  EXPECT_EQ(TimeLeft(context), absl::ZeroDuration());
}

}  // namespace
}  // namespace tenure::client_internal
