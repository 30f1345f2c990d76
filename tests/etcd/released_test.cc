// Clients of an earlier release and of this build on one prefix. TENURE_RELEASED is the path of the
// earlier `tenure` program. tests/process/released.sh builds that program and runs these tests.
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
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
    return process::RunTenure({"once", key, "--", "echo", output}, etcd().Uri(), program).out;
  }
  // What etcdctl says about each lease.
  std::string Leases() {
    std::string all;
    for (const absl::string_view id :
         absl::StrSplit(Ctl({"lease", "list"}), '\n', absl::SkipEmpty())) {
      if (!absl::StartsWith(id, "found")) all += Ctl({"lease", "timetolive", std::string(id)});
    }
    return all;
  }

  std::string released_;
};

TEST_F(EtcdReleasedTest, OutcomesOutlastTheReplacementOfTheClocksLease) {
  const auto has_long_lease = ::testing::HasSubstr("TTL(9000000000s)");
  EXPECT_EQ(Once(released_, "old", "first"), "first\n");
  // Later releases grant no such lease.
  if (absl::StartsWith(process::RunTenure({"--version"}, "", released_).out, "tenure 0.2.")) {
    ASSERT_THAT(Leases(), has_long_lease);
  }
  EXPECT_EQ(Once(process::kProgram, "old", "second"), "first\n");
  EXPECT_EQ(Once(process::kProgram, "new", "first"), "first\n");
  for (const char* const key : {"old", "new"}) EXPECT_EQ(Once(released_, key, "second"), "first\n");
  EXPECT_THAT(Leases(), ::testing::Not(has_long_lease));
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
