// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: the steps of one request. tests/postgres/http_cases.py has the
// rules as a table. Programs do not include it.
#ifndef TENURE_HTTP_INTERNAL_EXCHANGE_H_
#define TENURE_HTTP_INTERNAL_EXCHANGE_H_

#include "tenure/internal/toolchain.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tenure/errors.h"
#include "tenure/http/internal/answers.h"
#include "tenure/http/types.h"
#include "tenure/idempotency.h"
#include "tenure/internal/database_keys.h"

namespace tenure::http::internal {

using client_internal::NothingToStore;
using Handler = absl::FunctionRef<absl::StatusOr<Response>()>;

// Logs once for each coordinator. It is in src/client/keys/http.cc.
void WarnIfMisplaced(const Coordinator& coordinator, const absl::Status& status);

// The answer to a request that may not begin an Exchange.
inline std::optional<Response> Screen(const Coordinator& coordinator, const Request& request,
                                      const Options& options) {
  if (!options.scope.has_value()) {
    const absl::Status why = WithMisplacedCall(absl::FailedPreconditionError(
        "http::Options needs a scope. A service that already runs without one keeps its keys only "
        "with {.scope = \"http\"}. Give a new service its name, as in {.scope = \"shop\"}"));
    WarnIfMisplaced(coordinator, why);
    return Failure(why);
  }
  if (options.admit_without_key && request.key.empty()) return std::nullopt;
  if (request.caller.empty()) return Problem(401, "The caller is not known");
  if (KeyIn(request.key).empty())
    return Problem(400, "Send one Idempotency-Key of 1 to 255 ASCII characters, without a comma");
  if (request.body.size() > options.request_bytes_max) return Problem(413, "The body is too long");
  return std::nullopt;
}

inline std::string ScopeOf(const Request& request, const Options& options) {
  return options.scope.value_or("") + "/" + Fingerprint(request.caller);
}

// Run() takes all steps, and blocks. RunIdempotentAsync takes the same steps from its callbacks.
class Exchange {
 public:
  using Stored = absl::StatusOr<std::string>;

  // Call Screen first.
  Exchange(const Request& request, const Options& options)
      : options_(options),
        scope_(ScopeOf(request, options)),
        key_(KeyIn(request.key)),
        fingerprint_(FingerprintOf(request)) {}

  bool has_key() const { return !key_.empty(); }

  // Begin and End block, unless they get a callback.
  template <typename... Done>
  auto Begin(const Coordinator& coordinator, Done... done) const {
    const absl::Duration retention =
        in_cluster() ? absl::Duration(options_.retention) : absl::Seconds(1);
    return coordinator.idempotency(scope_).Begin(
        key_, fingerprint_, {.cancel = options_.cancel, .retention = retention},
        std::move(done)...);
  }

  // Empty if the handler must run.
  std::optional<Response> AnswerWithoutHandler(const absl::StatusOr<Begun>& begun) const {
    if (!begun.ok()) return CommittedOr(Replay(begun.status()));
    if (begun->state == Begun::State::kDone) {
      const Stored& stored = begun->outcome.result;  // a failure if the answer was too long
      return stored.ok() ? Replay(stored) : CommittedOr(Replay(stored));
    }
    if (begun->state == Begun::State::kInProgress)
      return CommittedOr(Problem(409, "A request with this Idempotency-Key is under way"));
    return std::nullopt;
  }

  // Takes the handler's result, and returns what to store.
  Stored Offer(absl::StatusOr<Response> made) {
    handler_failure_ = made.status();
    own_ = made.ok() ? *std::move(made) : Failure(made.status());
    if (IsTemporary(own_.status)) return offered_.emplace(NothingToStore());
    return offered_.emplace(Encode(own_, options_));
  }

  // The client waits for the end of the attempt, so that its next request gets no 409.
  template <typename... Done>
  auto End(Attempt& attempt, const Stored& stored, Done... done) const {
    if (!stored.ok() || !in_cluster()) return attempt.Abandon(absl::Seconds(1), std::move(done)...);
    return client_internal::StoreResult(attempt, stored, absl::Seconds(5), std::move(done)...);
  }

  // The client gets its answer even if End has failed, because a retry could run the handler again.
  Response Answer(const Stored& stored, const absl::Status& ended) {
    own_.cause.Update(ended);
    return IsOwn(stored) ? own_ : Replay(stored);
  }

  Response AnswerWithoutKey(const Stored& stored) const {
    const absl::Status failure = IsOwn(stored) ? handler_failure_ : stored.status();
    if (failure.ok()) return own_;
    // Nothing protects a retry, so the answer does not ask for one.
    return Problem(500, kMayHaveTakenEffect, failure);
  }

  Response Run(const Coordinator& coordinator, Handler handler) {
    if (!has_key()) return RunWithoutKey(handler);
    if (!in_cluster()) {
      const absl::StatusOr<std::optional<std::string>> committed =
          client_internal::LookUp(options_.database, scope_, key_, fingerprint_);
      if (!committed.ok()) return Replay(committed.status());
      if (committed->has_value()) return Replay(**committed);
    }

    absl::StatusOr<Begun> begun =
        client_internal::AsWork(Begin(coordinator), client_internal::WorkRuns::kOnThisThread);
    WarnIfMisplaced(coordinator, begun.status());
    if (std::optional<Response> answer = AnswerWithoutHandler(begun)) return *std::move(answer);
    const Stored stored = HandleOnce(handler);
    return Answer(stored, End(begun->attempt, stored));
  }

 private:
  // A copy without the database stores its answers only in the cluster. Beside one, the cluster
  // comes first.
  bool in_cluster() const { return !options_.database || options_.also_in_cluster; }

  Response RunWithoutKey(Handler handler) {
    key_ = client_internal::RandomKey();
    return AnswerWithoutKey(HandleOnce(handler));
  }

  // Returns the key's answer, which may be that of another run.
  Stored HandleOnce(Handler handler) {
    if (!options_.database) return Offer(handler());
    Stored stored = InDatabase([&] { return Offer(handler()); });
    // A handler can decline because a statement has failed. Its transaction then stores nothing.
    if (IsDecline(own_.status) && !stored.ok() && !MayRetry(stored.status())) {
      stored = InDatabase([this] { return Encode(own_, options_); });
    }
    return stored;
  }

  // A committed answer counts for more than what the cluster says.
  Response CommittedOr(Response refusal) const {
    if (!options_.database) return refusal;
    const Stored stored = InDatabase([] { return NothingToStore(); });
    return stored.status() == NothingToStore() ? std::move(refusal) : Replay(stored);
  }

  Stored InDatabase(Options::Operation operation) const {
    return options_.database(scope_, key_, fingerprint_, operation);
  }
  bool IsOwn(const Stored& stored) const { return offered_.has_value() && *offered_ == stored; }

  const Options& options_;
  const std::string scope_;
  std::string key_;
  const std::string fingerprint_;

  // What the handler has given, once it has run.
  Response own_;
  absl::Status handler_failure_;
  std::optional<Stored> offered_;
};

}  // namespace tenure::http::internal

#endif  // TENURE_HTTP_INTERNAL_EXCHANGE_H_
