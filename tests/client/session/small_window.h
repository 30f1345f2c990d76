// A session whose window of unacknowledged commands fills after a few calls.
#ifndef TENURE_TESTS_CLIENT_SESSION_SMALL_WINDOW_H_
#define TENURE_TESTS_CLIENT_SESSION_SMALL_WINDOW_H_

#include <cstddef>
#include <memory>

#include "client/fixture.h"
#include "client/session/session_core.h"

namespace tenure::client_internal {

inline Session OpenWithWindow(tenure::testing::World& world,
                              const std::shared_ptr<Backend>& backend, std::size_t window) {
  const auto group = std::make_shared<SessionGroup>();
  const auto watch = std::make_shared<CallWatch>(backend, group, nullptr, absl::InfiniteDuration());
  const auto core = std::make_shared<SessionCore>(
      backend, std::make_shared<CallbackRunner>(backend), group, nullptr, watch,
      SessionOptions{.ttl = absl::Minutes(1), .label = "small"}, InstanceKey{1, window}, window);
  Captured<absl::StatusOr<SessionPtr>> opened;
  core->Open(opened.Callback());
  EXPECT_TRUE(world.RunUntil([&] { return opened.ready(); }, absl::Minutes(1)));
  EXPECT_OK(*opened);
  return Session(core);
}

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_SESSION_SMALL_WINDOW_H_
