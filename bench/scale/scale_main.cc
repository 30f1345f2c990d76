// tenure_scale: fills three members with disks with idempotency keys, and measures how calm they
// stay.
#include <linux/magic.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/flags/flag.h"
#include "absl/flags/parse.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "bench/compare/files.h"
#include "bench/scale/phases.h"
#include "tenure/grpc/process.h"

ABSL_FLAG(std::string, bin, "", "the directory of the program tenure");
ABSL_FLAG(std::string, directory, ".", "where to create the directory for the members' data");
ABSL_FLAG(std::string, transport, "http2", "http2 or grpc, for members and clients");
ABSL_FLAG(std::uint64_t, keys, 1'000'000, "the number of keys");
ABSL_FLAG(std::uint32_t, key_bytes, 36, "the size of a key");
ABSL_FLAG(std::uint32_t, fingerprint_bytes, 32, "the size of a fingerprint");
ABSL_FLAG(std::uint32_t, outcome_bytes, 200, "the size of an outcome");
ABSL_FLAG(std::uint32_t, in_flight, 512, "the operations that run at once during the fill");
ABSL_FLAG(std::vector<std::string>, phases,
          std::vector<std::string>({"steady", "snapshot", "restart", "catch-up", "empty",
                                    "restart-all", "expiry", "backup"}),
          "the phases after the fill, in their order");

