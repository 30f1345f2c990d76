#include "bench/scale/phases.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <future>
#include <map>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace tenure::bench {
namespace {

double Mebibytes(std::uint64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

std::string Retries(const Load::Counts& counts) {
  return absl::StrCat(counts.exhausted, " retries after kResourceExhausted, ", counts.failed,
                      " after other errors",
                      counts.last_error.ok() ? "" : "; the last: ", counts.last_error.message());
}

// Prints the last line of each member and kind that says how long a snapshot took.
void PrintSnapshotLines(const std::string& log) {
  std::map<std::string, absl::string_view> last;
  for (const absl::string_view line : absl::StrSplit(log, '\n')) {
    for (const char* const member : Cluster::kMembers) {
      for (const char* const kind :
           {": took a snapshot", ": loaded a snapshot", ": installed the"}) {
        const std::string words = absl::StrCat(member, kind);
        if (const auto at = line.find(words); at != line.npos) last[words] = line.substr(at);
      }
    }
  }
  for (const auto& [words, line] : last) absl::PrintF("  %s\n", line);
}

void RequireInstalled(const std::string& member) {
  if (!absl::StrContains(ChildErrorsSoFar(), member + ": installed the leader's snapshot")) {
    Abort(member + " has caught up without the leader's snapshot");
  }
}

// The longest delays of what the cluster does by itself, in seconds.
struct Delays {
  double hand_over = 0;   // from the call that closes the holder's session to the waiter's grant
  double timed_wait = 0;  // from the end of a wait to its answer
  int rounds = 0;
};

void ProbeDelays(Coordinator& coordinator, Delays* delays) {
  constexpr double kWaitSeconds = 0.1;
  const std::string name = absl::StrCat("hand-over/", delays->rounds++);
  Session holder = ValueOf(coordinator.OpenSession());
  const Session waiter = ValueOf(coordinator.OpenSession());
  const LockGuard held = ValueOf(holder.mutex(name).Lock());
  std::promise<absl::StatusOr<LockGuard>> grant;
  std::future<absl::StatusOr<LockGuard>> granted = grant.get_future();
  Mutex wanted = waiter.mutex(name);
  wanted.Lock({.wait = absl::Minutes(5)},
              [grant = std::move(grant)](absl::StatusOr<LockGuard> guard) mutable {
                grant.set_value(std::move(guard));
              });

  Clock::time_point begun = Clock::now();
  const absl::Status timed =
      coordinator.mutex(name).Lock({.wait = absl::Seconds(kWaitSeconds)}).status();
  // kUnavailable: the wait ended before a slow cluster had answered.
  if (!absl::IsAborted(timed) && !absl::IsUnavailable(timed))
    Abort("a wait for a held lock ended with " + timed.ToString());
  delays->timed_wait = std::max(delays->timed_wait, SecondsSince(begun) - kWaitSeconds);

  begun = Clock::now();
  if (const absl::Status closed = holder.Close(absl::Minutes(5)); !closed.ok())
    Abort(closed.ToString());
  const LockGuard taken = ValueOf(granted.get());
  delays->hand_over = std::max(delays->hand_over, SecondsSince(begun));
}

}  // namespace

Phases::Phases(Cluster& cluster, const Workload& workload)
    : cluster_(cluster),
      workload_(workload),
      coordinator_(cluster.Connect()),
      prober_(cluster.Connect(), workload.keys),
      term_(cluster.Status().term),
      stored_(workload.count) {}

// ---- Measuring

void Phases::Measure(const std::string& name, absl::FunctionRef<std::string()> body, bool calm) {
  absl::PrintF("\n%s\n", name);
  ForgetChildErrors();
  cluster_.ResetPeaks();
  const Clock::time_point begun = Clock::now();
  const std::string remark = body();
  const double seconds = SecondsSince(begun);

  const Prober::Tally probes = prober_.Collect();
  const Term before = std::exchange(term_, cluster_.Status().term);
  // Only a calm phase counts elections, because a restore raises the term by the wall clock.
  const std::string elections = calm ? absl::StrCat(term_ - before) : "-";
  const bool lost = !prober_.lease_valid();
  if (lost || !calm) prober_.NewLease();
  const double p50_ms = probes.latencies.Quantile(0.5) / 1000;
  const double p99_ms = probes.latencies.Quantile(0.99) / 1000;
  const double max_ms = std::chrono::duration<double, std::milli>(probes.longest).count();
  absl::PrintF("  %.1f s%s%s\n", seconds, remark.empty() ? "" : "; ", remark);
  absl::PrintF("  %d probes, %d failed: p50 %.1f ms, p99 %.1f ms, max %.1f ms\n",
               probes.latencies.total(), probes.failed, p50_ms, p99_ms, max_ms);
  absl::PrintF("  elections: %s, lost leases: %d%s\n", elections, lost,
               calm ? "" : " (both are expected)");

  const auto beyond = [this](std::uint64_t bytes) {
    return static_cast<double>(bytes) / static_cast<double>(stored_) -
           static_cast<double>(workload_.keys.bytes());
  };
  std::uint64_t peak_max = 0;
  std::uint64_t disk_max = 0;
  for (const char* const member : Cluster::kMembers) {
    const std::uint64_t peak = cluster_.PeakBytes(member);
    if (peak == 0) continue;
    const std::uint64_t disk = cluster_.DiskBytes(member);
    absl::PrintF("  %s: peak memory %.0f MiB, %.0f further bytes a key; disk %.0f MiB\n", member,
                 Mebibytes(peak), beyond(peak), Mebibytes(disk));
    peak_max = std::max(peak_max, peak);
    disk_max = std::max(disk_max, disk);
  }
  const std::string log = ChildErrorsSoFar();
  PrintSnapshotLines(log);
  const bool failed = calm && (term_ != before || lost);
  if (failed) absl::PrintF("  FAILED. The members' log:\n%s", log);
  passed_ = passed_ && !failed;
  absl::StrAppendFormat(&table_, "%-22s %7.1f %7.1f %7.1f %7.1f %9s %6d %8.0f %9.0f %8.0f%s\n",
                        name, seconds, p50_ms, p99_ms, max_ms, elections, lost, Mebibytes(peak_max),
                        beyond(peak_max), Mebibytes(disk_max), failed ? "  FAILED" : "");
}

bool Phases::Summarize() const {
  absl::PrintF("\n%-22s %7s %7s %7s %7s %9s %6s %8s %9s %8s\n%s", "phase", "seconds", "p50 ms",
               "p99 ms", "max ms", "elections", "leases", "peak MiB", "further B", "disk MiB",
               table_);
  return passed_;
}

// ---- Steps that several phases take

Load::Counts Phases::Run(Load& load, std::uint64_t count,
                         absl::FunctionRef<bool(std::uint64_t)> meanwhile) {
  Load::Counts counts;
  while (!counts.idle) {
    const std::uint64_t done = counts.done;
    cluster_.Await(absl::StrCat("operation ", done, "; ", Retries(counts)), [&] {
      counts = load.RunUpTo(count);
      if (!meanwhile(counts.done)) count = 0;
      return counts.idle || counts.done > done + workload_.in_flight * 100;
    });
  }
  return counts;
}

// Large outcomes that expire at once fill the log, but not the state.
std::string Phases::DriveToSnapshots(const std::vector<std::string>& members) {
  constexpr std::size_t kOutcomeBytes = 32 << 10;
  constexpr double kPerSecond = 512;  // 16 MiB of log
  const std::size_t from = ChildErrorsSoFar().size();
  const auto all_have = [&](bool finished) {
    const std::string log = ChildErrorsSoFar();
    return std::all_of(members.begin(), members.end(), [&](const std::string& member) {
      const std::size_t at = log.find(member + ": takes a snapshot", from);
      return at != log.npos &&
             (!finished || log.find(member + ": took a snapshot", at) != log.npos);
    });
  };
  const Clock::time_point begun = Clock::now();
  Load::Counts counts;
  {
    Load load(coordinator_.idempotency(absl::StrCat("drive", drives_++)),
              {.keys = {.outcome_bytes = kOutcomeBytes}, .in_flight = 8, .retention = [] {
                 return absl::Milliseconds(1);
               }});
    cluster_.Await("the start of a snapshot", [&] {
      counts = load.RunUpTo(static_cast<std::uint64_t>(SecondsSince(begun) * kPerSecond));
      return all_have(/*finished=*/false);
    });
  }
  const double driven = SecondsSince(begun);
  cluster_.Await("the end of a snapshot", [&] { return all_have(/*finished=*/true); });
  return absl::StrFormat("%.1f s of that wrote %.0f MiB of log", driven,
                         Mebibytes(counts.done * kOutcomeBytes));
}

std::string Phases::KillFollower() {
  std::string member = cluster_.AwaitHealthy().leader.name == "n3" ? "n2" : "n3";
  cluster_.servers().Kill(member);
  // From then on, the leader's log is ahead of the follower's, and may_stop_one is not an old
  // answer.
  const Index commit = cluster_.Status().commit;
  cluster_.AwaitStatus("the leader to miss " + member, [commit](const ClusterStatus& status) {
    return !status.may_stop_one && status.commit > commit;
  });
  return member;
}

void Phases::StartFollower(const std::string& member) {
  // The commit index keeps rising. So the follower must reach that of the previous status.
  Index commit = cluster_.Status().commit;
  cluster_.servers().StartAgain(member);
  cluster_.AwaitStatus(member + " to catch up", [&](const ClusterStatus& status) {
    const Index wanted = std::exchange(commit, status.commit);
    return status.may_stop_one &&
           std::any_of(status.members.begin(), status.members.end(), [&](const MemberStatus& each) {
             return each.id.name == member && each.role == "follower" && each.applied >= wanted;
           });
  });
}

// ---- The phases

void Phases::Fill() {
  Measure("fill", [this] {
    Load load(coordinator_.idempotency(kFillScope),
              {.keys = workload_.keys, .in_flight = workload_.in_flight, .retention = [] {
                 return absl::Hours(24 * 7);
               }});
    std::uint64_t reported = 0;
    Clock::time_point since = Clock::now();
    const Load::Counts counts = Run(load, workload_.count, [&](std::uint64_t done) {
      prober_.SetFilled(done);
      if (done * 10 / workload_.count == reported * 10 / workload_.count) return true;
      keys_a_second_ = static_cast<double>(done - reported) / SecondsSince(since);
      absl::PrintF("  %d keys, %.0f a second\n", done, keys_a_second_);
      reported = done;
      since = Clock::now();
      return true;
    });
    // Each later phase begins with followers that have caught up, and without a snapshot under way.
    cluster_.AwaitHealthy();
    cluster_.Await("the end of a snapshot", [] {
      const std::string log = ChildErrorsSoFar();
      return std::all_of(Cluster::kMembers.begin(), Cluster::kMembers.end(), [&](const char* name) {
        const std::size_t at = log.rfind(absl::StrCat(name, ": takes a snapshot"));
        return at == log.npos || log.find(absl::StrCat(name, ": took a snapshot"), at) != log.npos;
      });
    });
    return Retries(counts);
  });
}

void Phases::Steady() {
  Measure("steady", [] {
    std::this_thread::sleep_for(std::chrono::seconds(10));
    return "";
  });
}

void Phases::Snapshot() {
  Measure("snapshot", [this] {
    return DriveToSnapshots({Cluster::kMembers.begin(), Cluster::kMembers.end()});
  });
}

void Phases::Restart() {
  const std::string member = KillFollower();
  Measure("restart", [&] {
    StartFollower(member);
    return member + " has restarted";
  });
}

void Phases::CatchUp() {
  const std::string member = KillFollower();
  Measure("catch-up: fall behind",
          [this] { return DriveToSnapshots({cluster_.Status().leader.name}); });
  Measure("catch-up", [&] {
    StartFollower(member);
    RequireInstalled(member);
    return member + " has replaced its old data";
  });
}

void Phases::CatchUpEmpty() {
  const std::string member = KillFollower();
  cluster_.EmptyDirectory(member);
  Measure("empty", [&] {
    StartFollower(member);
    RequireInstalled(member);
    return member + " has joined with an empty directory";
  });
}

void Phases::RestartAll() {
  for (const char* const member : Cluster::kMembers) cluster_.servers().Kill(member);
  const auto restart = [this] {
    const Clock::time_point begun = Clock::now();
    for (const char* const member : Cluster::kMembers) cluster_.servers().StartAgain(member);
    Load load(coordinator_.idempotency(kFillScope), {.keys = workload_.keys});
    Run(load, 1, [](std::uint64_t) { return true; });
    const double seconds = SecondsSince(begun);
    cluster_.AwaitHealthy();
    return absl::StrFormat("the first replay came after %.1f s", seconds);
  };
  Measure("restart-all", restart, /*calm=*/false);
}

void Phases::Expiry() {
  // Retentions count in cluster time, which may be slower than this process's clock.
  const Clock::time_point origin = Clock::now();
  std::atomic<double> offset = 0;
  const auto now = [&] { return SecondsSince(origin) + offset; };
  const auto adjust = [&] {
    const auto cluster_ns = static_cast<double>(cluster_.Status().cluster_time_ns);
    offset = cluster_ns / 1e9 - SecondsSince(origin);
  };
  adjust();
  const double moment =
      now() + 1.3 * static_cast<double>(workload_.expiring()) / keys_a_second_ + 3;

  std::uint64_t written = 0;
  Measure("expiry: write the keys", [&] {
    Load load(coordinator_.idempotency("expiry"),
              {.keys = workload_.keys, .in_flight = workload_.in_flight, .retention = [&] {
                 return absl::Seconds(std::max(0.001, moment - now()));
               }});
    const Load::Counts counts = Run(load, workload_.expiring(), [&](std::uint64_t) {
      adjust();
      return now() < moment - 1;
    });
    written = counts.done;
    stored_ += written;
    cluster_.Await("the end of the retentions", [&] {
      adjust();
      return now() >= moment;
    });
    return absl::StrCat(written, " of ", workload_.expiring(), " keys were written in time; ",
                        Retries(counts));
  });
  Measure("expiry", [&] {
    Delays delays;
    std::jthread probing([&](const std::stop_token& stop) {
      do {
        ProbeDelays(coordinator_, &delays);
      } while (!stop.stop_requested());
    });
    constexpr std::uint64_t kProbeKeys = 100;  // more than the prober has at a time
    cluster_.AwaitStatus("the keys to expire", [this](const ClusterStatus& status) {
      return LimitOf(status, "keys").used <= workload_.count + kProbeKeys;
    });
    const double seconds = now() - moment;
    probing = {};
    return absl::StrFormat(
        "%d keys were gone after %.2f s; in %d rounds, a hand-over took up to %.1f ms, and a timed "
        "wait ended up to %.1f ms late",
        written, seconds, delays.rounds, delays.hand_over * 1000, delays.timed_wait * 1000);
  });
  stored_ -= written;
}

void Phases::Replay() {
  Measure("replay", [this] {
    constexpr std::uint64_t kSample = 10'000;
    Load load(coordinator_.idempotency(kFillScope), {.keys = workload_.keys,
                                                     .in_flight = workload_.in_flight,
                                                     .stride = workload_.count / kSample});
    return absl::StrCat(Run(load, kSample, [](std::uint64_t) { return true; }).done,
                        " outcomes are right");
  });
}

}  // namespace tenure::bench
