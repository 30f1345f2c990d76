// Stages incidents on real members. Checks which alerts fire, and that the steps of
// docs/operate/runbook.md end them.
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/metrics/scrape_record.h"
#include "tests/process/cluster.h"
#include "tests/support/missing.h"
#include "tests/support/small_disk.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

class IncidentTest : public ProcessTest {
 protected:
  // Longer than each rule's wait, and than the time for which an alert remembers an event.
  static constexpr int kMinutes = 20;

  void SetUp() override {
    if (FindProgram("promtool").empty() || FindProgram("curl").empty())
      SKIP_OUTSIDE_CI("needs prometheus and curl: run tests/setup.sh ci");
  }

  void Start(ClusterOptions options) {
    options.flags.emplace_back("--http=127.0.0.1:0");
    cluster_.emplace(options);
    for (int i = 0; i < cluster_->size(); ++i) scraped_.push_back(&cluster_->member(i));
    if (cluster_->size() > 1) AwaitStatus("One member may be stopped");
  }
  // Also records that all is well at first.
  void Begin(const ClusterOptions& options) {
    Start(options);
    EXPECT_TRUE(Fires({}));
  }
  Result Run(const std::vector<std::string>& arguments) {
    return RunTenure(arguments, cluster_->endpoints());
  }
  void AwaitStatus(const std::string& text, bool present = true) {
    std::string last;
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(last = Run({"status"}).out, text) == present;
    })) << last;
  }
  // Records the present state, and checks the alerts of its last `minutes`. Scrapes again if they
  // differ, because a busy machine can make a member look down for a moment.
  ::testing::AssertionResult Fires(const std::vector<std::string>& alerts, int minutes = kMinutes) {
    const ScrapeRecord before = record_;
    ::testing::AssertionResult result = ::testing::AssertionFailure();
    for (int tries = 0; tries < 3 && !result; ++tries) {
      record_ = before;
      record_.Hold(scraped_, kMinutes);
      result = record_.Fired(alerts, minutes);
    }
    return result;
  }
  ::testing::AssertionResult AlertsEnd() { return Fires({}, 1); }
  void KillAll() {
    for (int i = 0; i < 3; ++i) cluster_->member(i).Kill();
  }
  void StartMembers(const std::vector<int>& members) {
    for (const int i : members) cluster_->Restart(i);
    AwaitStatus("One member may be stopped");
  }

  std::deque<for_testing::SmallDisk> disks_;
  std::optional<Cluster> cluster_;
  std::vector<Process*> scraped_;
  ScrapeRecord record_;
};

TEST_F(IncidentTest, MembersGoDownOneAfterAnother) {
  Begin({.data = Path("."), .flags = {}});
  cluster_->member(2).Kill();
  AwaitStatus("n3 does not answer");
  cluster_->AwaitLeader({0, 1}, 2);
  EXPECT_TRUE(Fires({"TenurePeerDown", "TenureScrapeFails"}));
  cluster_->member(1).Kill();
  AwaitStatus("no leader is known");
  EXPECT_TRUE(Fires({"TenureNoLeader", "TenureScrapeFails"}));
  KillAll();
  EXPECT_TRUE(Fires({"TenureClusterDown"}));
  StartMembers({0, 1, 2});
  EXPECT_TRUE(AlertsEnd());
}

TEST_F(IncidentTest, AllDataIsLost) {
  Begin({});
  KillAll();
  StartMembers({0, 1, 2});
  EXPECT_TRUE(Fires({"TenureDataLost"}));
}

TEST_F(IncidentTest, RemovedMemberIsNoIncident) {
  Begin({.data = "", .flags = {"--wait-if-removed"}});
  ASSERT_EQ(Run({"member", "remove", "n3"}).status, 0);
  cluster_->AwaitLeader({0, 1}, 2);
  EXPECT_TRUE(Fires({}));
}

TEST_F(IncidentTest, MemberKeepsRestarting) {
  Begin({.members = 1, .data = Path("."), .flags = {}});
  for (int i = 0; i < 3; ++i) {
    cluster_->Restart(0);
    cluster_->AwaitLeader();
    record_.Hold(scraped_, 1);
  }
  EXPECT_TRUE(record_.Fired({"TenureMemberFailed"}, 1));
  EXPECT_TRUE(AlertsEnd());
}

