// Quotas in a whole cluster. A client's authenticated name selects its quota, at every member.
// Requests over the rate are refused before they reach the log.
#include "machine/quotas.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;
using testing::World;

class QuotasTest : public ::testing::Test {
 protected:
  void Begin() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    leader_ = cluster_.Leader();
    admin_ = Caller::Port(cluster_, leader_);
    session_ = OpenSessionOn(*admin_, absl::Seconds(60), 1);
  }
  Reply Set(const Quota& quota) {
    Command command;
    command.machine_version = machine::kQuotasVersion;
    command.session = session_.id;
    command.key = session_.key;
    command.sequence = ++session_.last;
    command.operation = SetQuota{quota};
    return admin_->AwaitReply(admin_->Write(command));
  }
  static Command OpenAs(std::uint64_t key, const std::string& claimed = "") {
    Command command = Session{.key = {0x0be, key}}.Open(absl::Seconds(30));
    std::get<OpenSession>(command.operation).client = claimed;
    command.machine_version = VersionFor(command.operation);
    return command;
  }
  // Sends the command and waits for the reply. A follower forwards it to the leader.
  static Reply Ask(Caller& client, const Command& command) {
    return client.AwaitReply(
        client.Send({.command = machine::EncodeCommand(command), .forward = true, .client = "x"}));
  }

  World world_{7};
  Cluster cluster_{world_};
  std::unique_ptr<Caller> admin_;
  Session session_;
  int leader_ = -1;
};

TEST_F(QuotasTest, X4_QuotaFollowsTheAuthenticatedNameAtEveryMember) {
  Begin();
  ASSERT_EQ(Set({.whose = "orders", .sessions = 1}).code, ReplyCode::kOk);
  testing::VirtualNode& orders = world_.AddNode("orders");
  const int follower = Other(cluster_, leader_);
  const auto near = Caller::Connect(cluster_, orders, leader_);
  const auto far = Caller::Connect(cluster_, orders, follower);
  EXPECT_EQ(Ask(*far, OpenAs(1)).code, ReplyCode::kOk);
  EXPECT_THAT(Ask(*near, OpenAs(2, "billing")).message, HasSubstr("the client orders"));
  EXPECT_THAT(Ask(*far, OpenAs(3, "billing")).message, HasSubstr("the client orders"));
  const auto other = Caller::Connect(cluster_, world_.AddNode("billing"), follower);
  EXPECT_EQ(Ask(*other, OpenAs(4, "orders")).code, ReplyCode::kOk);
  ASSERT_TRUE(cluster_.AwaitConverged());
  cluster_.CheckHashes();
}

TEST_F(QuotasTest, X4_FloodIsRefusedButRenewalsAndReleasesPass) {
  Begin();
  const auto client = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 9);
  const Reply held =
      client->AwaitReply(client->Write(session.Acquire("orders/1", absl::ZeroDuration())));
  ASSERT_EQ(Set({.whose = "*", .commands_per_second = 10}).code, ReplyCode::kOk);
  std::uint64_t last = 0;
  for (int i = 0; i < 1000; ++i) {
    last = client->Write(session.Acquire("orders/1", absl::ZeroDuration()));
  }
  const ClientReply refused = client->Await(last);
  EXPECT_EQ(refused.refusal, Refusal::kOverloaded);
  EXPECT_THAT(refused.message, HasSubstr("the client orders is 10 commands a second"));
  EXPECT_EQ(client->AwaitReply(client->Write(session.Renew(1))).code, ReplyCode::kOk);
  const Revision token = As<LockGranted>(held)->token;
  EXPECT_EQ(client->AwaitReply(client->Write(session.Release("orders/1", token))).code,
            ReplyCode::kOk);
  // Another client is not affected by the flood, because each client's commands are counted
  // separately.
  const auto other = Caller::Connect(cluster_, world_.AddNode("billing"), leader_);
  OpenSessionOn(*other, absl::Seconds(30), 10);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(client->AwaitReply(client->Read(GetLock{"orders/1"})).code, ReplyCode::kOk);
}

