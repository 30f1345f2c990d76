// Tests the ways to choose a transport: flag, variable, URI and options. The test process itself
// never uses gRPC, so that its children can tell whether they do.
#include "tests/support/transports.h"

#include <fcntl.h>
#include <grpc/grpc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/grpc/connect.h"
#include "tenure/http2/connect.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ExitedWithCode;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Whether gRPC's library runs in a process. It names its timer thread grpc_global_timer (gRPC,
// src/core/lib/iomgr/timer_manager.cc).
bool HasGrpcThread(pid_t pid) {
  for (const auto& task :
       std::filesystem::directory_iterator(absl::StrCat("/proc/", pid, "/task"))) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (absl::StartsWith(name, "grpc")) return true;
  }
  return false;
}

class TransportChoiceTest : public ProcessTest {
 protected:
  static constexpr int kWithGrpc = 10;
  static constexpr int kWithoutGrpc = 11;

  // Takes a lock, and exits with a status that tells whether gRPC's library runs in this process.
  [[noreturn]] static void LockAndExit(const absl::StatusOr<Coordinator>& coordinator) {
    if (!coordinator.value().mutex("a").Lock({.wait = kPatience}).value().Unlock().ok()) _exit(1);
    _exit(grpc_is_initialized() != 0 ? kWithGrpc : kWithoutGrpc);
  }

  // Starts a member in this process, and takes a lock through a client with the default options.
  [[noreturn]] static void ServeLockAndExit(TransportKind kind) {
    const std::string list = absl::StrCat("n1=127.0.0.1:", FreePorts(1)[0]);
    const std::unique_ptr<Member> member =
        StartMember({.id = "n1", .cluster = list, .assert_new = true, .transport = kind}).value();
    LockAndExit(Open("tenure://" + member->address()));
  }

  // Whether `tenure serve` grants a lock through gRPC's library. `variable` is TENURE_TRANSPORT.
  static bool ServesWithGrpc(const std::string& variable, std::vector<std::string> arguments) {
    const std::string address = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
    arguments.insert(arguments.begin(), {"serve", "--listen=" + address});
    Process member = Tenure(arguments, "", {.environment = {"TENURE_TRANSPORT=" + variable}});
    EXPECT_TRUE(member.AwaitOut("serves on")) << member.err();
    EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, address).status, 0);
    return HasGrpcThread(member.pid());
  }
};

TEST_F(TransportChoiceTest, ServeTakesFlagThenVariableThenGrpc) {
  EXPECT_TRUE(ServesWithGrpc("", {}));
  EXPECT_FALSE(ServesWithGrpc("http2", {}));
  EXPECT_TRUE(ServesWithGrpc("http2", {"--transport=grpc"}));
  EXPECT_FALSE(ServesWithGrpc("grpc", {"--transport=http2"}));
}

TEST_F(TransportChoiceTest, ServeWithUnknownTransportGivesOneLineError) {
  const std::string listen = absl::StrCat("--listen=127.0.0.1:", FreePorts(1)[0]);
  for (const auto& [source, result] :
       {std::pair("--transport: ", RunTenure({"serve", listen, "--transport=quic"})),
        std::pair(
            "TENURE_TRANSPORT: ",
            Tenure({"serve", listen}, "", {.environment = {"TENURE_TRANSPORT=quic"}}).Wait())}) {
    EXPECT_EQ(result.status, 64);
    EXPECT_THAT(result.err, AllOf(IsOneLine(), HasSubstr(source),
                                  HasSubstr("'quic' is neither grpc nor http2")));
  }
}

TEST_F(TransportChoiceTest, MembersOfTestClustersFollowTenureTestTransport) {
  Cluster cluster;
  for (int i = 0; i < cluster.size(); ++i) {
    EXPECT_EQ(HasGrpcThread(cluster.member(i).pid()),
              for_testing::TransportOf(i) == TransportKind::kGrpc)
        << Cluster::Name(i);
  }
}

TEST_F(TransportChoiceTest, StartMemberUsesGrpcUnlessOptionsChooseHttp2) {
  EXPECT_EXIT(ServeLockAndExit(TransportKind::kDefault), ExitedWithCode(kWithGrpc), "");
  EXPECT_EXIT(ServeLockAndExit(TransportKind::kGrpc), ExitedWithCode(kWithGrpc), "");
  EXPECT_EXIT(ServeLockAndExit(TransportKind::kHttp2), ExitedWithCode(kWithoutGrpc), "");
}

