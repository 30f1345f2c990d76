// tenure_shutdown on a thread that has work of its own. The cluster is virtual, so no answer can
// arrive before the shutdown waits for it.
#include <memory>

#include "tenure/member.h"
#include "tenure/testing/world.h"
#include "tests/c/fixture.h"

namespace tenure::c {
namespace {

class CShutdown : public CTest {
 protected:
  CShutdown() { c_->coordinator = *node_.Open("tenure://n1:1"); }
  ~CShutdown() override {
    tenure_call_free(call_);
    c_->coordinator = Coordinator();
  }

  tenure_guard* LockForABlock() {
    tenure_lock_options options;
    tenure_lock_options_init(&options, sizeof(options));
    options.scoped = true;
    tenure_guard* guard = nullptr;
    EXPECT_EQ(tenure_lock(c_, x_, &options, &guard, error()), TENURE_OK) << message();
    return guard;
  }
  bool RivalGets(const char* lock) { return rival_.mutex(lock).TryLock().status().ok(); }

  for_testing::World world_{1};
  const std::unique_ptr<Member> member_ =
      *world_.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  for_testing::VirtualNode& node_ = world_.AddNode("a");
  const Coordinator rival_ = *world_.AddNode("b").Open("tenure://n1:1");
  const tenure_slice x_ = tenure_text("x");
  tenure_call* call_ = nullptr;
};

TEST_F(CShutdown, WaitsForAReleaseThatIsUnderWay) {
  tenure_guard* const bare = Lock("bare");
  tenure_guard* const block = LockForABlock();
  ASSERT_EQ(tenure_unlock_start(block, 5000, &call_, error()), TENURE_OK);
  EXPECT_EQ(tenure_shutdown(c_, 5000, error()), TENURE_OK) << message();
  EXPECT_EQ(tenure_call_check(call_, error()), TENURE_OK) << message();
  world_.network().Isolate(node_);
  EXPECT_TRUE(RivalGets("x"));
  EXPECT_TRUE(RivalGets("bare"));
  tenure_guard_free(block);
  tenure_guard_free(bare);
}

TEST_F(CShutdown, WaitsForAnOutcomeThatIsUnderWay) {
  tenure_attempt* attempt = nullptr;
  tenure_bytes* response = nullptr;
  ASSERT_EQ(tenure_begin(c_, x_, x_, x_, nullptr, &attempt, &response, error()), TENURE_OK);
  ASSERT_EQ(tenure_finish_start(attempt, tenure_text("paid"), nullptr, &call_, error()), TENURE_OK);
  EXPECT_EQ(tenure_shutdown(c_, 5000, error()), TENURE_OK) << message();
  EXPECT_EQ(tenure_call_check(call_, error()), TENURE_OK) << message();
  EXPECT_EQ(rival_.idempotency("x").Get("x")->response, "paid");
  tenure_attempt_free(attempt);
}

TEST_F(CShutdown, InsideABlockSaysThatItHasReleasedNothing) {
  tenure_guard* const bare = Lock("bare");
  tenure_guard* const block = LockForABlock();
  EXPECT_EQ(tenure_shutdown(c_, 5000, error()), TENURE_FAILED_PRECONDITION);
  EXPECT_THAT(message(), HasSubstr("inside the work under the lock x"));
  EXPECT_FALSE(RivalGets("bare"));
  tenure_guard_free(block);
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(RivalGets("bare"));
  tenure_guard_free(bare);
}

}  // namespace
}  // namespace tenure::c
