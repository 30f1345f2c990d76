// The history of a whole cluster in virtual time: its times, and what survives. Uses the public
// API.
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class HistoryReporterTest : public ::testing::Test {
 protected:
  static constexpr std::int64_t kWorldBeginsMs = 1'893'456'000'000;  // 2030-01-01

  void Begin(bool durable) {
    for (int i = 0; i < 3; ++i)
      nodes_.push_back(&world_.AddNode(Name(i), {.disk = {.durable = durable}}));
    for (int i = 0; i < 3; ++i) Start(i);
    admin_ = Client(world_.AddNode("admin"));
    world_.RunFor(absl::Seconds(3));
  }
  void Start(int i) {
    if (!nodes_[i]->alive()) nodes_[i]->Restart();
    members_[i] = *nodes_[i]->StartMember(
        {.id = Name(i),
         .cluster = "n1=n1:1,n2=n2:1,n3=n3:1",
         .assert_new = true,
         .snapshot_log_bytes = 4096,
         .log_record = [this](const LogRecord& record) { log_.push_back(record); }});
  }
  void Kill(int i) {
    nodes_[i]->Kill();
    members_[i].reset();
  }
  static Coordinator Client(testing::VirtualNode& node) {
    return *node.Open("tenure://n1:1,n2:1,n3:1", {.session = {.label = node.name()}});
  }
  static std::string Name(int i) { return absl::StrCat("n", i + 1); }
  int Leader() { return admin_.Status()->leader.name.back() - '1'; }
  std::int64_t NowMs() const { return kWorldBeginsMs + absl::ToInt64Milliseconds(world_.now()); }
  std::vector<HistoryRecord> Records(HistoryQuery query = {}) {
    return admin_.ReadHistory(std::move(query))->records;
  }
  std::vector<std::string> Reasons(HistoryEvent event) {
    std::vector<std::string> reasons;
    for (const HistoryRecord& record : Records()) {
      if (record.event == event) reasons.push_back(record.reason);
    }
    return reasons;
  }
  absl::StatusOr<Reply> ReadLocally(int i, Operation read) {
    std::optional<absl::StatusOr<Reply>> reply;
    members_[i]->ReadLocally(std::move(read), std::nullopt,
                             [&](absl::StatusOr<Reply> got) { reply = std::move(got); });
    EXPECT_TRUE(world_.RunUntil([&] { return reply.has_value(); }, absl::Seconds(1)));
    return *reply;
  }
  // Lets a holder of `name` die, and returns when its lease has ended.
  void LoseLock(const std::string& name) {
    testing::VirtualNode& node = world_.AddNode(absl::StrCat("holder", ++holders_));
    const LockGuard guard = *Client(node).mutex(name).Lock();
    node.Kill();
    ASSERT_OK(admin_.mutex(name).Lock());
  }

  testing::World world_{3};
  std::vector<LogRecord> log_;
  std::vector<testing::VirtualNode*> nodes_;
  std::unique_ptr<Member> members_[3];
  Coordinator admin_;
  int holders_ = 0;
};

TEST_F(HistoryReporterTest, TimeIsRightAfterIdleMinutesAndOnlyTheLeaderLogsTheLoss) {
  Begin(/*durable=*/false);
  world_.RunFor(absl::Minutes(5));
  LoseLock("two\nlines");
  const std::int64_t now_ms = NowMs();
  const std::vector<HistoryRecord> records = Records({.name = "two\nlines"});
  ASSERT_EQ(records.size(), 2u);
  EXPECT_LE(std::abs(records[0].time_unix_ms - now_ms), 100);
  EXPECT_EQ(records[0].label, "holder1");
  EXPECT_EQ(records[1].label, "admin");
  EXPECT_EQ(Reasons(HistoryEvent::kStalled).size(), 0u);

  std::erase_if(log_, [](const LogRecord& line) {
    return !line.message.starts_with("lock 'two\\nlines' expired, holder 'holder1'");
  });
  ASSERT_EQ(log_.size(), 1u);
  EXPECT_EQ(log_[0].member, Name(Leader()));
  EXPECT_EQ(log_[0].level, LogRecord::Level::kWarning);
  EXPECT_THAT(log_[0].fields, ::testing::Contains(LogRecord::Field{"name", "two\nlines"}));
}

TEST_F(HistoryReporterTest, HistoryOutlivesARestartOfAllAndShowsWhyAHolderGaveUp) {
  Begin(/*durable=*/true);
  LoseLock("before");
  for (int i = 0; i < 100; ++i) ASSERT_OK(admin_.mutex("fills the log").Lock());
  const std::vector<HistoryRecord> before = Records();
  const LockGuard guard = *Client(world_.AddNode("alive")).mutex("during").Lock();
  for (int i = 0; i < 3; ++i) Kill(i);
  world_.RunFor(absl::Seconds(14));
  ASSERT_FALSE(guard.Valid());
  for (int i = 0; i < 3; ++i) Start(i);
  const std::int64_t started_ms = NowMs();
  world_.RunFor(absl::Seconds(5));

  std::vector<HistoryRecord> after = Records();
  after.resize(before.size());
  EXPECT_EQ(after, before);
  const HistoryRecord lost = Records({.name = "during"}).at(0);
  EXPECT_EQ(lost.event, HistoryEvent::kLapsed);
  EXPECT_GT(lost.time_unix_ms, started_ms);
  EXPECT_THAT(Reasons(HistoryEvent::kStalled),
              ::testing::ElementsAre(::testing::ContainsRegex("about 1[4-7]s")));
  EXPECT_EQ(Reasons(HistoryEvent::kLeaderElected).size(), 2u);
}

