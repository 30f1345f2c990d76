// tenure bench: measures a cluster, and prints the results.
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>

#include <chrono>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/escape.h"
#include "cli/bench/load.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/io/signals.h"
#include "monitoring/page/json_writer.h"
#include "tenure/coordinator.h"

namespace tenure::cli {
namespace {

using monitoring::Json;
using monitoring::JsonLine;

using bench::Results;

constexpr std::pair<const char*, double> kPercentiles[] = {
    {"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p999", 0.999}, {"max", 1}};
constexpr absl::Duration kBehindToWarn = absl::Milliseconds(100);
constexpr absl::Duration kShutdownTimeout = absl::Seconds(2);

std::int64_t PerSecond(std::uint64_t count, absl::Duration period) {
  return std::llround(static_cast<double>(count) / absl::ToDoubleSeconds(period));
}

double LatencyMs(const Results& results, double fraction) {
  return std::round(results.latencies.Quantile(fraction)) / 1000;
}

std::string ResultsText(const BenchFlags& flags, const Results& results) {
  const bench::LoadOptions& load = flags.load;
  std::string text = absl::StrFormat(
      "Load:       %s, %s, for %.1f s\nSucceeded:  %d, or %d a second\nFailed:     %d\n",
      flags.work,
      load.per_second > 0 ? absl::StrCat(load.per_second, " a second")
                          : absl::StrCat(load.concurrency, " at a time"),
      absl::ToDoubleSeconds(results.elapsed), results.succeeded(),
      std::llround(results.per_second()), results.failed());
  for (const auto& [cause, failures] : results.failures) {
    absl::StrAppend(&text, "  ", cause, ": ", failures.count,
                    ", such as: ", Printable(failures.example), "\n");
  }
  if (results.succeeded() == 0) return text;
  const char* separator = "Latency:    ";
  for (const auto& [name, fraction] : kPercentiles) {
    absl::StrAppendFormat(&text, "%s%s %.2f ms", std::exchange(separator, ", "), name,
                          LatencyMs(results, fraction));
  }
  return text + "\n";
}

std::string ResultsJson(const BenchFlags& flags, const Results& results) {
  const bench::LoadOptions& load = flags.load;
  Json json = {{"work", flags.work},
               {"rate", load.per_second},
               {"concurrency", load.per_second > 0 ? 0 : load.concurrency},
               {"elapsed_ms", absl::ToInt64Milliseconds(results.elapsed)},
               {"behind_ms", absl::ToInt64Milliseconds(results.behind)},
               {"succeeded", results.succeeded()},
               {"per_second", std::llround(results.per_second())},
               {"failed", results.failed()},
               {"failures", Json::object()},
               {"latency_ms", nullptr}};
  for (const auto& [cause, failures] : results.failures) json["failures"][cause] = failures.count;
  for (const auto& [name, fraction] : kPercentiles) {
    if (results.succeeded() > 0) json["latency_ms"][name] = LatencyMs(results, fraction);
  }
  return JsonLine(json) + "\n";
}

// Prints the calls since its last line.
class ProgressLines {
 public:
  void Show(const Results& results) {
    const absl::Duration period = results.elapsed - std::exchange(elapsed_, results.elapsed);
    const std::uint64_t succeeded = results.succeeded();
    const std::uint64_t failed = results.failed();
    Complain("bench",
             absl::StrFormat("%d s: %d succeed and %d fail in a second",
                             absl::ToInt64Seconds(results.elapsed),
                             PerSecond(succeeded - std::exchange(succeeded_, succeeded), period),
                             PerSecond(failed - std::exchange(failed_, failed), period)));
  }

 private:
  absl::Duration elapsed_;
  std::uint64_t succeeded_ = 0;
  std::uint64_t failed_ = 0;
};

}  // namespace

int RunBench(const BenchFlags& flags) {
  Signals signals{SIGINT, SIGTERM, SIGHUP};
  signal(SIGPIPE, SIG_IGN);
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  const absl::Status works = coordinator.ok()
                                 ? bench::TryLoad(*coordinator, flags.load, flags.timeout)
                                 : coordinator.status();
  if (!works.ok()) {
    Complain("bench", works.message());
    return ExitStatusFor(works);
  }

  // This thread's sleeps would end 50 µs late, which counts as latency (PR_SET_TIMERSLACK(2const)).
  prctl(PR_SET_TIMERSLACK, 1UL);
  int ended_by = 0;
  ProgressLines lines;
  const Results results = bench::RunLoad(
      *coordinator, flags.load, [&lines](const Results& so_far) { lines.Show(so_far); },
      [&](std::chrono::nanoseconds pause) {
        pollfd signalled = {signals.descriptor(), POLLIN, 0};
        const timespec limit = absl::ToTimespec(absl::FromChrono(pause));
        if (ppoll(&signalled, 1, &limit, nullptr) > 0) ended_by = signals.Next();
        return ended_by == 0;
      });
  coordinator->Shutdown(kShutdownTimeout).IgnoreError();  // else the session expires

  if (results.behind > kBehindToWarn) {
    Complain("bench", "this process was too slow for --rate: run several, on more cores or hosts");
  }
  const Printed printed = Print(
      "bench", flags.json ? ResultsJson(flags, results) : ResultsText(flags, results), &signals);
  if (ended_by != 0) return ended_by == SIGINT ? kEndBySigint : kExitSignalBase + ended_by;
  return ExitStatusFor(printed);
}

}  // namespace tenure::cli
