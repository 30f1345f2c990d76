// A child of fork() keeps none of Tenure's connections, and all of the host's.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <functional>
#include <string>

#include "base/descriptor.h"
#include "base/host_port.h"
#include "base/threads/close_on_fork.h"
#include "base/threads/drop_on_fork.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/tls/fixture.h"

namespace tenure::net {
namespace {

// What `body` returns in a forked child.
int ResultInChild(const std::function<int()>& body) {
  const pid_t child = fork();
  if (child == 0) _exit(body());
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

bool ChildKeeps(int descriptor) {
  const SocketId id = SocketId::Of(descriptor);
  return ResultInChild([id] { return SocketId::Of(id.descriptor) == id ? 1 : 0; }) == 1;
}

// Counts the descriptors of this process that have `port` at either end.
int DescriptorsWithPort(int port) {
  int count = 0;
  for (int descriptor = 0; descriptor < 4096; ++descriptor) {
    for (const auto get_name : {getsockname, getpeername}) {
      sockaddr_in6 name = {};  // IPv4 has its port at the same place
      socklen_t size = sizeof(name);
      get_name(descriptor, reinterpret_cast<sockaddr*>(&name), &size);
      if (name.sin6_family != AF_UNIX && ntohs(name.sin6_port) == port) ++count;
    }
  }
  return count;
}

int NewTcpSocket() { return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0); }

class ForkedChildTest : public TlsPairTest {
 protected:
  void CheckChildOfTwoMembers(TransportOptions of_n1, const TransportOptions& of_n2) {
    of_n1.hello_timeout = absl::Hours(1);
    Member n1(member_kind_, kN1, of_n1);
    Member n2(other_kind_, kN2, of_n2);
    ASSERT_OK(n1.Start());
    ASSERT_OK(n2.Start());
    const std::string address = n1.address();
    const int port = std::stoi(std::string(HostPort(address).port));
    Stranger of_host(address);  // with TLS, its other end stays in the acceptor
    n2.SetPeers({{.name = "n1", .address = address}});
    SendUntilReceived(n2, n1, kN2, kN1, 1);
    // The listening socket, and for each connection one dialled and two accepted descriptors.
    ASSERT_TRUE(process::Eventually([port] { return DescriptorsWithPort(port) == 7; }));

    const auto count = [port] { return DescriptorsWithPort(port); };
    const int dialled_by_grpc = other_kind_ == TransportKind::kGrpc ? 1 : 0;
    EXPECT_EQ(ResultInChild(count), 1 + dialled_by_grpc);
    EXPECT_TRUE(ChildKeeps(of_host.descriptor()));

    SendUntilReceived(n2, n1, kN2, kN1, 2);
    EXPECT_FALSE(of_host.ClosedWithin(0));
  }
};
INSTANTIATE_TEST_SUITE_P(, ForkedChildTest, EqualPairs(), PairName);

TEST_P(ForkedChildTest, KeepsOnlyTheHostsConnection) { CheckChildOfTwoMembers({}, {}); }

TEST_P(ForkedChildTest, KeepsOnlyTheHostsConnectionWithTls) {
  CheckChildOfTwoMembers(Options(Files("n1", authority_.Issue(kOfN1))),
                         Options(Files("n2", authority_.Issue(kOfN2))));
}

TEST(DropOnForkTest, NumberOfDroppedSocketStaysTakenUntilExec) {
  Descriptor lower(NewTcpSocket());
  const Descriptor ours(DropOnFork(NewTcpSocket()));
  lower.Close();
  EXPECT_FALSE(ChildKeeps(ours.get()));
  EXPECT_EQ(ResultInChild([&] { return fcntl(ours.get(), F_GETFD); }), FD_CLOEXEC);
}

TEST(DropOnForkTest, ChildKeepsHostsSocketOrFileAtAReusedNumber) {
  const Descriptor number(DropOnFork(NewTcpSocket()));
  ASSERT_EQ(dup2(Descriptor(NewTcpSocket()).get(), number.get()), number.get());
  EXPECT_TRUE(ChildKeeps(number.get()));
  const Descriptor file(open("/dev/null", O_WRONLY | O_CLOEXEC));
  ASSERT_EQ(dup2(file.get(), number.get()), number.get());
  EXPECT_EQ(ResultInChild([&] { return static_cast<int>(write(number.get(), "x", 1)); }), 1);
}

TEST(DropOnForkTest, ChildDropsSocketEvenIfNoNumberIsFree) {
  const auto fork_at_limit = [] {
    const int ours = DropOnFork(NewTcpSocket());  // the lowest free number
    const rlimit limit = {static_cast<rlim_t>(ours) + 1, static_cast<rlim_t>(ours) + 1};
    return setrlimit(RLIMIT_NOFILE, &limit) == 0 && !ChildKeeps(ours) ? 1 : 0;
  };
  EXPECT_EQ(ResultInChild(fork_at_limit), 1);
}

TEST(CloseOnForkTest, ChildKeepsHostsSocketAtAReusedNumber) {
  const int number = OpenCloseOnFork(NewTcpSocket);
  EXPECT_FALSE(ChildKeeps(number));
  ASSERT_EQ(dup2(Descriptor(NewTcpSocket()).get(), number), number);
  EXPECT_TRUE(ChildKeeps(number));
  CloseCloseOnFork(number);
}

// These handlers are older than Tenure's. So they run after it before a fork, and before it in the
// child.
int* opened_by_handler = nullptr;
[[gnu::constructor(101)]] void RegisterHandlersOfHost() {
  const auto open_one = [] {
    if (opened_by_handler != nullptr) *opened_by_handler = DropOnFork(NewTcpSocket());
  };
  pthread_atfork(open_one, nullptr, open_one);
}

TEST(DropOnForkTest, HostsOwnHandlersOfForkMayConnect) {
  int opened = -1;
  opened_by_handler = &opened;
  const auto is_still_ours = [&] {
    sockaddr_in name = {};
    socklen_t size = sizeof(name);
    getsockname(opened, reinterpret_cast<sockaddr*>(&name), &size);
    return name.sin_family == AF_INET ? 1 : 0;
  };
  EXPECT_EQ(ResultInChild(is_still_ours), 1);
  opened_by_handler = nullptr;
  close(opened);
}

}  // namespace
}  // namespace tenure::net
