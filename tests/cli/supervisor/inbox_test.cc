// Tests that an Inbox loses no wake-up.
#include "cli/supervisor/inbox.h"

#include <gtest/gtest.h>
#include <poll.h>

#include <optional>

namespace tenure::cli {
namespace {

bool IsAwake(const Inbox<int>& inbox) {
  pollfd event = {inbox.descriptor(), POLLIN, 0};
  return poll(&event, 1, 0) == 1;
}

// In `tenure work`, a partition may be told to stop just before Pop().
TEST(InboxTest, PopKeepsAWakeUp) {
  Inbox<int> inbox;
  inbox.Wake();
  EXPECT_EQ(inbox.Pop(), std::nullopt);
  EXPECT_TRUE(IsAwake(inbox));
}

TEST(InboxTest, WakesOnceForEachItem) {
  Inbox<int> inbox;
  inbox.Push(1);
  inbox.Push(2);
  for (const int item : {1, 2}) {
    EXPECT_TRUE(IsAwake(inbox));
    inbox.ClearWakeUp();
    EXPECT_EQ(inbox.Pop(), item);
  }
  EXPECT_FALSE(IsAwake(inbox));
}

}  // namespace
}  // namespace tenure::cli
