#include "transport/inprocess.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

void RunOn(Loop& loop, absl::AnyInvocable<void() &&> work) {
  OneShotEvent ran;
  loop.Post([&] {
    std::move(work)();
    ran.Set();
  });
  ASSERT_TRUE(ran.Await());
}

// A transport with a sink that records what arrives. Access the records only on the transport's
// loop.
class Endpoint final : public TransportSink {
 public:
  Endpoint(InProcessNetwork& network, const std::string& name)
      : transport(network.NewTransport()), self{.id = {name, 1}, .address = name + ":1"} {}
  ~Endpoint() override { transport->Stop(); }
  absl::Status Start() { return transport->Start(self, this); }

  void OnPeer(Envelope envelope) override {
    on_loop = on_loop && transport->loop().OnLoop();
    peers.push_back(std::move(envelope));
    if (peers.size() == expected) arrived.Set();
  }
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) override {
    last_client = connection;
    ServerMessage message;
    for (const ClientRequest& request : requests) message.replies.push_back({.id = request.id});
    transport->SendToClient(connection, std::move(message));
  }
  void OnClientClosed(ConnectionId) override { client_closed.Set(); }

  void SendTo(const std::string& name, std::uint64_t term) {
    Envelope envelope;
    envelope.from = {"somebody else", 9};
    envelope.to = {name, 1};
    envelope.body = raft::Message(raft::VoteRequest{.term = term});
    transport->Send(std::move(envelope));
  }
  std::vector<std::uint64_t> terms() const {
    std::vector<std::uint64_t> result;
    for (const Envelope& envelope : peers) {
      result.push_back(std::get<raft::VoteRequest>(std::get<raft::Message>(envelope.body)).term);
    }
    return result;
  }

  std::unique_ptr<Transport> transport;
  const Identity self;
  std::vector<Envelope> peers;
  std::size_t expected = 1;
  bool on_loop = true;
  ConnectionId last_client = 0;
  OneShotEvent arrived;
  OneShotEvent client_closed;
};

class InProcessTransportTest : public ::testing::Test {
 protected:
  InProcessTransportTest() {
    EXPECT_OK(a_.Start());
    EXPECT_OK(b_.Start());
    OnA([this] { a_.transport->SetPeers({{.name = "b", .address = "b:1"}}); });
  }
  void OnA(absl::AnyInvocable<void() &&> work) { RunOn(a_.transport->loop(), std::move(work)); }
  void OnB(absl::AnyInvocable<void() &&> work) { RunOn(b_.transport->loop(), std::move(work)); }

  std::unique_ptr<InProcessNetwork> network_ = NewInProcessNetwork();
  Endpoint a_{*network_, "a"};
  Endpoint b_{*network_, "b"};
};

TEST_F(InProcessTransportTest, MessagesArriveInOrderWithTheTrueSenderInsteadOfTheClaimedOne) {
  b_.expected = 3;
  OnA([&] {
    for (std::uint64_t term = 1; term <= 3; ++term) a_.SendTo("b", term);
  });
  ASSERT_TRUE(b_.arrived.Await());
  OnB([&] {
    EXPECT_THAT(b_.terms(), ElementsAre(1, 2, 3));
    EXPECT_EQ(b_.peers[0].from, (MemberId{"a", 1}));
    EXPECT_TRUE(b_.on_loop);
  });
}

// b has not listed a in SetPeers. So b's request to a is dropped, and only its response is
// delivered.
TEST_F(InProcessTransportTest, MemberSendsResponsesButNoRequestsToPeerMissingFromItsPeerList) {
  OnA([&] { a_.SendTo("b", 1); });
  ASSERT_TRUE(b_.arrived.Await());
  OnB([&] {
    b_.SendTo("a", 2);
    b_.transport->Send({.to = {"a", 1}, .body = raft::Message(raft::VoteResponse{.term = 1})});
  });
  ASSERT_TRUE(a_.arrived.Await());
  OnA([&] {
    ASSERT_EQ(a_.peers.size(), 1u);
    const raft::Message& message = std::get<raft::Message>(a_.peers[0].body);
    EXPECT_TRUE(std::holds_alternative<raft::VoteResponse>(message));
  });
}

TEST_F(InProcessTransportTest, MessageIsDroppedIfMemberAtItsAddressHasAnotherName) {
  OnA([&] {
    a_.transport->SetPeers({{.name = "c", .address = "b:1"}});
    a_.SendTo("c", 1);
  });
  OnB([&] { EXPECT_THAT(b_.peers, IsEmpty()); });
}

TEST_F(InProcessTransportTest, CutLinkDropsOneDirectionUntilRestored) {
  network_->SetLink("a:1", "b:1", false);
  OnA([&] { a_.SendTo("b", 1); });
  network_->SetLink("b:1", "a:1", false);
  network_->SetLink("a:1", "b:1", true);
  OnA([&] { a_.SendTo("b", 2); });
  ASSERT_TRUE(b_.arrived.Await());
  OnB([&] { EXPECT_THAT(b_.terms(), ElementsAre(2)); });
}

