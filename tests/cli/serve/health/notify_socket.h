// A datagram socket that plays systemd for sd_notify(3).
#ifndef TENURE_TESTS_CLI_SERVE_HEALTH_NOTIFY_SOCKET_H_
#define TENURE_TESTS_CLI_SERVE_HEALTH_NOTIFY_SOCKET_H_

#include <sys/socket.h>
#include <sys/un.h>

#include <string>

#include "base/descriptor.h"
#include "gtest/gtest.h"
#include "tests/support/scratch_directory.h"

namespace tenure::for_testing {

class NotifySocket {
 public:
  NotifySocket() {
    sockaddr_un address = {};
    address.sun_family = AF_UNIX;
    path().copy(address.sun_path, sizeof(address.sun_path) - 1);
    EXPECT_EQ(bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }

  std::string path() const { return directory_ / "notify"; }
  // The messages that have arrived since the last call.
  std::string Take() {
    std::string all;
    std::string one(4096, '\0');
    for (ssize_t size = 0; (size = recv(socket_.get(), one.data(), one.size(), MSG_DONTWAIT)) > 0;)
      all.append(one, 0, static_cast<std::size_t>(size));
    return all;
  }

 private:
  const ScratchDirectory directory_;
  const Descriptor socket_{socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_CLI_SERVE_HEALTH_NOTIFY_SOCKET_H_
