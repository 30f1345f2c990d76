// What a client may still do after its rules are removed, and what happens to its waits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "backends/remote/remote_backend.h"
#include "machine/codec.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"
#include "tenure/observer.h"
#include "tenure/session.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"
#include "tests/support/scratch_directory.h"

namespace tenure::member {
namespace {

class LostRulesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.options().change = [this](MemberOptions& options) { options.permissions = file_; };
    std::ofstream(file_) << "certificate client use *";
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    leader_ = cluster_.Leader();
    own_ = Caller::Port(cluster_, leader_);
    other_ = OpenSessionOn(*own_, absl::Seconds(60), 99);
  }
  void ChangeRules(const std::string& rules) {
    std::ofstream(file_) << rules;
    world_.RunFor(absl::Seconds(3));
  }
  static Command Next(Session& session, Operation operation) {
    return {.session = session.id,
            .key = session.key,
            .sequence = ++session.last,
            .operation = std::move(operation)};
  }
  static Reply Execute(Caller& caller, Session& session, Operation operation) {
    return caller.AwaitReply(caller.Write(Next(session, std::move(operation))));
  }
  std::uint64_t Waiting(const std::string& lock) {
    return std::get<LockDescription>(own_->AwaitReply(own_->Read(GetLock{lock})).result).waiting;
  }

  testing::World world_{23};
  Cluster cluster_{world_};
  const testing::ScratchDirectory directory_;
  const std::string file_ = directory_ / "rules";
  testing::VirtualNode& machine_ = world_.AddNode("client");
  int leader_ = -1;
  // A port in the leader's own process. Its requests are not checked against the rules.
  std::unique_ptr<Caller> own_;
  Session other_;
};

