// The times at which calls are due, for a load with a fixed rate. Needs only the standard library.
#ifndef TENURE_CLI_BENCH_SCHEDULE_H_
#define TENURE_CLI_BENCH_SCHEDULE_H_

#include <chrono>
#include <cstdint>
#include <random>

namespace tenure::bench {

// Calls arrive at random, like the requests of many independent users (a Poisson process). A call
// is due whatever has become of the earlier ones. Count its latency from due(), so that a stall
// shows in every call that it delays. Not thread-safe.
class Schedule {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `per_second` is the mean rate, and above zero.
  Schedule(double per_second, Time begin, std::uint64_t seed)
      : gap_s_(per_second), random_(seed), begin_(begin) {
    Advance();
  }

  // When the next call is due.
  Time due() const { return begin_ + std::chrono::round<Time::duration>(elapsed_); }
  void Advance() { elapsed_ += std::chrono::duration<double>(gap_s_(random_)); }

 private:
  std::exponential_distribution<double> gap_s_;
  std::mt19937_64 random_;
  const Time begin_;
  std::chrono::duration<double> elapsed_{0};
};

}  // namespace tenure::bench

#endif  // TENURE_CLI_BENCH_SCHEDULE_H_
