// Restores the snapshots of etcd that tests/etcd/releases/make.sh has made with released programs.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/process/frozen.h"
#include "tests/support/patience.h"

namespace tenure::etcd {
namespace {

class EtcdReleasedDataTest : public EtcdTest, public ::testing::WithParamInterface<std::string> {
 protected:
  process::Result Once(std::vector<std::string> key_and_flags) {
    return process::RunFrozenOnce(etcd().Uri(), std::move(key_and_flags));
  }
  // 0.2.0 times the retention by a lease that follows the wall clock of etcd's leader.
  bool HasLeaseOfTheWallClock() {
    for (const absl::string_view id :
         absl::StrSplit(Ctl({"lease", "list"}), '\n', absl::SkipEmpty())) {
      if (!absl::StartsWith(id, "found") &&
          absl::StrContains(Ctl({"lease", "timetolive", std::string(id)}), "TTL(9000000000s)"))
        return true;
    }
    return false;
  }
};

TEST_P(EtcdReleasedDataTest, OutcomesAreReplayedHoldersAreSeenAndTokensRise) {
  const std::string archive = TENURE_SOURCE_DIR "/tests/etcd/releases/" + GetParam() + ".tar.xz";
  const process::Result unpacked = Process({"/bin/tar", "-xf", archive, "-C", Path("")}).Wait();
  ASSERT_EQ(unpacked.status, 0) << unpacked.err;
  const Revision token = std::stoull(Text("token"));
  StartEtcd();
  RestoreEtcd(Path("snapshot"));
  EXPECT_EQ(HasLeaseOfTheWallClock(), GetParam() == "16244d8e");

  // The observer learns of the dead holder, whether or not its lease has ended by now.
  const Coordinator client = Client();
  Observer observer = client.mutex("held").Observe(token - 1);
  const Change grant = NextOf(observer).change;
  EXPECT_EQ(grant.token, token);
  EXPECT_EQ(grant.value, "holder");

  EXPECT_EQ(Once({"paid", "--fingerprint=42"}).out, "paid 42\n");
  EXPECT_EQ(Once({"paid", "--fingerprint=43"}).status, 73);
  const process::Result declined = Once({"declined"});
  EXPECT_EQ(declined.out, "declined\n");
  EXPECT_EQ(declined.status, 3);
  if (GetParam() == "615ebe10" || GetParam() == "84acd763")
    process::ExpectFrozenValues(etcd().Uri());

  // The dead holders' leases have to end first.
  const absl::StatusOr<LockGuard> guard = client.mutex("held").Lock({.wait = kPatience});
  ASSERT_OK(guard);
  EXPECT_GT(guard->token(), token);
  EXPECT_OK(client.election("led").Campaign({.wait = kPatience}));
  EXPECT_EQ(Once({"running", "--fingerprint="}).out, "again\n");

  EXPECT_FALSE(HasLeaseOfTheWallClock());
  EXPECT_EQ(Once({"paid", "--fingerprint=42"}).out, "paid 42\n");
}
INSTANTIATE_TEST_SUITE_P(Releases, EtcdReleasedDataTest,
                         ::testing::Values("16244d8e", "0df26f51", "e452658c", "3bd4a8c1",
                                           "1a3f9fbd", "615ebe10", "84acd763"),
                         [](const auto& each) { return each.param; });

}  // namespace
}  // namespace tenure::etcd
