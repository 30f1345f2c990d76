// The C functions that follow the leader of an election, or a shared value.
#include <atomic>
#include <memory>
#include <mutex>
#include <type_traits>
#include <utility>
#include <variant>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/leader.h"
#include "c/value.h"
#include "c/waiter.h"
#include "client/elections/lead_state.h"

namespace c = tenure::c;

// An Observer advances when it answers, but the user may free that call unread. So after such a
// call, a new Observer begins at the last revision that the user has taken.
struct tenure_observer {
 public:
  using Subject = std::variant<tenure::Election, tenure::SharedValue>;

  tenure_observer(const tenure::Coordinator& coordinator, Subject subject)
      : waiter(coordinator), subject_(std::move(subject)) {}

  bool observes_value() const { return std::holds_alternative<tenure::SharedValue>(subject_); }

  void Next(absl::Duration wait, const std::stop_token& cancel, c::Done done) {
    const auto step = std::make_shared<Step>();
    std::shared_ptr<tenure::Observer> replaced;  // its end runs a callback, so not under the mutex
    std::unique_lock lock(mutex_);
    if (last_->state == Step::kTaken) taken_ = last_->revision;
    if (last_->state == Step::kOpen) {
      const auto observe = [after = taken_](const auto& subject) { return subject.Observe(after); };
      replaced = std::exchange(observer_,
                               std::make_shared<tenure::Observer>(std::visit(observe, subject_)));
    }
    last_ = step;
    const std::shared_ptr<tenure::Observer> observer = observer_;
    lock.unlock();
    observer->Next(wait, cancel,
                   [step, is_value = observes_value(),
                    done = std::move(done)](absl::StatusOr<tenure::News> news) mutable {
                     if (!news.ok()) {
                       step->state = Step::kFailed;
                       return std::move(done)(news.status());
                     }
                     step->revision = news->change.revision;
                     step->gap = news->gap;
                     c::Result result;
                     if (is_value) {
                       result.value.reset(new tenure_value{tenure::ValueOf(*news)});
                     } else {
                       result.leader.reset(
                           tenure_leader::New(tenure::client_internal::LeaderOf(news->holder)));
                     }
                     result.on_taken = [step] { step->state = Step::kTaken; };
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

  const Subject subject_;
  mutable std::mutex mutex_;  // guards the rest
  std::shared_ptr<tenure::Observer> observer_;
  std::shared_ptr<Step> last_ = std::make_shared<Step>();
  tenure::Revision taken_ = 0;
};

namespace {

tenure_code NewObserver(tenure_coordinator* coordinator, tenure_slice name, bool of_value,
                        tenure_observer** observer, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view text = arguments.Text(name, of_value ? "name" : "election");
    arguments.Output(observer, "observer");
    if (!arguments.ok()) return arguments.status();
    const tenure::Coordinator& own = coordinator->coordinator;
    *observer = of_value ? new tenure_observer(own, own.shared_value(text))
                         : new tenure_observer(own, own.election(text));
    return absl::OkStatus();
  });
}

// `Handle` is tenure_leader or tenure_value.
template <typename Handle>
tenure_code AwaitNext(tenure_observer* observer, int64_t wait_ms, const tenure_signal* cancel,
                      Handle** handle, Handle* (c::Result::*take)(), tenure_error** error) {
  constexpr bool kIsValue = std::is_same_v<Handle, tenure_value>;
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(observer, "observer");
    const absl::Duration wait = arguments.Wait(wait_ms);
    arguments.Output(handle, kIsValue ? "value" : "leader");
    if (observer != nullptr && observer->observes_value() != kIsValue) {
      arguments.Refuse("observer", kIsValue ? "is of an election: call tenure_observer_next"
                                            : "is of a value: call tenure_observer_next_value");
    }
    if (!arguments.ok()) return arguments.status();
    absl::StatusOr<c::Result> result = observer->waiter.Block([&](c::Done done) {
      observer->Next(wait, tenure_signal::TokenOf(cancel), std::move(done));
    });
    if (result.ok()) *handle = ((*result).*take)();
    return result.status();
  });
}

}  // namespace

tenure_code tenure_observer_new(tenure_coordinator* coordinator, tenure_slice election,
                                tenure_observer** observer, tenure_error** error) {
  return NewObserver(coordinator, election, /*of_value=*/false, observer, error);
}
tenure_code tenure_observer_new_value(tenure_coordinator* coordinator, tenure_slice name,
                                      tenure_observer** observer, tenure_error** error) {
  return NewObserver(coordinator, name, /*of_value=*/true, observer, error);
}

tenure_code tenure_observer_next(tenure_observer* observer, int64_t wait_ms,
                                 const tenure_signal* cancel, tenure_leader** leader,
                                 tenure_error** error) {
  return AwaitNext(observer, wait_ms, cancel, leader, &c::Result::TakeLeader, error);
}
tenure_code tenure_observer_next_value(tenure_observer* observer, int64_t wait_ms,
                                       const tenure_signal* cancel, tenure_value** value,
                                       tenure_error** error) {
  return AwaitNext(observer, wait_ms, cancel, value, &c::Result::TakeValue, error);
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
