// tenure_sim: simulates whole clusters on virtual time, one run for each seed.
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>

#include "absl/debugging/failure_signal_handler.h"
#include "absl/debugging/symbolize.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/sim/churn/run.h"
#include "tests/sim/kept/run.h"
#include "tests/sim/links/run.h"
#include "tests/sim/run.h"
#include "tests/sim/succession/run.h"

namespace tenure::sim {
namespace {

double CpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

void PrintMarks(const Marks& marks) {
  std::printf("visited:");
  const char* comma = "";
  for (const auto& [path, times] : marks.visits()) {
    std::printf("%s %s %llu", comma, path.c_str(), static_cast<unsigned long long>(times));
    comma = ",";
  }
  std::printf("\n");
}

// The sums over many runs.
struct Total {
  std::uint64_t seeds = 0;
  absl::Duration simulated;
  std::uint64_t seeds_with_shortcuts = 0;
  absl::Duration simulated_of_three;  // the virtual time of the runs with three members
  double cpu_of_three = 0;
  double cpu = 0;
  double slowest = 0;
  std::uint64_t slowest_seed = 0;
  std::uint64_t events = 0, entries = 0, leaders = 0, calls = 0, searches = 0;
  Scene::Counts counts;
  Marks marks;

  void Add(const Outcome& run, double seconds) {
    ++seeds;
    if (run.plan.clients_with_member > 0) ++seeds_with_shortcuts;
    simulated += run.simulated;
    cpu += seconds;
    if (run.plan.members == 3) {
      simulated_of_three += run.simulated;
      cpu_of_three += seconds;
    }
    if (seconds > slowest) {
      slowest = seconds;
      slowest_seed = run.plan.seed;
    }
    events += run.events;
    entries += run.entries;
    leaders += run.leader_changes;
    calls += run.checked_calls;
    searches += run.searches;
    counts.grants += run.counts.grants;
    counts.unlocks += run.counts.unlocks;
    counts.reads += run.counts.reads;
    counts.losses += run.counts.losses;
    counts.faults += run.counts.faults;
    counts.restarts += run.counts.restarts;
    counts.gate_writes += run.counts.gate_writes;
    counts.gate_refusals += run.counts.gate_refusals;
    marks.Add(run.marks);
  }

  void Print() const {
    const double seconds = absl::ToDoubleSeconds(simulated);
    std::printf(
        "%llu seeds, %.2f simulated hours, %.1f faults a run, %.3f s of CPU a seed (slowest %.3f "
        "s, "
        "seed %llu), %.0f x real time",
        static_cast<unsigned long long>(seeds), seconds / 3600,
        static_cast<double>(counts.faults) / static_cast<double>(seeds),
        cpu / static_cast<double>(seeds), slowest, static_cast<unsigned long long>(slowest_seed),
        seconds / cpu);
    if (cpu_of_three > 0)
      std::printf(" (3 members: %.0f x)", absl::ToDoubleSeconds(simulated_of_three) / cpu_of_three);
    std::printf(
        "\n%llu events, %llu entries, %llu leaders, %llu restarts, %llu grants, %llu unlocks, %llu "
        "reads, %llu sessions lost, %llu writes through a gate, %llu refused by it, %llu calls "
        "checked for linearizability (%llu histories searched)\n",
        static_cast<unsigned long long>(events), static_cast<unsigned long long>(entries),
        static_cast<unsigned long long>(leaders), static_cast<unsigned long long>(counts.restarts),
        static_cast<unsigned long long>(counts.grants),
        static_cast<unsigned long long>(counts.unlocks),
        static_cast<unsigned long long>(counts.reads),
        static_cast<unsigned long long>(counts.losses),
        static_cast<unsigned long long>(counts.gate_writes),
        static_cast<unsigned long long>(counts.gate_refusals),
        static_cast<unsigned long long>(calls), static_cast<unsigned long long>(searches));
    PrintMarks(marks);
  }
};

// The command line that repeats the current seed. It is printed after a violation, and after a
// crash.
std::string replay;
void SetReplayCommand(const std::string& program, std::uint64_t seed) {
  replay = absl::StrFormat("%s --seed=%d\n", program, seed);
}
void PrintReplay(const char* failure) {
  if (failure != nullptr)
    return;  // Abseil prints the crash report itself, and passes null at its end
  std::fflush(stdout);
  if (write(STDOUT_FILENO, replay.data(), replay.size()) < 0) return;
}

// Runs one seed of many. Returns 0 if it found no violation.
int RunOne(std::uint64_t seed, const std::string& program, bool verbose, Total* total) {
  const double before = CpuSeconds();
  SetReplayCommand(program, seed);
  const Outcome outcome = RunSeed(seed, {.verbose = verbose});
  total->Add(outcome, CpuSeconds() - before);
  if (outcome.violations.empty()) {
    if (verbose) std::printf("seed %llu: clean\n", static_cast<unsigned long long>(seed));
    return 0;
  }
  if (!verbose) {
    std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed),
                outcome.plan.Describe().c_str());
    for (const std::string& line : outcome.last_lines) std::printf("%s\n", line.c_str());
  }
  total->Print();
  std::printf("seed %llu violates after %llu seeds and %.1f s of CPU: %s\n",
              static_cast<unsigned long long>(seed), static_cast<unsigned long long>(total->seeds),
              total->cpu, outcome.violations.front().c_str());
  std::printf("%s", replay.c_str());
  return 1;
}

