// Tests the levels and fields of a member's log, and the sink that docs/reference/logs.md shows.
#include "member/log_sinks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"

namespace tenure::member {
namespace {

#include "blocks/log_sink_problems.inc"

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::StartsWith;

class LogSinksTest : public ::testing::Test {
 protected:
  LogSinksTest() {
    cluster_.options().change = [this](MemberOptions& options) {
      options.limits.sessions = 5;
      options.log_record = [this](const LogRecord& record) {
        records_[record.member].push_back(record);
      };
    };
  }
  // Each record must have an event, and `log` must have got the same lines without those of kDebug.
  void TearDown() override {
    for (int i = 0; i < cluster_.size(); ++i) {
      if (!records_.contains(cluster_.name(i))) continue;
      std::vector<std::string> lines;
      for (const LogRecord& record : records_[cluster_.name(i)]) {
        EXPECT_NE(EventOf(record), "") << record.message;
        if (record.level != LogLevel::kDebug)
          lines.push_back(record.member + ": " + record.message);
      }
      EXPECT_EQ(lines, cluster_.log(i));
    }
  }

  int StartAndAwaitLeader() {
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.AwaitConverged());
    world_.RunFor(absl::Seconds(1));
    return cluster_.Leader();
  }
  static std::string EventOf(const LogRecord& record) {
    for (const LogRecord::Field& field : record.fields) {
      if (field.key == "event") return field.value;
    }
    return "";
  }
  // The level and the other fields of each record of `event`, as in "info leader=n1 term=2".
  std::vector<std::string> Logged(int member, const std::string& event) {
    constexpr const char* kLevels[] = {"debug", "info", "warning", "error"};
    std::vector<std::string> found;
    for (const LogRecord& record : records_[cluster_.name(member)]) {
      if (EventOf(record) != event) continue;
      std::string& text = found.emplace_back(kLevels[static_cast<int>(record.level)]);
      for (const LogRecord::Field& field : record.fields) {
        if (field.key != "event") absl::StrAppend(&text, " ", field.key, "=", field.value);
      }
    }
    return found;
  }

  std::map<std::string, std::vector<LogRecord>> records_;
  Problems problems_;
  testing::World world_{7};
  Cluster cluster_{world_};
};

TEST_F(LogSinksTest, FirstStartLogsClusterLeaderAndTermAsInfoOnEveryMember) {
  const int leader = StartAndAwaitLeader();
  const ClusterStatus status = cluster_.Status(leader);
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(Logged(i, "started"), ElementsAre("info"));
    EXPECT_THAT(Logged(i, "cluster_entered"),
                ElementsAre("info cluster=" + status.cluster.ToString()));
    EXPECT_THAT(
        Logged(i, "leader_elected"),
        Contains(absl::StrCat("info leader=", cluster_.name(leader), " term=", status.term)));
    for (const LogRecord& record : records_[cluster_.name(i)])
      EXPECT_LT(record.level, LogLevel::kWarning) << record.message;
  }
  EXPECT_THAT(Logged(leader, "election"), Contains(absl::StrCat("debug term=", status.term)));
}

TEST_F(LogSinksTest, MemberThatLostItsDataIsNamedAsPeerUntilItVotesAgain) {
  const int leader = StartAndAwaitLeader();
  const int other = Other(cluster_, leader);
  cluster_.Restart(other);
  world_.RunFor(absl::Seconds(10));
  const std::string peer = " peer=" + cluster_.name(other);
  EXPECT_THAT(Logged(leader, "peer_lost"), ElementsAre("warning" + peer));
  EXPECT_THAT(Logged(leader, "peer_joined"), ElementsAre("info" + peer));
  EXPECT_THAT(Logged(leader, "peer_promoted"), ElementsAre("info" + peer));
}

TEST_F(LogSinksTest, RemovedMemberLogsAnErrorWithItsStatusCode) {
  const int leader = StartAndAwaitLeader();
  const int other = Other(cluster_, leader);
  const std::unique_ptr<Caller> admin = Caller::Port(cluster_, leader);
  admin->AwaitReply(admin->Change(MemberAction::kRemove, cluster_.name(other)));
  world_.RunFor(absl::Seconds(10));
  EXPECT_THAT(Logged(leader, "peer_removed"), ElementsAre("info peer=" + cluster_.name(other)));
  EXPECT_THAT(Logged(other, "failed"), ElementsAre("error code=PERMISSION_DENIED"));
}

