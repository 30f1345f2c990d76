#include "tests/etcd/etcd_cluster.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "tenure/loop.h"
#include "tests/support/patience.h"

namespace tenure::etcd {

namespace {

constexpr char kAsRoot[] = "--user=root:root-secret";

// `tests/setup.sh tools` unpacks the newest one.
std::string EtcdProgram(bool newest) {
  if (const char* const named = std::getenv("ETCD")) return named;
  return process::FindProgram("etcd", newest ? TENURE_NEWEST_ETCD_DIR : "");
}

}  // namespace

bool EtcdCluster::IsInstalled() {
  return !EtcdProgram(/*newest=*/false).empty() && !process::FindProgram("etcdctl").empty();
}

EtcdCluster::EtcdCluster(EtcdOptions options)
    : options_(std::move(options)),
      ports_(2 * options_.members),
      members_(options_.members),
      serves_(options_.members) {
  for (int i = 0; i < size(); ++i) Start(i);
  Leader();
}

std::string EtcdCluster::Url(int i) const {
  return (options_.tls ? "https://" : "http://") + endpoint(i);
}
std::string EtcdCluster::peer_url(int i) const { return "http://" + ports_.address(2 * i + 1); }
std::string EtcdCluster::data(int i) const { return absl::StrCat(directory_.path(), "/e", i); }

std::string EtcdCluster::Uri(const std::string& rest) const {
  std::vector<std::string> endpoints;
  for (int i = 0; i < size(); ++i) endpoints.push_back(endpoint(i));
  return absl::StrCat("etcd://", absl::StrJoin(endpoints, ","), "/", rest);
}

std::vector<std::string> EtcdCluster::IdentityFlags(int i) const {
  std::vector<std::string> peers;
  for (int j = 0; j < size(); ++j) peers.push_back(absl::StrCat("e", j, "=", peer_url(j)));
  return {absl::StrCat("--name=e", i), "--data-dir=" + data(i),
          "--initial-advertise-peer-urls=" + peer_url(i),
          "--initial-cluster=" + absl::StrJoin(peers, ",")};
}

void EtcdCluster::Start(int i) {
  const std::int64_t election_ms = absl::ToInt64Milliseconds(options_.election_timeout);
  // The tests kill processes, not machines, so nothing is lost without fsync.
  std::vector<std::string> command = {EtcdProgram(options_.newest),
                                      "--bcrypt-cost=4",
                                      "--unsafe-no-fsync",
                                      "--logger=zap",
                                      "--log-level=warn",
                                      "--listen-client-urls=" + Url(i),
                                      "--advertise-client-urls=" + Url(i),
                                      "--listen-peer-urls=" + peer_url(i),
                                      absl::StrCat("--election-timeout=", election_ms),
                                      absl::StrCat("--heartbeat-interval=", election_ms / 10)};
  for (const auto& flags : {IdentityFlags(i), options_.flags})
    command.insert(command.end(), flags.begin(), flags.end());
  if (member(i).pid() != 0) member(i).Kill();  // waits until its ports are free
  member(i) = process::Process(command);
  SetServes(i, true);
}

void EtcdCluster::StartAnew() {
  for (int i = 0; i < size(); ++i) {
    member(i).Kill();
    std::filesystem::remove_all(data(i));
  }
  std::erase(options_.ctl_flags, kAsRoot);
  for (int i = 0; i < size(); ++i) Start(i);
  Leader();
}

void EtcdCluster::AddUsers() {
  for (const char* const command :
       {"user add root:root-secret", "user grant-role root root", "user add alice:secret",
        "role add app", "role grant-permission app --prefix readwrite app/",
        "user grant-role alice app", "auth enable"}) {
    const process::Result result = Ctl(absl::StrSplit(command, ' '));
    EXPECT_EQ(result.status, 0) << command << ": " << result.err;
  }
  options_.ctl_flags.emplace_back(kAsRoot);
}

void EtcdCluster::SetServes(int i, bool serves) {
  const std::lock_guard<std::mutex> lock(mutex_);
  serves_[i] = serves;
}

bool EtcdCluster::AllServe() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return std::find(serves_.begin(), serves_.end(), false) == serves_.end();
}

void EtcdCluster::Kill(int i) {
  SetServes(i, false);
  member(i).Signal(SIGKILL);
  // Waits for its end, but leaves the reaping to its Process.
  siginfo_t info;
  waitid(P_PID, member(i).pid(), &info, WEXITED | WNOWAIT);
}

void EtcdCluster::Pause(int i) {
  SetServes(i, false);
  member(i).Pause();
}

void EtcdCluster::Resume(int i) {
  member(i).Resume();
  SetServes(i, true);
}

std::vector<std::string> EtcdCluster::CtlCommand(const std::vector<std::string>& arguments) const {
  std::vector<std::string> urls;
  const std::lock_guard<std::mutex> lock(mutex_);
  for (int i = 0; i < size(); ++i) {
    if (serves_[i]) urls.push_back(Url(i));
  }
  std::vector<std::string> command = {process::FindProgram("etcdctl"),
                                      "--endpoints=" + absl::StrJoin(urls, ",")};
  for (const auto& more : {options_.ctl_flags, arguments})
    command.insert(command.end(), more.begin(), more.end());
  return command;
}

process::Result EtcdCluster::Ctl(const std::vector<std::string>& arguments) const {
  return process::Process(CtlCommand(arguments)).Wait();
}

int EtcdCluster::Leader() {
  const Instant limit = ReadMonotonicClocks() + kPatience;
  while (!ReadMonotonicClocks().Reached(limit)) {
    // Each line is: URL, id, version, size, leads, and more.
    const std::string lines =
        Ctl({"--dial-timeout=300ms", "--command-timeout=300ms", "endpoint", "status"}).out;
    for (const absl::string_view line : absl::StrSplit(lines, '\n')) {
      const std::vector<absl::string_view> fields = absl::StrSplit(line, ", ");
      for (int i = 0; i < size() && fields.size() > 4 && fields[4] == "true"; ++i) {
        if (fields[0] == Url(i) && Ctl({"--command-timeout=1s", "get", "none"}).status == 0)
          return i;
      }
    }
  }
  ADD_FAILURE() << "etcd has no leader:\n" << member(0).err();
  return 0;
}

}  // namespace tenure::etcd