TEST_F(IncidentTest, DisksFill) {
  if (!for_testing::SmallDisk::Prepare())
    GTEST_SKIP() << "this process may not mount a file system";
  for (int i = 0; i < 3; ++i) disks_.emplace_back(Path(Cluster::Name(i)), 64);
  Begin({.data = Path("."), .flags = {}});
  ASSERT_EQ(Run({"once", "first", "--", "true"}).status, 0);
  disks_[0].Fill(2);
  AwaitStatus("n1's disk");
  EXPECT_TRUE(Fires({"TenureDiskNearlyFull"}));
  disks_[1].Fill(2);
  AwaitStatus("refuses new keys");
  EXPECT_TRUE(Fires({"TenureDiskNearlyFull", "TenureNoRoomForKeys"}));
  EXPECT_EQ(Run({"once", "second", "--", "true"}).status, 75);
  EXPECT_EQ(Run({"backup", Path("backup")}).status, 0);
  for (const auto& disk : disks_) disk.DeleteFiller();
  AwaitStatus("'s disk", false);
  AwaitStatus("refuses new keys", false);
  EXPECT_TRUE(AlertsEnd());
  EXPECT_EQ(Run({"once", "second", "--", "true"}).status, 0);
}

TEST_F(IncidentTest, CertificateExpires) {
  const auto issue = [&](const char* days) {
    return Process({TENURE_SOURCE_DIR "/examples/certificates.sh", Path("tls"), days, "n1"})
        .Wait()
        .status;
  };
  ASSERT_EQ(issue("--days=3"), 0);
  Start({.members = 1,
         .data = "",
         .flags = {"--tls-cert=" + Path("tls/n1.pem"), "--tls-key=" + Path("tls/n1.key"),
                   "--tls-ca=" + Path("tls/ca.pem"), "--require-tls=false"}});
  const auto expiry = [&] {
    poll(nullptr, 0, 100);  // sleep: the member sends no notifications
    return ScrapeOf(cluster_->member(
        0))[R"(tenure_certificate_expiry_timestamp_seconds{file="tls_cert",member="n1"})"];
  };
  ASSERT_TRUE(Eventually([&] { return expiry() > 0; }));
  const double first = expiry();
  EXPECT_TRUE(Fires({"TenureCertificateExpiresSoon"}));
  ASSERT_EQ(issue("--days=90"), 0);
  ASSERT_TRUE(Eventually([&] { return expiry() > first; }));
  EXPECT_TRUE(AlertsEnd());
}

TEST_F(IncidentTest, HolderLosesItsLock) {
  Begin({.members = 1, .data = "", .flags = {}});
  Process holder = Tenure({"lock", "x", "--ttl=4s", "--", "sh", "-c", "echo holds; exec cat"},
                          cluster_->endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("holds"));
  holder.Kill();
  TokenOf(*cluster_, "x");
  EXPECT_TRUE(Fires({"TenureGrantsLost"}));
  EXPECT_THAT(Run({"history", "--since=15m"}).out, ::testing::ContainsRegex("lock x +expired"));
  EXPECT_TRUE(record_.Fired({}, 1));
}

TEST_F(IncidentTest, NewClusterWaitsAndThenReachesALimit) {
  Start({.members = 1,
         .assert_new = false,
         .data = "",
         .flags = {"--ttl-max=1h", "--limits=keys=1"}});
  EXPECT_TRUE(Fires({"TenureNotReady"}));
  ASSERT_EQ(Run({"init"}).status, 0);
  ASSERT_EQ(Run({"once", "key", "--", "true"}).status, 0);
  EXPECT_TRUE(Fires({"TenureLimitNearlyReached"}));
  ASSERT_EQ(Run({"limit", "keys=10"}).status, 0);
  EXPECT_TRUE(AlertsEnd());
}

TEST_F(IncidentTest, SecondClusterServes) {
  Begin({.members = 1, .data = "", .flags = {}});
  Cluster second({.members = 1, .data = "", .flags = {"--http=127.0.0.1:0"}});
  scraped_.push_back(&second.member(0));
  EXPECT_TRUE(Fires({"TenureSeveralClusters"}));
}

}  // namespace
}  // namespace tenure::process