TEST_F(LogSinksTest, LimitIsAWarningWhenNearAndAnErrorWhenReached) {
  const int leader = StartAndAwaitLeader();
  const std::unique_ptr<Caller> caller = Caller::Port(cluster_, leader);
  for (std::uint64_t key = 1; key <= 5; ++key) {
    OpenSessionOn(*caller, absl::Seconds(60), key);
    world_.RunFor(absl::Seconds(2));
  }
  EXPECT_THAT(Logged(leader, "limit_near"), ElementsAre("warning limit=sessions used=4 max=5"));
  EXPECT_THAT(Logged(leader, "limit_reached"), ElementsAre("error limit=sessions used=5 max=5"));
}

TEST_F(LogSinksTest, ExpiredLockIsAWarningWithNameSessionAndToken) {
  const int leader = StartAndAwaitLeader();
  const std::unique_ptr<Caller> caller = Caller::Port(cluster_, leader);
  Session session = OpenSessionOn(*caller, absl::Seconds(2), 1);
  caller->AwaitReply(caller->Write(session.Acquire("orders", absl::ZeroDuration())));
  world_.RunFor(absl::Seconds(5));
  EXPECT_THAT(Logged(leader, "expired"),
              Contains(MatchesRegex(absl::StrCat("warning subject=lock name=orders session=",
                                                 session.id, " label=.* token=[0-9]+"))));
}

TEST_F(LogSinksTest, ClientsConnectionIsLoggedForDebuggingOnly) {
  const int leader = StartAndAwaitLeader();
  std::unique_ptr<Caller> client = Caller::Connect(cluster_, world_.AddNode("client"), leader);
  client->AwaitReply(client->Read(GetStatus{}));
  EXPECT_THAT(Logged(leader, "client_connected"),
              ElementsAre(MatchesRegex("debug connection=[0-9]+ address=client")));
  EXPECT_THAT(Logged(leader, "client_disconnected"), IsEmpty());
  client.reset();
  world_.RunFor(absl::Seconds(1));
  EXPECT_THAT(Logged(leader, "client_disconnected"), ElementsAre(StartsWith("debug connection=")));
}

TEST_F(LogSinksTest, StoragesProgressReachesBothSinks) {
  class Slow final : public PassingStorage {
   public:
    using PassingStorage::PassingStorage;
    absl::StatusOr<Recovered> OpenWithProgress(
        const MemberId& self, absl::FunctionRef<void(absl::string_view)> progress) override {
      progress("checks its data: 50 %");
      return Open(self);
    }
  };
  cluster_.options().storage = [](int, std::unique_ptr<Storage> below) {
    return std::make_unique<Slow>(std::move(below));
  };
  cluster_.Start(0);
  EXPECT_THAT(Logged(0, "storage_progress"), ElementsAre("info"));
  EXPECT_THAT(cluster_.log(0), Contains("n1: checks its data: 50 %"));
}

TEST(LogToSinksTest, LineIsEscapedAndTheRecordIsNot) {
  const LogRecord record = {.member = "n1", .message = "lock eve\x1b[2J\nn1: ready\u009b\xff"};
  std::string line, message;
  MemberOptions options = {.log = [&](absl::string_view text) { line = std::string(text); }};
  options.log_record = [&](const LogRecord& raw) { message = raw.message; };
  LogToSinks(options, record);
  EXPECT_EQ(line, R"(n1: lock eve\u001b[2J\u000an1: ready\u009b\xff)");
  EXPECT_EQ(message, record.message);
}

TEST_F(LogSinksTest, ManualsSinkAloneKeepsOnlyTheWarning) {
  cluster_.options().change = [this](MemberOptions& options) {
    options.log = nullptr;
    problems_.Watch(options);
  };
  cluster_.Start(0);
  world_.RunFor(absl::Seconds(3));
  const std::vector<LogRecord> problems = problems_.Take();
  ASSERT_EQ(problems.size(), 1u);
  EXPECT_EQ(problems[0].member, "n1");
  EXPECT_EQ(EventOf(problems[0]), "no_cluster");
  EXPECT_TRUE(problems_.Take().empty());
}

}  // namespace
}  // namespace tenure::member
