// Tokens rise and outcomes stay when a service moves to etcd, or etcd is restored.
#include <string>
#include <vector>

#include "tests/etcd/etcd_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class EtcdRestoreTest : public EtcdTest {
 protected:
  void Save() { Ctl({"snapshot", "save", Path("snapshot")}); }
  void Restore() { RestoreEtcd(Path("snapshot")); }
  void DeleteMeta() { Ctl({"del", "app/__tenure/meta"}); }
  // Returns the last of many tokens.
  static Revision UseALot(const Coordinator& client) {
    for (int i = 0; i < 20; ++i) TokenFrom(client);
    return TokenFrom(client);
  }
};

TEST_F(EtcdRestoreTest, TokensRiseAboveThoseOfMemoryAndOfANativeCluster) {
  StartEtcd();
  const Revision in_memory = UseALot(*tenure::Open("memory:"));
  EXPECT_GT(TokenFrom(Client("first")), in_memory);
  const process::Cluster native({.members = 1});
  const Revision in_cluster = UseALot(*tenure::Open("tenure://" + native.endpoints()));
  EXPECT_GT(TokenFrom(Client("second")), in_cluster);
}

TEST_F(EtcdRestoreTest, OutcomesSurviveAndTokensRiseOnceTheMetaKeyIsDeleted) {
  StartEtcd();
  int runs = 0;
  const auto charge = [&runs](Attempt&) { return std::to_string(++runs); };
  ASSERT_OK(Client().idempotency("s").Execute("k", "f", charge));
  Save();
  const Revision before = UseALot(Client());
  Restore();
  DeleteMeta();
  const Coordinator client = Client();
  EXPECT_GT(TokenFrom(client), before);
  EXPECT_EQ(client.idempotency("s").Execute("k", "f", charge).value_or("failed"), "1");
  EXPECT_EQ(client.idempotency("s").Execute("new", "f", charge).value_or("failed"), "2");
}

TEST_F(EtcdRestoreTest, ARunningClientLosesItsLocksAndGrantsNothingUntilTheMetaKeyIsDeleted) {
  StartEtcd();
  const Coordinator client = Client();
  const absl::StatusOr<LockGuard> guard = client.mutex("held").TryLock();
  ASSERT_OK(guard);
  Save();
  const Revision before = UseALot(client);
  Restore();
  ASSERT_TRUE(Eventually([&] { return !guard->Valid(); }));
  EXPECT_THAT(client.mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kFailedPrecondition, "delete the key app/__tenure/meta"));
  // The refusal lasts.
  EXPECT_THAT(client.mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kFailedPrecondition, "delete the key app/__tenure/meta"));
  DeleteMeta();
  EXPECT_GT(TokenFrom(client), before);
}

TEST_F(EtcdRestoreTest, AClientAndItsObserverGoOnWithAnEmptyEtcd) {
  StartEtcd();
  const Coordinator client = Client();
  const Revision before = UseALot(client);
  const absl::StatusOr<LockGuard> lost = client.mutex("a").TryLock();
  ASSERT_OK(lost);
  Observer observer = client.mutex("a").Observe();
  NextOf(observer);
  Awaited<absl::StatusOr<News>> news;
  observer.Next(kPatience, news.Callback());
  etcd().StartAnew();
  ASSERT_TRUE(Eventually([&] { return !lost->Valid(); }));
  const absl::StatusOr<News> gap = news.Get();
  ASSERT_OK(gap);
  EXPECT_TRUE(gap->gap);
  const Revision after = TokenFrom(client, "a");
  EXPECT_GT(after, before);
  EXPECT_EQ(NextOf(observer).holder.token, after);
}

TEST_F(EtcdRestoreTest, ARunningClientRefusesASnapshotWithAnEarlierBase) {
  StartEtcd();
  UseALot(Client());
  Save();
  etcd().StartAnew();
  const Coordinator client = Client();
  const absl::StatusOr<LockGuard> guard = client.mutex("held").TryLock();
  ASSERT_OK(guard);
  Restore();
  ASSERT_TRUE(Eventually([&] { return !guard->Valid(); }));
  EXPECT_THAT(client.mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kFailedPrecondition, "delete the key"));
}

TEST_F(EtcdRestoreTest, WithEtcdsOwnTokensDeletingTheMetaKeyIsNotEnough) {
  StartEtcd();
  const Coordinator client = Client("app?tokens=etcd");
  const absl::StatusOr<LockGuard> guard = client.mutex("held").TryLock();
  ASSERT_OK(guard);
  Save();
  UseALot(client);
  Restore();
  DeleteMeta();
  ASSERT_TRUE(Eventually([&] { return !guard->Valid(); }));
  EXPECT_THAT(client.mutex("a").TryLock(),
              FailsWith(absl::StatusCode::kFailedPrecondition, "must raise etcd's revision"));
}

// The token names a Raft index that the restored etcd is far from.
TEST_F(EtcdRestoreTest, ARunningClientLogsInAgain) {
  StartEtcd(OneMember({"--bcrypt-cost=4"}));
  Ctl({"user", "add", "root:secret"});
  Ctl({"user", "grant-role", "root", "root"});
  Ctl({"auth", "enable"});
  etcd().options().ctl_flags.emplace_back("--user=root:secret");
  const std::string as_root = "app?user=root&password_file=" + WriteFile("password", "secret");
  for (int i = 0; i < 5; ++i) UseALot(Client(as_root));
  Coordinator client = Client(as_root);
  ASSERT_OK(client.ListLocks());
  Save();
  Restore();
  EXPECT_OK(client.ListLocks("", 1, kPatience));
}

}  // namespace
}  // namespace tenure::etcd
