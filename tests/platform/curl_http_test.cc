// What libcurl does with its connections, against a server that the test plays by hand.
#include "backends/k8s/curl_http.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <fstream>
#include <future>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "gtest/gtest.h"
#include "tenure/own_backend.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"

namespace tenure::k8s {
namespace {

TEST(CurlHttp, KeepsAConnectionUntilItsServerFailsOrIsSilent) {
  const Descriptor listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval patience = {.tv_sec = kPatienceSeconds};  // accepted sockets inherit it
  setsockopt(listener.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
  sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof(address);
  ASSERT_EQ(bind(listener.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(listen(listener.get(), 1), 0);
  getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &size);
  const for_testing::ScratchDirectory directory;
  std::ofstream(directory / "token") << "token";
  const std::shared_ptr<Loop> loop = NewThreadLoop();
  const std::unique_ptr<Http> http =
      *NewCurlHttp(*loop, {.server = absl::StrCat("http://localhost:", ntohs(address.sin_port)),
                           .token_file = directory / "token"});

  Descriptor connection;
  char bytes[4096];
  for (const int code : {200, 403, 503, 429, 0}) {
    const auto answer = std::make_shared<std::promise<int>>();
    loop->Post([&http, code, answer, request = std::make_shared<TimerHandle>()] {
      *request = http->Send({.path = "/",
                             .timeout = code == 0 ? absl::Seconds(2) : kPatience,
                             .on_end = [answer, request](const HttpAnswer& given) {
                               request->Cancel();
                               answer->set_value(given.ok() ? given->code : 0);
                             }});
    });
    if (!connection.open()) connection = Descriptor(accept(listener.get(), nullptr, nullptr));
    EXPECT_GT(recv(connection.get(), bytes, sizeof(bytes), 0), 0) << code;
    const std::string reply = absl::StrCat("HTTP/1.1 ", code, " \r\nContent-Length: 0\r\n\r\n");
    if (code != 0) send(connection.get(), reply.data(), reply.size(), MSG_NOSIGNAL);
    EXPECT_EQ(answer->get_future().get(), code);
    if (code == 200 || code == 403) continue;
    ASSERT_EQ(recv(connection.get(), bytes, sizeof(bytes), 0), 0) << code;
    connection.Close();
  }
}

}  // namespace
}  // namespace tenure::k8s
