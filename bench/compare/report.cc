#include "bench/compare/report.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <utility>

#include "absl/strings/str_format.h"

namespace tenure::bench {
namespace {

constexpr std::pair<const char*, double Figures::*> kFigures[] = {
    {"cycles_per_second", &Figures::cycles_per_second},
    {"p50_us", &Figures::p50_us},
    {"p99_us", &Figures::p99_us},
    {"p999_us", &Figures::p999_us},
    {"client_cpu_us", &Figures::client_cpu_us},
    {"server_cpu_us", &Figures::server_cpu_us},
    {"messages", &Figures::messages},
    {"slowest_percent", &Figures::slowest_percent}};

Json Spread(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const double median = (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
  return {{"median", median}, {"min", values.front()}, {"max", values.back()}};
}

Json Row(const System& system, const std::vector<Figures>& rounds) {
  Json row{{"system", system.name},
           {"title", system.title},
           {"workers", rounds.front().workers},
           {"disk", system.options.disk},
           {"other_build", system.is_other_build},
           {"ratios", Json::array()}};
  for (const auto& [name, figure] : kFigures) {
    std::vector<double> values;
    for (std::size_t r = 0; r < rounds.size(); ++r) {
      values.push_back(rounds[r].*figure);
      row["rounds"][r][name] = values.back();
    }
    row[name] = Spread(std::move(values));
  }
  for (std::size_t r = 0; r < rounds.size(); ++r)
    row["rounds"][r]["cycles_of_processes"] = rounds[r].cycles_of_processes;
  return row;
}

// The figures of which the report gives ratios.
struct Compared {
  const char* name;
  const char* label;
  double (*of)(const Figures&);
};
constexpr Compared kCompared[] = {
    {"cycles_per_second", "cycles/s", [](const Figures& run) { return run.cycles_per_second; }},
    {"cpu", "CPU", [](const Figures& run) { return run.client_cpu_us + run.server_cpu_us; }},
    {"p50", "p50", [](const Figures& run) { return run.p50_us; }},
    {"p99", "p99", [](const Figures& run) { return run.p99_us; }}};

Json Ratios(const std::vector<Figures>& ours, const std::vector<Figures>& theirs) {
  Json all;
  for (const Compared& figure : kCompared) {
    if (figure.of(theirs.front()) == 0) continue;  // it was not measured
    std::vector<double> ratios;
    for (std::size_t r = 0; r < ours.size(); ++r)
      ratios.push_back(figure.of(ours[r]) / figure.of(theirs[r]));
    all[figure.name] = Spread(std::move(ratios));
  }
  return all;
}

// The latencies of such a system grow with the length of the run.
bool MissesRate(const Json& summary, const Json& row) {
  return row["cycles_per_second"]["median"].get<double>() <
         0.8 * summary["per_second"].get<double>();
}

// For example "grpc / redlock".
std::string NameOfRatio(const Json& row, const Json& ratio) {
  return row["system"].get<std::string>() + " / " + ratio["to"].get<std::string>();
}

void PrintRatiosOf(const Json& summaries, const char* figure, const char* title, bool fixed_rate) {
  std::vector<std::string> shapes;
  Json lines = Json::object();  // by the ratio's name, and then by shape
  for (const Json& summary : summaries) {
    if ((summary["per_second"] != 0) != fixed_rate) continue;
    shapes.push_back(summary["shape"]);
    for (const Json& row : summary["systems"]) {
      for (const Json& ratio : row["ratios"]) {
        const double median = ratio[figure]["median"];
        lines[NameOfRatio(row, ratio)][shapes.back()] =
            MissesRate(summary, row) ? "missed" : absl::StrFormat("%.2f", median);
      }
    }
  }
  if (lines.empty()) return;
  const auto print_cell = [](const std::string& shape, const std::string& text) {
    std::printf("  %*s", std::max(6, static_cast<int>(shape.size())), text.c_str());
  };
  std::printf("\n%-42s", title);
  for (const std::string& shape : shapes) print_cell(shape, shape);
  for (const auto& line : lines.items()) {
    std::printf("\n  %-40s", line.key().c_str());
    for (const std::string& shape : shapes) print_cell(shape, line.value().value(shape, "-"));
  }
  std::printf("\n");
}

}  // namespace

Json Summarize(const Comparison& comparison, const std::vector<std::vector<Figures>>& rounds) {
  const auto& [shape, systems] = comparison;
  Json summary{{"shape", shape.name},
               {"title", shape.title},
               {"processes", shape.processes},
               {"per_second", shape.per_second}};
  for (std::size_t s = 0; s < systems.size(); ++s) {
    Json row = Row(systems[s], rounds[s]);
    const std::vector<std::string>& references = systems[s].references;
    for (std::size_t other = 0; other < systems.size(); ++other) {
      if (std::count(references.begin(), references.end(), systems[other].name) == 0) continue;
      row["ratios"].push_back(Ratios(rounds[s], rounds[other]));
      row["ratios"].back()["to"] = systems[other].name;
    }
    summary["systems"].push_back(std::move(row));
  }
  return summary;
}

void PrintTable(const Json& summary) {
  const auto text = [](const Json& value) { return value.get_ref<const std::string&>().c_str(); };
  std::printf("\n%s: %s\n  %-58s %7s %10s %10s %10s %10s %10s %10s %10s %10s\n",
              text(summary["shape"]), text(summary["title"]), "", "workers", "cycles/s", "p50 us",
              "p99 us", "p99.9 us", "client CPU", "server CPU", "messages", "slowest %");
  for (const Json& row : summary["systems"]) {
    std::printf("  %-58s %7d", text(row["title"]), row["workers"].get<int>());
    for (const auto& [name, figure] : kFigures) {
      const double median = row[name]["median"];
      const int decimals = median < 1 ? 2 : median < 100 ? 1 : 0;
      median == 0 ? std::printf(" %10s", "-") : std::printf(" %10.*f", decimals, median);
    }
    std::printf("%s\n", MissesRate(summary, row) ? "  misses the rate" : "");
  }
  for (const Json& row : summary["systems"]) {
    for (const Json& ratio : row["ratios"]) {
      std::printf("    %-40s", NameOfRatio(row, ratio).c_str());
      for (const Compared& figure : kCompared) {
        if (!ratio.contains(figure.name)) continue;
        const Json& spread = ratio[figure.name];
        std::printf("   %s %5.2f (%.2f to %.2f)", figure.label, spread["median"].get<double>(),
                    spread["min"].get<double>(), spread["max"].get<double>());
      }
      std::printf("\n");
    }
  }
}

// At a fixed rate the cycles a second say little, so those shapes get a table of their latencies.
void PrintRatios(const Json& summaries) {
  PrintRatiosOf(summaries, "cycles_per_second", "Ratios of cycles a second", /*fixed_rate=*/false);
  PrintRatiosOf(summaries, "p50", "Ratios of the median latency", /*fixed_rate=*/true);
}

}  // namespace tenure::bench
