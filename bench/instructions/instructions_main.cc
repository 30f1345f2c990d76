// tenure_instructions: does a fixed amount of work, for bench/instructions/run.sh to count its
// instructions. Time and network are virtual, so the same work takes the same instructions.
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION
#define CALLGRIND_STOP_INSTRUMENTATION
#endif

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "bench/instructions/pure_cases.h"
#include "tenure/member.h"
#include "tenure/tenure.h"
#include "tenure/testing/world.h"
#ifdef TENURE_WITH_PROMETHEUS
#include "tenure/prometheus/metrics.h"
#endif

namespace tenure::bench {
namespace {

// The constructor runs `count` lock cycles in total, on `in_flight` locks at once, with callgrind's
// instrumentation on. Each lock starts its next cycle when the previous one ends.
class Cycles {
 public:
  Cycles(testing::World& world, Coordinator coordinator, int in_flight, int count)
      : world_(world), coordinator_(std::move(coordinator)), left_(count) {
    for (int i = 0; i < in_flight; ++i) {
      locks_.push_back({coordinator_.mutex(absl::StrCat("tenants/", i, "/invoices")), {}});
    }
    CALLGRIND_START_INSTRUMENTATION;
    for (Lock& lock : locks_) Begin(&lock);
    if (!world_.RunUntil([this] { return done_ == count_of_locks(); }, absl::Hours(1)))
      Require(absl::DeadlineExceededError("the cycles did not end"));
    CALLGRIND_STOP_INSTRUMENTATION;
  }

 private:
  struct Lock {
    Mutex mutex;
    LockGuard guard;
  };
  std::size_t count_of_locks() const { return locks_.size(); }
  void Begin(Lock* lock) {
    if (left_-- <= 0) {
      ++done_;
      return;
    }
    lock->mutex.Lock({}, [this, lock](absl::StatusOr<LockGuard> guard) {
      Require(guard.status());
      lock->guard = *std::move(guard);
      lock->guard.Unlock(absl::Seconds(5), [this, lock](const absl::Status& status) {
        Require(status);
        Begin(lock);
      });
    });
  }

