// Three members in virtual time, and coordinators whose calls arrive at random, whatever has become
// of earlier ones.
#ifndef TENURE_TESTS_CLIENT_SESSION_OVERLOAD_SCENE_H_
#define TENURE_TESTS_CLIENT_SESSION_OVERLOAD_SCENE_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "backends/remote/remote_backend.h"
#include "client/fixture.h"
#include "client/session/costly_transport.h"
#include "member/member.h"
#include "protocol/shortcut.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/member.h"
#include "tenure/semaphore.h"
#include "tenure/shared_value.h"

namespace tenure::client_internal {

// A call takes two commands, so members with this cost serve 500 calls a second.
inline constexpr absl::Duration kCommandCost = absl::Milliseconds(1);
inline constexpr double kCapacity = 500;

enum class Work : std::uint8_t {
  kMutex,
  kSemaphore,
  kExecute,
  kGet,
  kListValues,
  kInspect,
  kListLocks,
  kSet
};

struct Calls {
  Work work = Work::kMutex;
  // True: all calls want one lock, or one of three permits, and hold it for 2 ms. Otherwise no call
  // waits for another.
  bool contended = false;
  absl::Duration wait = absl::Seconds(1);
  std::string prefix = {};
  // For kMutex. Above 0: each call wants one of so many locks, and holds it for 2 ms.
  // For kSet: the number of values.
  std::uint64_t names = 0;
  bool by_stop_token = false;  // for kMutex: a stop request ends the wait, and no time limit
};

// Of the calls that ended in some period.
struct Tally {
  int served = 0;
  std::map<std::string, int> failed;  // by CauseOf()
  absl::Duration slowest;

  double Per(absl::Duration period) const { return served / absl::ToDoubleSeconds(period); }
};

inline std::string CauseOf(const absl::Status& status) {
  const bool overload = absl::IsUnavailable(status) && RetryAfter(status) > absl::ZeroDuration() &&
                        absl::StrContains(status.message(), "overloaded");
  return overload ? "overload" : absl::StatusCodeToString(status.code());
}

class OverloadScene {
 public:
  struct Options {
    int coordinators = 1;
    absl::Duration command_cost;
    absl::Duration latency = absl::Microseconds(500);  // of one way, a fifth more or less
    // A member that is hundreds of times slower than a real one needs a queue to match.
    std::size_t commands_pending_max = command_cost > absl::ZeroDuration()
                                           ? 320
                                           : MemberOptions().commands_pending_max;
    CoordinatorOptions client = {};
    std::uint64_t seed = 1;
    absl::Duration reply_byte_time = {};
    bool with_shortcuts = false;  // each coordinator also gets answers from one of the members
  };

