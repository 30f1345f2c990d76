// Shared values in the state machine: limits, quotas, snapshots and versions. tests/conformance has
// the rules that all backends share.
#include <gmock/gmock.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/codec.h"
#include "machine/locks/lock.h"
#include "snapshots.h"

namespace tenure::machine {
namespace {

using ::testing::HasSubstr;

class ValuesTest : public MachineTest {
 protected:
  void SetUp() override { StartWith({}); }
  void StartWith(const Limits& limits, std::uint32_t version = kValuesVersion) {
    keys = 0;
    Start({.machine_version = version, .limits = limits});
    client_ = Open(60);
  }
  Reply Send(Client& client, Operation operation) {
    Command command = client.Next(std::move(operation));
    command.machine_version = VersionFor(command.operation);
    return Execute(command);
  }
  ReplyCode Set(const std::string& name, const std::string& bytes = "x") {
    return Send(client_, WriteValue{name, bytes}).code;
  }
  ReplyCode Erase(const std::string& name) {
    return Send(client_, WriteValue{.name = name, .erases = true}).code;
  }
  ValueList List(const std::string& after = "") const {
    return std::get<ValueList>(machine.Query(ReadValues{"", true, after}).result);
  }
  std::vector<std::uint64_t> QuotaBytes() const {
    std::vector<std::uint64_t> bytes;
    const Reply list = machine.Query(ListQuotas{});
    for (const QuotaUse& use : std::get<QuotaList>(list.result).quotas)
      bytes.push_back(use.used.bytes);
    return bytes;
  }

