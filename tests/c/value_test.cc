// Shared values in c.h and cxx17.h.
#include <cstdint>
#include <string>
#include <utility>

#include "tenure/cxx17.h"
#include "tests/c/fixture.h"

namespace tenure::c {
namespace {

namespace tc = cxx17;
using namespace std::chrono_literals;

using CValues = CTest;

TEST_F(CValues, CallsThatDoNotBlockWriteReadAndErase) {
  const tenure_slice name = tenure_text("v");
  const auto take = [this](tenure_call* call) {
    EXPECT_EQ(Await(call), TENURE_OK) << message();
    tenure_value* const value = tenure_call_take_value(call);
    const std::pair found(TextOf(tenure_value_bytes(value)), tenure_value_revision(value));
    tenure_value_free(value);
    tenure_call_free(call);
    return found;
  };
  tenure_call* call = nullptr;
  ASSERT_EQ(tenure_set_value_start(c_, name, {"a\0b", 3}, nullptr, &call, error()), TENURE_OK);
  const std::uint64_t revision = take(call).second;
  ASSERT_EQ(tenure_get_value_start(c_, name, kPatienceMs, &call, error()), TENURE_OK);
  EXPECT_EQ(take(call), std::pair(std::string("a\0b", 3), revision));
  ASSERT_EQ(tenure_erase_value_start(c_, name, nullptr, &call, error()), TENURE_OK);
  take(call);
  EXPECT_EQ(c_->coordinator.shared_value("v").Get()->revision, 0u);
}

TEST_F(CValues, ChangeThatWasNotTakenComesAgain) {
  tenure_observer* observer = nullptr;
  ASSERT_EQ(tenure_observer_new_value(c_, tenure_text("v"), &observer, error()), TENURE_OK);
  tenure_value* value = nullptr;
  ASSERT_EQ(tenure_observer_next_value(observer, 0, nullptr, &value, error()), TENURE_OK);
  tenure_value_free(value);
  ASSERT_EQ(tenure_set_value(c_, tenure_text("v"), tenure_text("a"), nullptr, nullptr, error()),
            TENURE_OK);
  tenure_call* call = nullptr;
  ASSERT_EQ(tenure_observer_next_start(observer, 0, nullptr, &call, error()), TENURE_OK);
  ASSERT_EQ(Await(call), TENURE_OK);
  EXPECT_EQ(tenure_call_take_leader(call), nullptr);
  tenure_call_free(call);
  ASSERT_EQ(tenure_observer_next_value(observer, 0, nullptr, &value, error()), TENURE_OK);
  EXPECT_EQ(TextOf(tenure_value_bytes(value)), "a");
  tenure_value_free(value);
  tenure_leader* leader = nullptr;
  EXPECT_EQ(tenure_observer_next(observer, 0, nullptr, &leader, error()), TENURE_INVALID_ARGUMENT);
  tenure_observer_free(observer);
}

TEST(Cxx17Values, ConditionsReachTheCluster) {
  const tc::Coordinator c = *tc::Open("memory:", {.label = "me"});
  tc::ValueObserver observer = *c.ObserveValue("v");
  EXPECT_EQ(observer.Next()->revision, 0u);
  tc::LockGuard guard = *c.Lock("m");
  const std::uint64_t revision = *c.SetValue("v", "a", {.if_revision = 0, .if_held = &guard});
  EXPECT_EQ(observer.Next()->revision, revision);
  EXPECT_EQ(c.GetValue("v")->label, "me");
  EXPECT_EQ(c.SetValue("v", "x", {.if_revision = 0}).status().code(), TENURE_ABORTED);
  ASSERT_EQ(guard.Unlock().code(), TENURE_OK);
  const tc::LockGuard empty;
  for (const tc::Guard* ended : {&std::as_const(guard), &empty}) {
    EXPECT_TRUE(c.SetValue("v", "x", {.if_held = ended}).status().ownership_lost());
    EXPECT_TRUE(c.EraseValue("v", {.if_held = ended}).ownership_lost());
  }
  const auto write = [&](tc::Attempt& attempt) { return c.EraseValue("v", {.if_held = &attempt}); };
  EXPECT_EQ(c.Execute("s", "k", "", write).status().code(), TENURE_INVALID_ARGUMENT);
  EXPECT_EQ(c.GetValue("v")->bytes, "a");
  EXPECT_EQ(c.EraseValue("v", {.if_revision = revision}).code(), TENURE_OK);
  EXPECT_EQ(observer.Next()->revision, 0u);
}

TEST(Cxx17Values, PartitionGuardsAValue) {
  const tc::Coordinator c = *tc::Open("memory:");
  const tc::SignalSource leave;
  const auto work = [&](std::uint32_t, const tc::Guard& partition) {
    const tc::Status written = c.SetValue("offset", "7", {.if_held = &partition}).status();
    leave.Fire();
    return written;
  };
  EXPECT_EQ(c.RunGroup("g", {.partitions = 1, .cancel = leave}, work).code(), TENURE_OK);
  EXPECT_EQ(c.GetValue("offset")->bytes, "7");
}

TEST(Cxx17Grace, ReachesTheSessionsOfACoordinatorAndOfAGroup) {
  EXPECT_THAT(tc::Open("memory:", {.grace = -1s})->Lock("m").status().message(),
              HasSubstr("grace"));
  const auto work = [](std::uint32_t, const tc::Guard&) { return tc::Status(); };
  EXPECT_THAT(tc::Open("memory:")->RunGroup("g", {.partitions = 1, .grace = -1s}, work).message(),
              HasSubstr("grace"));
}

}  // namespace
}  // namespace tenure::c
