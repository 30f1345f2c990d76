// The C functions that follow the leader of an election.
#include <atomic>
#include <memory>
#include <mutex>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/leader.h"
#include "c/waiter.h"
#include "client/elections/lead_state.h"

namespace c = tenure::c;

// An Observer advances when it answers, but the user may free that call unread. So after such a
// call, a new Observer begins at the last revision that the user has taken.
struct tenure_observer {
 public:
  tenure_observer(const tenure::Coordinator& coordinator, absl::string_view name)
      : waiter(coordinator), election_(coordinator.election(name)) {}

  void Next(absl::Duration wait, const std::stop_token& cancel, c::Done done) {
    const auto step = std::make_shared<Step>();
    std::shared_ptr<tenure::Observer> replaced;  // its end runs a callback, so not under the mutex
    std::unique_lock lock(mutex_);
    if (last_->state == Step::kTaken) taken_ = last_->revision;
    if (last_->state == Step::kOpen)
      replaced =
          std::exchange(observer_, std::make_shared<tenure::Observer>(election_.Observe(taken_)));
    last_ = step;
    const std::shared_ptr<tenure::Observer> observer = observer_;
    lock.unlock();
    observer->Next(
        wait, cancel, [step, done = std::move(done)](absl::StatusOr<tenure::News> news) mutable {
          if (!news.ok()) {
            step->state = Step::kFailed;
            return std::move(done)(news.status());
          }
          step->revision = news->change.revision;
          step->gap = news->gap;
          c::Result result;
          result.leader.reset(tenure_leader::New(tenure::client_internal::LeaderOf(news->holder)));
          result.on_leader_taken = [step] { step->state = Step::kTaken; };
          std::move(done)(std::move(result));
        });
  }

  bool gap() const {
    const std::lock_guard lock(mutex_);
    return last_->state == Step::kTaken && last_->gap;
  }

  const c::Waiter waiter;

 private:
  // One call of Next.
  struct Step {
    enum State : std::uint8_t { kOpen, kFailed, kTaken };
    std::atomic<State> state = kOpen;
    tenure::Revision revision = 0;  // this and `gap` are set before kTaken
    bool gap = false;
  };

  tenure::Election election_;
  mutable std::mutex mutex_;  // guards the rest
  std::shared_ptr<tenure::Observer> observer_;
  std::shared_ptr<Step> last_ = std::make_shared<Step>();
  tenure::Revision taken_ = 0;
};

tenure_code tenure_observer_new(tenure_coordinator* coordinator, tenure_slice election,
                                tenure_observer** observer, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view name = arguments.Text(election, "election");
    arguments.Output(observer, "observer");
    if (arguments.ok()) *observer = new tenure_observer(coordinator->coordinator, name);
    return arguments.status();
  });
}

tenure_code tenure_observer_next(tenure_observer* observer, int64_t wait_ms,
                                 const tenure_signal* cancel, tenure_leader** leader,
                                 tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(observer, "observer");
    const absl::Duration wait = arguments.Wait(wait_ms);
    arguments.Output(leader, "leader");
    if (!arguments.ok()) return arguments.status();
    absl::StatusOr<c::Result> result = observer->waiter.Block([&](c::Done done) {
      observer->Next(wait, tenure_signal::TokenOf(cancel), std::move(done));
    });
    if (result.ok()) *leader = result->TakeLeader();
    return result.status();
  });
}

tenure_code tenure_observer_next_start(tenure_observer* observer, int64_t wait_ms,
                                       const tenure_signal* cancel, tenure_call** call,
                                       tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(observer, "observer");
    const absl::Duration wait = arguments.Wait(wait_ms);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    return tenure_call::Start(call, {}, tenure_signal::TokenOf(cancel),
                              [&](std::stop_token ends_wait, c::Done done) {
                                observer->Next(wait, ends_wait, std::move(done));
                              });
  });
}

bool tenure_observer_gap(const tenure_observer* observer) {
  return observer != nullptr && observer->gap();
}

void tenure_observer_free(tenure_observer* observer) { delete observer; }
