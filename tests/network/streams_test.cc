// Streams report why they closed, and time out on a peer or a name server that hangs. But they stay
// open on a slow link.
#include <gmock/gmock.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "tests/support/relay.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/http2/frames.h"
#include "tests/transport/http2/socket.h"
#include "tests/transport/streams/fixture.h"
#include "transport/streams/client_stream.h"

namespace tenure::net {
namespace {

std::string TroubleOf(Member& member, const std::string& peer) {
  std::string trouble;
  member.OnLoop([&] { trouble = std::string(member.transport().Trouble(peer).message()); });
  return trouble;
}

bool HasTrouble(Member& member, const std::string& peer, const std::string& part) {
  return process::Eventually(
      [&] { return TroubleOf(member, peer).find(part) != std::string::npos; });
}

using ClientStreamTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, ClientStreamTest, AllPairs(), PairName);
using PeerLinkTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, PeerLinkTest, EqualPairs(), PairName);
using SlowLinkTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, SlowLinkTest, EqualPairs(), PairName);

// The client pauses reading, so it notices the close when a keep-alive Write fails. gRPC reveals
// the reason only after the unread frame has been read.
TEST_P(ClientStreamTest, ReportsCloseReasonDespiteUnreadFrames) {
  // A paused http2 client notices nothing until the member closes the connection. The member does
  // that once the connection has had no stream for hello_timeout.
  Member n1(member_kind_, kN1, {.hello_timeout = absl::Seconds(1)});
  ASSERT_OK(n1.Start());
  const auto loop = NewStreamLoop(other_kind_);
  Log log;
  bool answered = false;
  absl::Status closed;
  std::shared_ptr<ClientStream> stream;
  loop->RunOnLoop([&] {
    stream = ClientStream::Connect(
        loop.get(), n1.address(), kClientMethod, {.keep_alive = absl::Milliseconds(20)},
        {.on_open = [] {},
         .on_frame =
             [&](absl::string_view) {
               stream->PauseReading();
               log.Change([&] { answered = true; });
             },
         .on_closed = [&](absl::Status why) { log.Change([&] { closed = std::move(why); }); }});
    stream->outgoing().Append(
        [](std::string* frame) { wire::AppendHello(wire::ClientHello{}, frame); });
  });
  ASSERT_TRUE(log.Await([&] { return answered; }));
  n1.OnLoop([&] { n1.transport().SendToClient(1, {.events = {"unread"}}); });
  n1.OnLoop([] {});  // lets the loop finish the turn that writes the frame
  n1.OnLoop([&] { n1.transport().CloseClient(1, absl::AbortedError("the reason")); });
  ASSERT_TRUE(log.Await([&] { return !closed.ok(); }));
  EXPECT_THAT(std::string(closed.message()), ::testing::HasSubstr("the reason"));
}

TEST_P(PeerLinkTest, ReportsTroubleIfPeerAcceptsTheConnectionButNeverAnswersTheHello) {
  // A gRPC server that accepts connections, but never serves a stream. It still answers pings,
  // because the loop `polls` polls its completion queue.
  ::grpc::AsyncGenericService service;
  ::grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", ::grpc::InsecureServerCredentials(), &port);
  builder.AddChannelArgument("grpc.http2.max_ping_strikes", 0);
  builder.RegisterAsyncGenericService(&service);
  auto queue = builder.AddCompletionQueue();
  const auto server = builder.BuildAndStart();
  GrpcLoop polls({}, std::move(queue));

  Member n1(member_kind_, kN1, {.stall_timeout = absl::Seconds(1)});
  ASSERT_OK(n1.Start());
  n1.SetPeers({{"n2", absl::StrCat("127.0.0.1:", port)}});
  EXPECT_TRUE(HasTrouble(n1, "n2", "does not answer the hello")) << TroubleOf(n1, "n2");
  server->Shutdown(gpr_inf_past(GPR_CLOCK_MONOTONIC));
}

TEST_P(PeerLinkTest, HangingNameLookupIsReportedAndASecondLookupReachesThePeer) {
  Member n1(member_kind_, kN1, {.connect_timeout = absl::Milliseconds(100)});
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  std::promise<void> end;
  n1.OnLoop([&] {
    n1.transport().loop().resolver().SetLookup(
        [address = n2.address(), ended = end.get_future().share(),
         lookups = std::make_shared<std::atomic<int>>(0)](const std::string&) -> Addresses {
          if (++*lookups == 1) ended.wait();
          return std::vector<std::string>{address};
        });
  });
  n1.SetPeers({{"n2", "alpha:7400"}});
  EXPECT_TRUE(HasTrouble(n1, "n2", "name server"));
  SendUntilReceived(n1, n2, kN1, kN2, 7);
}

int PortOf(Member& member) { return HostPort(member.address()).PortNumber().value_or(0); }

TEST_P(PeerLinkTest, ReachesPeerWhoseConnectionTakesLongerThanTheInitialConnectTimeout) {
  Member n1(member_kind_, kN1, {.connect_timeout = absl::Milliseconds(400)});
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  // The first answer takes two round trips.
  const process::Relay proxy({.port = PortOf(n2), .round_trip = absl::Milliseconds(350)});
  n1.SetPeers({{"n2", proxy.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 7);
}

TEST_P(PeerLinkTest, ReportsTroubleWhilePeerAnswersButOpensNoConnectionBack) {
  Member n1(member_kind_, kN1);
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  EXPECT_TRUE(HasTrouble(n1, "n2", "does not connect"));
  n2.SetPeers({{"n1", n1.address()}});
  EXPECT_TRUE(process::Eventually([&] { return TroubleOf(n1, "n2").empty(); }));
}

// The 400 kB request and its reply each take 10 s on this link. That exceeds the member's
// silence_timeout and the timeout of the client's ping.
TEST_P(SlowLinkTest, LargeRequestAndReplyArriveAlthoughEachTakesLongerThanTheTimeouts) {
  Member n1(member_kind_, kN1, {.silence_timeout = absl::Seconds(6)});
  ASSERT_OK(n1.Start());
  const process::Relay proxy({.port = PortOf(n1), .bytes_per_second = 40'000});
  Client client(other_kind_, proxy.address());
  ASSERT_TRUE(client.log.Await([&] { return client.connected; }));
  client.Send({{.id = 1, .command = std::string(400'000, 'x')}});
  EXPECT_TRUE(n1.log.Await([&] { return !n1.requests.empty() || !n1.closed.empty(); }));
  ASSERT_TRUE(client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }));
  client.log.Change([&] { EXPECT_THAT(client.closed, ::testing::IsEmpty()); });
}

// A second client counts the round trips. With HTTP/2's first window of 64 KiB, each way takes 48.
TEST_P(SlowLinkTest, LongRoundTripDoesNotLimitTheBandwidth) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const process::Relay proxy({.port = PortOf(n1), .round_trip = absl::Milliseconds(200)});
  Client bulk(other_kind_, proxy.address());
  Client counter(other_kind_, proxy.address());
  ASSERT_TRUE(bulk.log.Await([&] { return bulk.connected; }));
  bulk.Send({{.id = 1, .command = std::string(3 << 20, 'x')}});
  bool is_answered = false;
  for (std::uint64_t trips = 1; !is_answered; ++trips) {
    ASSERT_LT(trips, 40u);
    counter.Send({{.id = trips}});
    ASSERT_TRUE(counter.log.Await([&] { return counter.replies.size() == trips; }));
    bulk.log.Change([&] { is_answered = !bulk.replies.empty(); });
  }
}

}  // namespace
}  // namespace tenure::net
