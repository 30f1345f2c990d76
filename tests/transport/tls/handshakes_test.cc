// TLS handshakes: the required version, the limits on concurrent handshakes, and the timeouts.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/socket.h>

#include <atomic>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/tls/client_hello.h"
#include "tests/transport/tls/fixture.h"
#include "transport/net/acceptor.h"
#include "transport/net/handshake_queue.h"

namespace tenure::net {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

// An Acceptor that passes its sockets to the test instead of a transport, and raw clients that
// connect to it.
class Handshakes {
 public:
  explicit Handshakes(absl::Duration timeout = absl::Hours(1))
      : acceptor_(*Acceptor::Listen(
            "127.0.0.1:0", {.handshake_timeout = timeout, .expects_tls = true},
            [this](int socket, const std::shared_ptr<Connection>& /*connection*/) {
              log_.Change([&] { sockets_.push_back(socket); });
            },
            [](const std::string& /*remote*/, const absl::Status& /*why*/) {})) {
    EXPECT_OK(acceptor_->Start());
  }
  ~Handshakes() {
    acceptor_->Stop();
    for (const int socket : sockets_) close(socket);
  }

  Stranger& Open(const std::string& first_bytes) {
    Stranger& client = clients_.emplace_back(acceptor_->bound_address());
    client.Write(first_bytes);
    return client;
  }
  // Returns when the acceptor has seen the first bytes of all earlier clients. To find out, it
  // waits until the acceptor has refused one more client, which offers only TLS 1.2.
  void Settle() { EXPECT_TRUE(Open(testing::ClientHello(TLS1_2_VERSION)).Closed()); }
  // Waits until the acceptor has passed on socket number `index`, and returns that socket.
  int Await(std::size_t index) {
    int socket = -1;
    EXPECT_TRUE(
        log_.Await([&] { return index < sockets_.size() && (socket = sockets_[index]) >= 0; }));
    return socket;
  }
  std::size_t count() {
    std::size_t count = 0;
    log_.Change([&] { count = sockets_.size(); });
    return count;
  }
  // Reads and returns the ClientHello on socket number `index`, and answers with `bytes` filler
  // bytes. Their number tells the HandshakeQueue whether the handshake is signed.
  std::string Answer(std::size_t index, std::size_t bytes) {
    const int socket = Await(index);
    char hello[4096];
    const ssize_t size = std::max<ssize_t>(0, recv(socket, hello, sizeof(hello), 0));
    send(socket, std::string(bytes, 'a').data(), bytes, MSG_NOSIGNAL);
    return {hello, static_cast<std::size_t>(size)};
  }

 private:
  Log log_;
  std::vector<int> sockets_;
  std::list<Stranger> clients_;
  const std::unique_ptr<Acceptor> acceptor_;
};

constexpr std::size_t kWholeAnswerBytes = 1000;
constexpr std::size_t kHelloRetryBytes = 99;

TEST(HandshakeQueueTest,
     QueuedTlsHandshakesReachTheTransportTwoAtATimeAndTheNewestDoesNotWaitForAll) {
  Handshakes handshakes;
  constexpr std::size_t kBurst = 40;
  const std::string hello = testing::ClientHello(TLS1_3_VERSION);
  for (std::size_t i = 0; i < kBurst; ++i) handshakes.Open(hello);
  handshakes.Settle();
  const std::string late = testing::ClientHello(TLS1_3_VERSION);
  handshakes.Open(late);
  handshakes.Settle();
  // Plays the transport's part and answers each hello. No client replies, so the queue must advance
  // without waiting for clients.
  for (std::size_t i = 0; i <= kBurst; ++i) {
    EXPECT_LE(handshakes.count(), i + HandshakeQueue::kUnreadMax);
    if (handshakes.Answer(i, kWholeAnswerBytes) == late) {
      EXPECT_LT(i, HandshakeQueue::kUnreadMax + 2);
    }
  }
}

TEST(HandshakeQueueTest, HandshakesThatNeedASecondClientHelloAreLimitedAndDoNotBlockOthers) {
  Handshakes handshakes;
  constexpr std::size_t kMax = HandshakeQueue::kUnsignedMax;
  const std::string first_of_two = testing::ClientHello(TLS1_3_VERSION, "X25519:P-256");
  for (std::size_t i = 0; i < kMax + 3; ++i) handshakes.Open(first_of_two);
  for (std::size_t i = 0; i < kMax; ++i) handshakes.Answer(i, kHelloRetryBytes);
  handshakes.Settle();
  const std::string only = testing::ClientHello(TLS1_3_VERSION);
  handshakes.Open(only);
  EXPECT_TRUE(handshakes.Answer(kMax, kWholeAnswerBytes) == only);
  handshakes.Answer(0, kWholeAnswerBytes);
  EXPECT_TRUE(handshakes.Answer(kMax + 1, kHelloRetryBytes) == first_of_two);
  handshakes.Settle();
  EXPECT_EQ(handshakes.count(), kMax + 2);
}

TEST(HandshakeQueueTest, TricklingHandshakeGetsExtraTimeButIsClosedInTheEnd) {
  constexpr absl::Duration kTimeout = absl::Milliseconds(500);
  Handshakes handshakes(kTimeout);
  const Instant begun = ReadMonotonicClocks();
  Stranger& client = handshakes.Open(testing::ClientHello(TLS1_3_VERSION));
  handshakes.Answer(0, kWholeAnswerBytes);
  int bytes = 0;
  for (; bytes < 3000 && !client.ClosedWithin(10); ++bytes) client.Write("a");
  EXPECT_TRUE(ReadMonotonicClocks().Reached(begun + 2 * kTimeout));
  EXPECT_LT(bytes, 3000);
}

TEST_F(TlsFilesTest, AcceptorAndTlsWatchReturnResourceExhaustedIfTheirThreadCannotStart) {
  const auto acceptor = Acceptor::Listen("127.0.0.1:0", {}, nullptr, nullptr);
  const auto tls = Tls::Load(Files("n1", authority_.Issue(kOfN1)));
  ASSERT_OK(acceptor);
  ASSERT_OK(tls);
  pthread_attr_t usual;
  // Asks for a stack larger than the address space, so that no thread can start.
  pthread_attr_t huge;
  pthread_getattr_default_np(&usual);
  pthread_attr_init(&huge);
  pthread_attr_setstacksize(&huge, std::size_t{1} << 60);
  ASSERT_EQ(pthread_setattr_default_np(&huge), 0);
  const absl::Status accepting = (*acceptor)->Start();
  const absl::Status watching = TlsWatch::Start(*tls).status();
  pthread_setattr_default_np(&usual);
  pthread_attr_destroy(&usual);
  pthread_attr_destroy(&huge);
  EXPECT_TRUE(absl::IsResourceExhausted(accepting)) << accepting;
  EXPECT_TRUE(absl::IsResourceExhausted(watching)) << watching;
}

// The queue tells from the socket whether the transport has answered, so each transport must let it
// advance.
TEST_P(TlsPairTest, BurstOfClientsPassesTheQueueOfHandshakes) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  const auto tls = Tls::Load(Files("client", authority_.Issue("DNS:billing")));
  ASSERT_OK(tls);
  const ClientLinkOptions patient = {
      .connect_timeout = kPatience, .dead_after = kPatience, .tls = *tls};
  std::list<Client> clients;
  BlockedLoop held(n1.transport().loop());
  for (std::size_t i = 0; i < 5 * HandshakeQueue::kUnreadMax; ++i) {
    clients.emplace_back(other_kind_, n1.address(), patient);
  }
  held.Release();
  for (Client& client : clients) {
    ASSERT_TRUE(client.log.Await([&] { return client.connected || !client.closed.empty(); }));
    EXPECT_TRUE(client.connected) << client.closed[0];
  }
}

