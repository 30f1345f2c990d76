// Runs the SQL of examples/event_consumer.md, and checks that the page's code is that of its
// example.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "tests/manual/block.h"
#include "tests/manual/page.h"

namespace tenure::manual {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr char kTables[] = "streams_create_tables";
constexpr char kClaim[] = "streams_claim_partition";
constexpr char kStoreBatch[] = "streams_store_batch";

std::string WithoutSpaces(std::string text) {
  std::erase_if(text, absl::ascii_isspace);
  return text;
}

TEST(EventStreamsPageTest, CodeAndSqlAreThoseOfTheExample) {
  std::vector<std::string> pieces = {Block("streams_consume_partition")};
  for (const char* name : {kTables, kClaim, kStoreBatch}) {
    for (const std::string& statement : SqlOf(name)) pieces.push_back(statement);
  }
  const std::string example = WithoutSpaces(TextOf("examples/event_consumer.cc"));
  for (const std::string& piece : pieces) {
    EXPECT_TRUE(absl::StrContains(example, WithoutSpaces(piece))) << piece;
  }
}

class SqlOffsetTest : public SqlTest {
 protected:
  std::vector<std::string> Claim(const std::string& token) {
    return Execute(SqlOf(kClaim), {{":part", "3"}, {":token", token}}).rows;
  }
  // Stores an event of 100 cents, and ends the transaction with `end`. False if it is refused.
  bool Store(const std::string& token, const std::string& id, const std::string& end = "COMMIT") {
    const Values values = {
        {":part", "3"}, {":token", token}, {":id", id}, {":account", "bob"}, {":cents", "100"}};
    const std::unique_ptr<Connection> connection = database_->Connect();
    for (const std::string& statement : SqlOf(kStoreBatch)) {
      const Answer answer = connection->Run(statement == "COMMIT" ? end : statement, values);
      if (absl::StartsWith(statement, "UPDATE") && answer.rows.empty()) return false;
    }
    return true;
  }
};

TEST_P(SqlOffsetTest, NewOwnerContinuesAtLastCommitAndShutsOutEarlierOwner) {
  Execute(SqlOf(kTables));
  EXPECT_THAT(Claim("9"), ElementsAre("0"));
  EXPECT_TRUE(Store("9", "1-0"));
  EXPECT_TRUE(Store("9", "2-0", "ROLLBACK"));
  EXPECT_THAT(Claim("10"), ElementsAre("1-0"));
  EXPECT_FALSE(Store("9", "2-0"));
  EXPECT_THAT(Claim("9"), IsEmpty());
  EXPECT_TRUE(Store("10", "2-0"));
  EXPECT_THAT(Execute({"SELECT cents FROM sums"}).rows, ElementsAre("200"));
}

INSTANTIATE_TEST_SUITE_P(Systems, SqlOffsetTest, ::testing::ValuesIn(kSystems), SystemName);

}  // namespace
}  // namespace tenure::manual
