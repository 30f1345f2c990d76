#include "cli/bench/load.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cli/bench/schedule.h"
#include "tenure/coordinator.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"

namespace tenure::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Done = absl::AnyInvocable<void(absl::Status) &&>;

// Keys use up the memory that the cluster's services need for theirs.
constexpr absl::Duration kRetention = absl::Seconds(2);
constexpr absl::Duration kUnlockTimeout = absl::Seconds(5);
constexpr auto kProgressEvery = std::chrono::seconds(1);
constexpr auto kDrainLookEvery = std::chrono::milliseconds(10);
// At high rates, waking for each call would cost more than the call.
constexpr auto kWakeEveryMin = std::chrono::microseconds(200);
constexpr int kCallsBetweenPausesMax = 1024;

std::uint64_t RandomSeed() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

std::string CauseOf(const absl::Status& failure) {
  if (absl::IsAborted(failure)) return "busy";
  if (absl::IsUnavailable(failure) && RetryAfter(failure) > absl::ZeroDuration())
    return "overloaded";
  return absl::AsciiStrToLower(absl::StatusCodeToString(failure.code()));
}

// Makes the calls, and counts their ends. Each call keeps it alive. Thread-safe.
class Caller : public std::enable_shared_from_this<Caller> {
 public:
  Caller(Coordinator coordinator, LoadOptions options)
      : coordinator_(std::move(coordinator)), options_(std::move(options)) {}

  void Call(Done done) {
    if (options_.work == Work::kContended)
      return Cycle(options_.prefix + "contended", std::move(done));
    const std::string name = absl::StrCat(run_, "/", ++names_);
    if (options_.work == Work::kLocks) return Cycle(options_.prefix + name, std::move(done));
    keys_.Execute(
        name, "",
        [](Attempt& /*attempt*/, IdempotencyStore::ResultCallback finish) {
          std::move(finish)(R"({"receipt":"000000004711","amount":"10.00","currency":"EUR"})");
        },
        {.wait = options_.wait, .retention = kRetention},
        [done = std::move(done)](const absl::StatusOr<std::string>& outcome) mutable {
          std::move(done)(outcome.status());
        });
  }

  // Makes a counted call. Its end makes the next one, if that is before `repeat_until`.
  void Start(Clock::time_point due, Clock::time_point repeat_until = {}) {
    ++under_way_;
    Call([self = shared_from_this(), due, repeat_until](const absl::Status& status) {
      const Clock::time_point now = Clock::now();
      self->Count(status, now - due);
      if (now < repeat_until && !self->stopped_) self->Start(now, repeat_until);
      --self->under_way_;
    });
  }
  void Stop() { stopped_ = true; }

  bool has_calls() const { return under_way_ > 0; }
  Results results() const {
    const std::lock_guard lock(mutex_);
    return results_;
  }

 private:
  void Cycle(const std::string& name, Done done) {
    coordinator_.mutex(name).Lock(
        {.wait = options_.wait}, [done = std::move(done)](absl::StatusOr<LockGuard> guard) mutable {
          if (!guard.ok()) return std::move(done)(guard.status());
          guard->Unlock(kUnlockTimeout, std::move(done));
        });
  }

  void Count(const absl::Status& status, Clock::duration latency) {
    const std::lock_guard lock(mutex_);
    if (status.ok()) return results_.latencies.Add(latency);
    Results::Failures& failures = results_.failures[CauseOf(status)];
    if (failures.count++ == 0) failures.example = std::string(status.message());
  }

  Coordinator coordinator_;
  const LoadOptions options_;
  IdempotencyStore keys_ = coordinator_.idempotency(options_.prefix + "keys");
  const std::string run_ = absl::StrCat(absl::Hex(RandomSeed()));
  std::atomic<std::uint64_t> names_ = 0;
  std::atomic<std::uint64_t> under_way_ = 0;
  std::atomic<bool> stopped_ = false;
  mutable std::mutex mutex_;
  Results results_;  // guarded by mutex_
};

}  // namespace

std::uint64_t Results::failed() const {
  std::uint64_t count = 0;
  for (const auto& [cause, of_cause] : failures) count += of_cause.count;
  return count;
}

absl::Status TryLoad(const Coordinator& coordinator, const LoadOptions& options,
                     absl::Duration timeout) {
  LoadOptions alone = options;
  alone.wait = timeout;
  if (alone.work == Work::kContended) alone.work = Work::kLocks;
  std::promise<absl::Status> end;
  std::future<absl::Status> ended = end.get_future();
  Caller(coordinator, alone).Call([end = std::move(end)](absl::Status status) mutable {
    end.set_value(std::move(status));
  });
  return ended.get();
}

Results RunLoad(const Coordinator& coordinator, const LoadOptions& options,
                absl::FunctionRef<void(const Results&)> progress,
                absl::FunctionRef<bool(std::chrono::nanoseconds)> pause) {
  const auto caller = std::make_shared<Caller>(coordinator, options);
  const Clock::time_point begin = Clock::now();
  const Clock::time_point end = begin + absl::ToChronoNanoseconds(options.duration);
  Clock::duration behind = {};
  const auto results = [&] {
    Results so_far = caller->results();
    so_far.elapsed = absl::FromChrono(Clock::now() - begin);
    so_far.behind = absl::FromChrono(behind);
    return so_far;
  };

  std::optional<Schedule> schedule;
  if (options.per_second > 0) {
    schedule.emplace(static_cast<double>(options.per_second), begin, RandomSeed());
  } else {
    for (std::uint32_t i = 0; i < options.concurrency; ++i) caller->Start(begin, end);
  }

  Clock::time_point next_progress = begin + kProgressEvery;
  for (Clock::time_point now = begin;; now = Clock::now()) {
    if (now >= end && schedule.has_value()) {
      // The calls that are still due are never made.
      if (schedule->due() < end) behind = now - schedule->due();
      schedule.reset();
    }
    if (now >= end && !caller->has_calls()) break;
    if (now >= next_progress) {
      progress(results());
      next_progress = now + kProgressEvery;
    }
    Clock::time_point next = now < end ? end : now + kDrainLookEvery;
    if (schedule.has_value()) {
      for (int i = 0; i < kCallsBetweenPausesMax && schedule->due() <= now; ++i) {
        behind = now - schedule->due();
        caller->Start(schedule->due());
        schedule->Advance();
      }
      next = std::min(next, std::max(schedule->due(), now + kWakeEveryMin));
    }
    if (!pause(std::max(std::min(next, next_progress) - Clock::now(), Clock::duration()))) break;
  }
  caller->Stop();
  return results();
}

}  // namespace tenure::bench
