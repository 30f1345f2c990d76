// The flags of `tenure bench`.
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "cli/flags/subcommand.h"

namespace tenure::cli {
namespace {

class Bench final : public Subcommand {
 public:
  Bench(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "bench", "Measure how many calls a cluster serves, and how fast") {
    bench::LoadOptions& load = flags_.load;
    app()
        ->add_option("WORK", flags_.work,
                     "locks: free locks; contended: one lock for all calls; keys: idempotency keys")
        ->check(CLI::IsMember({"locks", "contended", "keys"}).description(""))
        ->type_name("")
        ->capture_default_str();
    AddDuration(app(), "--duration", &load.duration, "How long to make calls");
    CLI::Option* const rate =
        app()
            ->add_option("--rate", load.per_second,
                         "Make this many calls a second, at random times, instead of at full speed")
            ->transform(WithoutLeadingZeros)
            ->check(CLI::Range(std::int64_t{1}, kRateMax).description(""))
            ->type_name("N");
    app()
        ->add_option("--concurrency", load.concurrency, "The calls under way at full speed")
        ->transform(WithoutLeadingZeros)
        ->check(CLI::Range(std::int64_t{1}, kConcurrencyMax).description(""))
        ->type_name("N")
        ->capture_default_str()
        ->excludes(rate);
    AddDuration(app(), "--wait", &load.wait, "How long each call waits for its lock or key");
    app()
        ->add_option("--names", load.prefix, "The beginning of all names that the calls use")
        ->type_name("PREFIX")
        ->capture_default_str();
    app()->add_flag("--json", flags_.json, "Print the results as JSON");
    AddDuration(app(), "--timeout", &flags_.timeout, "How long to wait for a first trial call");
    AddEndpoints(app(), endpoints);
    app()->footer(
        "A call takes and releases a lock, or stores an outcome for two seconds.\n"
        "With --rate, a call's latency counts from when it was due.\n"
        "Full speed slows the cluster's other clients. Exit status: 0 even if calls have failed.");
  }

  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    bench::LoadOptions& load = flags_.load;
    if (load.duration <= absl::ZeroDuration() || load.duration > kDurationMax)
      return Usage("bench", "--duration must be above zero, and at most 30d");
    if (load.wait > kWaitMax || flags_.timeout > kWaitMax)
      return Usage("bench", "--wait and --timeout must be at most 1h, so that the run ends");
    if (load.prefix.empty())
      return Usage("bench", "--names is empty: give one that no service uses");
    if (flags_.work == "contended") load.work = bench::Work::kContended;
    if (flags_.work == "keys") load.work = bench::Work::kKeys;
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  static constexpr std::int64_t kRateMax = 100'000'000;
  static constexpr std::int64_t kConcurrencyMax = 100'000;  // a session keeps no more unsent calls
  static constexpr absl::Duration kDurationMax = absl::Hours(30 * 24);
  static constexpr absl::Duration kWaitMax = absl::Hours(1);

  BenchFlags flags_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeBench(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Bench>(program, endpoints);
}

}  // namespace tenure::cli
