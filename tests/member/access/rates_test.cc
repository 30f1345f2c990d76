// How many commands the quotas let through in a second (docs/operate/security.md, Quotas).
#include "member/access/rates.h"

#include <gtest/gtest.h>

#include <variant>
#include <vector>

#include "machine/machine.h"
#include "machine/quotas.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class RatesTest : public ::testing::Test {
 protected:
  void Limit(const Quota& quota) {
    ASSERT_OK(machine_.Start({.machine_version = machine::kQuotasVersion}, 0));
    session_.id = std::get<SessionOpened>(Apply(session_.Open(absl::Seconds(30))).result).session;
    ASSERT_EQ(Apply(CommandOf(SetQuota{quota})).code, ReplyCode::kOk);
  }
  Reply Apply(const Command& command) { return machine_.Apply(0, {command}).replies.at(0); }
  Command CommandOf(const Operation& operation) {
    return {.machine_version = VersionFor(operation),
            .session = session_.id,
            .key = session_.key,
            .sequence = ++session_.last,
            .operation = operation};
  }
  // Sends the operation repeatedly, without advancing time. Returns how many pass before a quota
  // refuses one.
  int Passed(const Operation& operation) {
    const Command command = CommandOf(operation);
    int count = 0;
    while (count < 1000 && rates_.Charge(machine_, "orders", command, now_).empty()) ++count;
    return count;
  }

  machine::Machine machine_;
  Session session_{.key = {1, 1}};
  Rates rates_;
  Instant now_;
};

TEST_F(RatesTest, RateQuotaOnANamePrefixResetsEachSecond) {
  Limit({.of_names = true, .whose = "orders/", .commands_per_second = 5});
  for (const int expected : {5, 0, 5, 0}) {
    EXPECT_EQ(Passed(GetLock{"orders/1"}), expected);
    now_ = now_ + absl::Milliseconds(500);
  }
}

TEST_F(RatesTest, EachHeldOrRequestedLockAllowsTwoMoreReleasesAndOneCheckpointPerSecond) {
  Limit({.whose = "orders", .commands_per_second = 2});
  Apply(CommandOf(AcquireLock{.name = "held"}));
  for (int second = 0; second < 2; ++second) {
    EXPECT_EQ(Passed(AcquireLock{.name = "asked for"}), 2);
    EXPECT_EQ(Passed(RenewSession{}), 16);
    EXPECT_EQ(Passed(ReleaseLock{}), 16 + 2 * 3);
    EXPECT_EQ(Passed(Checkpoint{}), 16 + 3);
    now_ = now_ + absl::Seconds(1);
  }
}

TEST_F(RatesTest, AcquireAllOf200LocksEarnsQuotaFreeReleasesForOnly64) {
  Limit({.whose = "orders", .commands_per_second = 1});
  EXPECT_EQ(Passed(AcquireAll{.locks = std::vector<LockInSet>(200)}), 1);
  EXPECT_EQ(Passed(ReleaseLock{}), 16 + 2 * 64);
}

TEST_F(RatesTest, SetLimitsPassesAFullQuotaOfAllNames) {
  Limit({.of_names = true, .commands_per_second = 3});
  EXPECT_EQ(Passed(ListLocks{}), 3);
  EXPECT_EQ(rates_.Charge(machine_, "ops", {.operation = SetLimits{}}, now_), "");
}

}  // namespace
}  // namespace tenure::member
