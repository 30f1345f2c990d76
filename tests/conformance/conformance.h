// One test suite for all backends. It checks the guarantees of the public handles. Each backend
// instantiates it in a small file of its own:
//
//   INSTANTIATE_CONFORMANCE(Local, BackendCase{"local", &NewLocal, {Capability::kOutage}});
//
// That file is a source of the target conformance_test. Tests use the public handles. To simulate a
// crashed client, they send single commands through Coordinator::backend() (RawClient).
//
// BackendCase lists the capabilities that a backend lacks. A test that needs such a capability is
// not registered for that backend.
#ifndef TENURE_TESTS_CONFORMANCE_CONFORMANCE_H_
#define TENURE_TESTS_CONFORMANCE_CONFORMANCE_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <coroutine>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <optional>
#include <ostream>
#include <random>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tenure/coordinator.h"
#include "tenure/loop.h"
#include "tests/support/awaited.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {

using for_testing::Awaited;

// A TTL that is long enough never to expire in a passing test.
inline constexpr std::int64_t kTtlNs = std::int64_t{kPatienceSeconds} * 1'000'000'000;

// Optional features of a backend under test.
enum class Capability {
  kLeaderKill,    // clients survive the death of the cluster's leader
  kLeaderCut,     // the leader can be partitioned from the others, and rejoin
  kOutage,        // the whole cluster can become unreachable while clients keep running
  kRestart,       // the whole cluster can restart without its data
  kSteady,        // no member is killed during a test, so answers come at once
  kDeadlocks,     // deadlocks are detected
  kReservations,  // also semaphores with different totals
  kHints,         // LockGuard::contended() fires
  // The state machine itself keeps the last 32 changes, so an observer gets all of them at once.
  // Without this, they come from a watch, a moment later and from further back.
  kOwnChanges,
};

// The backend under test: a running, empty cluster, or a local backend. The fixture must outlive
// the coordinators that Connect() returns.
class BackendFixture {
 public:
  virtual ~BackendFixture() = default;
  // Returns a new client, with its own connection if the backend uses connections.
  virtual Coordinator Connect(CoordinatorOptions options = {}) = 0;
  // Kills the Raft leader. Needs kLeaderKill. Call at most once, because the cluster tolerates only
  // one failure.
  virtual void KillLeader() { ADD_FAILURE() << "there is no leader to kill"; }
  // Needs kLeaderCut. Partitions the leader until another member leads, then heals the partition.
  virtual void DeposeLeader() { ADD_FAILURE() << "there is no leader to depose"; }
  // Needs kOutage. The cluster stops answering.
  virtual void TakeDown() { ADD_FAILURE() << "there is nothing to take down"; }
  // Needs kRestart. Replaces the cluster with a new, empty cluster at the same addresses. Returns
  // true if existing clients reconnect to the new cluster.
  virtual bool Restart() {
    ADD_FAILURE() << "there is no cluster to restart";
    return false;
  }
  // By how many threads the process may grow for reasons of the backend's own, while a test checks
  // that waits start no threads.
  virtual int ThreadSlack() const { return 0; }
  // True if each command of a crowd takes a write of its own. Tests then use smaller crowds.
  virtual bool IsSlow() const { return false; }
};

// Chooses a short or a long Raft election timeout for the members, if the backend has members.
enum class Elections {
  kQuick,  // fail-overs are fast, but a stall of the host can cause one
  kSlow,   // seconds, so that a burst of work on a slow host causes no fail-over
};

struct BackendCase {
  std::string name;
  std::unique_ptr<BackendFixture> (*make)(Elections elections);
  std::vector<Capability> lacks;
  std::string missing = {};  // not empty: why the backend cannot run here

  friend void PrintTo(const BackendCase& backend, std::ostream* out) { *out << backend.name; }
  bool Has(Capability capability) const {
    return std::find(lacks.begin(), lacks.end(), capability) == lacks.end();
  }
  // A TTL whose renewals come soon. It outlasts a fail-over, if the backend has one. On a busy host
  // the members raise their election timeouts, and a fail-over then takes seconds.
  absl::Duration ShortTtl() const { return absl::Seconds(Has(Capability::kSteady) ? 3 : 8); }
  static std::string Name(const testing::TestParamInfo<BackendCase>& info) {
    return info.param.name;
  }
};

// The backends that have at least one of the capabilities.
inline std::vector<BackendCase> WithAnyOf(std::initializer_list<Capability> capabilities,
                                          std::vector<BackendCase> backends) {
  std::erase_if(backends, [capabilities](const BackendCase& backend) {
    return std::none_of(capabilities.begin(), capabilities.end(),
                        [&backend](Capability each) { return backend.Has(each); });
  });
  return backends;
}

class Conformance : public testing::TestWithParam<BackendCase> {
 protected:
  explicit Conformance(Elections elections = Elections::kQuick) : elections_(elections) {}

  void SetUp() override {
    if (!GetParam().missing.empty()) SKIP_OUTSIDE_CI(GetParam().missing);
    fixture_ = GetParam().make(elections_);
    one_ = fixture_->Connect();
    two_ = fixture_->Connect();
  }

  BackendFixture& fixture() { return *fixture_; }
  bool Has(Capability capability) const { return GetParam().Has(capability); }
  // Two independent clients.
  Coordinator& one() { return one_; }
  Coordinator& two() { return two_; }

 private:
  const Elections elections_;
  std::unique_ptr<BackendFixture> fixture_;
  Coordinator one_;
  Coordinator two_;
};

