// Tenure and `etcdctl elect` take part in the same elections.
#include <signal.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class EtcdctlElectTest : public EtcdTest {
 protected:
  // etcdctl prints its key and value when it leads, and resigns on SIGINT.
  Process Foreign() { return StartCtl({"elect", "app/jobs/e", "from-go"}); }
  Election Own() { return Client().election("jobs/e"); }
};

TEST_F(EtcdctlElectTest, EachSideSeesTheOthersLeader) {
  StartEtcd();
  Election election = Own();
  Observer observer = election.Observe();
  NextOf(observer);
  Process listener = StartCtl({"elect", "-l", "app/jobs/e"});
  Process foreign = Foreign();
  ASSERT_TRUE(foreign.AwaitOut("from-go"));
  ASSERT_TRUE(listener.AwaitOut("from-go"));
  EXPECT_EQ(NextOf(observer).holder.value, "from-go");
  const absl::StatusOr<ElectionDescription> description = election.Describe();
  ASSERT_OK(description);
  EXPECT_EQ(description->leader.value, "from-go");
  EXPECT_THAT(election.Campaign({.wait = absl::ZeroDuration()}),
              FailsWith(absl::StatusCode::kAborted, "etcd"));
  EXPECT_THAT(Client().BreakLeadership("jobs/e", description->leader.token, "stuck"),
              FailsWith(absl::StatusCode::kUnimplemented, "etcdctl"));

  Awaited<absl::StatusOr<Leadership>> campaign;
  election.Campaign({.value = "from-tenure"}, campaign.Callback());
  ASSERT_TRUE(AwaitKeys("app/jobs/e/", 2));
  EXPECT_FALSE(campaign.IsReady());
  foreign.Signal(SIGINT);
  absl::StatusOr<Leadership> leadership = campaign.Get();
  ASSERT_OK(leadership);
  EXPECT_TRUE(listener.AwaitOut("from-tenure"));
  ASSERT_OK(leadership->Proclaim("proclaimed"));
  EXPECT_TRUE(listener.AwaitOut("proclaimed"));
  EXPECT_EQ(NextOf(observer).change.kind, ChangeKind::kReleased);
  EXPECT_EQ(NextOf(observer).holder.token, leadership->term());
  EXPECT_EQ(NextOf(observer).holder.value, "proclaimed");
}

TEST_F(EtcdctlElectTest, EachSideTakesOverAfterTheOtherIsKilled) {
  StartEtcd();
  Process tenure =
      StartTenure({"elect", "jobs/e", "--ttl=3s", "--", "sh", "-c", "echo leads; exec cat"});
  ASSERT_TRUE(tenure.AwaitOut("leads"));
  Process foreign = Foreign();
  Election election = Own();
  ASSERT_TRUE(AwaitWaiting(election, 1));
  EXPECT_EQ(election.Describe()->candidates.at(0).value, "from-go");
  EXPECT_THAT(foreign.out(), IsEmpty());
  tenure.Kill();
  ASSERT_TRUE(foreign.AwaitOut("from-go"));

  const std::int64_t lease = Fields(Keys("app/jobs/e/").at(0))["lease"];
  Awaited<absl::StatusOr<Leadership>> campaign;
  election.Campaign({}, campaign.Callback());
  foreign.Kill();
  ASSERT_TRUE(AwaitWaiting(election, 1));
  EXPECT_FALSE(campaign.IsReady());
  // The lease of `etcdctl elect` always lasts a minute, so this ends it early.
  Ctl({"lease", "revoke", absl::StrCat(absl::Hex(lease))});
  EXPECT_OK(campaign.Get());
}

TEST_F(EtcdctlElectTest, EtcdctlSeesTheLeadersThatPrioritiesAndAHandOverChoose) {
  StartEtcd();
  Election election = Own();
  absl::StatusOr<Leadership> first = election.Campaign("first");
  ASSERT_OK(first);
  Process listener = StartCtl({"elect", "-l", "app/jobs/e"});
  ASSERT_TRUE(listener.AwaitOut("first"));
  Awaited<absl::StatusOr<Leadership>> passed, heir, urgent;
  election.Campaign({.value = "passed"}, passed.Callback());
  election.Campaign({.value = "heir"}, heir.Callback());
  election.Campaign({.value = "urgent", .priority = 9}, urgent.Callback());
  ASSERT_TRUE(AwaitWaiting(election, 3));

  ASSERT_OK(first->Resign(kPatience));
  absl::StatusOr<Leadership> second = urgent.Get();
  ASSERT_OK(second);
  ASSERT_TRUE(listener.AwaitOut("urgent"));
  const Candidate last = election.Describe()->candidates.at(1);
  ASSERT_EQ(last.value, "heir");
  ASSERT_OK(second->HandOver(last));
  const absl::StatusOr<Leadership> third = heir.Get();
  ASSERT_OK(third);
  ASSERT_TRUE(listener.AwaitOut("heir"));
  EXPECT_THAT(listener.out(), Not(HasSubstr("passed")));
}

TEST_F(EtcdctlElectTest, AHandOverTakesEffectAfterACandidateOfEtcdctl) {
  StartEtcd();
  Election election = Own();
  absl::StatusOr<Leadership> first = election.Campaign("first");
  ASSERT_OK(first);
  Awaited<absl::StatusOr<Leadership>> urgent, heir;
  election.Campaign({.value = "urgent", .priority = 9}, urgent.Callback());
  election.Campaign({.value = "heir"}, heir.Callback());
  Process foreign = Foreign();
  ASSERT_TRUE(AwaitWaiting(election, 3));
  const Candidate last = election.Describe()->candidates.at(2);
  ASSERT_EQ(last.value, "heir");

  ASSERT_OK(first->HandOver(last));
  ASSERT_TRUE(foreign.AwaitOut("from-go"));
  EXPECT_EQ(election.Describe()->leader.value, "from-go");
  EXPECT_FALSE(heir.IsReady());
  foreign.Signal(SIGINT);
  const absl::StatusOr<Leadership> second = heir.Get();
  EXPECT_OK(second);
  EXPECT_FALSE(urgent.IsReady());
}

}  // namespace
}  // namespace tenure::etcd
