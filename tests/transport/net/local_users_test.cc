#include "transport/net/local_users.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <memory>
#include <string>

#include "tests/support/status.h"
#include "transport/net/listening_socket.h"

namespace tenure::net {
namespace {

// A connection of this process to its own listening socket.
class LocalUsersTest : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    if (!listening_.ok()) GTEST_SKIP() << "it needs IPv6: " << listening_.status();
    users_ = LocalUsers::Open(listening_->descriptor(), {});
    ASSERT_NE(users_, nullptr);
    sockaddr_storage server = EndOf(listening_->descriptor());
    client_ = Descriptor(socket(server.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    ASSERT_EQ(connect(client_.get(), reinterpret_cast<sockaddr*>(&server), sizeof(server)), 0);
    accepted_ = Descriptor(accept4(listening_->descriptor(), nullptr, nullptr, SOCK_CLOEXEC));
    ASSERT_TRUE(accepted_.open());
  }

  static sockaddr_storage EndOf(int socket) {
    sockaddr_storage end = {};
    socklen_t size = sizeof(end);
    EXPECT_EQ(getsockname(socket, reinterpret_cast<sockaddr*>(&end), &size), 0);
    return end;
  }

  const absl::StatusOr<ListeningSocket> listening_ = ListeningSocket::Open(GetParam(), "--listen");
  std::unique_ptr<LocalUsers> users_;
  Descriptor client_;
  Descriptor accepted_;
};

TEST_P(LocalUsersTest, OwnUserIsAdmittedUntilItsProcessClosesTheSocket) {
  EXPECT_OK(users_->Check(accepted_.get()));
  shutdown(client_.get(), SHUT_WR);
  EXPECT_OK(users_->Check(accepted_.get()));
  client_.Close();
  EXPECT_THAT(std::string(users_->Check(accepted_.get()).message()),
              ::testing::HasSubstr("no process of this machine has the connection open"));
}

TEST_P(LocalUsersTest, SocketThatTheKernelDoesNotKnowGivesNoCheck) {
  const Descriptor unbound(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  EXPECT_EQ(LocalUsers::Open(unbound.get(), {}), nullptr);
}

INSTANTIATE_TEST_SUITE_P(, LocalUsersTest,
                         ::testing::Values("127.0.0.1:0", "[::ffff:127.0.0.1]:0", "[::1]:0"));

}  // namespace
}  // namespace tenure::net