TEST_F(InProcessTransportTest, MessagesToBlockedReceiverAreDroppedWhileItsQueueIsFull) {
  OneShotEvent release;
  OneShotEvent held;
  b_.transport->loop().Post([&] {
    held.Set();
    EXPECT_TRUE(release.Await());
  });
  ASSERT_TRUE(held.Await());
  OnA([&] {
    for (std::uint64_t i = 0; i < 100'000; ++i) a_.SendTo("b", i);
  });
  release.Set();
  OnB([&] {
    EXPECT_GT(b_.peers.size(), 100u);
    EXPECT_LT(b_.peers.size(), 10'000u);
    b_.peers.clear();
    b_.expected = 1;
  });
  OnA([&] { a_.SendTo("b", 7); });
  OnB([&] { EXPECT_THAT(b_.terms(), ElementsAre(7)); });
}

TEST_F(InProcessTransportTest, StartOnAddressInUseFailsUntilTheOtherTransportStops) {
  Endpoint other(*network_, "b");
  const absl::Status taken = other.Start();
  EXPECT_EQ(taken.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(taken.message()), ::testing::HasSubstr("b:1"));
  b_.transport->Stop();
  b_.transport->Stop();
  EXPECT_OK(other.Start());
  OnA([&] { a_.SendTo("b", 1); });
  EXPECT_TRUE(other.arrived.Await());
  OnB([&] { EXPECT_THAT(b_.peers, IsEmpty()); });
}

TEST_F(InProcessTransportTest, StopRunsWorkThatWasPostedToTheLoopBeforeIt) {
  bool ran = false;
  b_.transport->loop().Post([&] { ran = true; });
  b_.transport->Stop();
  EXPECT_TRUE(ran);
}

// ---- Clients

class ClientEnd final : public LinkSink {
 public:
  void OnConnected(std::string /*leader_address*/) override { connected = true; }
  void OnMessage(ServerMessage message) override {
    EXPECT_TRUE(connected);
    for (const ClientReply& reply : message.replies) replies.push_back(reply.id);
    answered.Set();
  }
  void OnClosed(absl::Status status) override {
    why = std::move(status);
    closed.Set();
  }

  bool connected = false;
  std::vector<std::uint64_t> replies;
  absl::Status why;
  OneShotEvent answered;
  OneShotEvent closed;
};

class InProcessClientTest : public InProcessTransportTest {
 protected:
  ~InProcessClientTest() override {
    RunOn(*loop_, [this] { client_ = nullptr; });
  }
  void Connect(const std::string& to) {
    RunOn(*loop_, [&] { client_ = ConnectInProcess(*network_, *loop_, "c", to, &end_); });
  }
  void Ask() {
    RunOn(*loop_, [&] { client_->Send({{.id = 1}, {.id = 2}}); });
  }

  std::unique_ptr<Loop> loop_ = NewThreadLoop();
  ClientEnd end_;
  std::unique_ptr<Link> client_;
};

TEST_F(InProcessClientTest, ClientGetsRepliesAndMemberIsNotifiedWhenClientDisconnects) {
  Connect("a:1");
  Ask();
  ASSERT_TRUE(end_.answered.Await());
  RunOn(*loop_, [&] { EXPECT_THAT(end_.replies, ElementsAre(1, 2)); });
  RunOn(*loop_, [&] { client_ = nullptr; });
  EXPECT_TRUE(a_.client_closed.Await());
  EXPECT_FALSE(end_.closed.IsSet());
}

TEST_F(InProcessClientTest, ConnectingToUnusedAddressFailsWithUnavailable) {
  Connect("nobody:1");
  ASSERT_TRUE(end_.closed.Await());
  EXPECT_EQ(end_.why.code(), absl::StatusCode::kUnavailable);
}

TEST_F(InProcessClientTest, ClientConnectionClosesWithUnavailableWhenMemberStops) {
  Connect("a:1");
  Ask();
  ASSERT_TRUE(end_.answered.Await());
  a_.transport->Stop();
  ASSERT_TRUE(end_.closed.Await());
  EXPECT_EQ(end_.why.code(), absl::StatusCode::kUnavailable);
}

TEST_F(InProcessClientTest, CloseByMemberPassesItsStatusToClient) {
  Connect("a:1");
  Ask();
  ASSERT_TRUE(end_.answered.Await());
  OnA([&] { a_.transport->CloseClient(a_.last_client, absl::InvalidArgumentError("nonsense")); });
  ASSERT_TRUE(end_.closed.Await());
  EXPECT_EQ(end_.why, absl::InvalidArgumentError("nonsense"));
  EXPECT_TRUE(a_.client_closed.Await());
}

TEST_F(InProcessClientTest, CutLinkClosesConnectionAtBothEnds) {
  Connect("a:1");
  Ask();
  ASSERT_TRUE(end_.answered.Await());
  network_->SetLink("a:1", "c", false);
  Ask();
  ASSERT_TRUE(end_.closed.Await());
  EXPECT_TRUE(a_.client_closed.Await());
}

}  // namespace
}  // namespace tenure
