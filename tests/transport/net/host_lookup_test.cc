// Tests which answers of DNS make a lookup forget a host's addresses.
#include "transport/net/host_lookup.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"

namespace tenure::net {
namespace {

// The search list is "a" and "b". A name without a verdict is denied.
class HostLookupTest : public ::testing::Test {
 protected:
  using Verdict = NameService::Verdict;

  std::string Find(const std::string& canonical_name, std::vector<std::string> addresses) {
    found_ = NameService::Host{canonical_name, std::move(addresses)};
    return absl::StrJoin(lookup_.Run("n1:1").value(), " ");
  }
  bool ForgetsAfterAnError() {
    found_ = absl::UnavailableError("unknown");
    return absl::IsNotFound(lookup_.Run("n1:1").status());
  }

  absl::StatusOr<NameService::Host> found_;
  std::optional<absl::StatusOr<NameService::Host>> again_;  // what a second try finds
  std::map<std::string, Verdict> verdicts_;
  HostLookup lookup_{
      {.find =
           [this](const std::string&) { return std::exchange(found_, again_.value_or(found_)); },
       .query = [this](const std::string& name,
                       bool ipv6) { return verdicts_[name + (ipv6 ? " AAAA" : "")]; },
       .search_list = [] { return std::vector<std::string>{"a", "b"}; }}};
};

TEST_F(HostLookupTest, OnlyADenialOfTheFullNameDeletesItsAddresses) {
  Find("n1.a", {"10.0.0.1:1"});
  for (const Verdict verdict : {Verdict::kFailed, Verdict::kExists}) {
    verdicts_ = {{"n1.a", verdict}};
    EXPECT_FALSE(ForgetsAfterAnError());
  }
  verdicts_ = {{"n1", Verdict::kFailed}, {"n1.b", Verdict::kFailed}};
  EXPECT_TRUE(ForgetsAfterAnError());
}

TEST_F(HostLookupTest, DenialOfOtherRecordsDeletesNothing) {
  Find("n1.a", {"[fd00::1]:1"});
  verdicts_ = {{"n1.a AAAA", Verdict::kFailed}};
  EXPECT_FALSE(ForgetsAfterAnError());
}

TEST_F(HostLookupTest, AnswerForOneKindOfRecordKeepsTheKindThatFails) {
  Find("n1.a", {"10.0.0.1:1", "[fd00::1]:1"});
  verdicts_ = {{"n1.a", Verdict::kFailed}};
  EXPECT_EQ(Find("n1.a", {"[fd00::2]:1"}), "10.0.0.1:1 [fd00::2]:1");
  verdicts_.clear();
  EXPECT_EQ(Find("n1.a", {"[fd00::2]:1"}), "[fd00::2]:1");
}

TEST_F(HostLookupTest, NamesakeInALaterDomainReplacesNoHostWhoseZoneFails) {
  Find("n1.a", {"10.0.0.1:1"});
  verdicts_ = {{"n1.a", Verdict::kFailed}};
  EXPECT_EQ(Find("n1.b", {"10.0.0.2:1"}), "10.0.0.1:1 10.0.0.2:1");
  EXPECT_EQ(Find("n1.b", {"10.0.0.3:1"}), "10.0.0.1:1 10.0.0.3:1");
}

TEST_F(HostLookupTest, NameMovesBetweenTheDomains) {
  Find("n1.a", {"10.0.0.1:1"});
  EXPECT_EQ(Find("n1.b", {"10.0.0.2:1"}), "10.0.0.2:1");
  verdicts_ = {{"n1.b", Verdict::kExists}};
  EXPECT_EQ(Find("n1.a", {"10.0.0.3:1"}), "10.0.0.3:1");
}

TEST_F(HostLookupTest, QueryThatFailsOnceLosesNoAddress) {
  Find("n1.a", {"10.0.0.1:1"});
  verdicts_ = {{"n1.a", Verdict::kExists}};
  again_ = found_;
  EXPECT_EQ(Find("n1.b", {"10.0.0.2:1"}), "10.0.0.1:1");
}

TEST_F(HostLookupTest, NameFromADomainBeyondTheKnownListIsKept) {
  Find("n1.g", {"10.0.0.1:1"});
  verdicts_ = {{"n1.g", Verdict::kFailed}};
  EXPECT_FALSE(ForgetsAfterAnError());
}

TEST_F(HostLookupTest, AliasMovesAlthoughItsSingleLabelFailsAndEndsWithItsTarget) {
  Find("host7.c", {"10.0.0.1:1"});
  verdicts_ = {{"host7.c", Verdict::kExists}, {"n1.a", Verdict::kExists}, {"n1", Verdict::kFailed}};
  EXPECT_EQ(Find("host8.c", {"10.0.0.2:1"}), "10.0.0.2:1");
  EXPECT_TRUE(ForgetsAfterAnError());
}

TEST_F(HostLookupTest, AliasIsDeletedOnceAllItsFullNamesAreDenied) {
  Find("host7.c", {"10.0.0.1:1"});
  verdicts_ = {{"host7.c", Verdict::kExists}, {"n1.b", Verdict::kFailed}};
  EXPECT_FALSE(ForgetsAfterAnError());
  verdicts_.erase("n1.b");
  EXPECT_TRUE(ForgetsAfterAnError());
}

}  // namespace
}  // namespace tenure::net
