// Runs the manual's recipes for a booking and for a migration in virtual time, on replicas that
// pause.
#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/fencing.h"
#include "tenure/member.h"
#include "tenure/tenure.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::recipes_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RecipeTest : public ::testing::Test {
 protected:
  struct Replica {
    for_testing::VirtualNode& node;
    Coordinator coordinator = *node.Open("tenure://n1:1");
  };

  RecipeTest() { EXPECT_OK(b_.coordinator.CheckReady(absl::Minutes(1))); }

  // Runs `main` on a thread of replica a, and pauses that replica when it comes to `step`.
  void RunUntilPausedAt(std::string step, std::function<void()> main) {
    pause_at_ = std::move(step);
    a_.node.Run(std::move(main));
    ASSERT_TRUE(world_.RunUntil([&] { return pause_at_.empty(); }, absl::Minutes(1)));
    a_.node.Pause();
  }
  // The fake databases call this before each step.
  void Reach(const std::string& step) {
    if (step != pause_at_) return;
    pause_at_.clear();
    a_.node.SleepFor(absl::Milliseconds(1));
  }
  void Resume() {
    a_.node.Resume();
    world_.RunFor(absl::Minutes(1));
  }

  for_testing::World world_{1};
  const std::unique_ptr<Member> member_ = *world_.AddNode("n1").StartMember(
      {.id = "n1", .cluster = "n1=n1:1", .assert_new = true, .log = [](absl::string_view) {}});
  Replica a_{world_.AddNode("a")};
  Replica b_{world_.AddNode("b")};
  std::string pause_at_;
};

// ---- docs/use/locks.md, Reservations

class BookingRecipeTest : public RecipeTest {
 protected:
  using Receipt = absl::StatusOr<std::string>;

  static constexpr absl::Duration kBeyondTheReservation = absl::Minutes(6);

  absl::Status Reserve(const Replica& replica, const std::string& booking) {
    const Coordinator& coordinator = replica.coordinator;
#include "blocks/reserve_seats.inc"
  }
  Receipt Confirm(const Replica& replica, const std::string& id) {
    const Coordinator& coordinator = replica.coordinator;
    const auto ConfirmSeats = [&](const std::string& booking) -> absl::Status {
#include "blocks/confirm_seats.inc"
    };
    const std::string& booking = id;
#include "blocks/finish_booking.inc"
  }
  // Alice reserves, and her confirmation pauses at `step`.
  void PauseAliceAt(const std::string& step) {
    ASSERT_OK(Reserve(a_, "alice"));
    RunUntilPausedAt(step, [this] { late_answer_ = Confirm(a_, "alice"); });
  }

  // The database and the payment provider. The database does not refuse a second sale by itself.
  bool AnyIsSold(const std::vector<LockInSet>& /*seats*/, Revision token) {
    return !gate_.Admit(token).ok() || !sales_.empty();
  }
  absl::Status ChargeAndSell(const std::string& booking, Revision token) {
    Reach("charge");
    charged_.insert(booking);
    Reach("sale");
    if (!gate_.Admit(token).ok() || withdrawn_.contains(booking))
      return absl::NotFoundError("the booking is over");
    sales_.push_back(booking);
    return absl::OkStatus();
  }
  bool HasSale(const std::string& booking) const { return std::ranges::contains(sales_, booking); }
  bool Withdraw(const std::string& booking) {
    if (HasSale(booking)) return false;
    withdrawn_.insert(booking);
    return true;
  }
  void Refund(const std::string& booking) { charged_.erase(booking); }
  std::string ReceiptOf(const std::string& booking) const {
    EXPECT_TRUE(HasSale(booking));
    return "receipt for " + booking;
  }

  const std::vector<LockInSet> names = {{"seats/1"}, {"seats/2"}};
  FencingGate gate_;
  std::vector<std::string> sales_;
  std::set<std::string> charged_, withdrawn_;
  Receipt late_answer_ = absl::UnknownError("no answer yet");
};

TEST_F(BookingRecipeTest, OnlyTheBookingGetsItsReservedSeats) {
  ASSERT_OK(Reserve(a_, "alice"));
  EXPECT_TRUE(absl::IsAborted(Reserve(b_, "bob")));
  EXPECT_FALSE(Confirm(b_, "bob").ok());
  EXPECT_EQ(Confirm(b_, "alice").value_or(""), "receipt for alice");
  world_.RunFor(kBeyondTheReservation);
  EXPECT_TRUE(absl::IsAlreadyExists(Reserve(b_, "bob")));
  EXPECT_THAT(sales_, ElementsAre("alice"));
  EXPECT_THAT(charged_, ElementsAre("alice"));
}

TEST_F(BookingRecipeTest, ReplicaThatPausesBeyondItsReservationSellsNothingAndRefunds) {
  PauseAliceAt("sale");
  world_.RunFor(kBeyondTheReservation);
  EXPECT_OK(Reserve(b_, "bob"));
  Resume();
  EXPECT_TRUE(absl::IsNotFound(late_answer_.status())) << late_answer_.status();
  EXPECT_EQ(Confirm(b_, "bob").value_or(""), "receipt for bob");
  EXPECT_THAT(sales_, ElementsAre("bob"));
  EXPECT_THAT(charged_, ElementsAre("bob"));
}