namespace tenure::bench {
namespace {

using Phase = void (Phases::*)();

// What a member needs for a key beside its bytes, as ClusterLimits::key_memory_bytes counts it,
// with room for the scope.
constexpr std::uint64_t kFurtherKeyBytes = 128 + 16;
// The default of MemberOptions::log_bytes_max. The log is in memory and on disk.
constexpr std::uint64_t kLogBytes = 512 << 20;

[[noreturn]] void Refuse(const std::string& why) {
  absl::FPrintF(stderr, "tenure_scale: %s\n", why);
  std::_Exit(64);
}

Phase PhaseNamed(const std::string& name) {
  if (name == "steady") return &Phases::Steady;
  if (name == "snapshot") return &Phases::Snapshot;
  if (name == "restart") return &Phases::Restart;
  if (name == "catch-up") return &Phases::CatchUp;
  if (name == "empty") return &Phases::CatchUpEmpty;
  if (name == "restart-all") return &Phases::RestartAll;
  if (name == "expiry") return &Phases::Expiry;
  if (name == "backup") return &Phases::Backup;
  Refuse(absl::StrCat("there is no phase '", name, "'; see bench/run.sh --help"));
}

Workload WorkloadOfFlags() {
  const Workload workload = {.keys = {.key_bytes = absl::GetFlag(FLAGS_key_bytes),
                                      .fingerprint_bytes = absl::GetFlag(FLAGS_fingerprint_bytes),
                                      .outcome_bytes = absl::GetFlag(FLAGS_outcome_bytes)},
                             .count = absl::GetFlag(FLAGS_keys),
                             .in_flight = absl::GetFlag(FLAGS_in_flight)};
  const Keys& keys = workload.keys;
  if (keys.key_bytes < Keys::kKeyBytesMin || keys.key_bytes > 512)
    Refuse("give --key_bytes from 18 to 512");
  if (keys.fingerprint_bytes > 512) Refuse("give --fingerprint_bytes up to 512");
  if (keys.outcome_bytes > 65536) Refuse("give --outcome_bytes up to 65536");
  if (workload.in_flight == 0) Refuse("give --in_flight above 0");
  if (workload.count < 10'000 || workload.count > 10'000'000'000)
    Refuse("give --keys from 10000 to 10000000000");
  // The phases wait for log lines that a member writes only for snapshots of 16 MiB or more.
  if (workload.count * keys.bytes() < (20 << 20))
    Refuse("the keys must fill 20 MiB: raise --keys or --outcome_bytes");
  return workload;
}

// Also respects the limit of a container with cgroup v2.
std::uint64_t AvailableMemoryBytes() {
  const std::uint64_t available = ReadKibibytes("/proc/meminfo", "MemAvailable:");
  std::uint64_t limit = 0;
  return std::ifstream("/sys/fs/cgroup/memory.max") >> limit ? std::min(available, limit)
                                                             : available;
}

void RequireRoom(std::uint64_t state_bytes, const std::string& directory) {
  const auto require = [](const std::string& what, std::uint64_t needed, std::uint64_t free,
                          const char* remedy) {
    if (needed <= free) return;
    Refuse(absl::StrFormat("three members need about %d MiB of %s, but %d MiB are free: %s",
                           needed >> 20, what, free >> 20, remedy));
  };
  struct statfs disk = {};
  if (statfs(directory.c_str(), &disk) != 0 || access(directory.c_str(), W_OK) != 0) {
    Refuse(directory + " is not a writable directory: give another --directory");
  }
  if (disk.f_type == TMPFS_MAGIC) Refuse(directory + " is in memory: give a --directory on a disk");
  require("memory", 3 * (state_bytes + kLogBytes), AvailableMemoryBytes(), "lower --keys");
  require("disk in " + directory, 3 * (2 * state_bytes + kLogBytes) + state_bytes,
          std::filesystem::space(directory).available, "lower --keys, or give another --directory");
}

// Runs `benchmark` in a child process whose $TMPDIR is a new directory, and returns its exit
// status. However that process ends, and also after a signal, this one waits for the members and
// removes the directory.
int Supervise(const std::string& parent, absl::FunctionRef<int()> benchmark) {
  sigset_t signals;
  sigset_t former;
  sigemptyset(&signals);
  for (const int signal : {SIGCHLD, SIGHUP, SIGINT, SIGTERM}) sigaddset(&signals, signal);
  sigprocmask(SIG_BLOCK, &signals, &former);
  setenv("TMPDIR", parent.c_str(), 1);
  const TemporaryDirectory directory;
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // makes the members children of this process when theirs ends
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigprocmask(SIG_SETMASK, &former, nullptr);
    setenv("TMPDIR", directory.path().c_str(), 1);
    std::_Exit(benchmark());
  }
  if (child < 0) {
    std::perror("tenure_scale: fork");
    return 1;
  }
  int signal = SIGCHLD;
  int status = 0;
  while (waitpid(child, &status, signal == SIGCHLD ? WNOHANG : 0) == 0) {
    sigwait(&signals, &signal);
    if (signal != SIGCHLD) kill(child, SIGKILL);
  }
  while (wait(nullptr) > 0) {
  }
  if (signal != SIGCHLD) return 128 + signal;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int Main(int argc, char** argv) {
  if (absl::ParseCommandLine(argc, argv).size() > 1)
    Refuse("give only flags; see bench/run.sh --help");
  const std::string bin = absl::GetFlag(FLAGS_bin);
  if (bin.empty()) Refuse("give --bin");
  const std::string transport = absl::GetFlag(FLAGS_transport);
  if (transport != "http2" && transport != "grpc")
    Refuse("give --transport=http2 or --transport=grpc");
  std::vector<Phase> chosen;
  for (const std::string& name : absl::GetFlag(FLAGS_phases)) chosen.push_back(PhaseNamed(name));
  const Workload workload = WorkloadOfFlags();
  const std::uint64_t state_bytes =
      (workload.count + workload.expiring()) * (workload.keys.bytes() + kFurtherKeyBytes);
  RequireRoom(state_bytes, absl::GetFlag(FLAGS_directory));

  return Supervise(absl::GetFlag(FLAGS_directory), [&] {
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    grpc::SilenceGrpc();
    absl::PrintF(
        "Three members with disks, on %s. %d keys of %d bytes, fingerprints of %d, outcomes of "
        "%d.\n",
        transport, workload.count, workload.keys.key_bytes, workload.keys.fingerprint_bytes,
        workload.keys.outcome_bytes);
    Cluster cluster(bin, transport);
    cluster.RaiseKeyMemory(state_bytes + (64 << 20));  // with room for the short-lived keys
    Phases phases(cluster, workload);
    phases.Fill();
    for (const Phase phase : chosen) (phases.*phase)();
    phases.Replay();
    return phases.Summarize() ? 0 : 1;
  });
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
