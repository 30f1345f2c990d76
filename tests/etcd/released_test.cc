// Clients of the last release and of this build on one prefix. TENURE_RELEASED is the path of its
// `tenure` program. tests/process/released.sh builds that program and runs these tests.
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/relay.h"

namespace tenure::etcd {
namespace {

class EtcdReleasedTest : public EtcdTest {
 protected:
  void SetUp() override {
    NEEDS_ETCD();
    const char* const program = std::getenv("TENURE_RELEASED");
    ASSERT_NE(program, nullptr) << "run tests/process/released.sh";
    released_ = program;
    StartEtcd();
  }
  std::string Once(const std::string& program, const std::string& key, const std::string& output) {
    return process::RunTenure({"once", key, "--fingerprint=", "--", "echo", output}, etcd().Uri(),
                              program)
        .out;
  }

  std::string released_;
};

TEST_F(EtcdReleasedTest, EachReplaysTheOutcomesOfTheOther) {
  EXPECT_EQ(Once(released_, "old", "first"), "first\n");
  EXPECT_EQ(Once(process::kProgram, "old", "second"), "first\n");
  EXPECT_EQ(Once(process::kProgram, "new", "first"), "first\n");
  EXPECT_EQ(Once(released_, "new", "second"), "first\n");
}

TEST_F(EtcdReleasedTest, EachReadsTheValuesOfTheOther) {
  const std::string current = process::kProgram;
  for (const auto& [writer, reader] : {std::pair(released_, current), {current, released_}}) {
    ASSERT_EQ(process::RunTenure({"value", "set", "v", writer}, etcd().Uri(), writer).status, 0);
    EXPECT_EQ(process::RunTenure({"value", "get", "v"}, etcd().Uri(), reader).out, writer + "\n");
  }
}

TEST_F(EtcdReleasedTest, ALockOnAFurtherLeaseKeepsItOutAndIsObservedAsLost) {
  std::optional<process::Relay> network(
      std::in_place, process::RelayOptions{.port = *HostPort(etcd().endpoint(0)).PortNumber()});
  const Coordinator client = *tenure::Open("etcd://" + network->address() + "/app",
                                           {.session = {.ttl = absl::Seconds(4)}});
  std::vector<absl::StatusOr<LockGuard>> guards;
  for (int i = 0; i <= 40; ++i)
    ASSERT_OK(guards.emplace_back(client.mutex(absl::StrCat("k", i)).TryLock()));
  Process observer = process::Tenure({"watch", "lock", "k40"}, etcd().Uri(), {}, released_);
  ASSERT_TRUE(observer.AwaitOut(absl::StrCat(guards.back()->token())));
  EXPECT_EQ(
      process::RunTenure({"lock", "--wait=0", "k40", "--", "true"}, etcd().Uri(), released_).status,
      75);
  network.reset();
  EXPECT_TRUE(observer.AwaitOut("\"lost\"")) << observer.out();
  EXPECT_EQ(process::RunTenure({"lock", "k40", "--", "true"}, etcd().Uri(), released_).status, 0);
}

}  // namespace
}  // namespace tenure::etcd