TEST_F(TransportChoiceTest, ClientUsesHttp2UnlessUriOrOptionsChooseGrpc) {
  const Cluster cluster({.members = 1});
  const std::string& address = cluster.address(0);
  const std::string uri = "tenure://" + address;
  EXPECT_EXIT(LockAndExit(Open(uri)), ExitedWithCode(kWithoutGrpc), "");
  EXPECT_EXIT(LockAndExit(Open(uri + "?transport=http2")), ExitedWithCode(kWithoutGrpc), "");
  EXPECT_EXIT(LockAndExit(Open(uri + "?transport=grpc")), ExitedWithCode(kWithGrpc), "");
  EXPECT_EXIT(LockAndExit(http2::Connect({address})), ExitedWithCode(kWithoutGrpc), "");
  EXPECT_EXIT(LockAndExit(grpc::Connect({address})), ExitedWithCode(kWithoutGrpc), "");
  EXPECT_EXIT(LockAndExit(grpc::Connect({address}, {.transport = TransportKind::kGrpc})),
              ExitedWithCode(kWithGrpc), "");
}

TEST_F(TransportChoiceTest, UriWithUnknownTransportIsInvalid) {
  const Listener listener;
  for (const char* const setting : {"?transport=quic", "?transport=", "?transport"}) {
    EXPECT_THAT(Open("tenure://" + listener.address() + setting).status().ToString(),
                AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr("transport=grpc or http2")));
  }
}

TEST_F(TransportChoiceTest, Http2ConnectRejectsWrongOptionsAndNamesTheMistake) {
  const Listener listener;
  const auto error = [](std::vector<std::string> endpoints, ConnectOptions options) {
    return http2::Connect(std::move(endpoints), std::move(options)).status().ToString();
  };
  const auto invalid = [](const std::string& words) {
    return AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr(words));
  };
  const std::vector<std::string> one = {listener.address()};
  EXPECT_THAT(error({}, {}), invalid("endpoint"));
  EXPECT_THAT(error({"no-port"}, {}), invalid("host:port"));
  EXPECT_THAT(error(one, {.cluster_id = "?"}), invalid("cluster"));
  EXPECT_THAT(error(one, {.tls_ca = Path("none")}), invalid(Path("none")));
  EXPECT_THAT(error(one, {.bearer_token_file = Path("none")}), invalid("token"));
  EXPECT_THAT(error(one, {.transport = TransportKind::kGrpc}),
              AllOf(StartsWith("UNIMPLEMENTED"), HasSubstr("grpc::Connect")));
}

TEST_F(TransportChoiceTest, Http2ClientAndMemberReportTheLimitOfOpenFiles) {
  const Listener listener;
  const std::string list = absl::StrCat("n1=127.0.0.1:", FreePorts(1)[0]);
  rlimit own = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &own), 0);
  const rlimit none = {0, own.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const absl::Status client = http2::Connect({listener.address()}).status();
  const absl::Status member =
      StartMember({.id = "n1", .cluster = list, .transport = TransportKind::kHttp2}).status();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &own), 0);
  for (const absl::Status& status : {client, member}) {
    EXPECT_THAT(status.ToString(),
                AllOf(StartsWith("RESOURCE_EXHAUSTED"), HasSubstr("limit of open files")));
  }
}

// A daemon closes its standard streams, and opens them again later.
TEST_F(TransportChoiceTest, Http2MemberAndClientLeaveClosedStandardStreamsFree) {
  const auto lock_without_streams = [] {
    const std::string address = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) close(stream);
    const auto member = StartMember({.id = "n1",
                                     .cluster = "n1=" + address,
                                     .assert_new = true,
                                     .transport = TransportKind::kHttp2});
    const absl::StatusOr<Coordinator> client = Open("tenure://" + address);
    const bool locks = client.value().mutex("a").Lock({.wait = kPatience}).status().ok();
    const bool free = fcntl(STDIN_FILENO, F_GETFD) < 0 && fcntl(STDOUT_FILENO, F_GETFD) < 0 &&
                      fcntl(STDERR_FILENO, F_GETFD) < 0;
    _exit(locks && free ? 0 : 1);
  };
  EXPECT_EXIT(lock_without_streams(), ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tenure::process
