// The load of `tenure bench`. It uses only public calls, so the benchmarks can also compile it with
// the library of an earlier release.
#ifndef TENURE_CLI_BENCH_LOAD_H_
#define TENURE_CLI_BENCH_LOAD_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/bench/histogram.h"

namespace tenure {
class Coordinator;
}

namespace tenure::bench {

// What one call does.
enum class Work : std::uint8_t {
  kLocks,      // takes and releases a lock that nobody else wants
  kContended,  // takes and releases the one lock that all calls want, also those of other processes
  kKeys,       // executes an operation under a new idempotency key
};

struct LoadOptions {
  Work work = Work::kLocks;
  std::string prefix = "tenure-bench/";  // of all names and scopes
  absl::Duration duration = absl::Seconds(10);
  absl::Duration wait = absl::Seconds(1);  // of each call; finite
  std::uint64_t per_second = 0;            // 0: full speed
  std::uint32_t concurrency = 64;          // the calls under way at full speed
};

// Of the calls that have ended.
struct Results {
  struct Failures {
    std::uint64_t count = 0;
    std::string example;  // the first message
  };

  std::uint64_t succeeded() const { return latencies.total(); }
  std::uint64_t failed() const;
  double per_second() const {
    return static_cast<double>(succeeded()) / absl::ToDoubleSeconds(elapsed);
  }

  absl::Duration elapsed;
  Histogram latencies;                       // of the successes, from when each was due
  std::map<std::string, Failures> failures;  // by "overloaded", "busy" or a status code
  absl::Duration behind;                     // how late a fixed rate was at the end
};

// Makes one call that waits for no other, and blocks for about `timeout` at most.
absl::Status TryLoad(const Coordinator& coordinator, const LoadOptions& options,
                     absl::Duration timeout);

// Makes calls for options.duration, and blocks until they have ended. It passes the results so far
// to `progress` once a second. It waits only in `pause`, and returns early if that returns false.
Results RunLoad(const Coordinator& coordinator, const LoadOptions& options,
                absl::FunctionRef<void(const Results&)> progress,
                absl::FunctionRef<bool(std::chrono::nanoseconds)> pause);

}  // namespace tenure::bench

#endif  // TENURE_CLI_BENCH_LOAD_H_
