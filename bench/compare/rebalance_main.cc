// tenure_rebalance: measures what a join and a leave cost in a work group on three real members.
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "bench/compare/process.h"
#include "bench/compare/servers.h"
#include "tenure/grpc/process.h"
#include "tenure/tenure.h"
#include "tenure/work_group.h"

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;

double MillisecondsSince(Clock::time_point then) {
  return std::chrono::duration<double, std::milli>(Clock::now() - then).count();
}

double Quantile(std::vector<double> values, double fraction) {
  std::sort(values.begin(), values.end());
  return values.empty()
             ? 0
             : values[static_cast<std::size_t>(fraction * static_cast<double>(values.size() - 1))];
}

// The processor time of this process, which has all members of the group.
double OwnCpuMs() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  return static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1e3 +
         static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e3;
}

// The members of one group, each with a connection of its own. Their work ends at once.
class Group {
 public:
  Group(std::string uri, std::uint32_t partitions) : uri_(std::move(uri)), jobs_(partitions) {}
  ~Group() {
    for (Worker& worker : workers_) worker.leave.request_stop();
    for (Worker& worker : workers_) worker.left.wait();
  }

  void Join() {
    absl::StatusOr<Coordinator> coordinator = Open(uri_);
    if (!coordinator.ok()) Abort(coordinator.status().ToString());
    Worker& worker = workers_.emplace_back();
    std::promise<void> left;
    worker.coordinator = *coordinator;
    worker.left = left.get_future();
    WorkGroup(*coordinator, absl::StrCat("bench/", jobs_.size()))
        .Run(
            {.partitions = static_cast<std::uint32_t>(jobs_.size()),
             .value = "10.0.0.1:8080",
             .cancel = worker.leave.get_token(),
             .on_error =
                 [](const absl::Status& why) {
                   std::fprintf(stderr, "%s\n", why.ToString().c_str());
                 }},
            [this](Partition partition) { Work(std::move(partition)); },
            [left = std::move(left)](const absl::Status& status) mutable {
              if (!status.ok()) Abort(status.ToString());
              left.set_value();
            });
  }
  void Leave() {
    workers_.front().leave.request_stop();
    workers_.front().left.wait();
    workers_.pop_front();
  }

  // Waits until all partitions have owners, and none has moved for a second. Returns how long each
  // moved partition had no owner, and sets `last_move`.
  std::vector<double> Settle(Clock::time_point& last_move) {
    std::unique_lock<std::mutex> lock(mutex_);
    for (std::size_t seen = ~std::size_t{0};
         std::exchange(seen, gaps_ms_.size()) != gaps_ms_.size() || owned_ != jobs_.size();) {
      lock.unlock();
      std::this_thread::sleep_for(std::chrono::seconds(1));
      lock.lock();
    }
    last_move = last_move_;
    return std::exchange(gaps_ms_, {});
  }

 private:
  struct Worker {
    Coordinator coordinator;
    std::stop_source leave;
    std::future<void> left;
  };
  struct Job {
    Partition partition;
    std::unique_ptr<std::stop_callback<std::function<void()>>> on_stop;
    Clock::time_point stopped;
  };

  void Work(Partition partition) {
    Job& job = jobs_[partition.number()];
    const std::lock_guard<std::mutex> lock(mutex_);
    ++owned_;
    last_move_ = Clock::now();
    gaps_ms_.push_back(MillisecondsSince(job.stopped));
    job.partition = std::move(partition);
    job.on_stop = std::make_unique<std::stop_callback<std::function<void()>>>(
        job.partition.stop(), [this, &job] {
          const std::lock_guard<std::mutex> stop_lock(mutex_);
          --owned_;
          job.stopped = Clock::now();
          job.partition = Partition();
        });
  }

  const std::string uri_;
  std::mutex mutex_;
  std::vector<Job> jobs_;
  std::size_t owned_ = 0;
  std::vector<double> gaps_ms_;
  Clock::time_point last_move_;
  std::list<Worker> workers_;
};

// The measurements of one kind of event.
class Row {
 public:
  void Measure(Group& group, const std::function<void()>& event) {
    const double cpu_ms = OwnCpuMs();
    const Clock::time_point start = Clock::now();
    event();
    Clock::time_point last_move;
    const std::vector<double> gaps_ms = group.Settle(last_move);
    cpu_ms_.push_back(OwnCpuMs() - cpu_ms);
    took_ms_.push_back(std::chrono::duration<double, std::milli>(last_move - start).count());
    moves_.push_back(static_cast<double>(gaps_ms.size()));
    gaps_ms_.insert(gaps_ms_.end(), gaps_ms.begin(), gaps_ms.end());
  }
  // `moved`: the partitions had owners before.
  void Print(std::uint32_t partitions, int members, const char* event, bool moved = true) const {
    std::printf("%10u %7d %-6s %6.0f %8.1f %8.1f", partitions, members, event,
                Quantile(moves_, 0.5), Quantile(took_ms_, 0.5), Quantile(cpu_ms_, 0.5));
    if (moved) std::printf(" %12.1f %12.1f", Quantile(gaps_ms_, 0.5), Quantile(gaps_ms_, 1));
    std::printf("\n");
    std::fflush(stdout);
  }

 private:
  std::vector<double> moves_, took_ms_, cpu_ms_, gaps_ms_;
};

int Main(int argc, char** argv) {
  CLI::App app("What a rebalance of a work group costs");
  std::string bin;
  std::string transport = "grpc";
  int times = 10;
  app.option_defaults()->take_last();
  app.add_option("--transport", transport, "The cluster's transport")
      ->check(CLI::IsMember({"grpc", "http2"}));
  app.add_option("--bin", bin, "Directory of the programs")->required();
  app.add_option("--times", times, "Number of leaves, and of joins")->check(CLI::Range(1, 10'000));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 64;
  }
  grpc::SilenceGrpc();
  const TenureServers cluster({.bin = bin, .transport = transport == "http2" ? transport : ""});
  std::printf(
      "Three members in memory, on %s. Medians; the CPU time is that of all members of the "
      "group.\n",
      transport.c_str());
  std::printf("%10s %7s %-6s %6s %8s %8s %12s %12s\n", "partitions", "members", "event", "moves",
              "took ms", "CPU ms", "no owner ms", "longest");
  for (const std::pair<std::uint32_t, int>& size : {std::pair{64U, 5}, {1024U, 50}, {4096U, 200}}) {
    Group group(cluster.address(), size.first);
    Row start, leave, join;
    start.Measure(group, [&] {
      for (int i = 0; i < size.second; ++i) group.Join();
    });
    for (int i = 0; i < times; ++i) {
      leave.Measure(group, [&] { group.Leave(); });
      join.Measure(group, [&] { group.Join(); });
    }
    start.Print(size.first, size.second, "start", /*moved=*/false);
    leave.Print(size.first, size.second, "leave");
    join.Print(size.first, size.second, "join");
  }
  return 0;
}

}  // namespace

}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(argc, argv); }
