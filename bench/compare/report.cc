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

Json Ratio(const std::vector<Figures>& ours, const std::vector<Figures>& theirs,
           double (*figure)(const Figures&)) {
  std::vector<double> ratios;
  for (std::size_t r = 0; r < ours.size(); ++r)
    ratios.push_back(figure(ours[r]) / figure(theirs[r]));
  return Spread(std::move(ratios));
}

double Throughput(const Figures& figures) { return figures.cycles_per_second; }
double TotalCpu(const Figures& figures) { return figures.client_cpu_us + figures.server_cpu_us; }

// For example "grpc / redlock".
std::string NameOfRatio(const Json& row, const Json& ratio) {
  return row["system"].get<std::string>() + " / " + ratio["to"].get<std::string>();
}

}  // namespace

Json Summarize(const Comparison& comparison, const std::vector<std::vector<Figures>>& rounds) {
  const auto& [shape, systems] = comparison;
  Json summary{{"shape", shape.name},
               {"title", shape.title},
               {"processes", shape.processes},
               {"workers", shape.workers}};
  for (std::size_t s = 0; s < systems.size(); ++s) {
    Json row = Row(systems[s], rounds[s]);
    const std::vector<std::string>& references = systems[s].references;
    for (std::size_t other = 0; other < systems.size(); ++other) {
      if (std::count(references.begin(), references.end(), systems[other].name) == 0) continue;
      row["ratios"].push_back({{"to", systems[other].name},
                               {"cycles_per_second", Ratio(rounds[s], rounds[other], Throughput)},
                               {"cpu", Ratio(rounds[s], rounds[other], TotalCpu)}});
    }
    summary["systems"].push_back(std::move(row));
  }
  return summary;
}

void PrintTable(const Json& summary) {
  const auto text = [](const Json& value) { return value.get_ref<const std::string&>().c_str(); };
  std::printf("\n%s: %s\n  %-58s %10s %10s %10s %10s %10s %10s %10s %10s\n", text(summary["shape"]),
              text(summary["title"]), "", "cycles/s", "p50 us", "p99 us", "p99.9 us", "client CPU",
              "server CPU", "messages", "slowest %");
  for (const Json& row : summary["systems"]) {
    std::printf("  %-58s", text(row["title"]));
    for (const auto& [name, figure] : kFigures) {
      const double median = row[name]["median"];
      std::printf(" %10.*f", median < 100 ? 1 : 0, median);
    }
    std::printf("\n");
  }
  for (const Json& row : summary["systems"]) {
    for (const Json& ratio : row["ratios"]) {
      std::printf("    %-40s", NameOfRatio(row, ratio).c_str());
      for (const auto& [label, name] :
           {std::pair{"cycles/s", "cycles_per_second"}, {"CPU", "cpu"}}) {
        std::printf("   %s %5.2f (%.2f to %.2f)", label, ratio[name]["median"].get<double>(),
                    ratio[name]["min"].get<double>(), ratio[name]["max"].get<double>());
      }
      std::printf("\n");
    }
  }
}

void PrintRatios(const Json& summaries) {
  std::vector<std::string> shapes;
  Json lines = Json::object();  // by the ratio's name, and then by shape
  for (const Json& summary : summaries) {
    shapes.push_back(summary["shape"]);
    for (const Json& row : summary["systems"]) {
      for (const Json& ratio : row["ratios"]) {
        const double median = ratio["cycles_per_second"]["median"];
        lines[NameOfRatio(row, ratio)][shapes.back()] = absl::StrFormat("%.2f", median);
      }
    }
  }
  if (lines.empty()) return;
  const auto print_cell = [](const std::string& shape, const std::string& text) {
    std::printf("  %*s", std::max(6, static_cast<int>(shape.size())), text.c_str());
  };
  std::printf("\n%-42s", "Ratios of cycles a second");
  for (const std::string& shape : shapes) print_cell(shape, shape);
  for (const auto& line : lines.items()) {
    std::printf("\n  %-40s", line.key().c_str());
    for (const std::string& shape : shapes) print_cell(shape, line.value().value(shape, "-"));
  }
  std::printf("\n");
}

}  // namespace tenure::bench
