// Tests the HTTP server's limits with raw sockets, and the parsers of a request's parts.
#include "monitoring/http/http_server.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/host_port.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::monitoring {
namespace {

using process::Eventually;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// More than the kernel's buffers take (tcp_wmem in tcp(7)).
constexpr std::size_t kLargeBytes = 12 << 20;

class RawClient {
 public:
  RawClient(const std::string& address, const std::string& first_bytes) {
    const timeval limit = {.tv_sec = kPatienceSeconds, .tv_usec = 0};
    setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    sockaddr_in to = {};
    to.sin_family = AF_INET;
    to.sin_port = htons(HostPort(address).PortNumber().value_or(0));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(socket_.get(), reinterpret_cast<const sockaddr*>(&to), sizeof(to)), 0);
    Send(first_bytes);
  }

  bool Send(const std::string& bytes) {
    return send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
  }
  // Waits for bytes or the end, and reads nothing.
  bool AwaitInput() {
    pollfd input = {socket_.get(), POLLIN, 0};
    return poll(&input, 1, kPatienceMs) == 1;
  }
  // Reads until the server closes the connection.
  std::string ReadAll() {
    std::string all;
    std::string part(1 << 16, '\0');
    ssize_t size = 0;
    while ((size = recv(socket_.get(), part.data(), part.size(), 0)) > 0)
      all.append(part, 0, static_cast<std::size_t>(size));
    EXPECT_FALSE(size < 0 && errno == EAGAIN) << "the connection stays open";
    return all;
  }

 private:
  Descriptor socket_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
};

std::string RequestFor(const std::string& target, const std::string& method = "GET") {
  return absl::StrCat(method, " ", target, " HTTP/1.1\r\nConnection: close\r\n\r\n");
}

// "/large" has kLargeBytes, "/held" waits for the test, and any other path is echoed.
class HttpServerTest : public ::testing::Test {
 protected:
  static constexpr absl::Duration kNever = absl::Hours(1);

  void Start() {
    auto socket = net::ListeningSocket::Open("127.0.0.1:0", "--http");
    ASSERT_OK(socket);
    const auto handler = [this](const HttpRequest& request, HttpServer::Load load,
                                HttpServer::Respond respond) {
      const std::lock_guard lock(mutex_);
      if (request.path == "/held") return held_.push_back(std::move(respond));
      std::string text = load == HttpServer::Load::kHigh ? "high load" : request.path;
      if (request.path == "/large") text = std::string(kLargeBytes, 'x');
      std::move(respond)([text] { return TextResponse(200, text); });
    };
    auto server = HttpServer::Start(*std::move(socket), nullptr, limits_, handler);
    ASSERT_OK(server);
    server_ = *std::move(server);
  }
  RawClient Open(const std::string& first_bytes) { return {server_->address(), first_bytes}; }
  std::string Get(const std::string& target) { return Open(RequestFor(target)).ReadAll(); }
  bool AwaitHeld(std::size_t count) {
    return Eventually([&] {
      const std::lock_guard lock(mutex_);
      return held_.size() == count;
    });
  }
  void AnswerHeld() {
    const std::lock_guard lock(mutex_);
    for (HttpServer::Respond& respond : std::exchange(held_, {}))
      std::move(respond)([] { return TextResponse(200, "late"); });
  }

  HttpLimits limits_ = {
      .request_timeout = kNever, .answer_timeout = kNever, .send_timeout = kNever};
  std::mutex mutex_;
  std::vector<HttpServer::Respond> held_;
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, PipelinedRequestsAreAnsweredInOrderAndHeadHasNoBody) {
  Start();
  const std::string all =
      Open("GET /a%20b HTTP/1.1\r\n\r\nHEAD /head HTTP/1.1\r\n\r\n" + RequestFor("/c")).ReadAll();
  EXPECT_THAT(all, ::testing::ContainsRegex("\r\n\r\n/a b\nHTTP/1.1 200 .*Content-Length: 6\r\n.*"
                                            "\r\n\r\nHTTP/1.1 200 .*\r\n\r\n/c\n$"));
  EXPECT_FALSE(absl::StrContains(all, "/head"));
}

TEST_F(HttpServerTest, LargeResponseArrivesWholeBeforeConnectionCloses) {
  Start();
  const std::string all = Get("/large");
  EXPECT_EQ(all.size() - all.find("\r\n\r\n"), 4 + kLargeBytes + 1);
}

TEST_F(HttpServerTest, ProbesAnswerTheDefaultCheckOfHaproxy) {
  Start();
  for (const std::string path : {"/livez", "/readyz"})
    EXPECT_THAT(Open("OPTIONS " + path + " HTTP/1.0\r\n\r\n").ReadAll(),
                StartsWith("HTTP/1.0 200"));
}

TEST_F(HttpServerTest, OtherMethodsBodiesLongHeadersAndGarbageAreRefused) {
  Start();
  EXPECT_THAT(Open(RequestFor("/", "DELETE")).ReadAll(), HasSubstr("Allow: GET, HEAD"));
  EXPECT_THAT(Open(RequestFor("/", "OPTIONS")).ReadAll(), HasSubstr("Allow: GET, HEAD"));
  EXPECT_THAT(Open("GET / HTTP/1.1\r\nContent-Length: 5\r\n\r\n").ReadAll(),
              StartsWith("HTTP/1.1 413"));
  EXPECT_FALSE(absl::StrContains(Get("/" + std::string(limits_.header_bytes, 'a')), " 200 "));
  EXPECT_THAT(Open("nonsense\r\n\r\n").ReadAll(), HasSubstr(" 400 "));
  EXPECT_EQ(Open("\x16\x03\x01").ReadAll(), "");  // TLS, which this server lacks
  EXPECT_THAT(Get("/still"), EndsWith("/still\n"));
}

