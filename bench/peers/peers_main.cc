// tenure_bench_peers: measures threads that lock and unlock in Tenure, Redis or etcd. One cycle is
// a Lock and an Unlock.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <barrier>
#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "bench/floor/histogram.h"
#include "bench/peers/locker.h"

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;

int Main(int argc, char** argv) {
  CLI::App app("Lock cycles of Tenure, Redis or etcd");
  const std::map<std::string, LockerFactory (*)(const std::string&)> systems = {
      {"tenure", TenureLocks}, {"redis", RedisLocks}, {"etcd", EtcdLocks}};
  std::string system;
  std::string addresses;
  int threads = 1;
  bool contended = false;
  double seconds = 1;
  double warmup = 0.5;
  std::int64_t begin_ns = 0;
  app.add_option("--system", system, "The system to measure")
      ->required()
      ->check(CLI::IsMember(systems));
  app.add_option("--addresses", addresses, "Its servers, separated by commas")->required();
  app.add_option("--threads", threads, "Number of threads")->check(CLI::Range(1, 1000));
  app.add_flag("--contended", contended, "All threads want the same lock");
  app.add_option("--seconds", seconds, "How long to measure");
  app.add_option("--warmup", warmup, "Seconds of warm-up before measuring");
  app.add_option("--begin-ns", begin_ns,
                 "Warm up until this time of the monotonic clock instead, as other processes do");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }

  const std::string prefix = "bench/" + std::to_string(getpid()) + "/";
  const LockerFactory new_locker = systems.at(system)(addresses);
  std::vector<floor::Histogram> histograms(static_cast<std::size_t>(threads));
  std::atomic<std::uint64_t> all = 0;  // cycles, including those outside the window
  Clock::time_point begin;
  Clock::time_point end;
  std::barrier ready(threads, [&]() noexcept {
    using std::chrono::duration;
    begin = Clock::now() + std::chrono::duration_cast<Clock::duration>(duration<double>(warmup));
    if (begin_ns != 0) {
      begin = Clock::time_point(std::chrono::nanoseconds(begin_ns));
      if (begin < Clock::now()) Fail("it was not connected when the measurement began");
    }
    end = begin + std::chrono::duration_cast<Clock::duration>(duration<double>(seconds));
  });
  std::vector<std::thread> running;
  for (int i = 0; i < threads; ++i) {
    running.emplace_back([&, i] {
      const std::unique_ptr<Locker> locker =
          new_locker(i, contended ? "bench/one" : prefix + std::to_string(i));
      locker->Lock();  // an unmeasured cycle, which waits until the servers are ready
      locker->Unlock();
      ready.arrive_and_wait();
      std::uint64_t cycles = 0;
      for (auto start = Clock::now(); start < end;) {
        locker->Lock();
        locker->Unlock();
        const auto now = Clock::now();
        if (now >= begin && now < end) histograms[static_cast<std::size_t>(i)].Add(now - start);
        start = now;
        ++cycles;
      }
      all += cycles;
    });
  }
  for (std::thread& thread : running) thread.join();

  const auto sum = std::make_unique<floor::Histogram>();
  for (const floor::Histogram& one : histograms) sum->Add(one);
  std::cout << nlohmann::ordered_json{{"cycles_per_second",
                                       static_cast<double>(sum->total()) / seconds},
                                      {"p50_us", sum->Quantile(0.5)},
                                      {"p99_us", sum->Quantile(0.99)},
                                      {"p999_us", sum->Quantile(0.999)},
                                      {"all_cycles", all.load()}}
            << std::endl;
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
