// What proxies and other programs do, and Tenure's own clients never: several streams on one
// connection, a half-close, compression, and answers in a member's place.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/host_port.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/http2/raw_client.h"
#include "tests/transport/streams/fixture.h"
#include "transport/net/listening_socket.h"
#include "transport/streams/health_service.h"

namespace tenure::net::frames {
namespace {

class ProxiedTest : public TransportPairTest {
 protected:
  Member& Start(const TransportOptions& options = {}) {
    member_ = std::make_unique<Member>(member_kind_, kN1, options);
    EXPECT_OK(member_->Start());
    return *member_;
  }
  // Adds a client that has a session.
  void AddHolder() {
    Client& client =
        *holders_.emplace_back(std::make_unique<Client>(other_kind_, member_->address()));
    client.Send({{.id = 1, .kind = RequestKind::kListen, .session = 1}});
    ASSERT_TRUE(
        client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }));
  }
  // Whether a new client on `stream` may write.
  static bool Serves(RawClient& proxy, int stream) {
    proxy.Write(Hello(stream) + Ask(stream, "a"));
    proxy.ReadUntil([&] { return proxy.replies[stream] > 0 || proxy.finished.contains(stream); });
    return proxy.replies[stream] > 0;
  }

  std::unique_ptr<Member> member_;
  std::vector<std::unique_ptr<Client>> holders_;
};
INSTANTIATE_TEST_SUITE_P(, ProxiedTest, EqualPairs(), PairName);

TEST_P(ProxiedTest, FramesOfAnotherStreamDoNotHideAnEndlessOne) {
  constexpr int kPiecesMax = 2048;  // 128 MiB
  RawClient proxy(Start().address());
  ASSERT_TRUE(Serves(proxy, 1) && Serves(proxy, 3));
  proxy.Write(SettingsAck() + DataOn(3, Prefix(1 << 30)));
  const std::string piece(64 << 10, 'x');
  std::string request;
  wire::AppendRequest({.id = 1}, &request);
  int pieces = 0;
  while (pieces < kPiecesMax && proxy.SendData(3, piece) && proxy.SendData(1, Message(""))) {
    // Waits for an answer, so that the sender is no faster than the acceptor's scans.
    if (++pieces % 4 != 0) continue;
    if (!proxy.SendData(1, Message(request)) || !proxy.AwaitReplies(1, proxy.replies[1] + 1)) break;
  }
  // Only http2 refuses the frame by its declared length.
  EXPECT_GE(pieces, member_kind_ == TransportKind::kGrpc ? 64 : 0);
  EXPECT_LT(pieces, kPiecesMax);
}

TEST_P(ProxiedTest, EachStreamMayHaveAnIncompleteFrameOfFullSize) {
  Member& member = Start();
  member.answer = [&member](ConnectionId client, const std::vector<ClientRequest>& /*asked*/) {
    member.transport().SendToClient(client, {.replies = {{.id = 1}}});
  };
  RawClient proxy(member.address());
  std::string frame;
  wire::AppendRequest({.id = 1, .command = std::string((4 << 20) - 100, 'x')}, &frame);
  const std::string message = Message(frame);
  for (const int stream : {1, 3, 5}) ASSERT_TRUE(Serves(proxy, stream));
  proxy.Write(SettingsAck());
  for (const int stream : {1, 3, 5})
    ASSERT_TRUE(proxy.SendData(stream, absl::string_view(message).substr(0, message.size() - 1)));
  // The acceptor has scanned this connection when it closes that one.
  Member brief(member_kind_, kN2, {.hello_timeout = absl::Milliseconds(100)});
  ASSERT_OK(brief.Start());
  ASSERT_TRUE(Stranger(brief.address()).Closed());
  for (const int stream : {1, 3, 5}) {
    proxy.SendData(stream, "x");
    EXPECT_TRUE(proxy.AwaitReplies(stream, 2));
  }
}

TEST_P(ProxiedTest, SilentStreamEndsBesideABusyOne) {
  RawClient proxy(Start({.silence_timeout = absl::Seconds(1)}).address());
  ASSERT_TRUE(Serves(proxy, 1) && Serves(proxy, 3));
  std::string frame;
  wire::AppendRequest({.id = 1, .command = std::string(1000, 'x')}, &frame);
  EXPECT_TRUE(process::Eventually([&] {
    return !proxy.SendData(1, Message(frame)) || !proxy.AwaitReplies(1, proxy.replies[1] + 1) ||
           proxy.finished.contains(3);
  }));
  EXPECT_EQ(proxy.finished, std::set{3});
}

TEST_P(ProxiedTest, ConnectionFromTheReserveServesAllOnceThereIsRoom) {
  Start({.max_connections = 16});
  for (int i = 0; i < 14; ++i) AddHolder();
  RawClient proxy(member_->address());
  proxy.Write(Hello(1));
  int stream = 3;
  ASSERT_FALSE(Serves(proxy, stream));
  holders_.clear();
  EXPECT_TRUE(process::Eventually([&] { return Serves(proxy, stream += 2); }));
}