TEST_P(TlsPairTest, TlsClientRefusesAPlainTextServer) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  EXPECT_THAT(Connect(n1.address(), Files("client", authority_.Issue("DNS:billing"))).ToString(),
              AllOf(HasSubstr("PERMISSION_DENIED"), HasSubstr("speaks plain text, not TLS")));
}

// So the first replica that gets a secret outlasts the time until its own member listens.
TEST_P(TlsPairTest, PlainTextServerIsOnlyUnavailableWhileAClusterMovesToTls) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  TlsFiles files = Files("client", authority_.Issue("DNS:billing"));
  files.required = false;
  EXPECT_THAT(Connect(n1.address(), files).ToString(),
              AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("speaks plain text, not TLS")));
}

template <typename Options>
constexpr bool kSetsTlsVersion = requires { &Options::set_min_tls_version; };

std::vector<TransportPair> ClientsThatSetTheTlsVersion() {
  if (kSetsTlsVersion<::grpc::experimental::TlsCredentialsOptions>)
    return {kGrpcToGrpc, kHttp2ToHttp2};
  return {kHttp2ToHttp2};
}
class TlsVersionTest : public TlsPairTest {};
INSTANTIATE_TEST_SUITE_P(, TlsVersionTest, ::testing::ValuesIn(ClientsThatSetTheTlsVersion()),
                         PairName);

TEST_P(TlsVersionTest, ClientRefusesAServerThatOffersOnlyTls12) {
  const TlsFiles files = Files("n1", authority_.Issue(kOfN1));
  const Owned<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(TLS_server_method()));
  SSL_CTX_set_max_proto_version(context.get(), TLS1_2_VERSION);
  ASSERT_EQ(SSL_CTX_use_certificate_chain_file(context.get(), files.cert.c_str()), 1);
  ASSERT_EQ(SSL_CTX_use_PrivateKey_file(context.get(), files.key.c_str(), SSL_FILETYPE_PEM), 1);
  std::atomic<bool> shook_hands = false;
  const auto server = Acceptor::Listen(
      "127.0.0.1:0", {},
      [&](int socket, const std::shared_ptr<Connection>& /*connection*/) {
        fcntl(socket, F_SETFL, 0);  // makes the socket blocking
        const Owned<SSL, SSL_free> ssl(SSL_new(context.get()));
        SSL_set_fd(ssl.get(), socket);
        if (SSL_accept(ssl.get()) == 1) shook_hands = true;
        close(socket);
      },
      nullptr);
  ASSERT_OK(server);
  ASSERT_OK((*server)->Start());
  EXPECT_THAT(Connect((*server)->bound_address(), files).ToString(),
              AllOf(HasSubstr("PERMISSION_DENIED"), HasSubstr("does not offer TLS 1.3")));
  EXPECT_FALSE(shook_hands);
}

}  // namespace
}  // namespace tenure::net
