// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: a call with the option `database`. Programs do not include it.
//
// A reply or a lasting failure is sent only once it is the key's committed row. So no paused run
// can book what a client has given up (tests/models/kit.pml).
#ifndef TENURE_GRPC_INTERNAL_DATABASE_CALL_H_
#define TENURE_GRPC_INTERNAL_DATABASE_CALL_H_

#include "tenure/internal/toolchain.h"

#include <grpcpp/server_context.h>
#include <grpcpp/support/status.h>

#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tenure/errors.h"
#include "tenure/grpc/internal/idempotent_call.h"
#include "tenure/grpc/internal/stored_answer.h"
#include "tenure/idempotency.h"
#include "tenure/internal/database_keys.h"

namespace tenure::over_grpc::internal {

template <typename Response>
class DatabaseCall {
 public:
  using Call = IdempotentCall<::grpc::ServerContext, Response>;
  using Handler = absl::FunctionRef<::grpc::Status(Attempt&)>;

  DatabaseCall(Call& call, IdempotencyStore store, std::string fingerprint)
      : call_(call),
        store_(std::move(store)),
        key_(call.has_key() ? call.key() : client_internal::RandomKey()),
        fingerprint_(std::move(fingerprint)) {}

  ::grpc::Status Run(Handler handler) {
    if (!call_.has_key()) {
      Attempt none;
      return Answer(HandleOnce(handler, none));
    }
    if (!call_.in_cluster()) {
      const auto committed =
          client_internal::LookUp(call_.options().database, store_.scope(), key_, fingerprint_);
      if (!committed.ok()) return Answer(committed.status());
      if (committed->has_value()) return Answer(**committed);
    }

    absl::StatusOr<Begun> begun = call_.Begin(store_, fingerprint_);
    if (!begun.ok() || begun->state == Begun::State::kInProgress || HasFailed(*begun)) {
      // A committed answer counts for more than what the cluster says. It may be too long for that.
      const Row row = InDatabase([] { return client_internal::NothingToStore(); });
      if (row.status() != client_internal::NothingToStore()) return Answer(row);
    }
    if (std::optional<::grpc::Status> answer = call_.AnswerWithoutHandler(begun)) return *answer;
    const Row row = HandleOnce(handler, begun->attempt);
    End(begun->attempt, row).IgnoreError();  // the database has the answer
    return Answer(row);
  }

 private:
  using Row = absl::StatusOr<std::string>;  // of EncodeRow, or the reason why there is none

  static bool HasFailed(const Begun& begun) {
    return begun.state == Begun::State::kDone && !begun.outcome.result.ok();
  }

  // Returns the key's answer, which may be that of another run.
  Row HandleOnce(Handler handler, Attempt& attempt) {
    Row row = InDatabase([&] {
      own_ = handler(attempt);
      return offered_.emplace(own_.ok() ? OwnRow() : client_internal::NothingToStore());
    });
    // A failure has undone the handler's writes, so it needs a transaction of its own.
    if (!own_.ok() && IsOwn(row) && call_.has_key() && call_.Stores(own_))
      row = InDatabase([this] { return offered_.emplace(OwnRow()); });
    return row;
  }

  // The client waits for the end of the attempt, so that its next call gets no ABORTED.
  absl::Status End(Attempt& attempt, const Row& row) const {
    if (!row.ok() || !call_.in_cluster()) return attempt.Abandon(absl::Seconds(1));
    return client_internal::StoreResult(attempt, DecodeRow(*row), absl::Seconds(5));
  }

  ::grpc::Status Answer(const Row& row) {
    if (IsOwn(row)) return row.ok() ? own_ : call_.Unstored(own_);
    call_.DropTrailersOfHandler();
    if (row.ok()) return call_.Replay(DecodeRow(*row));

    // The further lines of PostgreSQL's message can show rows and statements. A client takes 8 KiB
    // of trailers by default (https://grpc.io/docs/guides/metadata/).
    const absl::string_view message = row.status().message().substr(0, 1000);
    const std::string first_line(message.substr(0, message.find('\n')));
    if (absl::IsAlreadyExists(row.status())) return KeyWasReused(first_line);
    if (absl::IsUnknown(row.status())) return {::grpc::StatusCode::UNKNOWN, first_line};
    if (MayRetry(row.status())) return {::grpc::StatusCode::UNAVAILABLE, first_line};
    // The key stays open, so the client must not take this for a lasting failure.
    return {::grpc::StatusCode::INTERNAL, first_line};
  }

  Row InDatabase(client_internal::DatabaseOperation operation) const {
    return call_.options().database(store_.scope(), key_, fingerprint_, operation);
  }
  Row OwnRow() const { return EncodeRow(call_.ResultOf(own_)); }
  bool IsOwn(const Row& row) const { return offered_.has_value() && *offered_ == row; }

  Call& call_;
  const IdempotencyStore store_;
  const std::string key_;
  const std::string fingerprint_;

  // What the handler has given, once it has returned.
  ::grpc::Status own_;
  std::optional<Row> offered_;
};

}  // namespace tenure::over_grpc::internal

#endif  // TENURE_GRPC_INTERNAL_DATABASE_CALL_H_
