#include "tests/stress/round.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/stress/actor.h"
#include "tests/support/watch.h"

namespace tenure::stress {
namespace {

// How many actions run before and after each disturbance, however slow the machine is.
constexpr std::uint64_t kCalmSteps = 600;
// While more calls than this are in progress, threads use only blocking calls. So they cannot start
// calls faster than the target answers them.
constexpr std::size_t kUnderWayMax = 100;
constexpr std::uint64_t kSuccessesMin = 3;

std::vector<Action> AllActions(Target& target) {
  std::vector<Action> all = target.actions();
  for (const auto table :
       {LockActions, ElectionActions, GroupActions, OperationActions, CoordinatorActions}) {
    for (Action& action : table()) all.push_back(std::move(action));
  }
#ifdef TENURE_STRESS_C
  for (Action& action : CActions()) all.push_back(std::move(action));
#endif
  if (target.is_native()) {
    for (Action& action : NativeActions()) all.push_back(std::move(action));
  }
  return all;
}

// Stops a client's Loop for longer than a lease, as a pause of its process would.
void StallLoop(Actor& actor) {
  const std::shared_ptr<const Client> client = actor.round().NewClient(actor);
  const auto over = std::make_shared<std::atomic<bool>>(false);
  actor.set_client(client);
  absl::StatusOr<LockGuard> guard =
      client->coordinator.mutex(actor.Name("lock0")).Lock({.wait = absl::Seconds(5)});
  if (!guard.ok()) return;
  // Other threads wait for this lock meanwhile.
  const auto held = actor.Hold(*std::move(guard), actor.Name("lock0"));
  actor.Follow(held, {.name = held->name});
  const std::stop_token lost = held->handle.lost();
  client->coordinator.backend()->loop().Post([over] {
    // sleep: blocks the Loop for longer than the lease of 1 s, so that the session is lost
    std::this_thread::sleep_for(std::chrono::milliseconds(1200));
    *over = true;
  });
  actor.Expect(process::Eventually([&] { return over->load(); }), "a Loop does not run its work");
  actor.Expect(!held->handle.Valid(), "Valid() after a lease without a renewal");
  actor.Expect(process::Eventually([&] { return lost.stop_requested(); }), "lost() does not fire");
  actor.Succeeded();
}

std::vector<Action> AllDisturbances(Target& target) {
  std::vector<Action> all = target.disturbances();
  all.push_back({"a session lost in a stall", 1, StallLoop});
  return all;
}

// Describes the sessions for which `counts` is true.
absl::StatusOr<std::string> SessionsOf(
    Coordinator& inspector, const std::function<bool(const SessionDescription&)>& counts) {
  std::string found;
  for (SessionId after = 0;;) {
    const absl::StatusOr<SessionList> list = inspector.ListSessions(after);
    if (!list.ok()) return list.status();
    for (const SessionDescription& each : list->sessions) {
      after = each.session;
      if (!counts(each)) continue;
      absl::StrAppend(&found, "session ", each.session, " (", each.label, ") holds ", each.locks,
                      " and waits for ", each.waits, "; ");
    }
    if (!list->more) return found;
  }
}

}  // namespace

Round::Round(const Stage& on, int number)
    : stage(on),
      prefix(absl::StrCat("r", number, "/")),
      holders(on.verdict),
      outcomes(on.verdict),
      agenda(on.calls),
      actions_(AllActions(on.target)) {
  const std::vector<std::string> missing = on.verdict.Missing();
  for (const Action& action : actions_) {
    // An action that still lacks successes after earlier rounds is chosen more often.
    const bool neglected =
        number > 1 && std::count(missing.begin(), missing.end(), action.name) > 0;
    weighted_actions_.insert(weighted_actions_.end(), action.weight + (neglected ? 20 : 0),
                             &action);
  }
}

void Round::Demand(const Stage& stage) {
  for (const Action& each : AllActions(stage.target))
    stage.verdict.Demand(each.name, kSuccessesMin);
  for (const char* form : kFormNames) stage.verdict.Demand(form, kSuccessesMin);
  for (const Action& each : AllDisturbances(stage.target)) stage.verdict.Demand(each.name, 1);
}

void Round::Play(std::uint64_t seed) {
  Actor actor(shared_from_this(), seed, /*may_block=*/true);
  for (std::size_t i = 0; i < clients_.size(); ++i) Put(i, NewClient(actor));
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < stage.threads; ++i) {
      threads.emplace_back([this, own = actor.Random()] { Work(own); });
    }
    Disturb(actor);
    disturbed_ = true;
  }
  End();
}

void Round::Work(std::uint64_t seed) {
  Actor thread(shared_from_this(), seed, /*may_block=*/true);
  for (; !disturbed_; ++steps_) {
    Actor actor = thread.Fork("");
    if (stage.calls.under_way() > kUnderWayMax) actor.BlockOnly();
    Act(actor);
  }
}

void Round::Act(Actor& actor) {
  const Action& action = *weighted_actions_[actor.Below(weighted_actions_.size())];
  if (ending_ || (action.blocks && !actor.may_block())) return;
  const Calls::Span span(stage.calls, "the action " + action.name);
  Actor acting = actor.Fork(action.name);
  // Sometimes uses a new client, so that this action's calls and guards own its last handle.
  acting.set_client(actor.may_block() && actor.OneIn(40) ? NewClient(actor) : AnyClient(actor));
  if (acting.has_client()) action.run(acting);
}

