// Runs the code of docs/use/etcd.md, docs/operate/etcd_operating.md and docs/start/choosing.md on a
// real etcd.
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "tenure/replica.h"
#include "tenure/tenure.h"
#include "tests/etcd/etcd_cluster.h"
#include "tests/manual/block.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::manual {
namespace {

using ::testing::HasSubstr;

// Runs `script` against `cluster`, and returns its output.
std::string Shell(const etcd::EtcdCluster& cluster, const std::string& script) {
  const for_testing::ScratchDirectory directory;
  const std::string own = absl::StrReplaceAll(script, {{"127.0.0.1:2379", cluster.endpoint(0)}});
  const process::Result result =
      process::Process(
          {"/bin/bash", "-e", "-c", "PATH=" TENURE_BIN_DIR ":$PATH; cd \"$HOME\"\n" + own},
          {.environment = {"HOME=" + directory.path(), "ETCDCTL_ENDPOINTS=" + cluster.endpoint(0)}})
          .Wait();
  EXPECT_EQ(result.status, 0) << script << result.err;
  return result.out;
}

absl::Status CodeOfEtcdPage(const std::string& uri, const etcd::EtcdCluster& cluster) {
#include "blocks/etcd_open_and_lock.inc"
  EXPECT_THAT(cluster.Ctl({"get", "--prefix", "--keys-only", "shop/report/"}).out,
              HasSubstr("tenure.lock."));
  return absl::OkStatus();
}

absl::Status CodeOfChoosingPage(const Coordinator& old_backend, const Coordinator& new_backend) {
#include "blocks/lock_on_both_backends.inc"
  EXPECT_GT(new_guard->token(), old_guard->token());
  EXPECT_TRUE(absl::IsAborted(old_backend.mutex("report").TryLock().status()));
  EXPECT_TRUE(absl::IsAborted(new_backend.mutex("report").TryLock().status()));
  return absl::OkStatus();
}

TEST(EtcdPages, TheCodeTakesItsLocks) {
  NEEDS_ETCD();
  const etcd::EtcdCluster cluster({.members = 1});
  EXPECT_EQ(CodeOfEtcdPage(cluster.Uri("shop"), cluster), absl::OkStatus());
  EXPECT_EQ(CodeOfChoosingPage(OpenLocal().value(), Open(cluster.Uri("next")).value()),
            absl::OkStatus());
}

TEST(EtcdPages, TheProgramRunsOnceAndExcludesEtcdctl) {
  NEEDS_ETCD();
  const etcd::EtcdCluster cluster({.members = 1});
  const std::string script = Block("etcd_lock_and_once") + Block("etcd_exclude_etcdctl");
  const std::vector<std::string> lines =
      absl::StrSplit(Shell(cluster, script), '\n', absl::SkipEmpty());
  ASSERT_EQ(lines.size(), 5u);
  EXPECT_THAT(lines[0], ::testing::MatchesRegex("token [0-9]{15,}"));
  EXPECT_EQ(lines[1], lines[2]);
  EXPECT_EQ(lines[3], "75");
  EXPECT_EQ(lines[4], "124");
}

TEST(EtcdPages, TheOperatorsCommandsWork) {
  NEEDS_ETCD();
  const etcd::EtcdCluster cluster({.members = 1});
  ASSERT_OK(Open(cluster.Uri("shop"))->mutex("a").Lock());
  EXPECT_THAT(Shell(cluster, Block("etcd_compact_history")), HasSubstr("compacted revision"));
  EXPECT_EQ(Shell(cluster, Block("etcd_delete_meta_key")), "1\n");
  EXPECT_THAT(Shell(cluster, Block("etcd_add_user_with_role")), ::testing::EndsWith("mine\n"));
}

TEST(EtcdPages, AReplicaTakesTheUriAndItsTlsSettings) {
  NEEDS_ETCD();
  const etcd::EtcdCluster cluster({.members = 1});
  const auto start = [&cluster](bool require_tls) {
    ReplicaOptions options;
    options.read_environment = false;
    options.member.cluster = cluster.Uri("shop");
    options.member.require_tls = require_tls;
    return StartReplica(std::move(options));
  };
  const absl::StatusOr<Replica> replica = start(false);
  ASSERT_OK(replica);
  EXPECT_TRUE(replica->readiness(kPatience).can_grant);
  EXPECT_THAT(std::string(start(true).status().message()), HasSubstr("tls_ca"));
}

}  // namespace
}  // namespace tenure::manual