// Prints the sums. Returns 1 if the seeds have not tested the shortcut, although they should have.
int Conclude(const Total& total) {
  total.Print();
  // About half of these seeds have a cluster that makes offers.
  constexpr std::uint64_t kSeedsForShortcut = 30;
  if (total.seeds_with_shortcuts < kSeedsForShortcut ||
      total.marks.visits().contains(kEarlyAnswers))
    return 0;
  std::printf("VIOLATED no answer came by the shortcut\n");
  return 1;
}

// Runs one seed, and prints its plan and its trace hash.
int Replay(std::uint64_t seed, const std::string& program, bool verbose) {
  Total total;
  const double before = CpuSeconds();
  SetReplayCommand(program, seed);
  const Outcome outcome = RunSeed(seed, {.verbose = verbose});
  total.Add(outcome, CpuSeconds() - before);
  std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed),
              outcome.plan.Describe().c_str());
  if (!outcome.violations.empty() && !verbose) {
    for (const std::string& line : outcome.last_lines) std::printf("%s\n", line.c_str());
  }
  total.Print();
  std::printf("trace hash %016llx\n", static_cast<unsigned long long>(outcome.trace_hash));
  for (const std::string& violation : outcome.violations)
    std::printf("VIOLATED %s\n", violation.c_str());
  if (outcome.violations.empty()) return 0;
  std::printf("%s", replay.c_str());
  return 1;
}

// Runs seeds of a scenario on the public API. With `keep_going`, a violation costs only one line.
int RunScenario(std::uint64_t first, std::uint64_t count, const std::string& command,
                absl::FunctionRef<ScenarioOutcome(std::uint64_t)> run, bool prints_time_line,
                bool keep_going) {
  Marks marks;
  std::uint64_t seeds = 0, violated = 0;
  while (seeds < count && (violated == 0 || keep_going)) {
    const std::uint64_t seed = first + seeds++;
    SetReplayCommand(command, seed);
    const ScenarioOutcome outcome = run(seed);
    marks.Add(outcome.marks);
    if (count == 1) absl::PrintF("trace hash %016x\n", outcome.trace_hash);
    if (outcome.violation.empty()) continue;
    ++violated;
    if (!keep_going && prints_time_line) {
      for (const std::string& line : outcome.time_line) std::puts(line.c_str());
    }
    absl::PrintF("seed %d VIOLATED at %s\n", seed, outcome.violation);
  }
  absl::PrintF("%d seeds, %d with a violation, %.3f s of CPU a seed\n", seeds, violated,
               CpuSeconds() / static_cast<double>(seeds));
  PrintMarks(marks);
  if (violated > 0 && !keep_going) std::printf("%s", replay.c_str());
  return violated == 0 ? 0 : 1;
}