void Round::Disturb(Actor& actor) {
  std::vector<Action> left = AllDisturbances(stage.target);
  AwaitSteps();
  while (!left.empty()) {
    std::swap(left[actor.Below(left.size())], left.back());
    {
      const Calls::Span span(stage.calls, "the disturbance " + left.back().name);
      Actor acting = actor.Fork(left.back().name);
      left.back().run(acting);
    }
    left.pop_back();
    // Replaces the long-lived clients, because their member may have stopped.
    for (std::size_t i = 0; i < kLongLived; ++i) Put(i, NewClient(actor, absl::Seconds(1 + i)));
    AwaitSteps();
  }
}

void Round::AwaitSteps() {
  const std::uint64_t enough = steps_ + kCalmSteps;
  const Clock::time_point until = Clock::now() + stage.calm;

  IdempotencyStore store = stage.target.inspector().idempotency("pace");
  const auto measured = [&] {
    const Clock::time_point start = Clock::now();
    store.Forget("nothing").IgnoreError();
    const absl::Duration took = std::clamp(absl::FromChrono(Clock::now() - start),
                                           absl::Microseconds(300), absl::Milliseconds(50));
    pace_ns_ = absl::ToInt64Nanoseconds((3 * pace() + took) / 4);
    return steps_ >= enough && Clock::now() >= until;
  };
  while (!process::Eventually(measured)) {
  }
}

void Round::End() {
  Coordinator inspector = stage.target.inspector();
  const auto sessions = [&](bool holders_only) {
    const absl::StatusOr<std::string> found =
        SessionsOf(inspector, [&](const SessionDescription& each) {
          return absl::StrContains(each.label, prefix) && (each.locks > 0 || !holders_only);
        });
    return found.ok() ? *found : found.status().ToString();
  };
  ending_ = true;
  agenda.Hurry();
  // Checks for leaked locks while the sessions are still open. Closing them would free the locks,
  // and hide a missing release.
  AwaitNone("something stays held without a guard", [&] { return sessions(true); });

  {
    const Calls::Span span(stage.calls, "the destructors of the last clients");
    decltype(clients_) last;
    const std::lock_guard lock(mutex_);
    clients_gone_ = true;
    last.swap(clients_);
  }
  // Waits without a limit, because the watchdog reports calls that never end.
  while (!process::Eventually([&] { return stage.calls.under_way() == 0; })) {
  }
  agenda.Join();
  AwaitNone("a session outlives its handles", [&] { return sessions(false); });
  AwaitNone("a backend outlives its handles", [&] {
    const std::shared_ptr<Backend> shared = inspector.backend();
    const std::lock_guard lock(mutex_);
    const auto alive = std::count_if(backends_.begin(), backends_.end(), [&](const auto& each) {
      return !each.expired() && (each.owner_before(shared) || shared.owner_before(each));
    });
    return alive == 0 ? "" : absl::StrCat(alive, " of ", backends_.size());
  });
  decltype(on_stop_) callbacks;
  const std::lock_guard lock(mutex_);
  callbacks.swap(on_stop_);
}

void Round::AwaitNone(const std::string& rule, const std::function<std::string()>& left) {
  std::string last;
  const auto none = [&] {
    last = left();
    return last.empty();
  };
  if (!process::HappensWithin(stage.cleanup_timeout, none)) stage.verdict.Violated(rule, last);
}

std::shared_ptr<const Client> Round::AnyClient(Actor& actor) {
  const std::lock_guard lock(mutex_);
  return clients_[actor.Below(clients_.size())];
}

std::shared_ptr<const Client> Round::ShortLivedClient(Actor& actor) {
  const std::lock_guard lock(mutex_);
  return clients_[kLongLived + actor.Below(kShortLived)];
}

std::shared_ptr<const Client> Round::NewClient(Actor& actor, absl::Duration ttl) {
  const bool delays = actor.OneIn(4);
  const std::string label = absl::StrCat(prefix, "c", connected_++, "/");
  auto client = std::make_shared<Client>(stage.target.Connect(actor, label, ttl));
  client->delays = delays;
  client->kept = KeptLocks(client->coordinator, {.keep = actor.Within(64), .locks_max = 3});
  const std::weak_ptr<Backend> backend = client->coordinator.backend();
  const std::lock_guard lock(mutex_);
  backends_.push_back(backend);
  return client;
}

void Round::Put(std::size_t place, std::shared_ptr<const Client> client) {
  const std::lock_guard lock(mutex_);
  clients_[place].swap(client);
}

void Round::Replace(Actor& actor, const Client* former, std::shared_ptr<const Client> client) {
  const std::size_t any = kLongLived + actor.Below(kShortLived);
  const std::lock_guard lock(mutex_);
  for (std::size_t i = kLongLived; i < clients_.size() && !clients_gone_; ++i) {
    if (former == nullptr ? i == any : clients_[i].get() == former) return clients_[i].swap(client);
  }
}

void Round::OnStop(const std::stop_token& token, std::function<void()> callback) {
  decltype(on_stop_) added;
  added.emplace_back(token, std::move(callback));  // runs `callback` now if already stopped
  const std::lock_guard lock(mutex_);
  on_stop_.splice(on_stop_.end(), added);
}

void Round::CheckShutDown(Coordinator inspector, const std::string& label) {
  const absl::StatusOr<std::string> held =
      SessionsOf(inspector, [&](const SessionDescription& each) {
        return each.locks > 0 && absl::StrContains(each.label, label);
      });
  if (held.ok() && !held->empty()) stage.verdict.Violated("Shutdown's OK was not true", *held);
}

}  // namespace tenure::stress
