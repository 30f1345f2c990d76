// A blocking TCP socket on loopback, for a test that plays the other side of a connection.
#ifndef TENURE_TESTS_TRANSPORT_HTTP2_SOCKET_H_
#define TENURE_TESTS_TRANSPORT_HTTP2_SOCKET_H_

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "tests/support/patience.h"

namespace tenure::net::frames {

// Each operation gives up after a time that is far longer than a healthy run needs.
class Socket {
 public:
  static Socket Listen() {
    Socket made;
    const sockaddr_in any = Loopback(0);
    EXPECT_EQ(bind(made.fd_.get(), reinterpret_cast<const sockaddr*>(&any), sizeof(any)), 0);
    EXPECT_EQ(listen(made.fd_.get(), 1), 0);
    return made;
  }
  static Socket Connect(const std::string& address) {
    Socket made;
    const sockaddr_in to = Loopback(std::stoi(address.substr(address.rfind(':') + 1)));
    EXPECT_EQ(connect(made.fd_.get(), reinterpret_cast<const sockaddr*>(&to), sizeof(to)), 0);
    return made;
  }
  Socket Accept() const { return Socket(accept4(fd_.get(), nullptr, nullptr, SOCK_CLOEXEC)); }

  std::string address() const {
    sockaddr_in own = {};
    socklen_t size = sizeof(own);
    EXPECT_EQ(getsockname(fd_.get(), reinterpret_cast<sockaddr*>(&own), &size), 0);
    return absl::StrCat("127.0.0.1:", ntohs(own.sin_port));
  }
  // False once the other side has closed the connection.
  bool Write(const std::string& bytes) const {
    return send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0;
  }
  // The next bytes. Empty once the other side has closed the connection.
  std::string Read() const {
    std::string bytes(16 << 10, '\0');
    const ssize_t size = recv(fd_.get(), bytes.data(), bytes.size(), 0);
    EXPECT_FALSE(size < 0 && errno == EAGAIN) << "the other side is silent";
    bytes.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
    return bytes;
  }

 private:
  explicit Socket(int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) : fd_(fd) {
    const timeval limit = {.tv_sec = kPatienceSeconds, .tv_usec = 0};
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
      EXPECT_EQ(setsockopt(fd, SOL_SOCKET, option, &limit, sizeof(limit)), 0);
  }
  static sockaddr_in Loopback(int port) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    return address;
  }

  Descriptor fd_;
};

}  // namespace tenure::net::frames

#endif  // TENURE_TESTS_TRANSPORT_HTTP2_SOCKET_H_
