// The C functions of idempotent operations. They turn the callback form of Execute inside out: its
// `fn` ends tenure_begin, and tenure_finish calls its `finish`. So Execute's rules apply.
#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "base/sha256.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/recipient.h"
#include "c/waiter.h"
#include "client/keys/attempt_session.h"
#include "client/waiting/blocking_caller.h"

namespace c = tenure::c;

struct tenure_attempt {
  void Finish(absl::StatusOr<std::string> outcome, c::Done done) {
    if (finished.exchange(true))
      return std::move(done)(absl::FailedPreconditionError("the attempt is finished already"));
    recipient->Set(std::move(done));
    std::move(finish)(std::move(outcome));
  }

  const c::Waiter waiter;
  // The caller who waits for Execute: first that of tenure_begin, then that of tenure_finish.
  const std::shared_ptr<c::Recipient> recipient;
  // Owns `attempt`, also after its call (Execution in src/client/keys/idempotency.cc).
  tenure::IdempotencyStore::ResultCallback finish;
  tenure::Attempt& attempt;
  const tenure_guard guard{attempt};
  const std::string unique_key = attempt.unique_key();
  const std::uint64_t number = attempt.number();
  const std::string recovery_point = attempt.recovery_point();
  std::atomic<bool> finished = false;
};

namespace tenure::c {
namespace {

tenure_begin_options BeginDefaults() {
  const ExecuteOptions defaults;
  return {.wait_ms = MillisecondsOf(defaults.wait),
          .deadline_ms = MillisecondsOf(defaults.deadline),
          .retention_ms = MillisecondsOf(defaults.retention)};
}

// The arguments of tenure_begin and of tenure_begin_start.
struct BeginArguments : Arguments {
  BeginArguments(tenure_coordinator* from, tenure_slice its_scope, tenure_slice its_key,
                 tenure_slice its_fingerprint, const tenure_begin_options* asked)
      : coordinator(from),
        scope(Text(its_scope, "scope")),
        key(Text(its_key, "key")),
        fingerprint(Text(its_fingerprint, "fingerprint")),
        given(Options(asked, BeginDefaults())) {
    Given(coordinator, "coordinator");
  }

  void Begin(std::stop_token cancel, Done done) const {
    const auto recipient = std::make_shared<Recipient>();
    recipient->Set(std::move(done));
    coordinator->coordinator.idempotency(scope).Execute(
        key, fingerprint,
        [recipient, waiter = Waiter(coordinator->coordinator)](Attempt& attempt, auto finish) {
          Result result;
          result.attempt.reset(new tenure_attempt{waiter, recipient, std::move(finish), attempt});
          recipient->Deliver(std::move(result));
        },
        {.wait = wait,
         .cancel = std::move(cancel),
         .deadline = DurationOf(given.deadline_ms),
         .retention = DurationOf(given.retention_ms),
         .lock = std::string(lock)},
        [recipient](absl::StatusOr<std::string> outcome) {
          if (!outcome.ok()) return recipient->Deliver(outcome.status());
          Result result;
          result.response.reset(new tenure_bytes{*std::move(outcome)});
          recipient->Deliver(std::move(result));
        });
  }

  tenure_coordinator* const coordinator;
  const absl::string_view scope, key, fingerprint;
  const tenure_begin_options given;
  const absl::Duration wait = Wait(given.wait_ms);
  const absl::string_view lock = Text(given.lock, "lock");
};

// The thread that gets an attempt counts as the one that works on it.
tenure_attempt* ForThisThread(tenure_attempt* attempt) {
  if (attempt != nullptr) client_internal::BindWorkToThisThread(attempt->attempt);
  return attempt;
}

absl::StatusOr<std::string> OutcomeFrom(Arguments& arguments, tenure_slice response,
                                        const tenure_error* failure) {
  if (failure != nullptr) return failure->status;
  return std::string(arguments.Text(response, "response"));
}

}  // namespace
}  // namespace tenure::c

void tenure_begin_options_init(tenure_begin_options* options, size_t size) {
  c::InitOptions(options, size, c::BeginDefaults());
}

