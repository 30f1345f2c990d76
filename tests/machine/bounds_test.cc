// Tests the machine's behaviour exactly at its limits. That behaviour must never change, because
// members with different program versions apply the same log.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/core.h"
#include "snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class BoundsTest : public MachineTest {
 protected:
  void LeadAndResign(Client& client, const std::string& name) {
    const Revision term = Token(Execute(client.Next(Campaign{name})));
    Execute(client.Next(Resign{name, term}));
  }
  ElectionDescription Election(const std::string& name, Revision after = 0) const {
    return std::get<ElectionDescription>(machine.Query(GetElection{name, after}).result);
  }
  // Opens a session, leaves `replies` replies unacknowledged, and closes the session.
  Client CloseWithReplies(int replies) {
    Client client = Open();
    Command command = client.Unsequenced(Forget{"", "k"});
    machine.BeginEntry(now);
    for (int i = 0; i < replies; ++i) {
      command.sequence = ++client.last;
      machine.Run(command);
    }
    machine.EndEntry();
    Close(client);
    return client;
  }
  bool Remembered(const Client& client) { return Is<SessionClosed>(Close(client)); }
};

TEST_F(BoundsTest, RequestAtLimitIsAcceptedAndOneBeyondIsRefusedWithoutEffect) {
  const Limits limits;
  const std::string name(limits.name_bytes_max, 'n'), owner(limits.label_bytes_max, 'o');
  Client a = Open();
  const Revision token = Attempt(Execute(a.Next(Begin{.key = "k"})));
  const std::pair<Operation, Operation> cases[] = {
      {Extend{"", "k", token, 1}, Extend{"", "k", token, 0}},
      {Begin{name, "k"}, Begin{name + "n", "k"}},
      {Campaign{"e", 0, "", kPriorityMax}, Campaign{"e", 0, "", kPriorityMax + 1}},
      {AcquireLock{.name = "x", .owner = owner}, AcquireLock{.name = "x", .owner = owner + "o"}},
      {AcquireLock{"s", 0, "", LockMode::kPermits, 1, limits.permits_max},
       AcquireLock{"s", 0, "", LockMode::kPermits, 1, limits.permits_max + 1}},
      {AcquireAll{{{"y"}, {name}}}, AcquireAll{{{"y"}, {name + "n"}}}},
  };
  for (const auto& [valid, invalid] : cases) {
    SCOPED_TRACE(valid.index());
    const Revision before = machine.revision();
    EXPECT_EQ(Execute(a.Next(invalid)).code, ReplyCode::kInvalid);
    EXPECT_EQ(machine.revision(), before);
    EXPECT_EQ(Execute(a.Next(valid)).code, ReplyCode::kOk);
  }
}

TEST_F(BoundsTest, GenesisAllowsEqualTtlBoundsButNotZeroRetention) {
  EXPECT_OK(CheckGenesis({.limits = {.ttl_min_ns = kSecond, .ttl_max_ns = kSecond}}));
  EXPECT_OK(CheckGenesis({.limits = {.retention_max_ns = 1}}));
  EXPECT_FALSE(CheckGenesis({.limits = {.retention_max_ns = 0}}).ok());
}

TEST_F(BoundsTest, HighestAllowedSequenceNumberCanBeAcknowledged) {
  const Client a = Open();
  Command command = a.Make(AcquireLock{"x"}, machine.limits().window);
  Token(Execute(command));
  command.acknowledged = {command.sequence};
  EXPECT_EQ(Execute(command).code, ReplyCode::kForgotten);
}

TEST_F(BoundsTest, OnlyLast1024IdleElectionsKeepTheirChangeHistory) {
  Client a = Open();
  LeadAndResign(a, "led again");
  const Revision term = Token(Execute(a.Next(Campaign{"led again"})));
  for (int i = 0; i < 1024; ++i) LeadAndResign(a, absl::StrCat(i));
  for (const char* oldest : {"0", "1", "2"}) {
    ASSERT_EQ(Election(oldest).changes.size(), 2u);
    const Revision last = Election(oldest).changes[1].revision;
    LeadAndResign(a, absl::StrCat("instead of ", oldest));
    EXPECT_TRUE(Election(oldest).changes.empty());
    EXPECT_TRUE(Election(oldest, last - 1).gap);
    EXPECT_FALSE(Election(oldest, last).gap);
  }
  EXPECT_EQ(Election("led again").leader.token, term);
}

TEST_F(BoundsTest, OnlyLast1024EndedSessionsAnswerRetries) {
  const Client first = CloseWithReplies(0), second = CloseWithReplies(0);
  for (int i = 1; i < 1024; ++i) CloseWithReplies(0);
  EXPECT_FALSE(Remembered(first));
  EXPECT_TRUE(Remembered(second));
}

TEST_F(BoundsTest, EndedSessionsKeepAtMost16384RepliesAlsoAfterDisasterRecovery) {
  Start({.machine_version = kStrideVersion});
  CloseWithReplies(1);
  ASSERT_OK(machine.StartRecovered({}, now));
  const Client first = CloseWithReplies(8192), second = CloseWithReplies(8192);
  EXPECT_TRUE(Remembered(first));
  CloseWithReplies(1);
  EXPECT_FALSE(Remembered(first));
  EXPECT_TRUE(Remembered(second));
}

TEST_F(BoundsTest, UnacknowledgedChangeEventsCarryAtMostOneMebibyte) {
  Client leader = Open(60, "l"), observer = Open();
  const Revision term = Token(Execute(leader.Next(Campaign{"e"})));
  const auto count_full_events = [&](int observers) {
    for (int i = 0; i < observers; ++i) {
      Execute(observer.Next(Observe{ObjectKind::kElection, "e", machine.revision()}));
    }
    events.clear();
    // The change has 4096 bytes: 4094 of the value, and one each of the name and the label.
    Execute(leader.Next(Proclaim{"e", term, std::string(4094, 'v')}));
    Advance(0);
    EXPECT_EQ(events.size(), static_cast<std::size_t>(observers));
    return std::count_if(events.begin(), events.end(), [](const SessionEvent& event) {
      return std::get<ChangedEvent>(event.body).change.revision != 0;
    });
  };
  EXPECT_EQ(count_full_events(256), 256);
  machine = Restore(Snapshot(machine)).value();
  EXPECT_EQ(count_full_events(1), 0);
  observer.events_seen_through = machine.revision();
  EXPECT_EQ(count_full_events(1), 1);
}

}  // namespace
}  // namespace tenure::machine