TEST_F(QuotasTest, X4_ExcessRenewalsAndReleasesCountAgainstTheRate) {
  Begin();
  const auto client = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  Session honest = OpenSessionOn(*client, absl::Seconds(30), 9);
  Session loud = OpenSessionOn(*client, absl::Seconds(30), 10);
  std::vector<Revision> tokens;
  for (int i = 0; i < 100; ++i) {
    const Reply held =
        client->AwaitReply(client->Write(honest.Acquire(absl::StrCat(i), absl::ZeroDuration())));
    tokens.push_back(As<LockGranted>(held)->token);
  }
  ASSERT_EQ(Set({.whose = "*", .commands_per_second = 10}).code, ReplyCode::kOk);
  const auto served = [&](const auto& send) {
    std::vector<std::uint64_t> ids;
    for (int i = 0; i < 100; ++i) ids.push_back(send(i));
    return std::count_if(ids.begin(), ids.end(), [&](std::uint64_t id) {
      return client->Await(id).refusal == Refusal::kNone;
    });
  };
  Session forged{.id = honest.id, .key = loud.key};
  EXPECT_EQ(served([&](int) { return client->Write(forged.Renew(1)); }), 10);
  EXPECT_EQ(served([&](int) {
              return client->Send({.kind = RequestKind::kListen, .session = honest.id});
            }),
            0);
  Command checkpoint = loud.Release("none", 1);
  checkpoint.operation = Checkpoint{.scope = "s", .key = "k"};
  EXPECT_EQ(served([&](int) { return client->Write(checkpoint); }), 16);
  EXPECT_EQ(served([&](int) { return client->Write(loud.Release("none", 1)); }), 16);
  EXPECT_EQ(served([&](int) { return client->Write(loud.Renew(1)); }), 16);
  EXPECT_EQ(
      served([&](int i) { return client->Write(honest.Release(absl::StrCat(i), tokens[i])); }),
      100);
  EXPECT_EQ(client->AwaitReply(client->Write(honest.Renew(1))).code, ReplyCode::kOk);
}

TEST_F(QuotasTest, ReleasesPassWhenAcquiresHaveUsedUpTheRate) {
  Begin();
  const auto client = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 9);
  ASSERT_EQ(Set({.whose = "*", .commands_per_second = 40}).code, ReplyCode::kOk);
  for (int i = 0; i < 40; ++i) {
    const Reply held =
        client->AwaitReply(client->Write(session.Acquire("a", absl::ZeroDuration())));
    ASSERT_NE(As<LockGranted>(held), nullptr);
    ASSERT_EQ(
        client->Await(client->Write(session.Release("a", As<LockGranted>(held)->token))).refusal,
        Refusal::kNone);
  }
  EXPECT_EQ(client->Await(client->Read(GetLock{"a"})).refusal, Refusal::kOverloaded);
}

// Followers answer status requests too, so each member must apply the rate quota to them.
TEST_F(QuotasTest, X4_FloodOfStatusRequestsIsRefused) {
  Begin();
  ASSERT_EQ(Set({.whose = "*", .commands_per_second = 10}).code, ReplyCode::kOk);
  ASSERT_TRUE(cluster_.AwaitConverged());
  for (const int member : {leader_, Other(cluster_, leader_)}) {
    const auto client =
        Caller::Connect(cluster_, world_.AddNode(absl::StrCat("orders", member)), member);
    const auto ask = [&] { return client->Send({.kind = RequestKind::kStatus}); };
    for (int i = 0; i < 10; ++i) EXPECT_EQ(client->Await(ask()).refusal, Refusal::kNone);
    EXPECT_EQ(client->Await(ask()).refusal, Refusal::kOverloaded);
    world_.RunFor(absl::Seconds(1));
    EXPECT_EQ(client->Await(ask()).refusal, Refusal::kNone);
  }
}

TEST_F(QuotasTest, OpenSessionEntryCarriesTheClientNameAndTheQuotasMachineVersion) {
  const auto logged = std::make_shared<Command>();
  cluster_.options().on_send = [logged](int, const Envelope& envelope) {
    const auto* append =
        std::get_if<raft::AppendRequest>(std::get_if<raft::Message>(&envelope.body));
    if (append == nullptr) return;
    for (const raft::Entry& entry : append->entries) {
      if (entry.kind != raft::EntryKind::kCommands || entry.payload_bytes() == 0) continue;
      const auto keep = [&](const Command& command) { *logged = command; };
      EXPECT_OK(machine::ForEachCommand(*entry.payload, kNewestMachineVersion, keep));
    }
  };
  Begin();
  Ask(*Caller::Connect(cluster_, world_.AddNode("orders"), leader_), OpenAs(1));
  EXPECT_EQ(std::get<OpenSession>(logged->operation).client, "orders");
  EXPECT_EQ(logged->machine_version, machine::kQuotasVersion);
}

// A member with an older program could not apply an OpenSession that has a client name, and would
// stop.
TEST_F(QuotasTest, OpenSessionWithClientNameIsRefusedUnderAnOlderMachineVersion) {
  cluster_.options().machine_versions = {{2, 1}};
  Begin();
  const auto client = Caller::Connect(cluster_, world_.AddNode("orders"), leader_);
  const ClientReply refused = client->Await(client->Write(OpenAs(1, "orders")));
  EXPECT_EQ(refused.refusal, Refusal::kVersion);
  EXPECT_EQ(Ask(*client, OpenAs(2)).code, ReplyCode::kOk);
  EXPECT_TRUE(cluster_.AwaitConverged());
}

}  // namespace
}  // namespace tenure::member
