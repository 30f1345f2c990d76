// Tests the room for keys that a leader puts into the log.
#include <gmock/gmock.h>

#include <utility>

#include "keys_fixture.h"
#include "snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class KeyRoomTest : public ManyKeysTest {
 protected:
  void SetRoom(std::uint64_t bytes) {
    machine.BeginEntry(now);
    machine.SetKeyRoom({.bytes = bytes});
    machine.EndEntry();
  }
};

TEST_F(KeyRoomTest, RefusesOnlyNewKeysUntilThereIsRoom) {
  Complete(Ask("done"));
  const Revision begun = Attempt(Send(worker_, Ask("begun")));
  SetRoom(1);
  const Reply refused = Send(worker_, Ask("new"));
  EXPECT_EQ(refused.code, ReplyCode::kLimit);
  EXPECT_THAT(refused.message, ::testing::HasSubstr("disks have no room"));
  EXPECT_EQ(Send(worker_, Ask("done")).code, ReplyCode::kOk);
  Finish("begun", begun);
  Token(Acquire(worker_, "lock"));
  SetRoom(0);
  Complete(Ask("new"));
}

TEST_F(KeyRoomTest, SmallestRoomAdmitsNoKey) {
  SetRoom(1);
  EXPECT_EQ(Send(worker_, Ask("new")).code, ReplyCode::kLimit);
}

TEST_F(KeyRoomTest, ExpiredKeysMakeRoomWithoutAnotherEntryOfTheLeader) {
  CompleteMany(10, kSecond);
  SetRoom(machine.key_bytes());
  EXPECT_EQ(Send(worker_, Ask("new")).code, ReplyCode::kLimit);
  Advance(2);
  Complete(Ask("new"));
}

TEST_F(KeyRoomTest, EachKeyInProgressKeepsRoomForOneOutcomeAlsoAfterASnapshot) {
  SetRoom(2 * machine.limits().response_bytes_max);
  const Revision first = Attempt(Send(worker_, Ask("a")));
  Client waiter = Open();
  Send(waiter, Ask("a", 10 * kSecond));
  Attempt(Send(worker_, Ask("b")));
  absl::StatusOr<Machine> restored = Restore(Snapshot(machine));
  ASSERT_OK(restored);
  EXPECT_EQ(restored->key_bytes_due(), machine.key_bytes_due());
  machine = *std::move(restored);
  EXPECT_EQ(Send(worker_, Ask("c")).code, ReplyCode::kLimit);
  Finish("a", first);
  Attempt(Send(worker_, Ask("c")));
  Close(worker_);
  EXPECT_EQ(machine.key_bytes_due(), machine.key_bytes());
}

TEST_F(KeyRoomTest, HasNoEffectAtAnEarlierMachineVersion) {
  StartAt(kKeyRoomVersion - 1);
  SetRoom(1);
  Complete(Ask("a"));
  Complete(Ask("b"));
}

}  // namespace
}  // namespace tenure::machine
