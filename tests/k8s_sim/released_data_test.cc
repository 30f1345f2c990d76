// Reads the Leases that tests/k8s_sim/releases/make.sh has made with released programs.
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "tests/k8s_sim/k8s_backend.h"
#include "tests/support/status.h"

namespace tenure::k8s {
namespace {

class K8sReleasedData : public K8sBackend, public ::testing::WithParamInterface<std::string> {};

TEST_P(K8sReleasedData, HoldersKeepTheirLeasesForTheirTtlAndTokensRise) {
  const Json frozen = Json::parse(
      std::ifstream(TENURE_SOURCE_DIR "/tests/k8s_sim/releases/" + GetParam() + ".json"));
  for (Json lease : frozen["leases"]) {
    lease["metadata"].erase("uid");
    ASSERT_EQ(server_.Put(lease["metadata"]["name"], lease).code, 201);
  }
  // With a wall clock this far behind, a higher token can only come from the stored one.
  const Coordinator client =
      server_.Connect(world_.AddNode("c"), absl::Seconds(6), -absl::Hours(24 * 365 * 10));

  const LockHolder holder = client.mutex("printer/3").Inspect()->holder;
  EXPECT_EQ(holder.token, frozen["held"]);
  EXPECT_EQ(holder.value, "holder");
  const ElectedLeader leader = client.election("Report/1").Leader().value().value();
  EXPECT_EQ(leader.term, frozen["term"]);
  EXPECT_EQ(leader.value, "leader");
  EXPECT_GT(client.mutex("released").TryLock()->token(), frozen["released"]);

  EXPECT_TRUE(
      absl::IsAborted(client.mutex("printer/3").Lock({.wait = absl::Seconds(19)}).status()));
  EXPECT_GT(client.mutex("printer/3").Lock({.wait = absl::Seconds(2)})->token(), frozen["held"]);
  EXPECT_GT(client.election("Report/1").Campaign()->term(), frozen["term"]);
}
INSTANTIATE_TEST_SUITE_P(Releases, K8sReleasedData,
                         ::testing::Values("0df26f51", "e452658c", "3bd4a8c1", "1a3f9fbd",
                                           "615ebe10", "84acd763"),
                         [](const auto& each) { return each.param; });

}  // namespace
}  // namespace tenure::k8s
