// One round of the stress test: a few seconds of actions and disturbances. Afterwards no lock,
// session or backend may remain.
#ifndef TENURE_TESTS_STRESS_ROUND_H_
#define TENURE_TESTS_STRESS_ROUND_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

#include "tenure/coordinator.h"
#include "tenure/work_group.h"
#include "tests/stress/action.h"
#include "tests/stress/agenda.h"
#include "tests/stress/calls.h"
#include "tests/stress/holders.h"
#include "tests/stress/outcomes.h"
#include "tests/stress/shelf.h"
#include "tests/stress/target.h"
#include "tests/stress/verdict.h"

namespace tenure::stress {

// A guard, a leadership, an attempt or a partition that several threads use.
template <typename Handle>
struct Held {
  Handle handle;
  std::string name;
  Revision token = 0;
  std::deque<Claim> claims = {};
};

// What all rounds share.
struct Stage {
  Verdict& verdict;
  Calls& calls;
  Target& target;
  int threads = 0;
  // How long the end of a round waits for locks, sessions and backends to disappear.
  absl::Duration cleanup_timeout;
  // The minimum time between two disturbances.
  Clock::duration calm;
};

// Runs one round, and holds the clients and checks that its actions share. Thread-safe except for
// Play.
class Round : public std::enable_shared_from_this<Round> {
 public:
  Round(const Stage& on, int number);

  // Tells the verdict which actions must succeed in a run.
  static void Demand(const Stage& stage);
  void Play(std::uint64_t seed);

  // Runs a random action. Does nothing once the round is ending.
  void Act(Actor& actor);

  // The measured duration of a command. Random delays before cancels and destructors are scaled by
  // it, so that they hit calls in every phase.
  absl::Duration pace() const { return absl::Nanoseconds(pace_ns_.load()); }

  // The round has long-lived and short-lived clients. Only disturbances replace the long-lived
  // ones. Ordinary actions close, shut down and replace the short-lived ones.
  std::shared_ptr<const Client> AnyClient(Actor& actor);
  std::shared_ptr<const Client> ShortLivedClient(Actor& actor);
  std::shared_ptr<const Client> NewClient(Actor& actor, absl::Duration ttl = absl::Seconds(1));
  // Replaces `former` with `client`. If `former` is null, replaces a random short-lived client.
  void Replace(Actor& actor, const Client* former, std::shared_ptr<const Client> client);

  // Runs `callback` when `token` fires, until the round is over.
  void OnStop(const std::stop_token& token, std::function<void()> callback);
  // Checks that the sessions whose labels contain `label` hold no locks. Call this after a Shutdown
  // of those sessions has returned OK.
  void CheckShutDown(Coordinator inspector, const std::string& label);

  const Stage stage;
  // The prefix of this round's names and labels.
  const std::string prefix;
  Holders holders;
  Outcomes outcomes;
  Agenda agenda;
  Shelf<Held<LockGuard>> guards;
  Shelf<Held<LockSetGuard>> sets;
  Shelf<Held<Leadership>> leads;
  Shelf<Held<Attempt>> attempts;
  Shelf<Held<Partition>> partitions;
  // Counts the calls that begin an operation.
  std::atomic<std::uint64_t> operations{0};

 private:
  static constexpr std::size_t kLongLived = 2;
  static constexpr std::size_t kShortLived = 3;

  void Work(std::uint64_t seed);
  void Disturb(Actor& actor);
  // Waits until kCalmSteps more actions have run and Stage::calm has passed, and measures pace()
  // meanwhile. The watchdog reports stuck threads.
  void AwaitSteps();
  void Put(std::size_t place, std::shared_ptr<const Client> client);
  void End();
  // Calls `left`, which describes what has not been cleaned up, until it returns an empty string.
  // Reports a violation of `rule` if that takes too long.
  void AwaitNone(const std::string& rule, const std::function<std::string()>& left);

  const std::vector<Action> actions_;
  // To pick from at random: each action appears at least `weight` times.
  std::vector<const Action*> weighted_actions_;
  std::atomic<bool> disturbed_{false};
  std::atomic<bool> ending_{false};
  std::atomic<int> connected_{0};
  std::atomic<std::uint64_t> steps_{0};
  std::atomic<std::int64_t> pace_ns_{1'000'000};

  std::mutex mutex_;  // no handle is used or destroyed while it is held
  std::array<std::shared_ptr<const Client>, kLongLived + kShortLived> clients_;
  bool clients_gone_ = false;
  std::vector<std::weak_ptr<Backend>> backends_;
  // Kept until the end of the round. A stop_callback's destructor waits for its running callback,
  // so two callbacks that destroyed each other would deadlock.
  std::list<std::stop_callback<std::function<void()>>> on_stop_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_ROUND_H_
