// The calls that the backend over etcd refuses.
#include <string>

#include "tenure/backup.h"
#include "tenure/testing/backend_contract.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"

namespace tenure::etcd {
namespace {

using ::testing::IsEmpty;
using EtcdLacksTest = EtcdTest;

TEST_F(EtcdLacksTest, EachCallThatEtcdCannotCarryIsUnimplemented) {
  StartEtcd();
  Coordinator client = Client();
  const auto lacks = [](const std::string& what) {
    return FailsWith(absl::StatusCode::kUnimplemented, "on etcd, Tenure has no " + what);
  };
  EXPECT_THAT(client.mutex("a").Lock({.owner = "o", .detect_deadlock = true}), lacks("detection"));
  EXPECT_THAT(client.semaphore("a", 2).Acquire({.owner = "o", .detect_deadlock = true}),
              lacks("detection"));
  EXPECT_THAT(client.AcquireAll({{"a"}, {"b"}}, {.owner = "o", .detect_deadlock = true}),
              lacks("detection"));
  EXPECT_THAT(client.SetQuota({.whose = "c", .locks = 1}), lacks("quotas"));
  EXPECT_THAT(client.ListQuotas(), lacks("quotas"));
  EXPECT_THAT(client.SetLimits({.sessions = 5}), lacks("limits"));
  EXPECT_THAT(client.InitCluster(), lacks("init"));
  EXPECT_THAT(client.SetHistory({}), lacks("history"));
  EXPECT_THAT(client.ChangeHistory({}), lacks("history"));
  EXPECT_THAT(client.ReadHistory(), lacks("history"));
  EXPECT_THAT(TakeBackup(client, Path("backup")), lacks("backups"));
  EXPECT_THAT(client.AddMember("n2", etcd().endpoint(0)), lacks("members"));
  EXPECT_THAT(client.RemoveMember("e0"), lacks("members"));
  EXPECT_THAT(client.TransferLeadership(), lacks("members"));
  EXPECT_THAT(client.RecoverMember("e0"), lacks("members"));
  Awaited<absl::StatusOr<Reply>> attempts;
  client.backend()->Call({.operation = ListAttempts{}}, {}, attempts.Callback());
  EXPECT_THAT(attempts.Get(), lacks("list of the attempts"));
  EXPECT_THAT(Keys("app/__tenure/lock/"), IsEmpty());
}

TEST_F(EtcdLacksTest, KeepsTheContractOfBackends) {
  StartEtcd();
  EXPECT_OK(for_testing::Summary(for_testing::CheckBackend(
      {.connect = [this] { return Client().backend(); }, .timeout = kPatience})));
}

}  // namespace
}  // namespace tenure::etcd
