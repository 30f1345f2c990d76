// Workers that divide shards among themselves. Each shard is a lock, so it has one worker at a
// time. If a worker dies, another worker takes its shards when the lease ends.
//
//   shard_worker tenure://127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403 NAME SHARDS AT_MOST
//
// A worker waits for all shards at once, which needs no thread. When it has AT_MOST of them, it
// cancels the other waits. It runs until its standard input ends.
#include <unistd.h>

#include <condition_variable>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"

namespace {

class Worker {
 public:
  Worker(tenure::Coordinator coordinator, std::string name, int shards, std::size_t at_most)
      : coordinator_(std::move(coordinator)),
        name_(std::move(name)),
        shards_(shards),
        at_most_(at_most) {}

  // Runs until a stop is requested. The callbacks for granted and lost locks must not block, so
  // they only wake this loop, which does the work.
  void Run(const std::stop_token& end) {
    const std::stop_callback wake(end, [this] { Wake(); });
    while (!end.stop_requested()) {
      for (auto it = held_.begin(); it != held_.end();) {
        if (it->second.guard.Valid()) {
          ++it;
          continue;
        }
        Print("loses", it->first, it->second.guard.token());
        it = held_.erase(it);
      }
      if (held_.size() < at_most_ && waits_.stop_requested()) waits_ = std::stop_source();
      if (held_.size() < at_most_) RequestMissingShards();
      Await();
      for (auto& [shard, guard] : std::exchange(granted_, {})) {
        waiting_.erase(shard);
        if (!guard.ok() || held_.size() >= at_most_)
          continue;  // the guard's destructor releases a surplus shard
        Print("works on", shard, guard->token());
        const std::stop_token lost = guard->lost();
        held_.try_emplace(shard, *std::move(guard), lost, [this] { Wake(); });
      }
      if (held_.size() >= at_most_) waits_.request_stop();
    }
    waits_.request_stop();
    // Each Lock call runs its callback exactly once, even if it is cancelled. The callbacks use
    // this object, so Run waits for all of them.
    while (!waiting_.empty()) {
      Await();
      for (const auto& [shard, guard] : std::exchange(granted_, {})) waiting_.erase(shard);
    }
  }

 private:
  // The lock of a shard that this worker holds. `callback` wakes the worker when the lock is lost.
  struct Held {
    template <typename OnLost>
    Held(tenure::LockGuard g, const std::stop_token& lost, OnLost on_lost)
        : guard(std::move(g)), callback(lost, std::move(on_lost)) {}
    tenure::LockGuard guard;
    std::stop_callback<std::function<void()>> callback;
  };

  void RequestMissingShards() {
    for (int shard = 0; shard < shards_; ++shard) {
      if (held_.count(shard) > 0 || !waiting_.emplace(shard, true).second) continue;
      coordinator_.mutex(absl::StrCat("shards/", shard))
          .Lock({.value = name_, .cancel = waits_.get_token()},
                [this, shard](absl::StatusOr<tenure::LockGuard> guard) {
                  {
                    const std::lock_guard<std::mutex> lock(mutex_);
                    arrived_.emplace(shard, std::move(guard));
                  }
                  Wake();
                });
    }
  }

  void Wake() {
    const std::lock_guard<std::mutex> lock(mutex_);
    woken_ = true;
    wakeup_.notify_one();
  }
  void Await() {
    std::unique_lock<std::mutex> lock(mutex_);
    wakeup_.wait(lock, [this] { return woken_; });
    woken_ = false;
    granted_.swap(arrived_);
  }

  void Print(const char* what, int shard, tenure::Revision token) const {
    std::printf("%s %s shard %d, token %llu\n", name_.c_str(), what, shard,
                static_cast<unsigned long long>(token));
    std::fflush(stdout);
  }

  using Guards = std::map<int, absl::StatusOr<tenure::LockGuard>>;

  tenure::Coordinator coordinator_;
  const std::string name_;
  const int shards_;
  const std::size_t at_most_;
  std::map<int, Held> held_;
  std::map<int, bool> waiting_;
  std::stop_source waits_;
  Guards granted_;

  std::mutex mutex_;
  std::condition_variable wakeup_;
  bool woken_ = false;
  Guards arrived_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5 || std::atoi(argv[3]) < 1 || std::atoi(argv[4]) < 1) {
    std::fprintf(stderr, "usage: shard_worker WHERE NAME SHARDS AT_MOST\n");
    return 64;
  }
  absl::StatusOr<tenure::Coordinator> coordinator =
      tenure::Open(argv[1], {.session = {.ttl = absl::Seconds(2), .label = argv[2]}});
  if (!coordinator.ok()) {
    std::fprintf(stderr, "%s\n", coordinator.status().ToString().c_str());
    return 64;
  }
  Worker worker(*coordinator, argv[2], std::atoi(argv[3]),
                static_cast<std::size_t>(std::atoi(argv[4])));
  std::jthread works([&worker](const std::stop_token& end) { worker.Run(end); });
  while (std::getchar() != EOF) continue;
  return 0;
}
