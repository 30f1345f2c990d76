#include "tests/etcd/etcd_fixture.h"

#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::etcd {

void EtcdTest::RestoreEtcd(const std::string& snapshot) {
  etcd().Kill(0);
  std::filesystem::remove_all(etcd().data(0));
  std::vector<std::string> restore = etcd().IdentityFlags(0);
  restore.insert(restore.begin(), {"snapshot", "restore", snapshot});
  Ctl(restore);
  etcd().Start(0);
  etcd().Leader();
}

Coordinator EtcdTest::Client(const std::string& rest, SessionOptions session) {
  absl::StatusOr<Coordinator> opened =
      tenure::Open(etcd().Uri(rest), {.session = std::move(session)});
  EXPECT_OK(opened);
  return std::move(opened).value_or(Coordinator());
}

Process EtcdTest::StartCtl(const std::vector<std::string>& arguments) {
  return Process(etcd().CtlCommand(arguments));
}

std::string EtcdTest::Ctl(const std::vector<std::string>& arguments) {
  const process::Result result = etcd().Ctl(arguments);
  EXPECT_EQ(result.status, 0) << result.err;
  return result.out;
}

Process EtcdTest::StartTenure(std::vector<std::string> arguments, const std::string& rest) {
  arguments.insert(arguments.begin() + 1, "--endpoints=" + etcd().Uri(rest));
  return process::Tenure(std::move(arguments), "",
                         {.environment = {"DIR=" + Path("")}, .input_stays_open = true});
}

std::vector<std::string> EtcdTest::Keys(const std::string& prefix) {
  return absl::StrSplit(Ctl({"get", "--prefix", "--keys-only", prefix}), '\n', absl::SkipEmpty());
}

bool EtcdTest::AwaitKeys(const std::string& prefix, std::size_t count) {
  return Eventually([&] { return Keys(prefix).size() == count; });
}

nlohmann::json EtcdTest::Fields(const std::string& key) {
  return nlohmann::json::parse(Ctl({"get", "--write-out=json", key})).at("kvs").at(0);
}

std::int64_t EtcdTest::EtcdRevisionNow() {
  return nlohmann::json::parse(Ctl({"get", "--write-out=json", "none"}))["header"]["revision"];
}

void EtcdTest::Compact() { Ctl({"compact", "--physical", absl::StrCat(EtcdRevisionNow())}); }

std::string EtcdTest::WriteFile(const std::string& name, const std::string& content) {
  std::ofstream(Path(name)) << content;
  return Path(name);
}

bool AwaitWaiting(Mutex mutex, std::uint64_t count) {
  return Eventually([&] {
    const absl::StatusOr<LockDescription> lock = mutex.Inspect();
    return lock.ok() && lock->waiting == count;
  });
}

bool AwaitWaiting(Election election, std::uint64_t count) {
  return Eventually([&] {
    const absl::StatusOr<ElectionDescription> description = election.Describe();
    return description.ok() && description->waiting == count;
  });
}

News NextOf(Observer& observer) {
  absl::StatusOr<News> news = observer.Next(kPatience);
  EXPECT_OK(news);
  return std::move(news).value_or(News());
}

Revision TokenFrom(const Coordinator& coordinator, const std::string& name) {
  absl::StatusOr<LockGuard> guard = coordinator.mutex(name).Lock({.wait = kPatience});
  EXPECT_OK(guard);
  if (!guard.ok()) return 0;
  const Revision token = guard->token();
  EXPECT_OK(guard->Unlock(kPatience));
  return token;
}

}  // namespace tenure::etcd