TEST_F(LostRulesTest, SessionWithoutRulesCanRenewAndReleaseWhatItHolds) {
  auto client = Caller::Connect(cluster_, machine_, leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 1);
  const auto run = [&](Operation operation) {
    return Execute(*client, session, std::move(operation));
  };
  const Revision lock = std::get<LockGranted>(run(AcquireLock{.name = "l"}).result).token;
  const Revision term = std::get<LockGranted>(run(Campaign{.name = "e"}).result).token;
  const Revision attempt = std::get<AttemptStarted>(run(Begin{.key = "k"}).result).token;
  ChangeRules("certificate somebody use *");

  const ClientRequest listen{
      .kind = RequestKind::kListen, .session = session.id, .key = session.key};
  EXPECT_EQ(client->Await(client->Send(listen)).refusal, Refusal::kNone);
  EXPECT_EQ(client->AwaitReply(client->Write(session.Renew(1))).code, ReplyCode::kOk);
  Command reserve = Next(session, ReserveLocks{{"l"}, lock, "id", 1'000'000'000});
  reserve.machine_version = VersionFor(reserve.operation);
  EXPECT_EQ(client->Await(client->Write(reserve)).refusal, Refusal::kDenied);
  for (const Operation& operation :
       std::vector<Operation>{Downgrade{"l", lock}, ReleaseLock{"l", lock}, Resign{"e", term},
                              Extend{"", "k", attempt}, Checkpoint{"", "k", attempt, "half"},
                              FinishAttempt{"", "k", attempt}, CancelWait{99}}) {
    EXPECT_EQ(run(operation).code, ReplyCode::kOk) << operation.index();
  }
  EXPECT_TRUE(As<LockGranted>(Execute(*own_, other_, AcquireLock{.name = "l"})));
  EXPECT_EQ(client->AwaitReply(client->Write(session.Close())).code, ReplyCode::kOk);
}

TEST_F(LostRulesTest, SessionWithoutRulesCannotAcquireReadOrTouchOtherHolds) {
  auto client = Caller::Connect(cluster_, machine_, leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 1);
  const Revision theirs =
      std::get<LockGranted>(Execute(*own_, other_, AcquireLock{.name = "l"}).result).token;
  ChangeRules("certificate somebody use *");

  const auto refusal = [&](const Command& command) {
    return client->Await(client->Write(command)).refusal;
  };
  for (const Operation& operation :
       std::vector<Operation>{AcquireLock{.name = "m"}, BreakLock{.name = "l", .token = theirs},
                              Observe{.name = "e"}, AwaitOperation{.key = "k"},
                              Proclaim{.name = "e"}, GetLock{"l"}, GetStatus{}, OpenSession{1}}) {
    EXPECT_EQ(refusal(Next(session, operation)), Refusal::kDenied) << operation.index();
  }
  EXPECT_EQ(Execute(*client, session, ReleaseLock{"l", theirs}).code, ReplyCode::kNotHeld);
  // Without the session's key, a command is refused before it reaches the log.
  for (const SessionId id : {other_.id, SessionId{1}, ~SessionId{0}}) {
    Session guessed{.id = id, .key = session.key};
    EXPECT_EQ(refusal(guessed.Release("l", theirs)), Refusal::kDenied) << id;
  }
  EXPECT_EQ(client->Await(client->Listen(session.id)).refusal, Refusal::kDenied);
}

TEST_F(LostRulesTest, WaitThatLosesItsRuleIsCancelledInASessionWithThousandsOfHolds) {
  auto client = Caller::Connect(cluster_, machine_, leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 1);
  Execute(*own_, other_, AcquireLock{.name = "l"});
  for (int i = 0; i < 40; ++i) {
    AcquireAll all;
    for (int k = 0; k < 60; ++k) all.locks.push_back({absl::StrCat("mine/", i, "/", k)});
    Execute(*client, session, all);
  }
  Execute(*client, session, AcquireAll{.locks = {{"mine/free"}, {"l"}}, .wait_ns = kWaitForever});
  ASSERT_EQ(Waiting("l"), 1u);
  ChangeRules("certificate client use mine/");
  EXPECT_EQ(Waiting("l"), 0u);
  EXPECT_EQ(Waiting("mine/free"), 0u);
}

TEST_F(LostRulesTest, WaitThatLostItsRuleIsCancelledWhenItsClientReturnsViaAFollower) {
  Execute(*own_, other_, AcquireLock{.name = "l"});
  auto client = Caller::Connect(cluster_, machine_, leader_);
  Session session = OpenSessionOn(*client, absl::Seconds(30), 1);
  Execute(*client, session, Begin{.key = "k", .wait_ns = kWaitForever, .lock = "l"});
  client.reset();
  ChangeRules("certificate client use l");  // no rule covers the key "k" now
  ASSERT_EQ(Waiting("l"), 1u);

  client = Caller::Connect(cluster_, machine_, Other(cluster_, leader_));
  client->Send({.command = machine::EncodeCommand(session.Renew(1)), .forward = true});
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(Waiting("l"), 0u);
}

// The parameter: whether a follower forwards the client's requests.
class LostRulesCallerTest : public LostRulesTest, public ::testing::WithParamInterface<bool> {
 protected:
  void TearDown() override {
    session_ = tenure::Session();
    coordinator_ = Coordinator();
    world_.RunFor(absl::Seconds(1));
  }
  void Connect() {
    if (GetParam()) world_.network().SetLinks("client", cluster_.address(leader_), false);
    coordinator_ = Coordinator(
        backends::NewRemoteBackend(std::shared_ptr<Loop>(std::shared_ptr<void>(), &machine_.loop()),
                                   testing::VirtualLinks(world_, machine_),
                                   {.endpoints = {cluster_.address(Other(cluster_, leader_))},
                                    .linger = absl::ZeroDuration()}));
    bool opened = false;
    coordinator_.OpenSession({.ttl = absl::Seconds(10)}, [&](absl::StatusOr<tenure::Session> s) {
      opened = s.ok();
      if (opened) session_ = *std::move(s);
    });
    ASSERT_TRUE(world_.RunUntil([&] { return opened; }, absl::Seconds(20)));
  }
  // A callback that appends its call's status to `ends_`.
  auto RecordStatus() {
    return [ends = ends_](auto result) { ends->push_back(result.status().code()); };
  }

  Coordinator coordinator_;
  tenure::Session session_;
  const std::shared_ptr<std::vector<absl::StatusCode>> ends_ =
      std::make_shared<std::vector<absl::StatusCode>>();
};

TEST_P(LostRulesCallerTest, EachWaitWithoutARuleEndsWithPermissionDenied) {
  for (const Operation& operation :
       std::vector<Operation>{AcquireLock{.name = "l"}, AcquireLock{.name = "stays"},
                              Campaign{.name = "e"}, Begin{.scope = "s", .key = "k"}}) {
    Execute(*own_, other_, operation);
  }
  ASSERT_NO_FATAL_FAILURE(Connect());
  Observer observer = session_.election("e").Observe();
  observer.Next(absl::InfiniteDuration(), [](const absl::StatusOr<News>& /*initial*/) {});
  world_.RunFor(absl::Seconds(1));
  observer.Next(absl::InfiniteDuration(), RecordStatus());
  session_.idempotency("s").Wait("k", {}, RecordStatus());
  session_.mutex("l").Lock({}, RecordStatus());
  session_.mutex("stays").Lock({}, RecordStatus());
  session_.election("e").Campaign(CampaignOptions{}, RecordStatus());
  world_.RunFor(absl::Seconds(3));
  ASSERT_EQ(ends_->size(), 0u);

  ChangeRules("certificate client observe *\ncertificate client use stays");
  EXPECT_EQ(*ends_, std::vector(3, absl::StatusCode::kPermissionDenied));
  ChangeRules("certificate client use stays");
  EXPECT_EQ(*ends_, std::vector(4, absl::StatusCode::kPermissionDenied));
  EXPECT_EQ(Waiting("l"), 0u);
  EXPECT_EQ(Waiting("stays"), 1u);

  ChangeRules("certificate somebody use *");
  EXPECT_EQ(*ends_, std::vector(5, absl::StatusCode::kPermissionDenied));
  world_.RunFor(absl::Seconds(15));
  EXPECT_TRUE(session_.Valid());
}

TEST_P(LostRulesCallerTest, ObserverOfAPrefixNeedsARuleForAllOfItAsLongAsItWaits) {
  ASSERT_NO_FATAL_FAILURE(Connect());
  ChangeRules("certificate client observe groups/a:");
  Observer exact = session_.ObservePrefix("groups/a:");
  Observer longer = session_.ObservePrefix("groups/a:1");
  Observer shorter = session_.ObservePrefix("groups/a");
  for (Observer* const observer : {&exact, &longer, &shorter}) {
    observer->Next(absl::InfiniteDuration(), RecordStatus());
    world_.RunFor(absl::Seconds(1));
  }
  ASSERT_THAT(*ends_, ::testing::ElementsAre(absl::StatusCode::kOk, absl::StatusCode::kOk,
                                             absl::StatusCode::kPermissionDenied));
  ends_->clear();
  exact.Next(absl::InfiniteDuration(), RecordStatus());
  longer.Next(absl::InfiniteDuration(), RecordStatus());
  world_.RunFor(absl::Seconds(3));
  ASSERT_EQ(ends_->size(), 0u);

  ChangeRules("certificate client observe groups/a:1");
  EXPECT_EQ(*ends_, std::vector(1, absl::StatusCode::kPermissionDenied));
  ChangeRules("certificate somebody use *");
  EXPECT_EQ(*ends_, std::vector(2, absl::StatusCode::kPermissionDenied));
}
INSTANTIATE_TEST_SUITE_P(DirectOrForwarded, LostRulesCallerTest, ::testing::Bool());

}  // namespace
}  // namespace tenure::member
