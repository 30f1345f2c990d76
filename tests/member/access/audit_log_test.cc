// The audit log writes a line for a limited number of refusals, and only counts the rest.
#include "member/access/audit_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/member/recording_host.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

class AuditLogTest : public ::testing::Test {
 protected:
  void Deny(const std::string& who, int times) {
    for (int i = 0; i < times; ++i) log_.WriteRefusal({"denied", who, "h 1", "", ""}, true);
  }
  // The total number of refusals in the audit log: one for each ordinary line, plus each
  // "refusals_left_out" count.
  int Accounted() const {
    int sum = 0;
    for (const std::string& line : lines_) {
      const bool counts = line.find("refusals_left_out") != std::string::npos;
      sum += counts ? std::stoi(line.substr(line.rfind(':') + 1)) : 1;
    }
    return sum;
  }

  RecordingHost host_;
  std::vector<std::string> lines_;
  AuditLog log_{&host_, [this](absl::string_view line) { lines_.emplace_back(line); }};
};

TEST_F(AuditLogTest, RefusalOfAQuietClientIsWrittenDespiteFloodsFromOthers) {
  for (int i = 0; i < 50; ++i) Deny(absl::StrCat("loud", i), 150);
  EXPECT_EQ(lines_.size(), 1050u);
  Deny("quiet", 1);
  EXPECT_THAT(lines_.back(), HasSubstr(R"("who":"quiet")"));
}

TEST_F(AuditLogTest, RefusalLinesOfUnnamedClientsAreLimitedPerHostAndReason) {
  const auto refuse = [this](const std::string& from, const char* why) {
    log_.WriteRefusal({"refused", "unknown", from, "connect", why}, false);
  };
  for (int port = 0; port < 150; ++port) refuse(absl::StrCat("10.0.0.1 ", port), "no certificate");
  refuse("10.0.0.2 1", "no certificate");
  refuse("10.0.0.1 1", "expired");
  EXPECT_EQ(lines_.size(), 102u);
  log_.Flush();
  EXPECT_THAT(lines_.back(), HasSubstr(R"("from":"10.0.0.1",)"));
  EXPECT_EQ(Accounted(), 152);
}

TEST_F(AuditLogTest, RefusalsOfTooManyDistinctClientsAreCountedTogetherAsOthers) {
  for (int i = 0; i < 1500; ++i) Deny(absl::StrCat("c", i), 3);
  host_.now = log_.due();
  log_.WriteCountsIfDue();
  EXPECT_THAT(lines_.back(), HasSubstr(R"("who":"others")"));
  EXPECT_EQ(Accounted(), 4500);
  EXPECT_EQ(log_.due(), Instant::InfiniteFuture());
}

TEST_F(AuditLogTest, ControlsInAnyFieldAreEscaped) {
  // NOLINTNEXTLINE(misc-misleading-bidirectional): the test needs that character
  const std::string text = "a\n\x7f\u009b\u2028\u202e";
  log_.WriteRefusal({"denied", text, text, text, text}, true);
  ASSERT_EQ(lines_.size(), 1u);
  for (const char* const field : {"who", "from", "what", "why"}) {
    EXPECT_THAT(lines_[0],
                HasSubstr(absl::StrCat(field, R"(":"a\u000a\u007f\u009b\u2028\u202e")")));
  }
}

TEST_F(AuditLogTest, EachRequestGetsOneResult) {
  const AuditLog::Source first{Requester::Kind::kConnection, 1}, second{Requester::Kind::kPort, 1};
  for (const std::uint64_t id : {1, 2, 3, 4})
    log_.WriteRequest(first, id, {"break", "a", "", "", ""});
  log_.WriteRequest(second, 1, {"break", "b", "", "", ""});
  lines_.clear();
  log_.OnReplies(first,
                 {{.id = 1, .answer = std::make_shared<Reply>()},
                  {.id = 2, .answer = std::make_shared<Reply>(Reply{.code = ReplyCode::kInvalid})},
                  {.id = 3, .refusal = Refusal::kUncertain},
                  {.id = 9}});
  log_.OnClosed(first);
  log_.Flush();
  EXPECT_THAT(lines_, ::testing::ElementsAre(
                          HasSubstr(R"("result":"ok")"), HasSubstr(R"("result":"failed")"),
                          HasSubstr(R"("result":"unknown")"), HasSubstr("the client left"),
                          HasSubstr("the member stopped")));
}

TEST_F(AuditLogTest, RequestBeyond1024UnansweredOnesEndsAnEarlierOneAsUnknown) {
  const AuditLog::Source source{Requester::Kind::kConnection, 1};
  for (std::uint64_t id = 1; id <= 1024; ++id)
    log_.WriteRequest(source, id, {"break", absl::StrCat("c", id), "", "", ""});
  ASSERT_EQ(lines_.size(), 1024u);
  log_.WriteRequest(source, 1025, {"break", "last", "", "", ""});
  EXPECT_THAT(lines_.back(), HasSubstr(R"("who":"c1")"));
  EXPECT_THAT(lines_.back(), HasSubstr(R"(too many requests are unanswered","result":"unknown")"));
  log_.Flush();
  EXPECT_EQ(lines_.size(), 2 * 1025u);
}

}  // namespace
}  // namespace tenure::member
