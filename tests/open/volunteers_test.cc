// Tests StartReplica under dns://, on real sockets and threads. The name is the address of one
// replica, as if DNS showed only that one.
#include <algorithm>
#include <future>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "open/unused_data.h"
#include "tenure/replica.h"
#include "tenure/shared_value.h"
#include "tests/support/patience.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure {
namespace {

class VolunteeringTest : public ::testing::Test {
 protected:
  void TearDown() override {
    for (auto& [number, replica] : replicas_) client_internal::StopAtOnce(replica);
  }

  std::string DataAt(int port) const { return directory_ / absl::StrCat("data", port); }
  Replica& Start(int number, int port, int port_of_name) {
    ReplicaOptions options = {.read_environment = false, .address = ports_.address(port)};
    options.member.cluster = "dns://" + ports_.address(port_of_name);
    options.member.data = DataAt(port);
    options.member.transport = TransportKind::kHttp2;
    options.member.log = [](absl::string_view /*line*/) {};
    options.client.coordinator.session.ttl = absl::Seconds(60);
    return replicas_[number] = StartReplica(std::move(options)).value();
  }
  // As `tenure init` does it.
  void Init(int port) {
    const Coordinator coordinator = Open("tenure://" + ports_.address(port)).value();
    const MemberId founder = coordinator.Status(kPatience).value().answered_by;
    const ChangeMembers order = {.action = MemberAction::kForm,
                                 .incarnations = {founder.incarnation}};
    coordinator.backend()->Call({.operation = order}, {.timeout = kPatience}, [](const auto&) {});
    ASSERT_OK(coordinator.InitCluster(kPatience));
  }
  static bool BecomesReady(const Replica& replica) {
    return process::Eventually([&] { return replica.readiness().passes_probe; });
  }
  static bool GetsVoters(const Replica& replica, int count) {
    return process::Eventually([&] {
      const ClusterStatus status = replica.coordinator().Status().value_or(ClusterStatus());
      const auto votes = [](const MemberStatus& each) {
        return each.reachable && each.role != "learner";
      };
      return std::ssize(status.members) == count && std::ranges::all_of(status.members, votes);
    });
  }

  const for_testing::ReservedPorts ports_{5};
  const for_testing::ScratchDirectory directory_;
  std::map<int, Replica> replicas_;
};

TEST_F(VolunteeringTest, StateOutlivesAllFirstReplicasAndEndsWithTheLastOne) {
  for (int i = 0; i < 3; ++i) Start(i, i, 0);
  EXPECT_TRUE(process::Eventually([&] {
    return absl::StrContains(replicas_[1].readiness(absl::Milliseconds(100)).reason,
                             "`tenure init`");
  }));
  Init(0);
  ASSERT_TRUE(GetsVoters(replicas_[1], 3));
  const Coordinator outsider =
      Open("dns://" + ports_.address(1), {.session = {.ttl = absl::Seconds(60)}}).value();
  ASSERT_OK(outsider.shared_value("mark").Set("kept", {.timeout = kPatience}));
  const LockGuard guard = outsider.mutex("held").Lock({.wait = kPatience}).value();

  Replica& successor = Start(3, 3, 2);
  ASSERT_TRUE(BecomesReady(successor));
  std::map<int, std::future<absl::Status>> shutdowns;
  for (int i = 0; i < 3; ++i) {
    shutdowns[i] =
        std::async(std::launch::async, [&old = replicas_[i]] { return old.Shutdown(kPatience); });
  }
  for (auto& [i, shutdown] : shutdowns) {
    EXPECT_OK(shutdown.get());
    EXPECT_EQ(NeededMemberIn(DataAt(i)).value(), "") << "a removed voter erases its data";
  }
  ASSERT_TRUE(GetsVoters(successor, 1));
  EXPECT_EQ(outsider.shared_value("mark").Get(kPatience).value().bytes, "kept");
  EXPECT_TRUE(guard.Valid());
  const ClusterStatus status = successor.coordinator().Status(kPatience).value();
  EXPECT_EQ(
      std::ranges::find(status.limits, std::string("key_memory_bytes"), &LimitUse::name)->limit,
      128 << 20);

  const absl::Status last = successor.Shutdown(absl::Milliseconds(500));
  EXPECT_EQ(last.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(last.message(), ::testing::HasSubstr("stops as a voter"));
  EXPECT_EQ(NeededMemberIn(DataAt(3)).value(), successor.name());
}

TEST_F(VolunteeringTest, SecondProcessAtAnAddressIsAClientUntilTheFirstEnds) {
  Replica& first = Start(0, 0, 0);
  Replica& second = Start(1, 0, 0);
  Init(0);
  ASSERT_TRUE(BecomesReady(second));
  ASSERT_OK(second.coordinator().shared_value("mark").Set("kept", {.timeout = kPatience}));

  client_internal::StopAtOnce(first);
  replicas_.erase(0);
  EXPECT_EQ(second.coordinator().shared_value("mark").Get(kPatience).value().bytes, "kept");
}

}  // namespace
}  // namespace tenure
