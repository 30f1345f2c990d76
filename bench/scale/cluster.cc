#include "bench/scale/cluster.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <thread>

#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"

namespace tenure::bench {

std::uint64_t ReadKibibytes(const std::string& file, const std::string& label) {
  std::ifstream words(file);
  for (std::string word; words >> word;) {
    if (std::uint64_t number = 0; word == label && words >> number) return number << 10;
  }
  Abort(absl::StrCat(file, " has no ", label));
}

LimitUse LimitOf(const ClusterStatus& status, const std::string& name) {
  for (const LimitUse& limit : status.limits) {
    if (limit.name == name) return limit;
  }
  Abort("the leader's status has no limit " + name);
}

Cluster::Cluster(const std::string& bin, const std::string& transport)
    : program_(bin + "/tenure"),
      servers_({.bin = bin, .transport = transport, .disk = true}),
      uri_(servers_.address()),
      coordinator_(Connect()) {
  AwaitHealthy();
}

Coordinator Cluster::Connect() const { return ValueOf(Open(uri_)); }

void Cluster::Await(const std::string& what, absl::FunctionRef<bool()> over) const {
  const Clock::time_point deadline = Clock::now() + std::chrono::minutes(20);
  while (!over()) {
    for (const auto& process : servers_.processes()) {
      if (process != nullptr) process->RequireRunning();
    }
    if (Clock::now() > deadline) Abort("waited 20 minutes for " + what);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

ClusterStatus Cluster::AwaitStatus(const std::string& what,
                                   absl::FunctionRef<bool(const ClusterStatus&)> wanted) {
  absl::StatusOr<ClusterStatus> status;
  Await(what, [&] {
    status = coordinator_.Status();
    // A leader that still loads its snapshot has no limits.
    if (status.ok() && status->answered_by == status->leader && !status->limits.empty())
      return wanted(*status);
    // Any member answers Status. A read moves the connection to the leader.
    coordinator_.ListLocks("", 1).IgnoreError();
    return false;
  });
  return *std::move(status);
}

ClusterStatus Cluster::Status() {
  return AwaitStatus("a leader", [](const ClusterStatus&) { return true; });
}

ClusterStatus Cluster::AwaitHealthy() {
  return AwaitStatus("three healthy members",
                     [](const ClusterStatus& status) { return status.may_stop_one; });
}

void Cluster::RaiseKeyMemory(std::uint64_t bytes) {
  bytes = std::max(bytes, LimitOf(Status(), "key_memory_bytes").limit);
  ValueOf(coordinator_.SetLimits({.key_memory_bytes = bytes}));
}

// proc(5) describes VmHWM, and the value 5 for clear_refs.
std::uint64_t Cluster::PeakBytes(const std::string& member) const {
  const Process* const process = servers_.process(member);
  if (process == nullptr) return 0;
  return ReadKibibytes(absl::StrCat("/proc/", process->pid(), "/status"), "VmHWM:");
}

void Cluster::ResetPeaks() const {
  for (const auto& process : servers_.processes()) {
    if (process != nullptr) WriteFile(absl::StrCat("/proc/", process->pid(), "/clear_refs"), "5");
  }
}

std::uint64_t Cluster::DiskBytes(const std::string& member) const {
  std::uint64_t bytes = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(servers_.directory() + "/" + member)) {
    bytes += file.file_size();
  }
  return bytes;
}

void Cluster::EmptyDirectory(const std::string& member) const {
  std::filesystem::remove_all(servers_.directory() + "/" + member);
}

void Cluster::Restore(const std::string& file, const ClusterStatus& status) const {
  std::string list;
  for (const MemberStatus& member : status.members)
    absl::StrAppend(&list, list.empty() ? "" : ",", member.id.name, "=", member.address);
  Process({program_, "restore", file, "--id=n1", "--cluster=" + list,
           absl::StrCat("--data=", servers_.directory(), "/n1")})
      .AwaitSuccess();
}

}  // namespace tenure::bench