TEST_P(ProxiedTest, FullMemberAnswersItsHealthCheck) {
  Start({.max_connections = 16});
  for (int i = 0; i < 16; ++i) AddHolder();
  EXPECT_THAT(holders_.back()->closed,
              ::testing::ElementsAre(::testing::ResultOf(
                  [](const absl::Status& why) { return std::string(why.message()); },
                  ::testing::HasSubstr("no room"))));
  Log log;
  std::string answer;
  bool closed = false;
  const auto loop = NewStreamLoop(other_kind_);
  loop->RunOnLoop([&] {
    ClientStream::Connect(
        loop.get(), member_->address(), kHealthMethod, {},
        {.on_open = [] {},
         .on_frame =
             [&](absl::string_view frame) { log.Change([&] { answer = std::string(frame); }); },
         .on_closed = [&](const absl::Status&) { log.Change([&] { closed = true; }); }})
        ->outgoing()
        .Append([](std::string* frame) { *frame += "\x0a\x08liveness"; });
  });
  ASSERT_TRUE(log.Await([&] { return closed; }));
  EXPECT_THAT(answer, ::testing::StartsWith("\x08"));
}

TEST_P(ProxiedTest, ClientThatHasEndedItsSideStillGetsItsReplies) {
  Member& member = Start();
  member.answer = nullptr;
  RawClient client(member.address());
  client.Write(Hello(1) + Ask(1, "a") + Http2Frame(NGHTTP2_DATA, kEndStream, 1, "") + Hello(3) +
               Http2Frame(NGHTTP2_DATA, kEndStream, 3, ""));
  ASSERT_TRUE(client.ReadUntil([&] { return client.finished.contains(3); }));
  ASSERT_TRUE(member.log.Await([&] { return member.requests.size() == 1; }));
  // gRPC's library may start the two calls in any order.
  member.OnLoop([&] {
    for (const ConnectionId id : {1, 2})
      member.transport().SendToClient(id, {.replies = {{.id = 1}}});
  });
  ASSERT_TRUE(client.ReadUntil([&] { return client.finished.contains(1); }));
  EXPECT_EQ(client.replies[1], 1U);
}

TEST_P(ProxiedTest, CompressedMessageIsNamedAsSuch) {
  Start();
  Log log;
  absl::Status closed;
  const auto loop = NewStreamLoop(other_kind_);
  loop->RunOnLoop([&] {
    ClientStream::Connect(
        loop.get(), member_->address(), kClientMethod, {},
        {.on_open = [] {},
         .on_frame = [](absl::string_view) {},
         .on_closed = [&](absl::Status why) { log.Change([&] { closed = std::move(why); }); }})
        ->outgoing()
        .Append([](std::string* frame) { *frame += "\x1f\x8b\x08 as gzip begins"; });
  });
  ASSERT_TRUE(log.Await([&] { return !closed.ok(); }));
  EXPECT_TRUE(absl::IsUnimplemented(closed)) << closed;
}

TEST_P(ProxiedTest, ProxyGetsTheNameOfTheHostAndIts404IsNoRefusal) {
  const Socket listener = Socket::Listen();
  const std::string name = absl::StrCat("localhost:", HostPort(listener.address()).port);
  Client client(other_kind_, name);
  const Socket proxy = listener.Accept();
  proxy.Write(Settings());
  // nghttp2 encodes the name with HPACK's Huffman code.
  const auto has_name = [](const std::string& bytes) {
    return absl::StrContains(bytes, "localhost") ||
           absl::StrContains(bytes, "\xa0\xe4\x1d\x13\x9d\x09");
  };
  std::string received = proxy.Read();
  while (!has_name(received)) {
    const std::string more = proxy.Read();
    ASSERT_FALSE(more.empty());
    received += more;
  }
  proxy.Write(Headers(1, Header(":status", "404"), kEndHeaders | kEndStream));
  ASSERT_TRUE(client.log.Await([&] { return !client.closed.empty(); }));
  EXPECT_TRUE(absl::IsUnavailable(client.closed[0])) << client.closed[0];
}

// The socket listens on all addresses, inside a network namespace that has only loopback.
TEST(ListeningSocketTest, WithoutAHostItListensOnBothFamilies) {
  bool tried = false;
  std::thread([&tried] {
    if (unshare(CLONE_NEWNET) != 0) return;
    const Descriptor control(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    ifreq loopback = {.ifr_ifrn = {"lo"}};
    loopback.ifr_flags = IFF_UP;
    tried = ioctl(control.get(), SIOCSIFFLAGS, &loopback) == 0 &&
            ListeningSocket::Open("[::1]:0", "").ok();
    if (!tried) return;
    const absl::StatusOr<ListeningSocket> both = ListeningSocket::Open(":7400", "");
    ASSERT_OK(both);
    for (const char* const taken : {"127.0.0.1:7400", "[::1]:7400"})
      EXPECT_FALSE(ListeningSocket::Open(taken, "").ok()) << taken;
  }).join();
  if (!tried) GTEST_SKIP() << "needs a network namespace with IPv6";
}

}  // namespace
}  // namespace tenure::net::frames
