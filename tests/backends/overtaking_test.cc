// In the remote backend, renewals and releases overtake queued calls. Other calls keep their
// order.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <variant>

#include "tests/backends/remote_backend_fixture.h"

namespace tenure::backends {
namespace {

class CallQueueTest : public RemoteBackendTest {
 protected:
  static constexpr std::size_t kInFlightMax = 8192;
  static constexpr std::size_t kCalls = kInFlightMax + 100;

  CallQueueTest() {
    Start(GetStatus{}, /*sequence=*/0);
    link_ = AwaitConnected("a:1");
    AnswerAll();
  }
  ~CallQueueTest() override {
    backend_ = nullptr;
    Settle();
  }

  void Start(Operation operation, Sequence sequence, absl::Duration timeout = absl::Minutes(1)) {
    backend_->Call({.sequence = sequence, .operation = std::move(operation)}, {.timeout = timeout},
                   [this](const absl::StatusOr<Reply>& answer) { last_ = answer.status(); });
  }
  // Starts 100 calls more than may be in flight.
  void StartMany() {
    for (Sequence sequence = 1; sequence <= kCalls; ++sequence) Start(AcquireLock{"x"}, sequence);
  }
  void Renew() { Start(RenewSession{1}, /*sequence=*/0); }
  void AnswerAll() {
    ServerMessage message;
    const std::string reply = machine::EncodeReply({});
    for (const ClientRequest& request : std::exchange(link_->sent, {})) {
      message.replies.push_back({.id = request.id, .reply = reply});
    }
    Send(link_, std::move(message));
  }
  Command Sent(std::size_t at) const { return *machine::DecodeCommand(link_->sent.at(at).command); }
  bool IsRenewal(std::size_t at) const {
    return std::holds_alternative<RenewSession>(Sent(at).operation);
  }
  void ExpectTheRestInOrder() {
    ASSERT_EQ(link_->sent.size(), kCalls - kInFlightMax);
    for (std::size_t i = 0; i < link_->sent.size(); ++i) {
      EXPECT_EQ(Sent(i).sequence, kInFlightMax + 1 + i);
    }
  }

  FakeLink* link_ = nullptr;
  absl::Status last_;
};

TEST_F(CallQueueTest, RenewalIsSentBeforeEarlierCallsThatStillWaitForTheLoop) {
  const TimerHandle timer = node_.loop().At(node_.loop().Now(), [this] { Renew(); });
  for (Sequence sequence = 1; sequence <= 1000; ++sequence) Start(AcquireLock{"x"}, sequence);
  Settle();
  ASSERT_EQ(link_->sent.size(), 1001u);
  EXPECT_TRUE(IsRenewal(0));
  for (Sequence sequence = 1; sequence <= 1000; ++sequence) {
    EXPECT_EQ(Sent(sequence).sequence, sequence);
  }
}

TEST_F(CallQueueTest, RenewalOvertakesCallsQueuedByTheInFlightLimit) {
  StartMany();
  world_.RunFor(absl::Milliseconds(50));  // periodic ticks must not send queued calls either
  Renew();
  Settle();
  ASSERT_EQ(link_->sent.size(), kInFlightMax + 1);
  EXPECT_TRUE(IsRenewal(kInFlightMax));
  AnswerAll();
  ExpectTheRestInOrder();
}

TEST_F(CallQueueTest, ReleaseAndUrgentCallWaitForRoomAndThenGoFirst) {
  StartMany();
  Start(ReleaseLock{"y"}, kCalls + 1);
  backend_->Call({.sequence = kCalls + 2, .operation = AwaitOperation{"s", "k"}}, {.urgent = true},
                 [](const absl::StatusOr<Reply>&) {});
  Settle();
  ASSERT_EQ(link_->sent.size(), kInFlightMax);
  AnswerAll();
  EXPECT_EQ(Sent(0).sequence, kCalls + 1);
  EXPECT_EQ(Sent(1).sequence, kCalls + 2);
  EXPECT_EQ(Sent(2).sequence, kInFlightMax + 1);
}

TEST_F(CallQueueTest, FirstUncertainRefusalResendsAllCallsAndTheSecondOnlyAFew) {
  for (Sequence sequence = 1; sequence <= 1000; ++sequence) Start(Begin{"s", "k"}, sequence);
  Settle();
  for (const std::size_t resent : {1000, 32}) {
    ServerMessage refusals;
    for (const ClientRequest& request : std::exchange(link_->sent, {}))
      refusals.replies.push_back({.id = request.id, .refusal = Refusal::kUncertain});
    Send(link_, std::move(refusals));
    world_.RunFor(absl::Milliseconds(50));
    EXPECT_EQ(link_->sent.size(), resent);
  }
  Close(link_, absl::UnavailableError("gone"));
  EXPECT_EQ(AwaitConnected("b:1")->sent.size(), 1000u);
}

TEST_F(CallQueueTest, ReconnectResendsUpToInFlightLimitPlusRenewalAndKeepsOrder) {
  StartMany();
  Renew();
  Settle();
  Close(link_, absl::UnavailableError("gone"));
  link_ = AwaitConnected("b:1");
  ASSERT_EQ(link_->sent.size(), kInFlightMax + 1);
  EXPECT_TRUE(IsRenewal(kInFlightMax));
  AnswerAll();
  ExpectTheRestInOrder();
}

TEST_F(CallQueueTest, LargeCallsQueueAtInFlightByteLimitAndRenewalOvertakesThem) {
  const AcquireLock megabyte{std::string(1 << 20, 'x')};
  for (Sequence sequence = 1; sequence <= 6; ++sequence) Start(megabyte, sequence);
  Renew();
  Settle();
  ASSERT_EQ(link_->sent.size(), 5u);
  EXPECT_TRUE(IsRenewal(4));
  AnswerAll();
  EXPECT_EQ(link_->sent.size(), 2u);
}

TEST_F(CallQueueTest, CallThatTimesOutInTheQueueIsRetrySafeAndNeverSent) {
  Start(AcquireLock{std::string(4 << 20, 'x')}, 1);
  Start(AcquireLock{"y"}, 2, absl::Milliseconds(10));
  world_.RunFor(absl::Milliseconds(50));
  EXPECT_EQ(KindOf(last_), ErrorKind::kRetrySafe) << last_;
  AnswerAll();
  EXPECT_TRUE(link_->sent.empty());
}

TEST_F(CallQueueTest, ReadingBackendsLastErrorFromOutsideTheLoopAbortsProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(backend_->Trouble().IgnoreError(), "the caller is on the Loop");
}

}  // namespace
}  // namespace tenure::backends
