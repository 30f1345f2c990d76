// tenure_stress: many threads use the whole public API at random. README.md says
// how to run it.
#include <algorithm>
#include <condition_variable>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <thread>

#include "absl/debugging/failure_signal_handler.h"
#include "absl/debugging/symbolize.h"
#include "absl/flags/flag.h"
#include "absl/flags/parse.h"
#include "absl/flags/usage.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/grpc/process.h"
#include "tests/stress/round.h"
#include "tests/support/patience.h"

ABSL_FLAG(std::string, target, "memory", "memory, members, processes, etcd or etcd1");
ABSL_FLAG(std::uint64_t, seed, 0, "decides all choices, but not the order of threads; 0 draws one");
ABSL_FLAG(int, seconds, 0, "runs at least this long, and until each action has succeeded");
ABSL_FLAG(int, minutes, 0, "adds to --seconds");
ABSL_FLAG(int, threads, 12, "how many threads make calls");
ABSL_FLAG(int, hang_timeout_seconds, tenure::kPatienceSeconds,
          "reports a call as hanging after this time");
ABSL_FLAG(bool, keep_going, false, "reports the first violation of each rule, and goes on");
ABSL_FLAG(std::string, program, "", "the `tenure` of the target processes, if not this build's");

namespace tenure::stress {
namespace {

// If an action has not succeeded often enough when the time is over, the run goes on until it has
// played this many rounds in all. It fails if successes are still missing then.
constexpr int kRoundsForDemands = 20;
// The exit status by which ctest knows that a test was skipped.
constexpr int kSkipped = 77;

bool IsEtcd(const std::string& target) { return target == "etcd" || target == "etcd1"; }

std::unique_ptr<Target> NewTarget(const std::string& name, std::uint64_t seed, Verdict& verdict) {
  if (name == "memory") return NewMemoryTarget();
  if (name == "members") return NewMembersTarget(verdict, /*on_disk=*/seed % 2 == 0);
  if (name == "processes") return NewProcessesTarget(absl::GetFlag(FLAGS_program));
#ifdef TENURE_STRESS_ETCD
  if (IsEtcd(name)) return NewEtcdTarget(name == "etcd" ? 3 : 1, /*etcd_tokens=*/seed % 2 == 0);
#endif
  return nullptr;
}

void Watchdog(const std::stop_token& stop, const Calls& calls, std::chrono::seconds timeout) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  while (!stop.stop_requested()) {
    calls.CheckNoneBefore(Clock::now() - timeout);
    stopped.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
  }
}

int Main(const std::string& program) {
  const std::string target_name = absl::GetFlag(FLAGS_target);
  const std::uint64_t seed =
      absl::GetFlag(FLAGS_seed) != 0 ? absl::GetFlag(FLAGS_seed) : std::random_device()();
  const std::chrono::seconds length(absl::GetFlag(FLAGS_seconds) +
                                    60 * absl::GetFlag(FLAGS_minutes));
  const std::chrono::seconds timeout(absl::GetFlag(FLAGS_hang_timeout_seconds));
  const int threads = absl::GetFlag(FLAGS_threads);
  std::string command = absl::StrCat(program, " --target=", target_name, " --seed=", seed,
                                     " --seconds=", length.count(), " --threads=", threads);
  if (const std::string served = absl::GetFlag(FLAGS_program); !served.empty()) {
    command += " --program=" + served;
  }
  // Prints the command line that repeats this run now, because a crash or a sanitizer report would
  // leave no chance to print it.
  std::fprintf(stderr, "%s\n", command.c_str());

  Verdict verdict([&](const std::string& text) {
    std::fprintf(stderr, "FAILED: %s\nRun it again with: %s\n", text.c_str(), command.c_str());
    if (!absl::GetFlag(FLAGS_keep_going)) std::_Exit(1);
  });
  std::unique_ptr<Target> target = NewTarget(target_name, seed, verdict);
  if (target == nullptr && IsEtcd(target_name)) {
    std::puts(
        "Skipped: this needs TENURE_BUILD_ETCD, and the packages etcd-server and etcd-client");
    return kSkipped;
  }
  if (target == nullptr || threads < 1) {
    std::fputs("--target is memory, members, processes, etcd or etcd1, and --threads at least 1\n",
               stderr);
    return 64;
  }
  Calls calls(verdict, target->codes());
  const std::jthread watchdog([&](const std::stop_token& stop) { Watchdog(stop, calls, timeout); });
  const auto calm =
      std::min<Clock::duration>(Clock::duration(length) / 20, std::chrono::seconds(2));
  const Stage stage{verdict, calls, *target, threads, absl::FromChrono(timeout), calm};
  Round::Demand(stage);

  std::mt19937_64 seeds(seed);
  const Clock::time_point end = Clock::now() + length;
  int rounds = 0;
  while (Clock::now() < end || (rounds < kRoundsForDemands && !verdict.Missing().empty())) {
    std::make_shared<Round>(stage, ++rounds)->Play(seeds());
    if (const auto missing = verdict.Missing(); !missing.empty()) {
      std::fprintf(stderr, "After round %d, too few successes of: %s\n", rounds,
                   absl::StrJoin(missing, "; ").c_str());
    }
  }
  {
    const Calls::Span span(calls, "the end of the target");
    target = nullptr;
  }

  for (const auto& [what, times] : verdict.successes()) {
    std::puts(absl::StrCat(absl::Dec(times, absl::kSpacePad10), "  ", what).c_str());
  }
  std::fflush(stdout);
  if (const auto missing = verdict.Missing(); !missing.empty()) {
    verdict.Violated("too few successes", absl::StrJoin(missing, "; "));
  }
  std::printf("%s after %d rounds\n", verdict.passed() ? "Passed" : "Failed", rounds);
  return verdict.passed() ? 0 : 1;
}

}  // namespace
}  // namespace tenure::stress

int main(int argc, char** argv) {
  setenv("TENURE_LOG_LEVEL", "off", /*overwrite=*/0);  // the errors of groups are expected
  absl::SetProgramUsageMessage("Uses Tenure's whole API at random, and checks its promises.");
  if (absl::ParseCommandLine(argc, argv).size() > 1) {
    std::fputs("tenure_stress takes only flags: see --helpfull\n", stderr);
    return 64;
  }
  absl::InitializeSymbolizer(argv[0]);
  absl::InstallFailureSignalHandler({.use_alternate_stack = false, .call_previous_handler = true});
  tenure::over_grpc::SilenceGrpc();
  tenure::over_grpc::RaiseFileLimit();
  return tenure::stress::Main(argv[0]);
}