  testing::World& world_;
  Coordinator coordinator_;
  std::deque<Lock> locks_;
  int left_;
  std::size_t done_ = 0;
};

// Runs lock cycles against the "memory:" backend: a client and the state machine in one process.
void Client(int cycles, const std::shared_ptr<MetricSink>& metrics = nullptr) {
  testing::World world(1);
  auto coordinator = world.AddNode("client").Open("memory:", {.metrics = metrics});
  Require(coordinator.status());
  Cycles(world, *std::move(coordinator), 1, cycles);
}

// Takes `count` locks and returns their guards. `session_of(i)` takes lock i. A thousand locks are
// requested at a time, because a session limits its calls under way.
std::vector<LockGuard> HoldLocks(testing::World& world, absl::string_view prefix, int count,
                                 absl::FunctionRef<const Coordinator&(int)> session_of) {
  std::vector<LockGuard> held(count);
  for (int first = 0; first < count; first += 1000) {
    const int end = std::min(first + 1000, count);
    int left = end - first;
    for (int i = first; i < end; ++i) {
      session_of(i).mutex(absl::StrCat(prefix, i)).Lock({}, [&, i](absl::StatusOr<LockGuard> got) {
        Require(got.status());
        held[i] = *std::move(got);
        --left;
      });
    }
    if (!world.RunUntil([&left] { return left == 0; }, absl::Hours(1)))
      Require(absl::DeadlineExceededError("the locks were not granted"));
  }
  return held;
}

// The size of the cluster, and its background load.
struct Background {
  int members = 3;
  int locks = 0;          // how many other locks a single session holds during the measurement
  int sessions = 0;       // how many further sessions each hold one lock during the measurement
  bool recorded = false;  // the history records every grant and release
};

// Runs lock cycles with a client, a leader and its followers, without disks. The instruction count
// includes the simulated network.
void Cluster(int in_flight, int cycles, const Background& background,
             const std::shared_ptr<MetricSink>& metrics = nullptr) {
  testing::World world(1);
  std::vector<std::string> names;
  for (int i = 1; i <= background.members; ++i) names.push_back(absl::StrCat("n", i));
  const auto list = [&names](absl::string_view separator) {
    return absl::StrJoin(names, ",", [separator](std::string* out, const std::string& name) {
      if (!separator.empty()) absl::StrAppend(out, name, separator);
      absl::StrAppend(out, name, ":1");
    });
  };
  std::vector<std::unique_ptr<Member>> members;
  for (const std::string& name : names) {
    auto member = world.AddNode(name).StartMember(
        {.id = name, .cluster = list("="), .assert_new = true, .metrics = metrics});
    Require(member.status());
    members.push_back(*std::move(member));
  }
  const std::string uri = absl::StrCat("tenure://", list(""));
  const auto open = [&](absl::string_view name) {
    absl::StatusOr<Coordinator> coordinator = world.AddNode(name).Open(uri, {.metrics = metrics});
    Require(coordinator.status());
    return *std::move(coordinator);
  };
  std::vector<Coordinator> holders;
  for (int i = 0; i <= background.sessions; ++i) holders.push_back(open(absl::StrCat("holder", i)));
  const std::vector<LockGuard> many = HoldLocks(
      world, "many/", background.locks, [&](int) -> const Coordinator& { return holders.back(); });
  const std::vector<LockGuard> one_each = HoldLocks(
      world, "one/", background.sessions, [&](int i) -> const Coordinator& { return holders[i]; });
  Coordinator client = open("client");
  if (background.recorded) Require(client.SetHistory({.prefixes = {""}}).status());
  Cycles(world, client, in_flight, cycles);
}

#ifdef TENURE_WITH_PROMETHEUS
std::shared_ptr<MetricSink> NewMetrics() {
  return NewPrometheusMetrics(std::make_shared<prometheus::Registry>());
}
#endif

const std::map<std::string, std::function<void(int, const Background&)>>& Cases() {
  static const auto& cases =
      *new std::map<std::string, std::function<void(int, const Background&)>>{
          {"codec", [](int cycles, const Background&) { Codec(cycles); }},
          {"machine", [](int cycles, const Background&) { StateMachine(cycles); }},
          {"crowd100", [](int cycles, const Background&) { Crowd(cycles, 100); }},
          {"crowd10000", [](int cycles, const Background&) { Crowd(cycles, 10'000); }},
          {"core", [](int cycles, const Background&) { Consensus(cycles); }},
          {"client", [](int cycles, const Background&) { Client(cycles); }},
          {"cluster",
           [](int cycles, const Background& background) { Cluster(1, cycles, background); }},
          {"cluster64",
           [](int cycles, const Background& background) { Cluster(64, cycles, background); }},
          {"cluster_recorded",
           [](int cycles, const Background&) { Cluster(1, cycles, {.recorded = true}); }},
#ifdef TENURE_WITH_PROMETHEUS
          {"client_metrics", [](int cycles, const Background&) { Client(cycles, NewMetrics()); }},
          {"cluster_metrics",
           [](int cycles, const Background& background) {
             Cluster(1, cycles, background, NewMetrics());
           }},
          {"cluster64_metrics",
           [](int cycles, const Background& background) {
             Cluster(64, cycles, background, NewMetrics());
           }},
#endif
      };
  return cases;
}

int Main(absl::Span<char*> arguments) {
  int cycles = 0;
  Background background;
  int* numbers[] = {&cycles, &background.members, &background.locks, &background.sessions};
  const auto found = arguments.size() > 2 ? Cases().find(arguments[1]) : Cases().end();
  bool valid = found != Cases().end() && arguments.size() <= 2 + std::size(numbers);
  for (std::size_t i = 2; valid && i < arguments.size(); ++i)
    valid = absl::SimpleAtoi(arguments[i], numbers[i - 2]);
  if (!valid) {
    std::fprintf(stderr,
                 "usage: tenure_instructions CASE CYCLES [MEMBERS [LOCKS [SESSIONS]]]\n"
                 "CASE is one of:");
    for (const auto& [name, work] : Cases()) std::fprintf(stderr, " %s", name.c_str());
    std::fprintf(stderr, "\n");
    return 64;
  }
  found->second(cycles, background);
  return 0;
}

}  // namespace
}  // namespace tenure::bench

int main(int argc, char** argv) { return tenure::bench::Main(absl::MakeSpan(argv, argc)); }
