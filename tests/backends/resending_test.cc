// Which calls the remote backend resends, and which it fails.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "tests/backends/remote_backend_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST_F(RemoteBackendTest, CallsBeyondPendingLimitAreRefusedExceptReleases) {
  MakeBackend({.calls_max = 10});
  std::vector<std::optional<absl::StatusOr<Reply>>> outcomes(14);
  for (int i = 0; i < 11; ++i) Call(AcquireLock{.name = "x"}, &outcomes[i]);
  EXPECT_FALSE(outcomes[9].has_value());
  ASSERT_TRUE(outcomes[10].has_value());
  EXPECT_EQ(outcomes[10]->status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_GT(RetryAfter(outcomes[10]->status()), absl::ZeroDuration());
  for (int i = 11; i < 14; ++i) {
    Call(ReleaseLock{.name = "x", .token = 1}, &outcomes[i]);
    EXPECT_FALSE(outcomes[i].has_value());
  }
  backend_->Shutdown();
  Settle();
}

// A new leader's refusal says nothing about the request that was sent to the earlier leader.
// "Nothing happened" would be wrong: that acquire may still be granted, without its caller knowing.
TEST_F(RemoteBackendTest, RefusedResendIsRetriedOrUncertainBecauseFirstSendMayHaveRun) {
  std::optional<absl::StatusOr<Reply>> insists, version, once;
  Call(AcquireLock{.name = "x"}, &insists, {.timeout = absl::Seconds(10)});
  Call(AcquireLock{.name = "y"}, &version, {.timeout = absl::Seconds(10)});
  FakeLink* const first = AwaitConnected("a:1");
  ASSERT_EQ(first->sent.size(), 2u);
  LinkSink* const its_sink = first->sink;
  OnLoop([its_sink] { its_sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const second = AwaitConnected("b:1");
  ASSERT_EQ(second->sent.size(), 2u);
  Call(AcquireLock{.name = "z"}, &once, {.timeout = absl::Seconds(10)});
  ASSERT_EQ(second->sent.size(), 3u);
  Refuse(second, second->sent[0], Refusal::kOverloaded);
  Refuse(second, second->sent[1], Refusal::kVersion);
  Refuse(second, second->sent[2], Refusal::kOverloaded);
  EXPECT_FALSE(insists.has_value());
  ASSERT_TRUE(version.has_value());
  EXPECT_EQ(KindOf(version->status()), ErrorKind::kUncertain);
  ASSERT_TRUE(once.has_value()) << "its only send was refused";
  EXPECT_EQ(KindOf(once->status()), ErrorKind::kRetrySafe);
  ASSERT_TRUE(world_.RunUntil([&] { return second->sent.size() >= 4; }, absl::Seconds(1)));
  Answer(second, second->sent[3], 7);
  ASSERT_TRUE(insists.has_value());
  EXPECT_OK(*insists);
}

TEST_F(RemoteBackendTest, ReleaseIsResentWhenLeaderIsOverloaded) {
  std::optional<absl::StatusOr<Reply>> acquire, release;
  Call(AcquireLock{.name = "x"}, &acquire);
  Call(ReleaseLock{.name = "x", .token = 1}, &release);
  FakeLink* const link = AwaitConnected("a:1");
  ASSERT_EQ(link->sent.size(), 2u);
  Refuse(link, link->sent[0], Refusal::kOverloaded);
  Refuse(link, link->sent[1], Refusal::kOverloaded);
  ASSERT_TRUE(acquire.has_value());
  EXPECT_EQ(KindOf(acquire->status()), ErrorKind::kRetrySafe);
  EXPECT_FALSE(release.has_value());
  ASSERT_TRUE(world_.RunUntil([&] { return link->sent.size() == 3; }, absl::Seconds(1)));
  Answer(link, link->sent[2], 1);
  ASSERT_TRUE(release.has_value());
  EXPECT_OK(*release);
}

TEST_F(RemoteBackendTest, EachReplyResendsOneCallThatWasPushedBackAndAReleaseGoesFirst) {
  std::vector<std::optional<absl::StatusOr<Reply>>> outcomes(51);
  for (int i = 0; i < 50; ++i) Call(AcquireLock{.name = "x"}, &outcomes[i]);
  Call(ReleaseLock{.name = "x", .token = 1}, &outcomes[50]);
  FakeLink* const link = AwaitConnected("a:1");
  const std::vector<ClientRequest> first = std::exchange(link->sent, {});
  ASSERT_EQ(first.size(), outcomes.size());
  ServerMessage refusals;
  for (std::size_t i = 1; i < first.size(); ++i) {
    refusals.replies.push_back(
        {.id = first[i].id, .refusal = Refusal::kOverloaded, .busy = Busy::kQueueFull});
  }
  Send(link, std::move(refusals));
  Answer(link, first[0], 1);
  world_.RunFor(absl::Milliseconds(5));
  ASSERT_EQ(link->sent.size(), 1u);
  EXPECT_EQ(link->sent[0].id, first.back().id);
  Answer(link, first.back(), 2);
  world_.RunFor(absl::Milliseconds(5));
  ASSERT_EQ(link->sent.size(), 2u);
  EXPECT_EQ(link->sent[1].id, first[1].id);

  // Without replies, each tick resends one.
  ASSERT_TRUE(world_.RunUntil([&] { return link->sent.size() > 2; }, absl::Seconds(1)));
  EXPECT_EQ(link->sent.size(), 3u);
  for (std::size_t i = 1; i < 50; ++i) EXPECT_FALSE(outcomes[i].has_value());
  backend_->Shutdown();
  Settle();
}

TEST_F(RemoteBackendTest, RenewalThatWasPushedBackIsResentBeforeEarlierReleases) {
  std::vector<std::optional<absl::StatusOr<Reply>>> outcomes(21);
  for (int i = 0; i < 20; ++i) Call(ReleaseLock{.name = "x", .token = 1}, &outcomes[i]);
  Call(RenewSession{1}, &outcomes[20], {.retry = false});
  FakeLink* const link = AwaitConnected("a:1");
  ServerMessage refusals;
  for (const ClientRequest& request : std::exchange(link->sent, {})) {
    refusals.replies.push_back(
        {.id = request.id, .refusal = Refusal::kOverloaded, .busy = Busy::kQueueFull});
  }
  const std::uint64_t renewal = refusals.replies.back().id;
  Send(link, std::move(refusals));
  ASSERT_TRUE(world_.RunUntil([&] { return !link->sent.empty(); }, absl::Seconds(1)));
  EXPECT_EQ(link->sent[0].id, renewal);
  EXPECT_FALSE(outcomes[20].has_value());
  backend_->Shutdown();
  world_.RunFor(absl::Seconds(10));
}

TEST_F(RemoteBackendTest, CallWithInsistOptionIsResentOnOverloadUntilItsDeadline) {
  std::optional<absl::StatusOr<Reply>> late, insists;
  Call(AcquireLock{.name = "x"}, &insists, {.timeout = absl::Seconds(60), .insist = true});
  Call(AcquireLock{.name = "y"}, &late, {.timeout = absl::Seconds(1), .insist = true});
  FakeLink* const link = AwaitConnected("a:1");
  for (std::size_t answered = 0; !late.has_value(); ++answered) {
    ASSERT_TRUE(
        world_.RunUntil([&] { return link->sent.size() > answered || late; }, absl::Seconds(2)));
    if (!late) Refuse(link, link->sent[answered], Refusal::kOverloaded);
  }
  EXPECT_LE(link->sent.size(), 24u) << "too many resends to an overloaded member";
  EXPECT_EQ(late->status().code(), absl::StatusCode::kResourceExhausted) << late->status();
  EXPECT_GT(RetryAfter(late->status()), absl::ZeroDuration());
  EXPECT_FALSE(insists.has_value());
  const std::size_t before = link->sent.size();
  ASSERT_TRUE(world_.RunUntil([&] { return link->sent.size() > before; }, absl::Seconds(1)));
  Answer(link, link->sent.back(), 1);
  ASSERT_TRUE(insists.has_value());
  EXPECT_OK(*insists);
}

TEST_F(RemoteBackendTest, RefusalIsNotGivenAsTheReasonOfATimeoutAfterTheLeaderServesAgain) {
  for (const Refusal refusal : {Refusal::kOverloaded, Refusal::kDenied, Refusal::kInvalid}) {
    std::optional<absl::StatusOr<Reply>> refused, served, late;
    Call(AcquireLock{.name = "x"}, &refused);
    FakeLink* const link = AwaitConnected("a:1");
    Refuse(link, link->sent.back(), refusal);
    Call(AcquireLock{.name = "y"}, &served);
    Answer(link, link->sent.back(), 1);
    OnLoop([&] { EXPECT_OK(backend_->Trouble()); });
    Call(GetLock{.name = "z"}, &late, {.timeout = absl::Milliseconds(100)});
    ASSERT_TRUE(world_.RunUntil([&] { return late.has_value(); }, absl::Seconds(1)));
    EXPECT_EQ(late->status().code(), absl::StatusCode::kUnavailable) << late->status();
    EXPECT_THAT(std::string(late->status().message()), HasSubstr("it does not answer"));
  }
}

// A session takes the status of a wait that times out from Trouble().
TEST_F(RemoteBackendTest, RefusalThatConcernsOneRequestIsNoTroubleForOthers) {
  const std::pair<Operation, Refusal> cases[] = {
      {InitCluster{}, Refusal::kOverloaded},         {ChangeMembers{}, Refusal::kOverloaded},
      {ReadBackup{}, Refusal::kOverloaded},          {AcquireLock{.name = "x"}, Refusal::kDenied},
      {AcquireLock{.name = "x"}, Refusal::kInvalid}, {AcquireLock{.name = "x"}, Refusal::kVersion},
      {GetLock{.name = "x"}, Refusal::kUncertain}};
  for (const auto& [operation, refusal] : cases) {
    std::optional<absl::StatusOr<Reply>> refused;
    Call(operation, &refused, {.retry = false});
    FakeLink* const link = AwaitConnected("a:1");
    Refuse(link, link->sent.back(), refusal);
    ASSERT_TRUE(refused.has_value());
    OnLoop([&] { EXPECT_OK(backend_->Trouble()) << refused->status(); });
  }
}

TEST_F(RemoteBackendTest, RefusalThatConcernsOneRequestExplainsItsOwnTimeout) {
  std::optional<absl::StatusOr<Reply>> init;
  Call(InitCluster{}, &init, {.timeout = absl::Milliseconds(80), .insist = true});
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent.back(), Refusal::kOverloaded);
  ASSERT_TRUE(world_.RunUntil([&] { return init.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(init->status().code(), absl::StatusCode::kResourceExhausted) << init->status();
}

TEST_F(RemoteBackendTest, OwnRefusalExplainsATimeoutBeforeThatOfAnotherCall) {
  std::optional<absl::StatusOr<Reply>> other, read;
  Call(AcquireLock{.name = "x"}, &other);
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent.back(), Refusal::kOverloaded);
  Call(GetLock{.name = "x"}, &read, {.timeout = absl::Milliseconds(80)});
  world_.RunFor(absl::Milliseconds(1));
  Refuse(link, link->sent.back(), Refusal::kUncertain);
  ASSERT_TRUE(world_.RunUntil([&] { return read.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(read->status().code(), absl::StatusCode::kUnavailable) << read->status();
}

TEST_F(RemoteBackendTest, DeniedRenewalIsTroubleForOthers) {
  std::optional<absl::StatusOr<Reply>> renewal;
  Call(RenewSession{}, &renewal);
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent.back(), Refusal::kDenied);
  OnLoop([&] { EXPECT_EQ(backend_->Trouble().code(), absl::StatusCode::kUnavailable); });
}

// An overloaded leader still serves renewals and releases.
TEST_F(RemoteBackendTest, RefusalRemainsTheReasonUntilEveryRefusedCallIsServed) {
  std::optional<absl::StatusOr<Reply>> first, second, release;
  Call(AcquireLock{.name = "x"}, &first, {.timeout = absl::Seconds(60), .insist = true});
  Call(AcquireLock{.name = "y"}, &second, {.timeout = absl::Seconds(60), .insist = true});
  Call(ReleaseLock{.name = "z", .token = 1}, &release);
  FakeLink* const link = AwaitConnected("a:1");
  const auto trouble = [this] {
    absl::StatusCode code = absl::StatusCode::kUnknown;
    OnLoop([&] { code = backend_->Trouble().code(); });
    return code;
  };
  Refuse(link, link->sent[0], Refusal::kOverloaded);
  Refuse(link, link->sent[1], Refusal::kOverloaded);
  Answer(link, link->sent[2], 1);
  EXPECT_EQ(trouble(), absl::StatusCode::kResourceExhausted);
  ASSERT_TRUE(world_.RunUntil([&] { return link->sent.size() == 5; }, absl::Seconds(1)));
  Answer(link, link->sent[3], 2);
  EXPECT_EQ(trouble(), absl::StatusCode::kResourceExhausted);
  Answer(link, link->sent[4], 3);
  EXPECT_EQ(trouble(), absl::StatusCode::kOk);
}

// `owner` stands for the object that CallOptions::wanted points to. In real use, that object is
// destroyed when the call's session ends, or when opening the session is abandoned.
TEST_F(RemoteBackendTest, CallThatIsNoLongerWantedIsCancelledInsteadOfResent) {
  std::optional<absl::StatusOr<Reply>> left, kept;
  auto owner = std::make_shared<int>();
  Call(AcquireLock{.name = "x"}, &left, {.timeout = absl::InfiniteDuration(), .wanted = owner});
  Call(AcquireLock{.name = "y"}, &kept, {.timeout = absl::InfiniteDuration()});
  FakeLink* const first = AwaitConnected("a:1");
  ASSERT_EQ(first->sent.size(), 2u);
  owner = nullptr;
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_FALSE(left.has_value()) << "its answer may still come";
  LinkSink* const sink = first->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const second = AwaitConnected("b:1");
  ASSERT_EQ(second->sent.size(), 1u);
  Answer(second, second->sent[0], 1);
  EXPECT_TRUE(kept.has_value());
  ASSERT_TRUE(world_.RunUntil([&] { return left.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(left->status().code(), absl::StatusCode::kCancelled);
}

// The release's first, unanswered send may have taken effect before the session ended. So the
// caller must get an uncertain error instead of kSessionEnded.
TEST_F(RemoteBackendTest, SessionEndedAnswerToResentReleaseIsUncertain) {
  std::vector<std::optional<absl::StatusOr<Reply>>> outcomes(2);
  Command command;
  command.sequence = 1;
  command.operation = ReleaseLock{.name = "x", .token = 1};
  const auto call = [&](std::optional<absl::StatusOr<Reply>>& outcome) {
    backend_->Call(command, {}, [&](absl::StatusOr<Reply> reply) { outcome = std::move(reply); });
    Settle();
  };
  const auto end = [&](FakeLink* link, std::size_t i) {
    Reply reply;
    reply.code = ReplyCode::kSessionEnded;
    Send(link, {.replies = {{.id = link->sent.at(i).id, .reply = machine::EncodeReply(reply)}}});
  };
  call(outcomes[0]);
  LinkSink* const sink = AwaitConnected("a:1")->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const link = AwaitConnected("b:1");
  call(outcomes[1]);
  end(link, 0);
  end(link, 1);
  ASSERT_TRUE(outcomes[0].has_value());
  ASSERT_TRUE(outcomes[1].has_value());
  EXPECT_EQ(KindOf(outcomes[0]->status()), ErrorKind::kUncertain);
  ASSERT_OK(*outcomes[1]) << "a release that was sent once has a definite answer";
  EXPECT_EQ((*outcomes[1])->code, ReplyCode::kSessionEnded);
}

// Unlike for a release, kSessionEnded is a definite result here: any leadership that the first send
// won ended with the session.
TEST_F(RemoteBackendTest, SessionEndedAnswerToResentCampaignIsReturnedAsDefinite) {
  Command command;
  command.sequence = 1;
  command.operation = Campaign{.name = "x"};
  std::optional<absl::StatusOr<Reply>> outcome;
  backend_->Call(command, {}, [&](absl::StatusOr<Reply> reply) { outcome = std::move(reply); });
  Settle();
  LinkSink* const sink = AwaitConnected("a:1")->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const link = AwaitConnected("b:1");
  Reply reply;
  reply.code = ReplyCode::kSessionEnded;
  Send(link, {.replies = {{.id = link->sent.at(0).id, .reply = machine::EncodeReply(reply)}}});
  ASSERT_TRUE(outcome.has_value());
  ASSERT_OK(*outcome);
  EXPECT_EQ((*outcome)->code, ReplyCode::kSessionEnded);
}

TEST_F(RemoteBackendTest, CallIsResentWhenMemberAnswersThatItsOutcomeIsUncertain) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome);
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent[0], Refusal::kUncertain);
  ASSERT_TRUE(world_.RunUntil([&] { return link->sent.size() == 2; }, absl::Seconds(1)));
  Answer(link, link->sent[1], 9);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, PermanentErrorsAreReturnedWithoutRetry) {
  std::optional<absl::StatusOr<Reply>> invalid, version, garbage;
  Call(AcquireLock{.name = "x"}, &invalid);
  Call(AcquireLock{.name = "x"}, &version);
  Call(AcquireLock{.name = "x"}, &garbage);
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent[0], Refusal::kInvalid);
  Refuse(link, link->sent[1], Refusal::kVersion);
  Send(link, {.replies = {{.id = link->sent[2].id, .reply = "\xff\xff"}}});
  ASSERT_TRUE(invalid.has_value());
  ASSERT_TRUE(version.has_value());
  ASSERT_TRUE(garbage.has_value());
  EXPECT_EQ(invalid->status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(invalid->status().message()), HasSubstr("because"));
  EXPECT_EQ(version->status().code(), absl::StatusCode::kUnimplemented);
  EXPECT_FALSE(garbage->ok());
}

}  // namespace
}  // namespace tenure::backends
