// A client with a connection of its own. It holds a lock with a short lease, and measures the
// latency of 100 operations a second.
#ifndef TENURE_BENCH_SCALE_PROBER_H_
#define TENURE_BENCH_SCALE_PROBER_H_

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

#include "bench/scale/keys.h"
#include "src/cli/bench/histogram.h"
#include "tenure/coordinator.h"

namespace tenure::bench {

// The scope of the keys that fill the cluster.
inline constexpr char kFillScope[] = "fill";

class Prober {
 public:
  struct Tally {
    Histogram latencies;  // including those of failed operations
    std::chrono::nanoseconds longest = {};
    std::uint64_t failed = 0;
    std::uint64_t in_flight = 0;
  };

  Prober(Coordinator coordinator, const Keys& keys);
  ~Prober();

  // The first `count` keys of kFillScope may be replayed.
  void SetFilled(std::uint64_t count) { filled_ = count; }
  // Waits for the operations that have begun since the last call, and returns their figures.
  Tally Collect();

  bool lease_valid() const { return guard_.Valid(); }
  // Opens a new session, and takes a lock in it.
  void NewLease();

 private:
  void Probe(const std::stop_token& stop);

  Coordinator coordinator_;
  const Keys keys_;
  LockGuard guard_;
  std::atomic<std::uint64_t> filled_ = 0;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::shared_ptr<Tally> tally_ = std::make_shared<Tally>();
  std::jthread thread_;  // last, because it uses the other fields
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_SCALE_PROBER_H_
