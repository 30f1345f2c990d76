#include "bench/compare/trial.h"

#include <sched.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <random>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "bench/compare/loopback.h"
#include "src/cli/bench/histogram.h"

namespace tenure::bench {
namespace {

using absl::StrCat;
using Clock = Trial::Clock;

constexpr std::chrono::minutes kAnswerLimit(2);
// A turn is short against the changes in a host's speed. All turns together stay below a third of
// Tenure's election timeout.
constexpr std::chrono::milliseconds kTurnMax(20);
constexpr std::chrono::microseconds kAllTurnsMax(100'000);
constexpr char kSecretFile[] = "/secret";

void WriteSecret(const std::string& path) {
  std::random_device random;
  std::string secret;
  for (int i = 0; i < 8; ++i) absl::StrAppend(&secret, absl::Hex(random(), absl::kZeroPad8));
  WriteFile(path, secret);
  std::filesystem::permissions(path, std::filesystem::perms::owner_read);
}

std::unique_ptr<Servers> StartServers(const Shape& shape, const System& system,
                                      const Zones* zones) {
  if (system.client == "redlock" && zones != nullptr)
    return std::make_unique<RedisServers>(*zones, system.options.disk);
  const auto redis = [&options = system.options](RedisServers::Layout layout) {
    return std::make_unique<RedisServers>(layout, options.disk, options.own_groups);
  };
  if (system.client == "redis") return redis(RedisServers::Layout::kSingle);
  if (system.client == "redlock") return redis(RedisServers::Layout::kIndependent);
  if (system.client == "wait") return redis(RedisServers::Layout::kReplicated);
  if (system.client == "etcd" || system.client == "on-etcd") {
    return std::make_unique<EtcdServers>(system.name == "new-etcd" ? kNewEtcdProgram : kEtcdProgram,
                                         CommandLine(), zones);
  }
  if (system.client == "zookeeper") return std::make_unique<ZooKeeperServers>();
  if (shape.members == Shape::Members::kApart)
    return std::make_unique<TenureServers>(system.options);
  return std::make_unique<Servers>();
}

std::chrono::nanoseconds Seconds(double seconds) {
  return std::chrono::nanoseconds(static_cast<std::int64_t>(seconds * 1e9));
}

void AwaitReady(Process& load) {
  if (load.ReadLine(Clock::now() + kAnswerLimit) != "ready")
    Abort("tenure_load did not print 'ready'");
}

void SendWindow(Process& load, Clock::time_point begin, Clock::time_point end) {
  load.WriteLine(StrCat(std::chrono::nanoseconds(begin.time_since_epoch()).count(), " ",
                        std::chrono::nanoseconds(end.time_since_epoch()).count()));
}

// The processes have this one's priority and scheduling group, as the servers and clients do.
Processes SpinOnEachCore() {
  cpu_set_t cores;
  if (sched_getaffinity(0, sizeof cores, &cores) != 0) Abort("cannot count the cores");
  Processes spinners;
  for (int i = 0; i < CPU_COUNT(&cores); ++i)
    spinners.push_back(
        std::make_unique<Process>(CommandLine{"/bin/sh", "-c", "while :; do :; done"}));
  return spinners;
}

double CpuSeconds(const std::vector<const Process*>& processes) {
  double seconds = 0;
  for (const Process* process : processes) seconds += process->CpuSeconds();
  return seconds;
}

}  // namespace

Trial::Trial(const Shape& shape, const System& system) : shape_(shape), working_(shape.processes) {
  if (shape.round_trip_us > 0)
    zones_ = std::make_unique<Zones>(std::chrono::microseconds(shape.round_trip_us));
  servers_ = StartServers(shape, system, zones_.get());
  const TenureServers::Options& options = system.options;
  const bool embedded = system.client == "tenure" && shape.is_embedded();
  const std::string cluster =
      zones_ == nullptr
          ? FreeCluster()
          : StrCat("n1=", zones_->outer(0), ",n2=", zones_->outer(1), ",n3=", zones_->outer(2));
  if (options.secret) WriteSecret(servers_->directory() + kSecretFile);
  for (int i = 0; i < (embedded ? 3 : shape.processes); ++i) {
    CommandLine command = options.prefix;
    command.insert(command.end(), {options.bin + "/tenure_load", "--system=" + system.client,
                                   "--work=" + shape.work,
                                   StrCat("--workers=", i < shape.processes ? shape.workers : 0)});
    if (shape.per_second > 0) {
      command.push_back(
          StrCat("--per_second=", 1.0 * shape.per_second / (shape.processes * shape.workers)));
    }
    if (shape.work == "routed") {
      command.insert(
          command.end(),
          {StrCat("--names=", shape.names), StrCat("--affinity=", shape.affinity_percent),
           StrCat("--process=", i), StrCat("--processes=", shape.processes),
           StrCat("--keep_ms=", system.keep_ms)});
    }
    if (embedded) {
      const CommandLine flags = MemberFlags(options, cluster, i);
      command.insert(command.end(), flags.begin(), flags.end());
    } else {
      command.push_back("--address=" +
                        (zones_ == nullptr ? servers_->address() : servers_->address(i)));
    }
    loads_.push_back(zones_ == nullptr ? std::make_unique<Process>(command)
                                       : zones_->Start(i, command));
    last_load_ = std::move(command);
  }
  for (const auto& load : loads_) AwaitReady(*load);
}

CommandLine Trial::MemberFlags(const TenureServers::Options& options, const std::string& cluster,
                               int i) const {
  CommandLine flags = {StrCat("--member=n", i + 1), "--cluster=" + cluster,
                       "--certificates=" + options.certificates};
  if (shape_.members == Shape::Members::kReplicas) flags.emplace_back("--replica");
  if (shape_.members == Shape::Members::kEmbedded && i == 0) flags.emplace_back("--leads");
  if (zones_ != nullptr) flags.push_back("--listen=" + zones_->inner(i));
  flags.push_back("--transport=" + options.transport);
  if (options.disk) flags.push_back(StrCat("--data=", servers_->directory(), "/n", i + 1));
  if (options.secret) flags.push_back("--secret_file=" + servers_->directory() + kSecretFile);
  return flags;
}

void Trial::WarmUpServers(double seconds) {
  CommandLine command = last_load_;
  command.emplace_back("--workers=64");  // the last value of a flag counts
  Process load(command);
  AwaitReady(load);
  const Clock::time_point end = Clock::now() + Seconds(seconds);
  SendWindow(load, end, end);
  load.ReadLine(end + kAnswerLimit);
}

void Trial::Begin(Clock::time_point begin, Clock::time_point end) {
  begin_ = begin;
  end_ = end;
  for (const auto& load : loads_) SendWindow(*load, begin, end);
}

void Trial::Signal(int signal) {
  for (const Process* process : servers()) kill(process->pid(), signal);
  for (const Process* process : clients()) kill(process->pid(), signal);
}

Trial::Usage Trial::ReadUsage() const {
  return {.seconds = std::chrono::duration<double>(Clock::now().time_since_epoch()).count(),
          .client_cpu_seconds = CpuSeconds(clients()),
          .server_cpu_seconds = CpuSeconds(servers()),
          .relay_cpu_seconds = zones_ == nullptr ? 0 : zones_->CpuSeconds(),
          .messages = static_cast<double>(TcpMessagesSent())};
}

void Trial::CountUsageSince(const Usage& before) {
  const Usage now = ReadUsage();
  for (const auto field : {&Usage::seconds, &Usage::client_cpu_seconds, &Usage::server_cpu_seconds,
                           &Usage::relay_cpu_seconds, &Usage::messages}) {
    used_.*field += now.*field - before.*field;
  }
}

Figures Trial::Measure(double warmup_seconds, double seconds) {
  const Processes spinners = shape_.busy_cores ? SpinOnEachCore() : Processes();
  const Clock::time_point begin = Clock::now() + Seconds(warmup_seconds);
  Begin(begin, begin + Seconds(seconds));
  std::this_thread::sleep_until(begin_);
  const Usage before = ReadUsage();
  std::this_thread::sleep_until(end_);
  CountUsageSince(before);
  return Finish(seconds);
}

std::vector<Figures> Trial::MeasureInTurns(std::deque<Trial>& trials, double warmup_seconds,
                                           double seconds) {
  const Processes spinners = trials.front().shape_.busy_cores ? SpinOnEachCore() : Processes();
  const auto count = std::ssize(trials);
  const Clock::duration turn = std::min<Clock::duration>(kTurnMax, kAllTurnsMax / count);
  const Clock::time_point begin = Clock::now() + count * Seconds(warmup_seconds);
  const Clock::time_point end = begin + count * Seconds(seconds);
  for (Trial& trial : trials) {
    trial.Signal(SIGSTOP);
    trial.Begin(begin, end);
  }
  const auto take_turns_until = [&](Clock::time_point last) {
    for (std::size_t i = 0; Clock::now() < last; ++i) {
      Trial& trial = trials[i % trials.size()];
      const Usage before = trial.ReadUsage();
      trial.Signal(SIGCONT);
      std::this_thread::sleep_until(std::min(last, Clock::now() + turn));
      trial.Signal(SIGSTOP);
      if (last == end) trial.CountUsageSince(before);
    }
  };
  take_turns_until(begin);
  take_turns_until(end);
  for (Trial& trial : trials) trial.Signal(SIGCONT);
  std::vector<Figures> all;
  for (Trial& trial : trials) {
    Figures& figures = all.emplace_back(trial.Finish(trial.used_.seconds));
    figures.p50_us = figures.p99_us = figures.p999_us = 0;
  }
  return all;
}

Figures Trial::Finish(double seconds) {
  if (used_.relay_cpu_seconds > used_.seconds / 3)
    Abort("the relay between the zones took over a third of a core; raise --round-trip-ms");
  Figures figures{.workers = shape_.workers};
  Histogram latencies;
  for (const auto& load : loads_) {
    const std::uint64_t before = latencies.total();
    latencies.AddEncoded(load->ReadLine(end_ + kAnswerLimit));
    figures.cycles_of_processes.push_back(latencies.total() - before);
  }
  // A system that cannot keep a fixed rate works off its backlog after the end.
  if (shape_.per_second > 0) seconds = std::chrono::duration<double>(Clock::now() - begin_).count();
  figures.cycles_of_processes.resize(working_);
  // A cluster goes on without one member, but its figures would then be those of two.
  for (const Process* server : servers()) server->RequireRunning();
  if (latencies.total() == 0) Abort("no cycle ended during the measurement; raise --seconds");
  figures.cycles_per_second = static_cast<double>(latencies.total()) / seconds;
  figures.slowest_percent =
      100.0 *
      static_cast<double>(*std::ranges::min_element(figures.cycles_of_processes) * working_) /
      static_cast<double>(latencies.total());
  figures.p50_us = latencies.Quantile(0.5);
  figures.p99_us = latencies.Quantile(0.99);
  figures.p999_us = latencies.Quantile(0.999);
  // This process may have woken late, so its readings can span more than the clients' window.
  const double cycles = figures.cycles_per_second * used_.seconds;
  figures.client_cpu_us = used_.client_cpu_seconds * 1e6 / cycles;
  figures.server_cpu_us = used_.server_cpu_seconds * 1e6 / cycles;
  figures.messages = used_.messages / cycles;
  return figures;
}

std::vector<const Process*> Trial::clients() const {
  std::vector<const Process*> processes;
  for (std::size_t i = 0; i < working_; ++i) processes.push_back(loads_[i].get());
  return processes;
}

std::vector<const Process*> Trial::servers() const {
  std::vector<const Process*> processes;
  for (const auto& server : servers_->processes()) processes.push_back(server.get());
  for (std::size_t i = working_; i < loads_.size(); ++i) processes.push_back(loads_[i].get());
  return processes;
}

}  // namespace tenure::bench
