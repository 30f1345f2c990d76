// The C functions of an Elector.
#include "tenure/elector.h"

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/threads/start_thread.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/leader.h"
#include "c/relay.h"
#include "client/core/error_log.h"
#include "client/elections/lead_state.h"
#include "client/elections/leader_term.h"
#include "client/session/session_group.h"

namespace tenure::c {
namespace {

tenure_elector_options ElectorDefaults() {
  const ElectorOptions defaults;
  return {.drain_timeout_ms = MillisecondsOf(defaults.drain_timeout),
          .restart_delay_ms = MillisecondsOf(defaults.restart_delay)};
}

}  // namespace

// The user's callbacks.
class ElectorCallbacks : public std::enable_shared_from_this<ElectorCallbacks> {
 public:
  ElectorCallbacks(const tenure_elector_options& given, Relay::Post post,
                   std::function<void(const absl::Status&)> log)
      : given_(given), post_(std::move(post)), log_(std::move(log)) {}
  ~ElectorCallbacks() {
    if (owns_context_ && given_.free_context != nullptr) given_.free_context(given_.context);
  }
  void OwnContext() { owns_context_ = true; }
  void MarkStopped() { stopped_ = true; }
  bool stopped() const { return stopped_; }

  void Lead(const Leadership& leadership) {
    const tenure_guard term(leadership);
    if (given_.lead != nullptr) return void(RunAndReport(given_.lead, &term));
    if (RunAndReport(given_.on_start, &term)) leadership.AwaitStop();
    client_internal::LeaderTerm::StateOf(leadership).Stop();  // `on_start` may have failed
    RunAndReport(given_.on_stop);
  }
  void OnLeader(const std::optional<ElectedLeader>& elected) const {
    if (given_.on_leader == nullptr || stopped_) return;
    const std::unique_ptr<tenure_leader> leader(tenure_leader::New(elected));
    RunUsers(this, [&] { given_.on_leader(given_.context, leader.get()); });
  }
  void Report(const absl::Status& status) {
    if (status.ok()) return;
    if (log_) return log_(status);
    post_([self = shared_from_this(), error = tenure_error(status)] {
      RunUsers(self.get(), [&] { self->given_.on_error(self->given_.context, &error); });
    });
  }

 private:
  // Returns false if the callback fails.
  bool RunAndReport(auto* callback, auto... arguments) {
    if (callback == nullptr) return true;
    const absl::Status status = RunCallback(
        this, [&](tenure_error** error) { return callback(given_.context, arguments..., error); });
    Report(status);
    return status.ok();
  }

  const tenure_elector_options given_;
  const Relay::Post post_;
  const std::function<void(const absl::Status&)> log_;  // in place of `on_error`
  std::atomic<bool> owns_context_ = false;
  std::atomic<bool> stopped_ = false;
};

}  // namespace tenure::c

namespace c = tenure::c;

// The callbacks may use this handle while its Elector is made, and while that is destroyed.
struct tenure_elector {
 public:
  explicit tenure_elector(tenure::Coordinator coordinator) : coordinator_(std::move(coordinator)) {}
  ~tenure_elector() {
    std::unique_ptr<tenure::Elector> ending;
    Use([&](tenure::Elector& /*elector*/) { ending.swap(elector_); }).IgnoreError();
    ending.reset();
    errors_.Close();
  }

  absl::Status Start(absl::string_view name, std::string value,
                     const tenure_elector_options& given) {
    const std::lock_guard lock(mutex_);
    if (given.on_error != nullptr) {
      if (absl::Status started = errors_.Start(); !started.ok()) return started;
    }
    const auto callbacks = std::make_shared<c::ElectorCallbacks>(
        given, errors_.poster(),
        given.on_error != nullptr
            ? nullptr
            : tenure::client_internal::ErrorLogOf(coordinator_, "election", name));
    callbacks_ = callbacks.get();
    absl::AnyInvocable<void(tenure::Leadership&)> lead;
    if (given.lead != nullptr || given.on_start != nullptr || given.on_stop != nullptr)
      lead = [callbacks](tenure::Leadership& leadership) { callbacks->Lead(leadership); };
    elector_ = std::make_unique<tenure::Elector>(
        coordinator_, name,
        tenure::ElectorOptions{
            .value = std::move(value),
            .priority = given.priority,
            .drain_timeout = c::DurationOf(given.drain_timeout_ms),
            .restart_delay = c::DurationOf(given.restart_delay_ms),
            .on_leader = [callbacks](const auto& leader) { callbacks->OnLeader(leader); },
            .on_error = [callbacks](const absl::Status& error) { callbacks->Report(error); },
            .hold_limit = c::HoldLimitOf(given.hold_limit_ms),
            .ttl = c::DurationOf(given.ttl_ms)},
        std::move(lead));
    // The other errors come from its threads, sooner or later.
    absl::Status status = elector_->status();
    if (absl::IsFailedPrecondition(status) || absl::IsResourceExhausted(status)) return status;
    callbacks->OwnContext();
    return absl::OkStatus();
  }

  absl::Status StepDown(absl::Duration stay_out) {
    if (LogIfUnusable(tenure::client_internal::SessionsOf(coordinator_).get(),
                      "an elector's step down"))
      return absl::OkStatus();
    return Use([&](tenure::Elector& elector) {
      if (!callbacks_->stopped()) elector.StepDown(stay_out);
    });
  }

