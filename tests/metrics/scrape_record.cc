#include "tests/metrics/scrape_record.h"

#include <cmath>
#include <cstddef>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "nlohmann/json.hpp"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

constexpr int kStepsPerMinute = 2;
constexpr char kUpdates[] = "tenure_updates_total";

double UpdatesOf(Process& member) {
  poll(nullptr, 0, 50);  // sleep: the member sends no notifications
  const std::map<std::string, double> scrape = ScrapeOf(member);
  const auto it = scrape.lower_bound(kUpdates);
  return it == scrape.end() ? 0 : it->second;
}

// In promtool's notation.
std::string ValuesText(const std::map<int, double>& values, int steps) {
  std::string text;
  for (int step = 0; step < steps; ++step) {
    const auto it = values.find(step);
    if (it == values.end()) {
      text += values.contains(step - 1) ? " stale" : " _";
    } else {
      text += std::isinf(it->second) ? " Inf" : absl::StrFormat(" %f", it->second);
    }
  }
  return text;
}

}  // namespace

std::map<std::string, double> ScrapeOf(Process& member) {
  if (!member.running() || !member.AwaitOut("serves on")) return {};
  const std::string out = member.out();
  const std::size_t port = out.find("127.0.0.1:", out.find("serves HTTP on"));
  const std::string url = "http://" + out.substr(port, out.find('\n', port) - port) + "/metrics";
  const Result got = Process({FindProgram("curl"), "-qfs", "--noproxy", "*",
                              absl::StrCat("-m", kPatienceSeconds), url})
                         .Wait();
  std::map<std::string, double> scrape;
  for (const absl::string_view line : absl::StrSplit(got.out, '\n')) {
    if (!absl::StartsWith(line, "tenure_")) continue;
    const std::size_t blank = line.rfind(' ');
    scrape[std::string(line.substr(0, blank))] = std::stod(std::string(line.substr(blank)));
  }
  return scrape;
}

void ScrapeRecord::Hold(const std::vector<Process*>& members, int minutes) {
  std::vector<double> before;
  before.reserve(members.size());
  for (Process* const member : members) before.push_back(UpdatesOf(*member));
  const int end = steps_ + minutes * kStepsPerMinute;
  for (std::size_t i = 0; i < members.size(); ++i) {
    Process& member = *members[i];
    EXPECT_TRUE(Eventually([&] { return !member.running() || UpdatesOf(member) > before[i]; }));
    std::map<std::string, double> scrape = ScrapeOf(member);
    scrape["up{}"] = member.running();
    const int first_step = first_steps_.try_emplace(member.pid(), steps_).first->second;
    for (const auto& [series, scraped] : scrape) {
      double value = scraped;
      // promtool's time begins at 0.
      if (absl::StrContains(series, "_timestamp_"))
        value -= static_cast<double>(absl::ToUnixSeconds(absl::Now()));
      std::string labelled = series;
      labelled.insert(series.find('{') + 1, absl::StrCat("job='tenure',instance='", i, "',"));
      // A member counts its updates from the start of its process.
      const bool rises = absl::StartsWith(series, kUpdates);
      for (int step = steps_; step < end; ++step)
        series_[labelled][step] = rises ? step - first_step : value;
    }
  }
  steps_ = end;
}

::testing::AssertionResult ScrapeRecord::Fired(const std::vector<std::string>& alerts,
                                               int minutes) const {
  using nlohmann::json;
  json inputs = json::array();
  for (const auto& [series, values] : series_)
    inputs.push_back({{"series", series}, {"values", ValuesText(values, steps_)}});
  json samples = json::array();
  for (const std::string& alert : alerts)
    samples.push_back({{"labels", absl::StrCat("{alertname='", alert, "'}")}, {"value", 1}});
  const json query = {
      {"expr", absl::StrCat("group by (alertname) (count_over_time(ALERTS{alertstate='firing'}[",
                            minutes * 60 - 1, "s]))")},
      {"eval_time", absl::StrCat((steps_ - 1) * 60 / kStepsPerMinute, "s")},
      {"exp_samples", samples}};
  const json test = {
      {"interval", "30s"}, {"input_series", inputs}, {"promql_expr_test", json::array({query})}};
  const for_testing::ScratchDirectory directory;
  std::ofstream(directory / "test.yml")
      << json{{"rule_files", json::array({TENURE_SOURCE_DIR "/examples/monitoring/alerts.yml"})},
              {"evaluation_interval", "30s"},
              {"tests", json::array({test})}};
  const Result result =
      Process({FindProgram("promtool"), "test", "rules", directory / "test.yml"}).Wait();
  if (result.status == 0) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << result.out << result.err;
}

}  // namespace tenure::process