tenure_code tenure_begin(tenure_coordinator* coordinator, tenure_slice scope, tenure_slice key,
                         tenure_slice fingerprint, const tenure_begin_options* options,
                         tenure_attempt** attempt, tenure_bytes** response, tenure_error** error) {
  return c::Run(error, [&] {
    c::BeginArguments arguments(coordinator, scope, key, fingerprint, options);
    arguments.Output(attempt, "attempt");
    arguments.Output(response, "response");
    if (!arguments.ok()) return arguments.status();
    const auto begin = tenure::client_internal::BlockingCaller::Around([&](c::Done done) {
      arguments.Begin(tenure_signal::TokenOf(arguments.given.cancel), std::move(done));
    });
    absl::StatusOr<c::Result> begun = c::Waiter(coordinator->coordinator).Block(begin);
    if (begun.ok()) {
      *attempt = c::ForThisThread(begun->attempt.release());
      *response = begun->response.release();
    }
    return begun.status();
  });
}

tenure_code tenure_begin_start(tenure_coordinator* coordinator, tenure_slice scope,
                               tenure_slice key, tenure_slice fingerprint,
                               const tenure_begin_options* options, tenure_call** call,
                               tenure_error** error) {
  return c::Run(error, [&] {
    c::BeginArguments arguments(coordinator, scope, key, fingerprint, options);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    return tenure_call::Start(call, coordinator->coordinator,
                              tenure_signal::TokenOf(arguments.given.cancel),
                              [&](std::stop_token cancel, c::Done done) {
                                arguments.Begin(std::move(cancel), std::move(done));
                              });
  });
}

tenure_attempt* tenure_call_take_attempt(tenure_call* call) {
  if (call == nullptr) return nullptr;
  return c::ForThisThread(call->Take([](c::Result& of) { return of.attempt.release(); }));
}

const tenure_guard* tenure_attempt_guard(const tenure_attempt* attempt) {
  return attempt == nullptr ? nullptr : &attempt->guard;
}
tenure_slice tenure_attempt_unique_key(const tenure_attempt* attempt) {
  return attempt == nullptr ? c::kEmptySlice : c::SliceOf(attempt->unique_key);
}
uint64_t tenure_attempt_number(const tenure_attempt* attempt) {
  return attempt == nullptr ? 0 : attempt->number;
}
tenure_slice tenure_attempt_recovery_point(const tenure_attempt* attempt) {
  return attempt == nullptr ? c::kEmptySlice : c::SliceOf(attempt->recovery_point);
}

tenure_code tenure_checkpoint(tenure_attempt* attempt, tenure_slice point, int64_t timeout_ms,
                              tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(attempt, "attempt");
    const absl::string_view text = arguments.Text(point, "point");
    if (!arguments.ok()) return arguments.status();
    return attempt->attempt.Checkpoint(text, c::DurationOf(timeout_ms));
  });
}

tenure_code tenure_checkpoint_start(tenure_attempt* attempt, tenure_slice point, int64_t timeout_ms,
                                    tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(attempt, "attempt");
    const absl::string_view text = arguments.Text(point, "point");
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    return tenure_call::Start(call, [&](std::stop_token /*cancel*/, c::Done done) {
      attempt->attempt.Checkpoint(text, c::DurationOf(timeout_ms),
                                  c::WithoutResult(std::move(done)));
    });
  });
}

tenure_code tenure_finish(tenure_attempt* attempt, tenure_slice response,
                          const tenure_error* failure, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(attempt, "attempt");
    absl::StatusOr<std::string> outcome = c::OutcomeFrom(arguments, response, failure);
    if (!arguments.ok()) return arguments.status();
    const auto finish = [&](c::Done done) { attempt->Finish(std::move(outcome), std::move(done)); };
    return attempt->waiter.Block(finish).status();
  });
}

tenure_code tenure_finish_start(tenure_attempt* attempt, tenure_slice response,
                                const tenure_error* failure, tenure_call** call,
                                tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(attempt, "attempt");
    absl::StatusOr<std::string> outcome = c::OutcomeFrom(arguments, response, failure);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    return tenure_call::Start(call, [&](std::stop_token /*cancel*/, c::Done done) {
      attempt->Finish(std::move(outcome), std::move(done));
    });
  });
}

void tenure_attempt_free(tenure_attempt* attempt) { delete attempt; }

tenure_code tenure_fingerprint(tenure_slice request, tenure_bytes** fingerprint,
                               tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const absl::string_view text = arguments.Text(request, "request");
    arguments.Output(fingerprint, "fingerprint");
    absl::Status status = arguments.ok() ? tenure::CheckSha256() : arguments.status();
    if (status.ok()) *fingerprint = new tenure_bytes{tenure::Fingerprint(text)};
    return status;
  });
}
