// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: the steps of one request. tests/postgres/http_cases.py has the
// rules as a table. Programs do not include it.
#ifndef TENURE_HTTP_INTERNAL_EXCHANGE_H_
#define TENURE_HTTP_INTERNAL_EXCHANGE_H_

#include <optional>
#include <random>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "tenure/coordinator.h"
#include "tenure/http/internal/answers.h"
#include "tenure/http/types.h"
#include "tenure/idempotency.h"
#include "tenure/internal/database_keys.h"

namespace tenure::http::internal {

using Handler = absl::FunctionRef<absl::StatusOr<Response>()>;

// Logs once in a process. It is in src/client/http.cc.
void WarnOfOmittedScope(const Coordinator& coordinator);

class Exchange {
 public:
  Exchange(const Request& request, Handler handler, const Options& options)
      : handler_(handler),
        options_(options),
        scope_(options.scope + "/" + Fingerprint(request.caller)),
        key_(KeyIn(request.key)),
        fingerprint_(FingerprintOf(request)) {}

  Response Run(const Coordinator& coordinator) {
    // A copy without the database stores its answers only in the cluster. Beside one, the cluster
    // comes first.
    const bool in_cluster = !options_.database || options_.also_in_cluster;
    if (!in_cluster) {
      const absl::StatusOr<std::optional<std::string>> committed = LookUp();
      if (!committed.ok()) return Replay(committed.status());
      if (committed->has_value()) return Replay(**committed);
    }

    absl::StatusOr<Begun> begun = coordinator.idempotency(scope_).Begin(
        key_, fingerprint_, {.retention = in_cluster ? options_.retention : absl::Seconds(1)});
    if (!begun.ok()) return CommittedOr(Replay(begun.status()));
    if (begun->state == Begun::State::kDone) return Replay(begun->outcome.result);
    if (begun->state == Begun::State::kInProgress)
      return CommittedOr(Problem(409, "A request with this Idempotency-Key is under way"));

    const Stored stored = HandleOnce();
    // The client gets its answer even if this fails, because a retry could run the handler again.
    // It waits for the end of the attempt, so that its next request gets no 409.
    own_.cause.Update(stored.ok() && in_cluster
                          ? client_internal::StoreResult(begun->attempt, stored, absl::Seconds(5))
                          : begun->attempt.Abandon(absl::Seconds(1)));
    return IsOwn(stored) ? own_ : Replay(stored);
  }

  Response RunWithoutKey() {
    // No client's key has a comma.
    std::random_device random;
    key_ = absl::StrCat(random(), ",", random(), ",", random(), ",", random());
    const Stored stored = HandleOnce();
    const absl::Status failure = IsOwn(stored) ? handler_failure_ : stored.status();
    if (failure.ok()) return own_;
    // Nothing protects a retry, so the answer does not ask for one.
    return Problem(500, kMayHaveTakenEffect, failure);
  }

 private:
  using Stored = absl::StatusOr<std::string>;

  // Spares a replay the wait for the cluster. An answer that this misses is found later.
  absl::StatusOr<std::optional<std::string>> LookUp() const {
#ifdef __cpp_rtti
    if (const auto* const keys = options_.database.target<client_internal::DatabaseKeys>())
      return keys->look_up(scope_, key_, fingerprint_);
#endif
    return std::optional<std::string>();
  }

  // Returns the key's answer, which may be that of another run.
  Stored HandleOnce() {
    if (!options_.database) return Handle();
    Stored stored = InDatabase([this] { return Handle(); });
    // A handler can decline because a statement has failed. Its transaction then stores nothing.
    if (IsDecline(own_.status) && !stored.ok() && !MayRetry(stored.status())) {
      stored = InDatabase([this] { return Encode(own_, options_); });
    }
    return stored;
  }

  Stored Handle() {
    absl::StatusOr<Response> made = handler_();
    handler_failure_ = made.status();
    own_ = made.ok() ? *std::move(made) : Failure(made.status());
    if (IsTemporary(own_.status)) return offered_.emplace(NothingToStore());
    return offered_.emplace(Encode(own_, options_));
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
  // An operation that returns this has its transaction rolled back.
  static absl::Status NothingToStore() { return absl::UnavailableError("a temporary answer"); }

  const Handler handler_;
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
