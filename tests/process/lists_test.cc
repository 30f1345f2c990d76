// Lists of more than a page, and other clients' text in a terminal.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/status.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class ListsTest : public ProcessTest {
 protected:
  Result Run(const std::vector<std::string>& arguments) {
    return RunTenure(arguments, cluster_.endpoints());
  }
  nlohmann::json Json(const std::vector<std::string>& arguments) {
    return nlohmann::json::parse(Run(arguments).out);
  }

  Cluster cluster_{{.members = 1, .data = "", .flags = {}}};
};

TEST_F(ListsTest, PagesFormOneTableOrOneObject) {
  constexpr std::size_t kCount = 2100;
  EXPECT_EQ(Run({"inspect", "locks", "--json"}).out, "{\"locks\":[]}\n");
  ASSERT_EQ(Run({"history", "--record=*"}).status, 0);
  absl::StatusOr<Coordinator> client =
      Open("tenure://" + cluster_.endpoints(), {.session = {.ttl = absl::Seconds(60)}});
  ASSERT_OK(client);
  std::vector<LockGuard> guards;
  for (std::size_t i = 0; i < kCount; ++i)
    guards.push_back(client->mutex(absl::StrCat("l", 10'000 + i)).Lock().value());

  for (const char* const list : {"locks", "holders"}) {
    EXPECT_EQ(Json({"inspect", list, "--json"}).at(list).size(), kCount);
    const std::vector<std::string> lines =
        absl::StrSplit(Run({"inspect", list}).out, '\n', absl::SkipEmpty());
    ASSERT_EQ(lines.size(), kCount + 1);
    EXPECT_THAT(lines.back(), ::testing::StartsWith("l12099  "));
  }
  const nlohmann::json all = Json({"history", "l", "--prefix", "--json"});
  ASSERT_EQ(all["records"].size(), kCount);
  EXPECT_EQ(all["records"].back()["name"], "l12099");
  EXPECT_EQ(all["next"], 0);
  const nlohmann::json last = Json({"history", "l", "--prefix", "--last=1500", "--json"});
  ASSERT_EQ(last["records"].size(), 1500u);
  EXPECT_EQ(last["records"][0]["name"], "l10600");
  EXPECT_EQ(last["next"], last["records"][0]["number"]);
}

TEST_F(ListsTest, AnotherClientsTextDoesNotControlTheTerminal) {
  const std::string odd = std::string("\x1b[2J\xc2\x9b") + '\xe2' + '\x80' + '\xae';
  const auto is_plain = AllOf(HasSubstr("[2J"), Not(HasSubstr("\x1b")), Not(HasSubstr("\xc2\x9b")),
                              Not(HasSubstr("\x80\xae")));
  Process holder = Tenure({"lock", "x", "--value=" + odd, "--", "sh", "-c", "echo holds; exec cat"},
                          cluster_.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("holds"));
  EXPECT_THAT(Run({"inspect", "locks"}).out, is_plain);
  EXPECT_THAT(Run({"inspect", "locks", "--json"}).out, is_plain);
  EXPECT_EQ(cluster_.Lock("x")["holder"]["value"], odd);
  ASSERT_EQ(Run({"break", "lock", "x", "--reason=" + odd}).status, 0);
  EXPECT_THAT(holder.Wait().err, is_plain);
  EXPECT_THAT(Run({"forget", odd}).err, is_plain);
  EXPECT_THAT(Run({odd}).err, is_plain);
}

}  // namespace
}  // namespace tenure::process
