// A cluster that restarts without its data is a new cluster at the same addresses. Prefixes such as
// L22 refer to rows of tests/pitfalls.md.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "tenure/election.h"
#include "tenure/fencing.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Guard = absl::StatusOr<LockGuard>;

// Acquires one grant of each kind, releases them all, and returns their tokens in order.
std::vector<Revision> AcquireOneOfEach(Coordinator& client) {
  std::vector<Revision> tokens;
  const auto take = [&tokens](const Guard& guard) {
    ASSERT_OK(guard);
    tokens.push_back(guard->token());
    EXPECT_GE(guard->fence(), tokens.front());
  };
  take(client.mutex("a").Lock({.wait = kPatience}));
  take(client.shared_mutex("shared").LockShared({.wait = kPatience}));
  take(client.semaphore("permits", 2).Acquire({.wait = kPatience}));
  const auto set = client.AcquireAll({{"a"}, {"b"}}, {.wait = kPatience});
  EXPECT_OK(set);
  if (set.ok()) tokens.push_back(set->token());
  const auto lead = client.election("e").Campaign({.wait = kPatience});
  EXPECT_OK(lead);
  if (lead.ok()) tokens.push_back(lead->term());
  const auto begun = client.idempotency("s").Begin("key", "f", {.wait = kPatience});
  EXPECT_OK(begun);
  if (begun.ok()) tokens.push_back(begun->attempt.token());
  EXPECT_TRUE(std::is_sorted(tokens.begin(), tokens.end()));
  return tokens;
}

// Tokens must keep increasing, so that a resource that outlives the cluster refuses the holders
// from before the restart.
TEST_P(ConformanceWithRestart, L22_TokensKeepIncreasingAfterTheClusterRestartsWithoutItsData) {
  std::vector<Revision> last = AcquireOneOfEach(one());
  for (int restarts = 0; restarts < 2; ++restarts) {
    fixture().Restart();
    Coordinator client = fixture().Connect();
    const std::vector<Revision> next = AcquireOneOfEach(client);
    ASSERT_FALSE(last.empty() || next.empty());
    EXPECT_GT(next.front(), last.back());
    FencingGate gate(last.back());
    EXPECT_OK(gate.Admit(next.front()));
    EXPECT_FALSE(gate.Admit(last.back()).ok());
    last = next;
  }
}

// The old holder learns of its loss, and its unlock leaves the new holder's lock intact.
TEST_P(ConformanceWithRestart, HoldersLoseTheirLocksAfterTheClusterRestartsWithoutItsData) {
  Coordinator old = fixture().Connect();
  absl::StatusOr<Session> session = old.OpenSession({.ttl = absl::Seconds(2)});
  ASSERT_OK(session);
  Guard held = session->mutex("a").Lock({.wait = kPatience});
  Guard implicit = old.mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(held);
  ASSERT_OK(implicit);
  const Revision last = implicit->token();
  Awaited<int> lost;
  const std::stop_callback on_lost(held->lost(), [notify = lost.Callback()] { notify(1); });

  const bool found = fixture().Restart();

  Coordinator client = fixture().Connect();
  const Guard taken = client.mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(taken);
  lost.Get();
  EXPECT_FALSE(held->Valid());
  EXPECT_EQ(session->state(), SessionState::kExpired);
  EXPECT_EQ(held->Unlock(kPatience).code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(session->mutex("c").Lock({.wait = kPatience}).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(taken->Valid());

  // The implicit session is reopened once the client has noticed its loss.
  Guard again = old.mutex("c").Lock({.wait = kPatience});
  if (found) {
    if (absl::IsFailedPrecondition(again.status()))
      again = old.mutex("c").Lock({.wait = kPatience});
    ASSERT_OK(again);
    EXPECT_GT(again->token(), last);
    EXPECT_FALSE(implicit->Valid());
  } else {
    EXPECT_EQ(again.status().code(), absl::StatusCode::kCancelled) << again.status();
  }
}

}  // namespace
}  // namespace tenure::conformance
