// tenure_bench: runs the relay and a Tenure cluster in turn, and prints the ratio of their figures.
// With certificates, it compares a cluster without TLS and one with TLS in the same way. Absolute
// times mean little on a shared machine, but ratios of neighbouring runs do.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "bench/report/figures.h"
#include "bench/report/processes.h"
#include "bench/report/systems.h"

namespace tenure::bench {
namespace {

using Json = nlohmann::ordered_json;

struct Options {
  std::string bin;
  std::string json;
  std::string certificates;
  std::string counts;
  double seconds = 2;
  int rounds = 5;
};

struct Case {
  std::string mode;
  std::string title;
  std::string figure;  // the JSON key of the figure to compare, such as "p50_us"
  // The target for the ratio of Tenure's figure to the relay's, written to the JSON; 0: none.
  double target;
  // The target for the ratio of the figure with TLS to that without, written to the JSON; 0: none.
  double tls_target;
};

const std::vector<Case>& Cases() {
  static const auto& cases = *new std::vector<Case>{
      {"one", "one client, one operation at a time, p50", "p50_us", 1.2, 1.15},
      {"threads64", "64 blocking threads, operations per second", "operations_per_second", 0, 0.8},
      {"inflight1024", "1,024 in flight, operations per second", "operations_per_second", 0.35, 0},
  };
  return cases;
}

// The time limit of a run: many times what it should take.
std::chrono::seconds Limit(double seconds) {
  return std::chrono::seconds(60 + static_cast<std::int64_t>(10 * seconds));
}

std::vector<std::string> ClientOf(const Floor& floor) {
  return floor.Command({"--client=" + floor.addresses()});
}

std::vector<std::string> ClientOf(const Cluster& cluster) {
  return {cluster.bin() + "/tenure_bench_locks", "--endpoints=" + cluster.addresses()};
}

Json MeasureRun(const auto& system, const std::string& mode, double seconds) {
  constexpr double kWarmupSeconds = 0.5;
  std::vector<std::string> command = ClientOf(system);
  command.insert(command.end(), {"--mode=" + mode, "--seconds=" + std::to_string(seconds),
                                 "--warmup=" + std::to_string(kWarmupSeconds)});
  double cpu_seconds = -system.CpuSeconds();
  Json run = Json::parse(Run(command, Limit(seconds), &cpu_seconds));
  cpu_seconds += system.CpuSeconds();
  const double cores = cpu_seconds / (kWarmupSeconds + seconds);
  run["cpu_us_per_operation"] =
      cores * 1e6 / std::max(1.0, run["operations_per_second"].get<double>());
  return run;
}

// Measures the baseline `floor` and then `cluster` in each round, so that changes in the machine's
// speed affect both.
Json MeasureCase(const Case& each, const Options& options, const auto& floor, const auto& cluster) {
  Json runs = Json::array();
  std::vector<double> floors, tenures, ratios;
  for (int round = 0; round < options.rounds; ++round) {
    const Json a = MeasureRun(floor, each.mode, options.seconds);
    const Json b = MeasureRun(cluster, each.mode, options.seconds);
    floors.push_back(a[each.figure]);
    tenures.push_back(b[each.figure]);
    ratios.push_back(tenures.back() / floors.back());
    runs.push_back({{"floor", a}, {"tenure", b}});
  }
  Json result{{"case", each.title},
              {"mode", each.mode},
              {"figure", each.figure},
              {"floor", Median(floors)},
              {"tenure", Median(tenures)},
              {"ratio", Median(ratios)},
              {"ratio_min", *std::min_element(ratios.begin(), ratios.end())},
              {"ratio_max", *std::max_element(ratios.begin(), ratios.end())}};
  const double target = options.certificates.empty() ? each.target : each.tls_target;
  if (target > 0) result["target_ratio"] = target;
  result["runs"] = std::move(runs);
  return result;
}

void PrintRow(const Case& each, const Json& result) {
  std::printf("%-46s %12.1f %12.1f %7.2f  (%.2f to %.2f)\n", each.title.c_str(),
              result["floor"].get<double>(), result["tenure"].get<double>(),
              result["ratio"].get<double>(), result["ratio_min"].get<double>(),
              result["ratio_max"].get<double>());
  const auto cpu_us = [&result](const char* side) {
    std::vector<double> values;
    for (const Json& pair : result["runs"]) values.push_back(pair[side]["cpu_us_per_operation"]);
    return Median(std::move(values));
  };
  std::printf("%-46s %12.1f %12.1f\n", "  CPU us an operation, all four processes", cpu_us("floor"),
              cpu_us("tenure"));
  std::fflush(stdout);
}

template <typename Base>
Json MeasureAll(const Options& options, const Base& floor, const Cluster& cluster) {
  Json results = Json::array();
  for (const Case& each : Cases()) {
    results.push_back(MeasureCase(each, options, floor, cluster));
    PrintRow(each, results.back());
  }
  return results;
}

// The total number of instructions in a callgrind output file.
double InstructionsIn(const std::string& path) {
  std::ifstream file(path);
  std::string word;
  while (file >> word && word != "totals:") continue;
  double instructions = 0;
  if (file >> instructions) return instructions;
  std::fprintf(stderr, "tenure_bench: callgrind left no count in %s\n", path.c_str());
  std::_Exit(1);
}

// Runs the three members and the client under callgrind. The client's count begins at its main().
void CountInstructions(const Options& options) {
  const auto callgrind = [&](const std::string& file) {
    return std::vector<std::string>{"/usr/bin/valgrind", "--quiet", "--tool=callgrind",
                                    "--callgrind-out-file=" + options.counts + "/" + file};
  };
  const Cluster cluster(options.bin, {.under = callgrind("%p")});
  const auto send_to_members = [&](const char* command) {
    for (const Server& member : cluster.servers()) {
      Run({"/usr/bin/vgdb", "--pid=" + std::to_string(member.pid()), command}, Limit(0));
    }
  };
  MeasureRun(cluster, "one", 0.1);  // a short run that only waits until the cluster has a leader
  std::vector<std::string> client = callgrind("client");
  client.emplace_back("--zero-before=main");
  for (const std::string& word : ClientOf(cluster)) client.push_back(word);
  client.insert(client.end(), {"--mode=inflight1024", "--seconds=40", "--warmup=0"});
  send_to_members("zero");
  const double operations = Json::parse(Run(client, Limit(40)))["operations"];
  send_to_members("dump");
  std::vector<double> members;
  for (const Server& member : cluster.servers()) {
    members.push_back(InstructionsIn(options.counts + "/" + std::to_string(member.pid()) + ".1") /
                      operations);
  }
  std::sort(members.rbegin(), members.rend());
  const double own = InstructionsIn(options.counts + "/client") / operations;
  std::printf(
      "1,024 in flight, instructions an operation: client %.0f, members %.0f, %.0f and %.0f, "
      "together %.0f\n",
      own, members[0], members[1], members[2], own + members[0] + members[1] + members[2]);
}

int Main(int argc, char** argv) {
  CLI::App app("What Tenure costs, as multiples of a bare gRPC relay");
  Options options;
  app.add_option("--bin", options.bin, "Directory of the programs")->required();
  app.add_option("--json", options.json, "Where to write all figures");
  app.add_option(
      "--certificates", options.certificates,
      "Compare TLS with plain text. The directory has the files of n1, n2, n3 and client");
  app.add_option("--counts", options.counts,
                 "Also count instructions, with files in this directory");
  app.add_option("--seconds", options.seconds, "Duration of each run");
  app.add_option("--rounds", options.rounds, "Pairs of runs of each case")
      ->check(CLI::Range(1, 100));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  const bool tls = !options.certificates.empty();
  std::printf("%-46s %12s %12s %7s  %s\n", "case (3 members, loopback, in memory)",
              tls ? "plain text" : "floor", tls ? "TLS" : "tenure", "ratio", "(spread)");
  const Cluster cluster(options.bin, {.certificates = options.certificates});
  Json results = tls ? MeasureAll(options, Cluster(options.bin, {}), cluster)
                     : MeasureAll(options, Floor(options.bin), cluster);
  if (tls) {
    const Case relay{"one", "the bare relay, one operation at a time, p50", "p50_us", 0, 0};
    results.push_back(
        MeasureCase(relay, options, Floor(options.bin), Floor(options.bin, options.certificates)));
    PrintRow(relay, results.back());
  }
  const Json all{{"seconds", options.seconds}, {"rounds", options.rounds}, {"cases", results}};
  if (!options.json.empty()) WriteFile(options.json, all.dump(2));
  if (!options.counts.empty()) CountInstructions(options);
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