// For tests that a change of the Raft leader would disturb, so its members have a long election
// timeout. Only backends with kSteady instantiate it.
class SteadyConformance : public Conformance {
 protected:
  SteadyConformance() : Conformance(Elections::kSlow) {}
};

// For tests that need the capability in the suite's name.
class ConformanceWithLeaderKill : public Conformance {};
class ConformanceWithLeaderCut : public Conformance {};
class ConformanceWithOutage : public Conformance {};
class ConformanceWithRestart : public Conformance {};
class ConformanceWithDeadlocks : public Conformance {};
class ConformanceWithReservations : public Conformance {};
class ConformanceWithHints : public Conformance {};
class ConformanceWithOwnChanges : public Conformance {};
class ConformanceWithHintsAndFailover : public Conformance {};

#define INSTANTIATE_WITH(capability, prefix, suite, ...)                                          \
  INSTANTIATE_TEST_SUITE_P(prefix, suite,                                                         \
                           ::testing::ValuesIn(WithAnyOf({Capability::capability}, __VA_ARGS__)), \
                           BackendCase::Name)

// Registers each test for those of the given BackendCases that can run it.
#define INSTANTIATE_CONFORMANCE(prefix, ...)                                           \
  INSTANTIATE_TEST_SUITE_P(prefix, Conformance, ::testing::Values(__VA_ARGS__),        \
                           BackendCase::Name);                                         \
  INSTANTIATE_WITH(kSteady, prefix, SteadyConformance, {__VA_ARGS__});                 \
  INSTANTIATE_WITH(kLeaderKill, prefix, ConformanceWithLeaderKill, {__VA_ARGS__});     \
  INSTANTIATE_WITH(kLeaderCut, prefix, ConformanceWithLeaderCut, {__VA_ARGS__});       \
  INSTANTIATE_WITH(kOutage, prefix, ConformanceWithOutage, {__VA_ARGS__});             \
  INSTANTIATE_WITH(kRestart, prefix, ConformanceWithRestart, {__VA_ARGS__});           \
  INSTANTIATE_WITH(kDeadlocks, prefix, ConformanceWithDeadlocks, {__VA_ARGS__});       \
  INSTANTIATE_WITH(kReservations, prefix, ConformanceWithReservations, {__VA_ARGS__}); \
  INSTANTIATE_WITH(kHints, prefix, ConformanceWithHints, {__VA_ARGS__});               \
  INSTANTIATE_WITH(kOwnChanges, prefix, ConformanceWithOwnChanges, {__VA_ARGS__});     \
  INSTANTIATE_WITH(kHints, prefix, ConformanceWithHintsAndFailover,                    \
                   WithAnyOf({Capability::kLeaderKill, Capability::kLeaderCut}, {__VA_ARGS__}))

inline void AwaitWaiters(Coordinator& coordinator, const std::string& name, std::size_t count) {
  for (;;) {
    const auto seen = coordinator.mutex(name).Inspect(kPatience);
    ASSERT_OK(seen);
    if (seen->waiting == count) return;
  }
}

// A fire-and-forget coroutine that starts at once.
struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

// A client that sends hand-built commands directly to the backend. It never renews a session by
// itself, so it can stand for a client that has crashed.
class RawClient {
 public:
  RawClient(Coordinator coordinator, InstanceKey key)
      : coordinator_(std::move(coordinator)), key_(key) {}

  // Sends `operation`, waits, and returns the state machine's reply. The backend does not retry
  // renewals, so this function resends a renewal that was lost in a fail-over.
  Reply Execute(Operation operation, SessionId session = 0, Sequence sequence = 0) {
    Command command;
    command.session = session;
    command.sequence = sequence;
    command.key = key_;
    command.operation = std::move(operation);
    for (int tries = 0;; ++tries) {
      const bool retry = !std::holds_alternative<RenewSession>(command.operation);
      Awaited<absl::StatusOr<Reply>> answer;
      coordinator_.backend()->Call(command, {.timeout = kPatience, .retry = retry},
                                   answer.Callback());
      absl::StatusOr<Reply> reply = answer.Get();
      if (reply.ok()) return *std::move(reply);
      if (retry || tries == 10) {
        ADD_FAILURE() << reply.status();
        return Reply();
      }
    }
  }
  // Like Execute(), but expects a result of type T and returns it.
  template <typename T>
  T Get(Operation operation, SessionId session = 0, Sequence sequence = 0) {
    const Reply reply = Execute(std::move(operation), session, sequence);
    const T* const result = std::get_if<T>(&reply.result);
    EXPECT_NE(result, nullptr) << "code " << static_cast<int>(reply.code) << " " << reply.message;
    return result == nullptr ? T() : *result;
  }

 private:
  Coordinator coordinator_;
  InstanceKey key_;
};

// The time from `start` to the end of the lease. Unlike remaining(), it does not shrink while a
// slow test runs.
inline absl::Duration LeaseCountedFrom(Instant start, const Session& session) {
  const absl::Duration remaining = session.remaining();
  return remaining + ReadMonotonicClocks().HolderElapsed(start);
}

// Predicts the InstanceKey (the session's secret) of the first session that a coordinator with this
// seed opens. With it, a test can close that session from another client.
inline InstanceKey FirstKey(std::uint64_t seed) {
  std::mt19937_64 random(seed);
  const std::uint64_t high = random();
  return {high, random()};
}

}  // namespace tenure::conformance

#endif  // TENURE_TESTS_CONFORMANCE_CONFORMANCE_H_