TEST_F(HistoryReporterTest, MemberThatReturnsEmptyGetsTheHistoryAndShowsItWithoutALeader) {
  Begin(/*durable=*/false);
  LoseLock("x");
  for (int i = 0; i < 100; ++i) ASSERT_OK(admin_.mutex("fills the log").Lock());
  const int old = Leader();
  Kill(old);
  Start(old);
  world_.RunFor(absl::Seconds(5));
  EXPECT_THAT(Reasons(HistoryEvent::kMembersChanged),
              ::testing::Contains(::testing::HasSubstr(Name(old) + " returns without its data")));
  const std::vector<HistoryRecord> records = Records();
  for (int i = 0; i < 3; ++i) {
    if (i != old) Kill(i);
  }
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(std::get<HistoryPage>(ReadLocally(old, ReadHistory{})->result).records, records);
  EXPECT_TRUE(absl::IsInvalidArgument(ReadLocally(old, CloseSession{}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(ReadLocally(old, ReadBackup{}).status()));
}

TEST_F(HistoryReporterTest, ChangeOfMembersInAnIdleClusterHasItsOwnTime) {
  Begin(/*durable=*/false);
  world_.RunFor(absl::Minutes(1));
  const int follower = (Leader() + 1) % 3;
  Kill(follower);
  Start(follower);
  const std::int64_t started_ms = NowMs();
  world_.RunFor(absl::Seconds(5));
  const std::vector<HistoryRecord> records = Records({.since_unix_ms = started_ms});
  ASSERT_FALSE(records.empty());
  EXPECT_EQ(records[0].event, HistoryEvent::kMembersChanged);
}

TEST_F(HistoryReporterTest, HangingDisksMakeTheClusterNotReadyAndAreRecordedAsAStall) {
  Begin(/*durable=*/true);
  const tenure::Session session = *admin_.OpenSession({.ttl = absl::Minutes(1)});
  for (testing::VirtualNode* const node : nodes_)
    node->disk().SetLatency(absl::Seconds(20), absl::Seconds(20));
  world_.RunFor(absl::Seconds(10));
  EXPECT_THAT(std::string(admin_.CheckReady().message()),
              ::testing::HasSubstr("has committed nothing"));
  EXPECT_FALSE(admin_.Status()->may_stop_one);
  for (testing::VirtualNode* const node : nodes_)
    node->disk().SetLatency(absl::ZeroDuration(), absl::ZeroDuration());
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(admin_.CheckReady(), absl::OkStatus());
  EXPECT_THAT(Reasons(HistoryEvent::kStalled),
              ::testing::Contains(::testing::ContainsRegex("about (19|20)s")));
}

TEST_F(HistoryReporterTest, CommandOvertakesACrowdOfLongReadsWhichAreAllAnswered) {
  Begin(/*durable=*/false);
  const tenure::Session session = *admin_.OpenSession();
  nodes_[Leader()]->SetTurnCost(absl::Milliseconds(1));
  int answered = 0;
  for (int i = 0; i < 400; ++i) {
    admin_.ReadHistory({}, absl::Seconds(5), [&answered](const absl::StatusOr<HistoryPage>& page) {
      answered += page.ok();
    });
  }
  ASSERT_TRUE(world_.RunUntil([&] { return answered > 0; }, absl::Seconds(5)));
  EXPECT_OK(session.mutex("x").Lock());
  EXPECT_LT(answered, 400);
  EXPECT_TRUE(world_.RunUntil([&] { return answered == 400; }, absl::Seconds(5)));
}

TEST_F(HistoryReporterTest, FloodOfLossesIsLoggedInPartAndTheRestIsCounted) {
  Begin(/*durable=*/false);
  testing::VirtualNode& node = world_.AddNode("holder");
  const Coordinator holder = Client(node);
  std::vector<LockGuard> guards;
  guards.reserve(199);
  for (int i = 0; i < 199; ++i) guards.push_back(*holder.mutex(absl::StrCat("lock", i)).Lock());
  node.Kill();
  log_.clear();
  world_.RunFor(absl::Seconds(15));
  std::erase_if(log_,
                [](const LogRecord& line) { return line.level != LogRecord::Level::kWarning; });
  ASSERT_EQ(log_.size(), 51u);
  EXPECT_EQ(log_.back().message, "150 more events are not in this log: see `tenure history`");
}

TEST_F(HistoryReporterTest, ManualsLoopReadsAllPagesOfMemoryToo) {
  Coordinator coordinator = *world_.AddNode("alone").Open("memory:", {.session = {.label = "me"}});
  world_.RunFor(absl::Hours(1));
  ASSERT_OK(coordinator.SetHistory({.prefixes = {"printer/"}}));
  for (int i = 0; i < 600; ++i) ASSERT_OK(coordinator.mutex("printer/3").Lock());
  std::vector<HistoryRecord> shown;
  const auto Show = [&shown](const HistoryRecord& record) { shown.push_back(record); };
  const absl::Status status = [&]() -> absl::Status {
    tenure::HistoryQuery query = {.name = "printer/3"};
    do {
      absl::StatusOr<tenure::HistoryPage> page = coordinator.ReadHistory(query);
      if (!page.ok()) return page.status();
      for (const tenure::HistoryRecord& record : page->records) Show(record);
      query.after = page->next;
    } while (query.after != 0);
    return absl::OkStatus();
  }();
  ASSERT_OK(status);
  ASSERT_EQ(shown.size(), 1200u);
  EXPECT_LE(std::abs(shown.back().time_unix_ms - NowMs()), 100);
}

}  // namespace
}  // namespace tenure::member