TEST_F(BookingRecipeTest, RetryAfterTheOwnSaleGetsItsReceiptAlsoAfterTheReservation) {
  ASSERT_OK(Reserve(a_, "alice"));
  ASSERT_OK(Confirm(a_, "alice"));
  EXPECT_EQ(Confirm(b_, "alice").value_or(""), "receipt for alice");
  world_.RunFor(kBeyondTheReservation);
  EXPECT_EQ(Confirm(b_, "alice").value_or(""), "receipt for alice");
  EXPECT_THAT(sales_, ElementsAre("alice"));
  EXPECT_THAT(charged_, ElementsAre("alice"));
}

TEST_F(BookingRecipeTest, RetryThatWaitsForTheFirstTryGetsItsReceipt) {
  PauseAliceAt("sale");
  world_.After(absl::Seconds(2), [this] { a_.node.Resume(); });
  EXPECT_EQ(Confirm(b_, "alice").value_or(""), "receipt for alice");
  EXPECT_THAT(sales_, ElementsAre("alice"));
  EXPECT_THAT(charged_, ElementsAre("alice"));
}

TEST_F(BookingRecipeTest, RetryFinishesForAPausedReplicaWhichThenRefundsNothing) {
  PauseAliceAt("sale");
  EXPECT_EQ(Confirm(b_, "alice").value_or(""), "receipt for alice");
  Resume();
  EXPECT_EQ(late_answer_.value_or(""), "receipt for alice");
  EXPECT_THAT(sales_, ElementsAre("alice"));
  EXPECT_THAT(charged_, ElementsAre("alice"));
}

TEST_F(BookingRecipeTest, RetryAfterTheReservationRefundsAndRulesALateSaleOut) {
  PauseAliceAt("sale");
  world_.RunFor(kBeyondTheReservation);
  EXPECT_TRUE(absl::IsNotFound(Confirm(b_, "alice").status()));
  EXPECT_THAT(charged_, IsEmpty());
  Resume();
  EXPECT_THAT(sales_, IsEmpty());
}

TEST_F(BookingRecipeTest, ChargeThatComesAfterTheRefundIsRefundedToo) {
  PauseAliceAt("charge");
  world_.RunFor(kBeyondTheReservation);
  EXPECT_TRUE(absl::IsNotFound(Confirm(b_, "alice").status()));
  Resume();
  EXPECT_THAT(sales_, IsEmpty());
  EXPECT_THAT(charged_, IsEmpty());
}

// ---- docs/use/jobs.md, A migration at start

class MigrationRecipeTest : public RecipeTest {
 protected:
  absl::Status Start(const Replica& replica) {
    const Coordinator& coordinator = replica.coordinator;
#include "blocks/jobs_migration.inc"
    return migrated;
  }

  absl::StatusOr<int> ReadSchemaVersion(Revision token) {
    if (absl::Status admitted = gate_.Admit(token); !admitted.ok()) return admitted;
    return version_;
  }
  absl::Status Migrate(int from, int to, Revision token) {
    Reach("migration");
    if (absl::Status done = during_migration_(); !done.ok()) return done;
    if (absl::Status admitted = gate_.Admit(token); !admitted.ok()) return admitted;
    migrated_from_.push_back(from);
    version_ = to;
    return absl::OkStatus();
  }

  FencingGate gate_;
  int version_ = 41;
  std::vector<int> migrated_from_;
  std::function<absl::Status()> during_migration_ = absl::OkStatus;
};

TEST_F(MigrationRecipeTest, DatabaseThatWasResetIsMigratedAgain) {
  ASSERT_OK(Start(a_));
  version_ = 0;
  ASSERT_OK(Start(b_));
  EXPECT_EQ(version_, 42);
  EXPECT_THAT(migrated_from_, ElementsAre(41, 0));
}

TEST_F(MigrationRecipeTest, SchemaOfANewerBuildStays) {
  version_ = 43;
  EXPECT_OK(Start(a_));
  EXPECT_EQ(version_, 43);
}

TEST_F(MigrationRecipeTest, AllReplicasOutwaitALongMigrationThatFailsOnce) {
  int tries = 0;
  during_migration_ = [&] {
    a_.node.SleepFor(absl::Seconds(45));
    return ++tries == 1 ? absl::FailedPreconditionError("the table is locked") : absl::OkStatus();
  };
  int started = 0;
  for (int i = 0; i < 3; ++i)
    a_.node.Run([&, replica = Replica{a_.node}] { started += Start(replica).ok(); });
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(tries, 2);
  EXPECT_EQ(started, 2);
  EXPECT_THAT(migrated_from_, ElementsAre(41));
}

TEST_F(MigrationRecipeTest, ReplicaThatPausesBeyondItsLeaseDoesNotMigrateASecondTime) {
  absl::Status late;
  RunUntilPausedAt("migration", [&] { late = Start(a_); });
  EXPECT_OK(Start(b_));
  Resume();
  EXPECT_TRUE(IsOwnershipLost(late)) << late;
  EXPECT_THAT(migrated_from_, ElementsAre(41));
}

}  // namespace
}  // namespace tenure::recipes_test