TEST_F(HttpServerTest, BodyIsNeverServedAsARequest) {
  Start();
  for (const char* const head :
       {"HEAD / HTTP/1.1\r\nContent-Length: 41", "HEAD / HTTP/1.1\r\nTransfer-Encoding: chunked",
        "GET / HTTP/1.1\r\nContent-Length: 0\r\nContent-Length: 41"}) {
    const std::string all = Open(absl::StrCat(head, "\r\n\r\n", RequestFor("/body"))).ReadAll();
    EXPECT_THAT(all, StartsWith("HTTP/1.1 413")) << head;
    EXPECT_FALSE(absl::StrContains(all, "/body")) << head;
  }
}

TEST_F(HttpServerTest, TricklingRequestIsClosedAtItsDeadline) {
  limits_.request_timeout = absl::Milliseconds(100);
  Start();
  RawClient client = Open("GET /");
  EXPECT_TRUE(Eventually([&] { return !client.Send("a"); }));
}

TEST_F(HttpServerTest, ReaderThatStopsIsClosedAtItsDeadline) {
  limits_.send_timeout = absl::Milliseconds(100);
  Start();
  RawClient client = Open(RequestFor("/large"));
  ASSERT_TRUE(client.AwaitInput());
  EXPECT_TRUE(Eventually([&] { return !client.Send("a"); }));
  EXPECT_LT(client.ReadAll().size(), kLargeBytes);
}

TEST_F(HttpServerTest, NewClientDisplacesOldestOfSilentStuckAndWaitingOnes) {
  limits_.connections = 4;
  Start();
  RawClient stuck = Open(RequestFor("/large"));
  ASSERT_TRUE(stuck.AwaitInput());
  RawClient waiting = Open(RequestFor("/held"));
  ASSERT_TRUE(AwaitHeld(1));
  std::vector<RawClient> silent;
  silent.reserve(20);
  for (int i = 0; i < 20; ++i) silent.push_back(Open(""));
  EXPECT_THAT(Get("/probe"), EndsWith("/probe\n"));
  EXPECT_LT(stuck.ReadAll().size(), kLargeBytes);
  EXPECT_EQ(waiting.ReadAll(), "");
  for (int i = 0; i < 17; ++i) EXPECT_EQ(silent[i].ReadAll(), "") << i;
  AnswerHeld();
  silent.back().Send(RequestFor("/newest"));
  EXPECT_THAT(silent.back().ReadAll(), EndsWith("/newest\n"));
}

TEST_F(HttpServerTest, OldestReaderIsClosedWhenUnsentResponsesExceedTheirLimit) {
  limits_.output_bytes = kLargeBytes;
  Start();
  RawClient first = Open(RequestFor("/large"));
  ASSERT_TRUE(first.AwaitInput());
  EXPECT_GT(Get("/large").size(), kLargeBytes);
  EXPECT_LT(first.ReadAll().size(), kLargeBytes);
}

TEST_F(HttpServerTest, RequestThatTimedOutStillCountsAsLoadUntilItIsAnswered) {
  limits_.unanswered = 2;
  limits_.answer_timeout = absl::Milliseconds(500);
  Start();
  RawClient first = Open(RequestFor("/held"));
  EXPECT_THAT(Get("/held"), StartsWith("HTTP/1.1 503"));
  EXPECT_THAT(first.ReadAll(), EndsWith("did not answer in time\n"));
  EXPECT_TRUE(Eventually([&] { return absl::EndsWith(Get("/x"), "high load\n"); }));
  AnswerHeld();
  EXPECT_TRUE(Eventually([&] { return absl::EndsWith(Get("/x"), "/x\n"); }));
}

TEST_F(HttpServerTest, ServerEndsWithOpenConnectionsAndIgnoresLaterAnswers) {
  Start();
  RawClient stuck = Open(RequestFor("/large"));
  RawClient waiting = Open(RequestFor("/held"));
  ASSERT_TRUE(stuck.AwaitInput() && AwaitHeld(1));
  server_.reset();
  AnswerHeld();
  EXPECT_EQ(waiting.ReadAll(), "");
}

TEST(HttpRequestTest, QueryKeepsAllBytesAndKeysWithoutValue) {
  const std::map<std::string, std::string> expected = {{"probe", ""},
                                                       {"name", std::string("a\0 &=%z", 7)}};
  EXPECT_EQ(ParseQuery("probe&&name=a%00+%26=%z&name=second"), expected);
}

TEST(HttpRequestTest, TokenComesFromBearerOrFromPasswordOfBasic) {
  EXPECT_EQ(TokenIn("bearer  se:cret "), "se:cret");
  EXPECT_EQ(TokenIn("Basic YW55OnNlOmNyZXQ="), "se:cret");  // any:se:cret
  for (const char* const none : {"", "Bearer", "Basic !!", "Basic YW55", "Digest abc"})
    EXPECT_EQ(TokenIn(none), "") << none;
}

TEST(HttpRequestTest, OnlyAddressesAndLocalhostNeedNoNameServer) {
  for (const char* const host : {"", "127.0.0.1", "[::1]", "LocalHost", "a.localhost"})
    EXPECT_TRUE(NeedsNoNameServer(host)) << host;
  for (const char* const host : {"a.example", "localhost.example", "127.0.0.1.example", "["})
    EXPECT_FALSE(NeedsNoNameServer(host)) << host;
}

}  // namespace
}  // namespace tenure::monitoring
