// SPDX-License-Identifier: Apache-2.0
// An Elector campaigns for as long as it lives, and runs a function while this process leads
// (docs/use/elections.md).
//
//   tenure::Elector elector(coordinator, "scheduler", {.value = "host-7:9000"},
//                           [](tenure::Leadership& leadership) {
//                             do RunOneRound(leadership.term());
//                             while (!leadership.AwaitStop(absl::Seconds(1)));
//                           });
#ifndef TENURE_ELECTOR_H_
#define TENURE_ELECTOR_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"

namespace tenure {

struct ElectorOptions {
  // These four fields mean the same as in CampaignOptions.
  std::string value = {};
  std::uint32_t priority = 0;
  DurationArg drain_timeout = absl::Seconds(10);
  DurationArg restart_delay = absl::Seconds(1);
  // Gets each change of leader(): each new leader, and each new value. It gets std::nullopt when a
  // term ends, even if the next one begins at once. So a call follows each change of IsLeader(),
  // also in an outage, but not in Stop(). Inside a call, IsLeader() is true only if that
  // call names this Elector. It runs on a thread of the Elector, and may block. If it falls behind,
  // it misses some leaders. The Elector resigns without waiting for it, so stop your work in
  // `on_stop`. May be null.
  std::function<void(const std::optional<ElectedLeader>&)> on_leader = nullptr;
  // Gets each error: those of CampaignOptions::on_error, an exception of your functions as
  // kUnknown, and the error of status(). It runs on any thread, but only once at a time. It must
  // not block or throw. If it is null, the errors go to the default log (docs/reference/logs.md).
  std::function<void(const absl::Status&)> on_error = nullptr;
  // In place of `lead`, for work that runs on threads of your own. `on_start` runs when a term
  // begins, and should return once it has started the work. `on_stop` runs when Leadership::stop()
  // has fired, or `on_start` has thrown. It should return once the work has ended, because the
  // Elector then resigns. The Leadership lives until then. The two take turns on one thread of the
  // Elector, and may block. Each `on_start` is followed by one `on_stop`, at the latest in the
  // destructor. Either may be null.
  std::function<void(Leadership&)> on_start = nullptr;
  std::function<void()> on_stop = nullptr;
  // As in CampaignOptions. It needs `lead` or `on_stop`.
  DurationArg hold_limit = absl::InfiniteDuration();
  // The TTL of a session that only this Elector uses, and opens again after a loss. Its other
  // options are those of the implicit session. With zero, the Elector uses the implicit session.
  DurationArg ttl = absl::ZeroDuration();
};

// Campaigns for as long as it lives, and runs your function in each of its terms.
//
// Thread-safe. Has two threads.
class Elector {
 public:
  // Returns at once. Do not call it in a callback.
  //
  // `lead` runs once for each term, on a thread of the Elector, and may block. It should return
  // soon after Leadership::stop() has fired. It must not move the Leadership. When it returns or
  // throws, the Elector resigns and campaigns again. Without `lead`, each term lasts until stop()
  // fires. An Elector without `lead`, `on_start` and `on_stop` has no work to stop, so it ignores
  // the grace (SessionOptions::grace).
  //
  // `lead` may begin before the constructor returns. So declare an Elector after all members that
  // your functions use.
  [[nodiscard]] Elector(Coordinator coordinator, TextArg name, ElectorOptions options = {},
                        absl::AnyInvocable<void(Leadership&)> lead = nullptr);
  Elector(const Elector&) = delete;
  Elector& operator=(const Elector&) = delete;
  // Calls Stop().
  ~Elector();

  // Ends the Elector for good. Fires Leadership::stop(), waits for `lead` and `on_leader` to
  // return, and resigns. The leadership stays valid meanwhile, for up to `drain_timeout`. Waits up
  // to 2 s for each answer of the cluster. None of your functions runs afterwards.
  //
  // Inside one of your functions, or in another callback, it cannot wait. `lead` and `on_leader`
  // then end in the background, and a later call from elsewhere waits for them.
  void Stop();

  // True while this process certainly leads; see Leadership::Valid. Does not use the network.
  bool IsLeader() const { return term() != 0; }
  // The fencing token of this process's term. 0 unless IsLeader().
  Revision term() const;
  // For WriteOptions::if_held (shared_value.h). Unless IsLeader(), a write with it is refused.
  Hold hold() const;
  // Leadership::remaining() of this process's term. Zero unless IsLeader().
  absl::Duration remaining() const;
  // Leadership::Extend for this process's term. kFailedPrecondition between terms.
  absl::Status Extend(DurationArg at_least = absl::ZeroDuration()) const;
  // This Elector exactly while IsLeader(). Otherwise the other leader that it has last heard of,
  // which can be out of date. That can be an earlier process with this one's `value`. So use it to
  // redirect clients, and IsLeader() to decide whether to act.
  std::optional<ElectedLeader> leader() const;

  // Ends this process's term or campaign as Stop() does, but returns at once. The Elector
  // campaigns again `stay_out` after it has resigned, but no sooner than `restart_delay` allows. A
  // later call replaces that time, so StepDown() ends an infinite one. A negative time counts as
  // zero.
  void StepDown(DurationArg stay_out = absl::ZeroDuration());

  // OK while the Elector campaigns, leads or stays out, also in an outage. Otherwise it has ended:
  //   kCancelled           Stop() was called, the coordinator was shut down, or its member stopped
  //   kInvalidArgument     The name or an option is not allowed
  //   kFailedPrecondition  The coordinator is empty, the Elector was made in a callback, or this is
  //                        a child of fork()
  //   kResourceExhausted   No thread could be started
  // After other errors, such as kPermissionDenied, the Elector tries again every 5 s.
  absl::Status status() const;

 private:
  class Core;  // src/client/elections/elector.cc

  std::shared_ptr<Core> core_;
};

}  // namespace tenure

#endif  // TENURE_ELECTOR_H_
