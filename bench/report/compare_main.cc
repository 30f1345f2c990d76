// tenure_compare: runs Tenure, Redis and etcd in turn, and prints one table of their lock cycles.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "bench/report/figures.h"
#include "bench/report/plot.h"
#include "bench/report/processes.h"
#include "bench/report/systems.h"

namespace tenure::bench {
namespace {

using Json = nlohmann::ordered_json;

struct Options {
  std::string bin;
  std::string json;
  std::string data;
  std::string svg;
  double seconds = 1;
  int rounds = 3;
};

struct Subject {
  std::string title;
  std::string client;  // the value of --system for tenure_bench_peers
  std::function<std::unique_ptr<System>(const std::string& data)> start;
  bool queues;  // true if this system's lock has a queue of waiters
};

struct Case {
  std::string title;
  int threads;
  bool contended;
  int processes = 1;
};

const std::vector<Case> kCases = {{"1 thread", 1, false},
                                  {"16 threads, a lock each", 16, false},
                                  {"64 threads, a lock each", 64, false},
                                  {"64 threads, one lock", 64, true},
                                  {"32 processes, a lock each", 1, false, 32}};
constexpr double kWarmup = 0.5;

std::vector<Subject> Subjects(const std::string& bin) {
  return {
      {"Tenure, 3 members in memory", "tenure",
       [bin](const std::string&) { return std::make_unique<Cluster>(bin, Cluster::Options{}); },
       true},
      {"Redis, 1 server in memory", "redis",
       [](const std::string&) { return std::make_unique<Redis>(); }, false},
      {"Tenure, 3 members with disks", "tenure",
       [bin](const std::string& data) {
         return std::make_unique<Cluster>(bin, Cluster::Options{.data = data});
       },
       true},
      {"etcd, 3 members with disks", "etcd",
       [](const std::string& data) { return std::make_unique<Etcd>(data); }, true},
  };
}

// The median of each figure, computed separately.
Json MedianOf(const Json& runs) {
  Json median;
  for (const auto& [figure, value] : runs.at(0).items()) {
    std::vector<double> values;
    for (const Json& run : runs) values.push_back(run.at(figure));
    median[figure] = Median(std::move(values));
  }
  return median;
}

Json Measure(const Options& options, const Subject& subject, const System& system,
             const Case& each) {
  std::vector<std::string> command = {options.bin + "/tenure_bench_peers",
                                      "--system=" + subject.client,
                                      "--addresses=" + system.addresses(),
                                      "--threads=" + std::to_string(each.threads),
                                      "--seconds=" + std::to_string(options.seconds),
                                      "--warmup=" + std::to_string(kWarmup)};
  if (each.contended) command.emplace_back("--contended");
  if (each.processes > 1) {
    // All processes measure the same interval, which begins when even the last one has connected.
    const auto begin = std::chrono::steady_clock::now() + std::chrono::seconds(4);
    command.push_back("--begin-ns=" +
                      std::to_string(std::chrono::nanoseconds(begin.time_since_epoch()).count()));
  }
  double cpu_seconds = -system.CpuSeconds();
  Json processes = Json::array();
  for (const std::string& output :
       RunCopies(each.processes, command, std::chrono::seconds(120), &cpu_seconds)) {
    processes.push_back(Json::parse(output));
  }
  cpu_seconds += system.CpuSeconds();
  // Latencies are the median of the processes, and cycles are their sum.
  Json run = MedianOf(processes);
  for (const char* figure : {"cycles_per_second", "all_cycles"}) {
    double sum = 0;
    for (const Json& process : processes) sum += process.at(figure).get<double>();
    run[figure] = sum;
  }
  run["cpu_us_per_cycle"] = cpu_seconds * 1e6 / std::max(1.0, run["all_cycles"].get<double>());
  return run;
}

// The figures of each run, indexed by subject (the measured system), case and round.
using Runs = std::vector<std::vector<Json>>;

// Each round runs all subjects, so that changes in the machine's speed affect them all.
Runs MeasureAll(const Options& options, const std::vector<Subject>& subjects) {
  Runs runs(subjects.size(), std::vector<Json>(kCases.size()));
  for (int round = 0; round < options.rounds; ++round) {
    for (std::size_t s = 0; s < subjects.size(); ++s) {
      std::filesystem::remove_all(options.data);
      std::filesystem::create_directories(options.data);
      const std::unique_ptr<System> system = subjects[s].start(options.data);
      for (std::size_t c = 0; c < kCases.size(); ++c) {
        if (kCases[c].contended && !subjects[s].queues) continue;
        runs[s][c].push_back(Measure(options, subjects[s], *system, kCases[c]));
      }
    }
  }
  std::filesystem::remove_all(options.data);
  return runs;
}

// Prints and returns the ratios of Tenure's lock cycles per second to those of Redis or etcd. Each
// ratio is computed per round, and the result is their median.
Json ReportRatios(const Runs& runs) {
  struct Comparison {
    const char* title;
    std::size_t in_case, tenure, peer;  // indexes into kCases and Subjects()
    double ratio;  // the target for this ratio; written to the JSON as "target_ratio"
  };
  Json results = Json::array();
  std::printf("\n%-46s %7s  %s\n", "cycles a second, 64 threads", "ratio", "(spread)");
  for (const Comparison& comparison :
       {Comparison{"a lock each, in memory, against Redis", 2, 0, 1, 1.5},
        Comparison{"a lock each, with disks, against etcd", 2, 2, 3, 10},
        Comparison{"one lock, in memory, against etcd", 3, 0, 3, 10}}) {
    const Json& ours = runs[comparison.tenure][comparison.in_case];
    const Json& theirs = runs[comparison.peer][comparison.in_case];
    std::vector<double> ratios;
    for (std::size_t round = 0; round < ours.size(); ++round) {
      ratios.push_back(ours[round]["cycles_per_second"].get<double>() /
                       theirs[round]["cycles_per_second"].get<double>());
    }
    const auto [least, most] = std::minmax_element(ratios.begin(), ratios.end());
    std::printf("  %-44s %7.2f  (%5.2f to %5.2f)\n", comparison.title, Median(ratios), *least,
                *most);
    results.push_back({{"case", comparison.title},
                       {"ratio", Median(ratios)},
                       {"target_ratio", comparison.ratio}});
  }
  return results;
}

int Main(int argc, char** argv) {
  CLI::App app("Lock cycles of Tenure compared with Redis and etcd");
  Options options;
  app.add_option("--bin", options.bin, "Directory of the programs")->required();
  app.add_option("--json", options.json, "Where to write all figures")->required();
  app.add_option("--data", options.data, "Directory for disks. It is emptied")->required();
  app.add_option("--svg", options.svg, "Where to plot latency against throughput");
  app.add_option("--seconds", options.seconds, "Duration of each run");
  app.add_option("--rounds", options.rounds, "Runs of each case")->check(CLI::Range(1, 100));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  const std::vector<Subject> subjects = Subjects(options.bin);
  const Runs runs = MeasureAll(options, subjects);

  Json table = Json::array();
  std::vector<Curve> curves(subjects.size());
  for (std::size_t c = 0; c < kCases.size(); ++c) {
    std::printf("%s%-32s %10s %9s %9s %9s %9s\n", c == 0 ? "" : "\n", kCases[c].title.c_str(),
                "cycles/s", "p50 us", "p99 us", "p99.9 us", "CPU us");
    for (std::size_t s = 0; s < subjects.size(); ++s) {
      if (runs[s][c].empty()) continue;
      const Json median = MedianOf(runs[s][c]);
      std::printf("  %-30s %10.0f %9.0f %9.0f %9.0f %9.1f\n", subjects[s].title.c_str(),
                  median["cycles_per_second"].get<double>(), median["p50_us"].get<double>(),
                  median["p99_us"].get<double>(), median["p999_us"].get<double>(),
                  median["cpu_us_per_cycle"].get<double>());
      curves[s].title = subjects[s].title;
      if (!kCases[c].contended && kCases[c].processes == 1 && median["cycles_per_second"] > 0) {
        curves[s].points.push_back(
            {std::to_string(kCases[c].threads), median["cycles_per_second"], median["p50_us"]});
      }
      table.push_back({{"case", kCases[c].title},
                       {"system", subjects[s].title},
                       {"median", median},
                       {"runs", runs[s][c]}});
    }
  }
  const Json all{{"seconds", options.seconds},
                 {"rounds", options.rounds},
                 {"results", table},
                 {"targets", ReportRatios(runs)}};
  WriteFile(options.json, all.dump(2));
  if (!options.svg.empty()) WriteFile(options.svg, Plot(curves));
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
