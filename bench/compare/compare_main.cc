// tenure_compare: measures systems in turn under the same shapes of load (bench/README.md).
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <ranges>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/compare/callgrind.h"
#include "bench/compare/files.h"
#include "bench/compare/plan.h"
#include "bench/compare/plot.h"
#include "bench/compare/report.h"
#include "bench/compare/trial.h"

namespace tenure::bench {
namespace {

struct RunOptions {
  std::string json;
  std::string svg;
  double seconds = 2;
  double warmup = 0.5;
  double java_warmup = 15;
  int rounds = 5;
  bool instructions = false;
};

// A system, and the number of workers in each of its processes.
using Entrant = std::pair<System, int>;

// Short turns steady the ratios of a peak. But a sync would go on while its process is stopped.
bool TakesTurns(const Shape& shape, const System& system) {
  return !shape.depths.empty() && !system.options.disk;
}

std::vector<Figures> MeasureEach(Shape shape, const std::vector<Entrant>& entrants,
                                 const RunOptions& options) {
  std::vector<Figures> all(entrants.size());
  std::vector<Figures*> of_turns;
  for (const auto& [entrant, figures] : std::views::zip(entrants, all)) {
    const System& system = entrant.first;
    if (TakesTurns(shape, system)) continue;
    ForgetChildErrors();
    shape.workers = entrant.second;
    Trial trial(shape, system);
    if (system.client == "zookeeper") trial.WarmUpServers(options.java_warmup);
    figures = trial.Measure(options.warmup, options.seconds);
  }
  ForgetChildErrors();
  std::deque<Trial> trials;
  for (const auto& [entrant, figures] : std::views::zip(entrants, all)) {
    if (!TakesTurns(shape, entrant.first)) continue;
    shape.workers = entrant.second;
    trials.emplace_back(shape, entrant.first);
    of_turns.push_back(&figures);
  }
  if (trials.empty()) return all;
  for (const auto& [place, figures] :
       std::views::zip(of_turns, Trial::MeasureInTurns(trials, options.warmup, options.seconds)))
    *place = figures;
  return all;
}

// The runs that choose a depth do not count, because the best of several is partly luck.
int BestWorkers(const Shape& shape, const System& system, const RunOptions& options) {
  if (shape.depths.empty()) return shape.workers;
  std::vector<Entrant> candidates;
  for (const int depth : shape.depths) {
    if (depth <= system.depth_max) candidates.emplace_back(system, depth);
  }
  if (candidates.size() == 1) return candidates.front().second;
  return std::ranges::max(MeasureEach(shape, candidates, options), {}, &Figures::cycles_per_second)
      .workers;
}

// Each round runs all systems, so that a change in the machine's speed affects them all. Every
// second round runs them backwards, so that no system always follows the same one.
Json Compare(const Comparison& comparison, const RunOptions& options) {
  std::vector<Entrant> entrants;
  for (const System& system : comparison.systems)
    entrants.emplace_back(system, BestWorkers(comparison.shape, system, options));
  std::vector<std::vector<Figures>> rounds(entrants.size());
  for (int round = 0; round < options.rounds; ++round) {
    std::vector<Figures> measured = MeasureEach(comparison.shape, entrants, options);
    if (round % 2 == 1) std::ranges::reverse(measured);
    for (const auto& [own, figures] : std::views::zip(rounds, measured)) own.push_back(figures);
    std::ranges::reverse(entrants);
  }
  return Summarize(comparison, rounds);
}

// The first line that the program prints for --version.
std::string VersionOf(const std::string& program) {
  if (!std::filesystem::exists(program)) return "not installed";
  return Process({program, "--version"}).ReadLine(Trial::Clock::now() + std::chrono::minutes(1));
}

void CompareAll(const std::vector<Comparison>& plan, const RunOptions& options) {
  const char* const pacing_off = std::getenv("TENURE_PACING_OFF");
  Json all{{"seconds", options.seconds},
           {"warmup_seconds", options.warmup},
           {"java_warmup_seconds", options.java_warmup},
           {"rounds", options.rounds},
           {"cores", std::thread::hardware_concurrency()},
           {"redis", VersionOf(RedisProgram())},
           {"etcd", VersionOf(kEtcdProgram)},
           {"new_etcd", VersionOf(kNewEtcdProgram)},
           {"pacing_off_everywhere", pacing_off == nullptr ? "" : pacing_off}};
  std::printf(
      "Medians of %d rounds of %g s. CPU is in us for a cycle; a member with working threads "
      "counts as a client.\n"
      "Redis: %s\netcd: %s\nnewer etcd: %s\n",
      options.rounds, options.seconds, all["redis"].get<std::string>().c_str(),
      all["etcd"].get<std::string>().c_str(), all["new_etcd"].get<std::string>().c_str());
  for (const Comparison& comparison : plan) {
    std::fflush(stdout);
    all["shapes"].push_back(Compare(comparison, options));
    PrintTable(all["shapes"].back());
    // Writes after each shape, so that a later failure loses little.
    if (!options.json.empty()) WriteFile(options.json, all.dump(2));
    if (!options.svg.empty()) WriteFile(options.svg, Plot(all["shapes"]));
  }
  PrintRatios(all["shapes"]);
}

void CountAll(const std::vector<Comparison>& plan, double seconds) {
  for (const auto& [shape, systems] : plan) {
    if (shape.is_embedded())
      Abort("embedded members lose their leader under callgrind; leave out the shape " +
            shape.name);
    for (const System& system : systems) {
      if (system.client == "tenure") PrintInstructions(shape, system, seconds);
    }
  }
}

int Main(int argc, char** argv) {
  CLI::App app("Compares Tenure with Redis, etcd, ZooKeeper and other builds of itself");
  PlanOptions plan;
  RunOptions run;
  app.option_defaults()->take_last()->always_capture_default();
  app.add_option("--bin", plan.bin, "Directory of tenure and tenure_load")->required();
  app.add_option("--shapes", plan.shapes, "Shapes of load, separated by commas");
  app.add_option("--systems", plan.systems, "Systems, separated by commas");
  app.add_option("--pacing-off", plan.pacing_off,
                 "For each of these rules, add each Tenure system without it. A+B is both at once");
  app.add_option(
      "--certificates", plan.certificates,
      "Add each Tenure system with TLS. The directory has the files of n1, n2, n3 and client");
  app.add_option("--against", plan.against,
                 "Add the build whose tenure and tenure_load are in this directory");
  app.add_option("--against-name", plan.against_name, "That build's name in the tables");
  app.add_option(
         "--new-grpc", plan.new_grpc,
         "Add each system on gRPC from the build in this directory, which has a current gRPC")
      ->check(CLI::ExistingDirectory);
  app.add_flag("--own-groups", plan.own_groups,
               "Add Tenure and Redis with a scheduling group for each server");
  app.add_flag("--secret", plan.secret,
               "Add each Tenure system with a secret, in the replicas' shapes");
  app.add_option("--round-trip-ms", plan.round_trip_ms, "Between the zones of the shapes `zones`")
      ->check(CLI::Range(0.1, 500.0));
  app.add_option("--processes", plan.processes, "Clients of the shapes with many processes")
      ->check(CLI::Range(2, 500));
  app.add_option("--threads", plan.threads, "Threads of the shapes with many threads")
      ->check(CLI::Range(2, 1000));
  app.add_option("--per-second", plan.per_second, "Cycles a second of the shape `rate`")
      ->check(CLI::Range(1, 100'000));
  app.add_option("--seconds", run.seconds, "Duration of each run")->check(CLI::Range(0.01, 3600.0));
  app.add_option("--warmup", run.warmup, "Seconds of work before each run")
      ->check(CLI::Range(0.0, 3600.0));
  app.add_option("--java-warmup", run.java_warmup,
                 "Seconds of heavy load before that, for ZooKeeper")
      ->check(CLI::Range(0.0, 3600.0));
  app.add_option("--rounds", run.rounds, "Runs of each shape on each system")
      ->check(CLI::Range(1, 100));
  app.add_option("--json", run.json, "Where to write the figures of all rounds");
  app.add_option("--svg", run.svg, "Where to draw the throughput");
  app.add_flag("--instructions", run.instructions,
               "Count Tenure's instructions instead of measuring time");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  const std::vector<Comparison> comparisons = Plan(plan);
  if (comparisons.empty()) Abort("nothing is left to measure; choose other --shapes or --systems");
  if (run.instructions) {
    CountAll(comparisons, run.seconds);
  } else {
    CompareAll(comparisons, run);
  }
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