  // Elector::Stop would wait in `on_error` and in a signal's callback, whose threads it does not
  // know. So a callback only makes the Elector stay out for good.
  absl::Status Stop() {
    if (LogIfUnusable(tenure::client_internal::SessionsOf(coordinator_).get(), "an elector's stop"))
      return absl::OkStatus();
    tenure::Elector* to_await = nullptr;
    absl::Status status = Use([&](tenure::Elector& elector) {
      callbacks_->MarkStopped();
      if (IsInCallback()) return elector.StepDown(absl::InfiniteDuration());
      to_await = &elector;
    });
    if (to_await == nullptr) return status;
    to_await->Stop();  // without the mutex, which the callbacks may need
    errors_.Close();
    return status;
  }

  absl::Status Check() const {
    absl::Status status;
    status.Update(Use([&](const tenure::Elector& elector) {
      status = elector.status();
      if (callbacks_->stopped()) status.Update(absl::CancelledError("the elector was stopped"));
    }));
    return status;
  }

  // Whether a stop might wait for the caller, or keep a Loop waiting.
  bool IsInCallback() const {
    return c::CallbackOwner() == callbacks_ || c::CallbackOwner() == &c::kSignalOwner;
  }

  // Runs `use`, or says why it cannot.
  absl::Status Use(absl::FunctionRef<void(tenure::Elector&)> use) const {
    absl::Status refusal = tenure::client_internal::HandleRefusal(
        tenure::client_internal::SessionsOf(coordinator_).get());
    if (!refusal.ok()) return refusal;
    const std::lock_guard lock(mutex_);
    if (elector_ == nullptr) return absl::CancelledError("the elector is being freed");
    use(*elector_);
    return absl::OkStatus();
  }

 private:
  const tenure::Coordinator coordinator_;
  c::ElectorCallbacks* callbacks_ = nullptr;  // the Elector owns them
  c::Relay errors_;
  mutable std::recursive_mutex mutex_;  // a step down runs the callback of a signal
  std::unique_ptr<tenure::Elector> elector_;
};

void tenure_elector_options_init(tenure_elector_options* options, size_t size) {
  c::InitOptions(options, size, c::ElectorDefaults());
}

tenure_code tenure_elector_new(tenure_coordinator* coordinator, tenure_slice election,
                               const tenure_elector_options* options, tenure_elector** elector,
                               tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view name = arguments.Text(election, "election");
    const tenure_elector_options given = arguments.Options(options, c::ElectorDefaults());
    std::string value(arguments.Text(given.value, "value"));
    if (given.lead != nullptr && (given.on_start != nullptr || given.on_stop != nullptr))
      arguments.Refuse("lead", "excludes on_start and on_stop: give either it, or those two");
    if (c::HoldLimitOf(given.hold_limit_ms) != absl::InfiniteDuration() && given.lead == nullptr &&
        given.on_stop == nullptr)
      arguments.Refuse("hold_limit_ms", "needs `lead` or on_stop, whose return ends a hang");
    arguments.Output(elector, "elector");
    if (!arguments.ok()) return arguments.status();
    *elector = new tenure_elector(coordinator->coordinator);
    absl::Cleanup undo = [elector] {
      delete *elector;
      *elector = nullptr;
    };
    absl::Status started = (*elector)->Start(name, std::move(value), given);
    if (started.ok()) std::move(undo).Cancel();
    return started;
  });
}

uint64_t tenure_elector_term(const tenure_elector* elector) {
  std::uint64_t term = 0;
  if (elector != nullptr)
    c::Run(nullptr, [&] { return elector->Use([&](const auto& own) { term = own.term(); }); });
  return term;
}

int64_t tenure_elector_remaining_ms(const tenure_elector* elector) {
  absl::Duration left;
  if (elector != nullptr)
    c::Run(nullptr, [&] { return elector->Use([&](const auto& own) { left = own.remaining(); }); });
  return c::MillisecondsOf(left);
}

tenure_code tenure_elector_extend(const tenure_elector* elector, int64_t at_least_ms,
                                  tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(elector, "elector");
    absl::Status status = arguments.status();
    const auto extend = [&](const auto& own) { status = own.Extend(c::DurationOf(at_least_ms)); };
    if (status.ok()) status.Update(elector->Use(extend));
    return status;
  });
}

tenure_code tenure_elector_leader(const tenure_elector* elector, tenure_leader** leader,
                                  tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(elector, "elector");
    arguments.Output(leader, "leader");
    if (!arguments.ok()) return arguments.status();
    return elector->Use([&](const auto& own) { *leader = tenure_leader::New(own.leader()); });
  });
}

void tenure_elector_step_down(tenure_elector* elector, int64_t stay_out_ms) {
  if (elector != nullptr)
    c::Run(nullptr, [&] { return elector->StepDown(c::DurationOf(stay_out_ms)); });
}

tenure_code tenure_elector_check(const tenure_elector* elector, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(elector, "elector");
    return arguments.ok() ? elector->Check() : arguments.status();
  });
}

void tenure_elector_stop(tenure_elector* elector) {
  if (elector != nullptr) c::Run(nullptr, [&] { return elector->Stop(); });
}

void tenure_elector_free(tenure_elector* elector) {
  if (elector == nullptr || !elector->IsInCallback()) return delete elector;
  tenure_elector_step_down(elector, TENURE_FOREVER);
  // If no thread can be started, the elector stays out, and its memory is lost.
  c::Run(nullptr,
         [&] { return tenure::StartDetachedThread("cleanup", [elector] { delete elector; }); });
}
