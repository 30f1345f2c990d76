// Three zones on one machine: a relay on loopback delays what one zone sends to another.
#ifndef TENURE_BENCH_COMPARE_ZONES_H_
#define TENURE_BENCH_COMPARE_ZONES_H_

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "bench/compare/process.h"

namespace tenure::bench {

// Each zone has one server. All methods call Abort on an error.
class Zones {
 public:
  static constexpr int kCount = 3;

  explicit Zones(std::chrono::microseconds round_trip);
  ~Zones();

  // The zone's server listens at inner(). Other zones reach it at outer().
  const std::string& inner(int zone) const { return doors_[zone].inner; }
  const std::string& outer(int zone) const { return doors_[zone].outer; }
  // Starts a process that reaches its own zone's server without a delay, also at outer().
  std::unique_ptr<Process> Start(int zone, const CommandLine& command);
  // The CPU time of the relay's thread so far.
  double CpuSeconds();

 private:
  using Clock = std::chrono::steady_clock;
  struct Door {
    std::string inner;
    std::string outer;
    int socket = -1;
    pid_t resident = 0;  // guarded by `mutex_`
  };
  // One side of a relayed connection. Its socket closes when nothing is left to write to it.
  struct Side;
  // Bytes that were read from a socket, or its end if there are none.
  struct Parcel {
    Clock::time_point due;
    std::shared_ptr<Side> to;
    std::string bytes;
  };
  struct Way {
    std::shared_ptr<Side> from;
    std::shared_ptr<Side> to;
    bool is_delayed = true;
  };

  void Run();
  void Accept(Door& door);
  void Read(int socket);
  static void Deliver(const Parcel& parcel);

  const std::chrono::nanoseconds delay_;  // of one way
  std::mutex mutex_;
  std::vector<Door> doors_;
  std::map<int, Way> ways_;       // by the socket that is read
  std::deque<Parcel> under_way_;  // in the order of `due`
  std::atomic<bool> ends_ = false;
  std::thread thread_;
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_ZONES_H_