int Main(int argc, char** argv) {
  setenv("TENURE_LOG_LEVEL", "error", /*replace=*/0);  // the faults make thousands of calls slow
  CLI::App app(
      "Simulates whole clusters and their clients on virtual time, one run for each seed, and "
      "checks the invariants. At the first violation it prints the command that repeats the "
      "run, and exits with 1.");
  std::uint64_t seed = 0;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  double minutes = 0;
  bool verbose = false;
  CLI::Option* const one =
      app.add_option("--seed", seed, "Run this seed, and print its trace hash");
  CLI::Option* const many =
      app.add_option("--first-seed", first, "Run --count seeds, starting here")->excludes(one);
  CLI::Option* const how_many =
      app.add_option("--count", count, "How many seeds")->excludes(one)->check(CLI::PositiveNumber);
  CLI::Option* const fresh = app.add_option("--minutes", minutes, "Run random seeds for this long")
                                 ->excludes(one)
                                 ->excludes(many)
                                 ->excludes(how_many)
                                 ->check(CLI::PositiveNumber);
  app.add_flag("--verbose", verbose, "Print the time line of each run");
  CLI::Option* const successions =
      app.add_flag("--succession")
          ->description("Run the scenario of new starts, recoveries and restores")
          ->excludes(fresh);
  CLI::Option* const keeping = app.add_flag("--kept")
                                   ->description("Run the scenario of kept locks")
                                   ->excludes(fresh)
                                   ->excludes(successions);
  CLI::Option* const sick_links =
      app.add_flag("--links")
          ->description("Run the scenario of broken links and slow members")
          ->excludes(fresh)
          ->excludes(successions)
          ->excludes(keeping);
  CLI::Option* const churning = app.add_flag("--churn")
                                    ->description("Run the scenario of replicas that come and go")
                                    ->excludes(fresh)
                                    ->excludes(successions)
                                    ->excludes(keeping)
                                    ->excludes(sick_links);
  std::string check;
  app.add_option("--check", check, "Report only the violations of this check")
      ->needs(successions)
      ->check(CLI::IsMember(succession::kChecks));
  bool keep_going = false;
  app.add_flag("--keep-going", keep_going, "In a scenario, run the other seeds after a violation");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  if (one->count() + many->count() + how_many->count() + fresh->count() == 0) {
    std::fprintf(stderr, "%sChoose seeds with --seed, --first-seed, --count or --minutes.\n",
                 app.help().c_str());
    return 64;
  }
  const std::string program = argv[0];
  absl::InitializeSymbolizer(argv[0]);
  absl::InstallFailureSignalHandler({.writerfn = PrintReplay});
  if (successions->count() > 0) {
    const auto run = [&](std::uint64_t each) {
      return succession::Run(each, {.verbose = verbose, .check = check});
    };
    return RunScenario(one->count() > 0 ? seed : first, count == 0 ? 1 : count,
                       program + " --succession" + (check.empty() ? "" : " --check=" + check), run,
                       !verbose, keep_going);
  }
  if (keeping->count() > 0) {
    return RunScenario(one->count() > 0 ? seed : first, count == 0 ? 1 : count, program + " --kept",
                       kept::Run, /*prints_time_line=*/true, keep_going);
  }
  if (sick_links->count() > 0) {
    return RunScenario(one->count() > 0 ? seed : first, count == 0 ? 1 : count,
                       program + " --links", links::Run, /*prints_time_line=*/true, keep_going);
  }
  if (churning->count() > 0) {
    return RunScenario(one->count() > 0 ? seed : first, count == 0 ? 1 : count,
                       program + " --churn", churn::Run, /*prints_time_line=*/true, keep_going);
  }
  if (one->count() > 0) return Replay(seed, program, verbose);
  Total total;
  if (fresh->count() == 0) {
    if (count == 0) count = 1;
    for (std::uint64_t i = 0; i < count; ++i) {
      if (RunOne(first + i, program, verbose, &total) != 0) return 1;
    }
    return Conclude(total);
  }
  std::random_device device;
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double>(minutes * 60);
  // Draws and prints a random first seed, and counts up from it.
  std::uint64_t next = std::uint64_t{device()} << 16;
  std::printf("fresh seeds from %llu on\n", static_cast<unsigned long long>(next));
  std::fflush(stdout);
  while (std::chrono::steady_clock::now() < end) {
    if (RunOne(next++, program, verbose, &total) != 0) return 1;
  }
  return Conclude(total);
}

}  // namespace
}  // namespace tenure::sim

int main(int argc, char** argv) { return tenure::sim::Main(argc, argv); }
