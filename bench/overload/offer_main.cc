// tenure_offer: the load of `tenure bench` for free locks, without the rest of the program. So it
// also builds with the library of an earlier release. It prints the successes in a second.
//
//   tenure_offer URI CALLS_PER_SECOND SECONDS     a rate of 0 means full speed
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "absl/strings/numbers.h"
#include "cli/bench/load.h"
#include "tenure/tenure.h"

int main(int argc, char** argv) {
  tenure::bench::LoadOptions options{.concurrency = 1024};
  double seconds = 0;
  if (argc != 4 || !absl::SimpleAtoi(argv[2], &options.per_second) ||
      !absl::SimpleAtod(argv[3], &seconds)) {
    std::fputs("usage: tenure_offer URI CALLS_PER_SECOND SECONDS\n", stderr);
    return 64;
  }
  options.duration = absl::Seconds(seconds);
  const absl::StatusOr<tenure::Coordinator> coordinator = tenure::Open(argv[1]);
  const absl::Status works = coordinator.ok()
                                 ? tenure::bench::TryLoad(*coordinator, options, absl::Seconds(30))
                                 : coordinator.status();
  if (!works.ok()) {
    std::fprintf(stderr, "tenure_offer: %s\n", works.ToString().c_str());
    return 1;
  }
  const tenure::bench::Results results = tenure::bench::RunLoad(
      *coordinator, options, [](const tenure::bench::Results& /*so_far*/) {},
      [](std::chrono::nanoseconds pause) {
        std::this_thread::sleep_for(pause);
        return true;
      });
  std::printf("%.0f\n", results.per_second());
}
