// Reserves loopback ports while the object lives, so that no other process takes them while their
// members are down. Each port is held by a bound socket that does not listen, next to the member's
// listening socket.
#ifndef TENURE_TESTS_SUPPORT_RESERVED_PORTS_H_
#define TENURE_TESTS_SUPPORT_RESERVED_PORTS_H_

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "gtest/gtest.h"

namespace tenure::for_testing {

class ReservedPorts {
 public:
  explicit ReservedPorts(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
      const int held = sockets_.emplace_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).get();
      const int on = 1;
      setsockopt(held, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
      sockaddr_in name = {};
      name.sin_family = AF_INET;
      name.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
      socklen_t size = sizeof name;
      EXPECT_EQ(bind(held, reinterpret_cast<const sockaddr*>(&name), size), 0);
      EXPECT_EQ(getsockname(held, reinterpret_cast<sockaddr*>(&name), &size), 0);
      addresses_.push_back(absl::StrCat("127.0.0.1:", ntohs(name.sin_port)));
    }
  }
  const std::string& address(std::size_t i) const { return addresses_[i]; }

 private:
  std::vector<Descriptor> sockets_;
  std::vector<std::string> addresses_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_RESERVED_PORTS_H_
