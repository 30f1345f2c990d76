// tenure_compare: measures systems in turn under the same shapes of load (bench/README.md).
#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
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

// Each round runs all systems, so that a change in the machine's speed affects them all. Every
// second round runs them backwards, so that no system always follows the same one.
Json Compare(const Comparison& comparison, const RunOptions& options) {
  const std::size_t count = comparison.systems.size();
  std::vector<std::vector<Figures>> rounds(count);
  for (int round = 0; round < options.rounds; ++round) {
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t s = round % 2 == 0 ? i : count - 1 - i;
      const System& system = comparison.systems[s];
      Trial trial(comparison.shape, system);
      if (system.client == "zookeeper") trial.WarmUpServers(options.java_warmup);
      rounds[s].push_back(trial.Measure(options.warmup, options.seconds));
    }
  }
  return Summarize(comparison, rounds);
}

void CompareAll(const std::vector<Comparison>& plan, const RunOptions& options) {
  const char* const pacing_off = std::getenv("TENURE_PACING_OFF");
  Json all{{"seconds", options.seconds},
           {"warmup_seconds", options.warmup},
           {"java_warmup_seconds", options.java_warmup},
           {"rounds", options.rounds},
           {"cores", std::thread::hardware_concurrency()},
           {"pacing_off_everywhere", pacing_off == nullptr ? "" : pacing_off}};
  std::printf(
      "Medians of %d rounds of %g s. CPU is in us for a cycle; a member with working threads "
      "counts as a client.\n"
      "Tenure's clients use the default transport of their build.\n",
      options.rounds, options.seconds);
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