  Client client_;
};

TEST_F(ValuesTest, LimitCountsStoredAndObservedNamesAndRefusesOnlyNewOnes) {
  StartWith({.values_max = 2});
  ASSERT_EQ(Set("a"), ReplyCode::kOk);
  ASSERT_TRUE(Is<Observing>(Send(client_, Observe{ObjectKind::kValue, "b", machine.revision()})));
  EXPECT_EQ(machine.ListLimits().back(), (LimitUse{"values", 2, true, 2}));
  EXPECT_THAT(Send(client_, WriteValue{"c"}).message, HasSubstr("tenure limit values=N"));
  EXPECT_EQ(Send(client_, Observe{ObjectKind::kValue, "c"}).code, ReplyCode::kLimit);
  EXPECT_EQ(Set("a"), ReplyCode::kOk);
  EXPECT_EQ(Set("b"), ReplyCode::kOk);
  EXPECT_EQ(Erase("c"), ReplyCode::kOk);
  EXPECT_EQ(Erase("a"), ReplyCode::kOk);
  EXPECT_EQ(Set("c"), ReplyCode::kOk);
  EXPECT_EQ(Set("a"), ReplyCode::kLimit) << "its history is kept, but holds no place";
}

TEST_F(ValuesTest, ValueOutlastsTheEvictionOfIdleNames) {
  ASSERT_EQ(Set("kept"), ReplyCode::kOk);
  for (int i = 0; i < 1100; ++i) {
    ASSERT_EQ(Set(absl::StrCat("gone", i)), ReplyCode::kOk);
    ASSERT_EQ(Erase(absl::StrCat("gone", i)), ReplyCode::kOk);
  }
  ASSERT_EQ(List().values.size(), 1u);
  const Reply evicted =
      Send(client_, Observe{ObjectKind::kValue, "gone0", List().values[0].revision});
  EXPECT_TRUE(std::get<Observed>(evicted.result).gap);
}

TEST_F(ValuesTest, ResendGetsTheFirstReplyAndWritesNothing) {
  Command first = client_.Next(WriteValue{"v", "first"});
  first.machine_version = kValuesVersion;
  const Revision revision = std::get<ValueWritten>(Execute(first).result).revision;
  ASSERT_EQ(Set("v", "second"), ReplyCode::kOk);
  machine = *Restore(Snapshot(machine));
  EXPECT_EQ(std::get<ValueWritten>(Execute(first).result).revision, revision);
  EXPECT_EQ(List().values.at(0).bytes, "second");
}

TEST_F(ValuesTest, HoldOfAnExpiredSessionGuardsNothingBeforeTheCleanUp) {
  StartWith({.cleanup_per_entry = 1});
  Client holder = Open(1);
  Revision token = 0;
  for (int i = 0; i < 20; ++i) token = Token(Acquire(holder, absl::StrCat("m", i)));
  Advance(2);
  EXPECT_EQ(
      Send(client_, WriteValue{.name = "v", .if_held = {ObjectKind::kLock, "m19", token}}).code,
      ReplyCode::kNotHeld);
  EXPECT_TRUE(machine.HasBacklog());
}

TEST_F(ValuesTest, QuotasCountValuesAndRefuseOnlyNewNames) {
  Client orders{.key = {9, 9}};
  Command open = orders.Unsequenced(OpenSession{10 * kSecond, "host", "orders"});
  open.machine_version = kQuotasVersion;
  orders.session = Session(Execute(open));
  ASSERT_EQ(Send(orders, WriteValue{"p/a", "12345"}).code, ReplyCode::kOk);
  Send(client_, SetQuota{{.of_names = true, .whose = "p/", .bytes = 130}});
  Send(client_, SetQuota{{.whose = "orders", .bytes = 1000}});
  EXPECT_THAT(QuotaBytes(), ::testing::ElementsAre(128 + 3 + 5, 128 + 3 + 5));
  EXPECT_THAT(Send(orders, WriteValue{"p/b"}).message, HasSubstr("values"));
  ASSERT_EQ(Set("p/a", "1234567"), ReplyCode::kOk);
  machine = *Restore(Snapshot(machine));
  EXPECT_THAT(QuotaBytes(), ::testing::ElementsAre(128 + 3 + 7, 128 + 3 + 7));
  ASSERT_EQ(Erase("p/a"), ReplyCode::kOk);
  EXPECT_THAT(QuotaBytes(), ::testing::ElementsAre(0, 0));
}

TEST_F(ValuesTest, PageEndsAtAMebibyte) {
  for (int i = 0; i < 300; ++i)
    ASSERT_EQ(Set(absl::StrCat(1000 + i), std::string(4096, 'x')), ReplyCode::kOk);
  const ValueList first = List();
  EXPECT_TRUE(first.more);
  EXPECT_LT(first.values.size(), 257u);
  EXPECT_EQ(first.values.size() + List(first.values.back().name).values.size(), 300u);
}

TEST_F(ValuesTest, RecoveryKeepsValuesAndGivesTheirObserversAGap) {
  ASSERT_EQ(Set("v", "kept"), ReplyCode::kOk);
  const ValueList before = List();
  ASSERT_OK(machine.StartRecovered({}, now));
  machine = *Restore(Snapshot(machine));
  EXPECT_EQ(List().values, before.values);
  client_ = Open();
  const Reply reply = Send(client_, Observe{ObjectKind::kValue, "v", before.values.at(0).revision});
  EXPECT_TRUE(std::get<Observed>(reply.result).gap);
  EXPECT_EQ(std::get<Observed>(reply.result).holder.value, "kept");
}

TEST_F(ValuesTest, StateHashCoversNameAndBytes) {
  const auto hash = [this](const std::string& name, const std::string& bytes) {
    StartWith({});
    EXPECT_EQ(Set(name, bytes), ReplyCode::kOk);
    return machine.StateHash();
  };
  EXPECT_EQ(hash("a", "1"), hash("a", "1"));
  EXPECT_NE(hash("a", "1"), hash("a", "2"));
  EXPECT_NE(hash("a", "1"), hash("b", "1"));
}

TEST_F(ValuesTest, VersionBeforeValuesHasNeitherTheirCommandsNorTheirLimit) {
  StartWith({}, kValuesVersion - 1);
  EXPECT_EQ(machine.limits().values_max, 0u);
  EXPECT_EQ(machine.ListLimits().back().name, "ttl_max_ns");
  // A program of that version could not decode these, so they must not enter its log.
  for (const Operation& operation : std::vector<Operation>{
           WriteValue{"v"}, SetLimits{{.values = 5}}, Observe{ObjectKind::kValue, "v"},
           Observe{ObjectKind::kOperation, "v"}, Observe{kPrefixKind, "v"}}) {
    EXPECT_EQ(Send(client_, operation).code, ReplyCode::kVersion);
    EXPECT_FALSE(DecodeCommand(
                     EncodeCommand({.machine_version = kValuesVersion - 1, .operation = operation}))
                     .ok());
  }
  machine.RaiseVersion(kValuesVersion);
  EXPECT_EQ(machine.limits().values_max, 10'000u);
  EXPECT_EQ(Set("v"), ReplyCode::kOk);
  EXPECT_EQ(Send(client_, Observe{kPrefixKind, "v"}).code, ReplyCode::kInvalid);
}

}  // namespace
}  // namespace tenure::machine
