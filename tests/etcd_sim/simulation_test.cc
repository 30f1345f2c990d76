// The seeded simulation. TENURE_ETCD_SIM_SEEDS=FIRST-LAST chooses other seeds.
#include "tests/etcd_sim/simulation.h"

#include <cstdlib>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"

namespace tenure::etcd {
namespace {

TEST(EtcdSimulation, KeepsItsInvariants) {
  const char* const chosen = std::getenv("TENURE_ETCD_SIM_SEEDS");
  const std::pair<std::string, std::string> range =
      absl::StrSplit(chosen != nullptr ? chosen : "1-16", '-');
  std::uint64_t first = 0, last = 0;
  ASSERT_TRUE(absl::SimpleAtoi(range.first, &first) && absl::SimpleAtoi(range.second, &last))
      << "TENURE_ETCD_SIM_SEEDS is FIRST-LAST, such as 1-500 or 7-7";
  std::size_t changes = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    SCOPED_TRACE(absl::StrCat("TENURE_ETCD_SIM_SEEDS=", seed, "-", seed));
    changes += Simulate(seed).changes;
  }
  RecordProperty("changes", absl::StrCat(changes));
  if (chosen == nullptr) {
    EXPECT_GT(changes, 500u) << "the clients hardly get anything done";
  }
}

TEST(EtcdSimulation, RepeatsASeed) { EXPECT_EQ(Simulate(1).trace_hash, Simulate(1).trace_hash); }

}  // namespace
}  // namespace tenure::etcd