  explicit OverloadScene(const Options& options) : world(options.seed) {
    world.network().SetDefaults(
        {.latency_min = 0.8 * options.latency, .latency_max = 1.2 * options.latency});
    for (std::uint64_t i = 0; i < 3; ++i) {
      auto& host = *hosts.emplace_back(&world.AddNode(absl::StrCat("n", i)));
      members_.push_back(*member::StartMember(
          {.id = host.name(),
           .cluster = "n0=n0:1,n1=n1:1,n2=n2:1",
           .assert_new = true,
           .commands_pending_max = options.commands_pending_max,
           .seed = 3 * options.seed + i,
           .incarnation = i + 1},
          std::make_unique<CostlyTransport>(host.NewTransport(), options.command_cost,
                                            options.reply_byte_time, requests_),
          host.NewStorage(), {.wall_clock = [] { return absl::FromUnixSeconds(1'900'000'000); }}));
      member::SetShortcut(*members_.back(), shortcuts.emplace_back(std::make_shared<Shortcut>()));
    }
    for (int i = 0; i < options.coordinators; ++i) {
      clients.push_back(
          *world.AddNode(absl::StrCat("c", i)).Open("tenure://n0:1,n1:1,n2:1", options.client));
      if (options.with_shortcuts)
        backends::UseShortcut(*clients.back().backend(), shortcuts[i % shortcuts.size()]);
      held_.push_back(*clients.back().mutex(absl::StrCat("held/", i)).Lock());
    }
  }
  ~OverloadScene() {
    world.RunUntil([this] { return under_way_ == 0; }, absl::Minutes(1));
  }

  // Offers calls for `period`. The result counts the calls that end meanwhile.
  Tally Offer(const Calls& calls, double per_second, absl::Duration period) {
    tally_ = {};
    for (const absl::Duration end = world.now() + period; world.now() < end;) {
      Start(calls);
      const double uniform = (static_cast<double>(world.RandomBelow(1 << 20)) + 1) / (1 << 20);
      world.RunFor(absl::Seconds(-std::log(uniform) / per_second));
    }
    return tally_;
  }
  // Makes `count` calls at once. The result counts all calls that end until none is under way.
  Tally Burst(const Calls& calls, int count) {
    tally_ = {};
    for (int i = 0; i < count; ++i) Start(calls);
    EXPECT_TRUE(world.RunUntil([this] { return under_way_ == 0; }, absl::Minutes(1)));
    return tally_;
  }

  void SetDisks(absl::Duration latency_min, absl::Duration latency_max) {
    for (auto* host : hosts) host->disk().SetLatency(latency_min, latency_max);
  }
  // Sets the latency of each way between the first coordinator and the members.
  void SetLink(absl::Duration latency_min, absl::Duration latency_max) {
    for (const char* member : {"n0:1", "n1:1", "n2:1"}) {
      world.network().SetLinkOptions("c0", member, {latency_min, latency_max});
      world.network().SetLinkOptions(member, "c0", {latency_min, latency_max});
    }
  }

  // Each coordinator has held a lock from the start.
  bool HoldersKeptTheirLocks() const { return std::ranges::all_of(held_, &LockGuard::Valid); }
  std::size_t requests() const { return requests_; }  // that all members have got
  tenure::testing::VirtualNode& Leader() {
    return *hosts.at(members_[0]->coordinator().Status()->leader.name.at(1) - '0');
  }

  tenure::testing::World world;
  std::vector<tenure::testing::VirtualNode*> hosts;
  std::vector<Coordinator> clients;
  std::vector<std::shared_ptr<Shortcut>> shortcuts;  // of the members

 private:
  static constexpr absl::Duration kHold = absl::Milliseconds(2);

  LockOptions OptionsOf(const Calls& calls) {
    if (!calls.by_stop_token) return {.wait = calls.wait};
    std::stop_source stop;
    world.After(calls.wait, [stop]() mutable { stop.request_stop(); });
    return {.cancel = stop.get_token()};
  }
  void Start(const Calls& calls) {
    Coordinator& client = clients[world.RandomBelow(clients.size())];
    std::string own = absl::StrCat(calls.prefix, ++names_);
    ++under_way_;
    const auto end = [this, start = world.now()](const absl::Status& status) {
      --under_way_;
      status.ok() ? ++tally_.served : ++tally_.failed[CauseOf(status)];
      tally_.slowest = std::max(tally_.slowest, world.now() - start);
    };
    const auto end_with_result = [end](const auto& result) { end(result.status()); };
    const auto hold = [this, end, contended = calls.contended || calls.names > 0](Guard guard) {
      end(guard.status());
      if (contended && guard.ok()) world.After(kHold, [held = std::move(guard)] {});
    };
    switch (calls.work) {
      case Work::kMutex:
        if (calls.names > 0) own = absl::StrCat("account/", world.RandomBelow(calls.names));
        return client.mutex(calls.contended ? "busy" : own).Lock(OptionsOf(calls), hold);
      case Work::kSemaphore:
        return client.semaphore("pool", calls.contended ? 3 : 10'000)
            .Acquire({.wait = calls.wait}, hold);
      case Work::kExecute:
        return client.idempotency("orders").Execute(
            own, "",
            [this](Attempt&, IdempotencyStore::ResultCallback finish) {
              world.After(kHold, [then = std::move(finish)]() mutable { std::move(then)("done"); });
            },
            {.wait = calls.wait, .lock = calls.contended ? "busy" : ""},
            [end](const absl::StatusOr<std::string>& result) { end(result.status()); });
      case Work::kGet:
        return client.shared_value("large/0").Get(calls.wait, end_with_result);
      case Work::kListValues:
        return client.ListValues({.prefix = "large/"}, calls.wait, end_with_result);
      case Work::kInspect:
        return client.mutex("large/0").Inspect(calls.wait, end_with_result);
      case Work::kListLocks:
        return client.ListLocks("", 1000, calls.wait, end_with_result);
      case Work::kSet:
        own = absl::StrCat("value/", world.RandomBelow(calls.names));
        return client.shared_value(own).Set("x", {.timeout = calls.wait}, end_with_result);
    }
  }

  std::size_t requests_ = 0;
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<LockGuard> held_;
  int names_ = 0;
  int under_way_ = 0;
  Tally tally_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_SESSION_OVERLOAD_SCENE_H_
