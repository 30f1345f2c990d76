// No status that reports a lost lease or a stale token becomes an operation's outcome.
#include <gmock/gmock.h>

#include <functional>
#include <string>
#include <vector>

#include "client/fixture.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"

namespace tenure::client_internal {
namespace {

class OwnershipLostTest : public ClientTest {
 protected:
  // What a retry gets after the operation has failed with `failure`.
  absl::Status AfterFailing(const absl::Status& failure) {
    const IdempotencyStore store = rival_.idempotency("s");
    const std::string key = std::to_string(++keys_);
    EXPECT_EQ(store.Execute(key, "", [&](Attempt&) { return failure; }).status().code(),
              failure.code());
    return store.Execute(key, "", [](Attempt&) { return "booked"; }).status();
  }
  // All that a holder hears after `lose` has run.
  std::vector<absl::Status> HeardAfter(
      const std::function<void(Session&, Revision, Revision)>& lose) {
    Session session = Open();
    Guard guard = Lock(session, "x");
    Leadership leadership = *session.election("e").Campaign();
    lose(session, guard->token(), leadership.term());
    world_.RunFor(absl::Minutes(1));
    Heal();
    std::vector<absl::Status> heard = {guard->status(), leadership.status(),
                                       leadership.Proclaim("v"), leadership.Resign(),
                                       guard->Unlock()};
    heard.insert(heard.end(), {guard->status(), leadership.status()});
    if (session.Valid()) return heard;
    heard.insert(heard.end(), {session.status(), session.mutex("y").Lock().status()});
    if (session.state() == SessionState::kExpired) heard.push_back(session.Close());
    return heard;
  }

  int keys_ = 0;
};

TEST_F(OwnershipLostTest, AGatesRefusalIsNotStoredUnlessItIsRebuilt) {
  const absl::Status stale = FencingGate(100).Admit(99);
  EXPECT_TRUE(absl::IsFailedPrecondition(stale));
  EXPECT_OK(AfterFailing(stale));
  const absl::Status rebuilt(stale.code(), stale.message());
  EXPECT_EQ(AfterFailing(rebuilt), rebuilt);
  EXPECT_OK(AfterFailing(WithOwnershipLost(rebuilt)));
}

TEST_F(OwnershipLostTest, NoWayToLoseAGrantIsStored) {
  for (int way = 0; way < 4; ++way) {
    const auto lose = [&](Session& session, Revision token, Revision term) {
      if (way == 0) return CutOff();
      if (way == 1) return EndSessionAtCluster();
      absl::Status done = way == 2 ? session.Close() : rival_.BreakLock("x", token, "");
      if (way == 3) done.Update(rival_.BreakLeadership("e", term, ""));
      EXPECT_OK(done);
    };
    for (const absl::Status& heard : HeardAfter(lose)) {
      EXPECT_TRUE(IsOwnershipLost(heard)) << way << ": " << heard;
      EXPECT_OK(AfterFailing(heard)) << way;
    }
  }
}

TEST_F(OwnershipLostTest, AnOutageIsNotBlamedOnACallback) {
  const Session session = Open();
  CutOff();
  world_.RunFor(absl::Minutes(1));
  EXPECT_THAT(session.status().ToString(),
              ::testing::AllOf(::testing::HasSubstr("was lost"),
                               ::testing::Not(::testing::HasSubstr("callback"))));
}

}  // namespace
}  // namespace tenure::client_internal
