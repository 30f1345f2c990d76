// Opens the data directories and backups that released programs have written.
#include <cstdint>
#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/process/cluster.h"
#include "tests/process/frozen.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

class ReleasedFileTest : public ProcessTest, public ::testing::WithParamInterface<std::string> {
 protected:
  // Starts a member on the directory "data", and checks the outcomes and the shared values.
  void ServeAndReplay() {
    member_ = Tenure({"serve", data_, "--id=n1", cluster_, "--new"});
    ASSERT_TRUE(Eventually([&] { return RunTenure({"status", "--ready"}, address_).status == 0; }))
        << member_.err();
    EXPECT_EQ(Once("paid").out, "paid 42\n");
    const Result declined = Once("declined");
    EXPECT_EQ(declined.out, "declined\n");
    EXPECT_EQ(declined.status, 3);
    if (HasValues()) ExpectFrozenValues(address_);
  }
  static bool HasReservations() { return GetParam() == "84acd763"; }
  static bool HasValues() { return GetParam() == "615ebe10" || HasReservations(); }
  Result Once(const std::string& key) const { return RunFrozenOnce(address_, {key}); }

  const std::string address_ = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
  const std::string cluster_ = "--cluster=n1=" + address_;
  const std::string data_ = "--data=" + Path("data");
  Process member_;
};

std::string NameOfFile(const ::testing::TestParamInfo<std::string>& info) { return info.param; }

using ReleasedDataTest = ReleasedFileTest;

// tests/process/releases/make_data.sh made these. In e452658c_restarted, terms and tokens have
// leapt to the wall clock.
TEST_P(ReleasedDataTest, OutcomesAreReplayedAndTokensRise) {
  const std::string archive = TENURE_SOURCE_DIR "/tests/process/releases/" + GetParam() + ".tar.gz";
  const Result unpacked = Process({"/bin/tar", "-xzf", archive, "-C", Path("")}).Wait();
  ASSERT_EQ(unpacked.status, 0) << unpacked.err;
  ASSERT_NO_FATAL_FAILURE(ServeAndReplay());
  for (int i = 1; i <= 20; ++i) {
    const Result filler = Once(absl::StrCat("filler-", i));
    EXPECT_EQ(absl::StripSuffix(filler.out, "\n"), std::string(300, '0')) << i;
  }
  // The dead holder's lease has to end first.
  const Result lock =
      RunTenure({"lock", "held", "--", "sh", "-c", "echo $TENURE_FENCING_TOKEN"}, address_);
  ASSERT_EQ(lock.status, 0) << lock.err;
  const std::int64_t earlier = std::strtoll(Text("token").c_str(), nullptr, 10);
  ASSERT_GT(earlier, 0);
  EXPECT_GT(std::strtoll(lock.out.c_str(), nullptr, 10), earlier);
  if (HasReservations()) {
    ExpectFrozenReservations(address_);
    EXPECT_EQ(RunTenure({"lock", "seats/late", "--try", "--", "true"}, address_).status, 75);
    EXPECT_EQ(RunTenure({"lock", "pool", "--permits=4/4", "--", "true"}, address_).status, 0);
  }
}
INSTANTIATE_TEST_SUITE_P(Releases, ReleasedDataTest,
                         ::testing::Values("ff9c2bd", "e97468a", "16244d8e", "0df26f51", "e452658c",
                                           "e452658c_restarted", "3bd4a8c1", "1a3f9fbd", "615ebe10",
                                           "84acd763"),
                         NameOfFile);

using ReleasedBackupTest = ReleasedFileTest;

// tests/backup/files/make.sh made these.
TEST_P(ReleasedBackupTest, RestoreKeepsOutcomesLimitsQuotasAndHistory) {
  const std::string file = TENURE_SOURCE_DIR "/tests/backup/files/" + GetParam() + ".backup";
  // The floor makes the restore independent of this machine's clock.
  const Result restored =
      RunTenure({"restore", file, data_, "--id=n1", cluster_, "--revision-floor=1"});
  ASSERT_EQ(restored.status, 0) << restored.err;
  ASSERT_NO_FATAL_FAILURE(ServeAndReplay());
  EXPECT_EQ(Once("running").out, "again\n");
  EXPECT_EQ(RunTenure({"lock", "held", "--try", "--", "true"}, address_).status, 0);
  EXPECT_THAT(RunTenure({"limit"}, address_).out, ::testing::HasSubstr("4321"));
  EXPECT_THAT(RunTenure({"quota"}, address_).out, ::testing::HasSubstr("orders/"));
  EXPECT_THAT(RunTenure({"history", "led"}, address_).out, ::testing::HasSubstr("granted"));
  if (HasReservations()) ExpectFrozenReservations(address_, /*was_restored=*/true);
}
INSTANTIATE_TEST_SUITE_P(Releases, ReleasedBackupTest,
                         ::testing::Values("format_1", "16244d8e", "0df26f51", "e452658c",
                                           "3bd4a8c1", "1a3f9fbd", "615ebe10", "84acd763"),
                         NameOfFile);

}  // namespace
}  // namespace tenure::process
