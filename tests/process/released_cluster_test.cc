// Opens the data directories of three members that were killed under load, for each machine
// version. tests/process/releases/make_cluster.sh made them, and says how their logs differ.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tenure/command.h"
#include "tests/process/cluster.h"
#include "tests/process/frozen.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

struct FrozenCluster {
  std::string commit;
  std::uint32_t machine_version = 0;
};

// The second parameter has the numbers of the members that start, such as "13".
class ReleasedClusterTest
    : public ProcessTest,
      public ::testing::WithParamInterface<std::tuple<FrozenCluster, std::string>> {
 protected:
  void Start(const std::string& numbers) {
    const std::vector<int> ports = FreePorts(3);
    std::vector<std::string> list, running;
    for (int i = 0; i < 3; ++i) list.push_back(absl::StrCat("n", i + 1, "=127.0.0.1:", ports[i]));
    for (const char number : numbers) {
      const std::string id = {'n', number};
      members_.push_back(Tenure(
          {"serve", "--id=" + id, "--cluster=" + absl::StrJoin(list, ","), "--data=" + Path(id)}));
      running.push_back(absl::StrCat("127.0.0.1:", ports[number - '1']));
    }
    endpoints_ = absl::StrJoin(running, ",");
    ASSERT_TRUE(Eventually([&] { return Run({"status", "--ready"}).status == 0; }))
        << members_.front().err();
  }
  Result Run(std::vector<std::string> arguments) const {
    return RunTenure(std::move(arguments), endpoints_);
  }
  Result Once(const std::string& key) const { return RunFrozenOnce(endpoints_, {key}); }
  std::vector<std::string> LinesOf(const std::string& file) const {
    return absl::StrSplit(Text(file), '\n', absl::SkipEmpty());
  }
  nlohmann::json MachineVersion() const {
    return nlohmann::json::parse(Run({"status", "--json"}).out)["machine_version"];
  }

  std::vector<Process> members_;
  std::string endpoints_;
};

TEST_P(ReleasedClusterTest, AnyMajorityKeepsOutcomesTokensAndLimits) {
  const auto& [frozen, numbers] = GetParam();
  const std::string archive =
      TENURE_SOURCE_DIR "/tests/process/releases/" + frozen.commit + "_cluster.tar.xz";
  const Result unpacked = Process({"/bin/tar", "-xf", archive, "-C", Path("")}).Wait();
  ASSERT_EQ(unpacked.status, 0) << unpacked.err;
  ASSERT_NO_FATAL_FAILURE(Start(numbers));

  EXPECT_EQ(Once("paid").out, "paid 42\n");
  EXPECT_EQ(Once("declined").status, 3);
  ASSERT_GE(LinesOf("keys").size(), 20u);
  for (const std::string& key : LinesOf("keys"))
    EXPECT_EQ(Once(key).out, absl::StrCat("outcome of ", key, "\n"));

  // The dead holders' leases have to end first.
  ASSERT_FALSE(LinesOf("tokens").empty());
  for (const char* const name : {"held", "busy"}) {
    const Result lock = Run({"lock", name, "--", "printenv", "TENURE_FENCING_TOKEN"});
    ASSERT_EQ(lock.status, 0) << lock.err;
    for (const std::string& earlier : LinesOf("tokens"))
      EXPECT_GT(std::strtoll(lock.out.c_str(), nullptr, 10), std::stoll(earlier));
  }

  if (frozen.machine_version >= 2) {
    EXPECT_THAT(Run({"quota"}).out, ::testing::ContainsRegex("orders/ +- +0 of 12"));
  }
  if (frozen.machine_version >= 3) {
    EXPECT_THAT(Run({"limit"}).out, ::testing::ContainsRegex("sessions +4321 "));
  }
  if (frozen.machine_version >= 6) ExpectFrozenValues(endpoints_);
  if (frozen.machine_version >= 7) ExpectFrozenReservations(endpoints_);
  // The leader raises the version only when all members have answered.
  const std::uint32_t version =
      numbers.size() == 3 ? kNewestMachineVersion : frozen.machine_version;
  EXPECT_TRUE(Eventually([&] { return MachineVersion() == version; })) << MachineVersion();
}
INSTANTIATE_TEST_SUITE_P(
    Releases, ReleasedClusterTest,
    ::testing::Combine(::testing::Values(FrozenCluster{"ff9c2bd", 1}, FrozenCluster{"e97468a", 2},
                                         FrozenCluster{"16244d8e", 3}, FrozenCluster{"0df26f51", 4},
                                         FrozenCluster{"e452658c", 5}, FrozenCluster{"615ebe10", 6},
                                         FrozenCluster{"84acd763", 7}),
                       ::testing::Values("123", "12", "13")),
    [](const auto& each) {
      return std::get<0>(each.param).commit + "_members_" + std::get<1>(each.param);
    });

}  // namespace
}  // namespace tenure::process
