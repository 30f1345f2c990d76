// SPDX-License-Identifier: Apache-2.0
// The requests, responses and options of http::RunIdempotent (idempotent_handler.h).
#ifndef TENURE_HTTP_TYPES_H_
#define TENURE_HTTP_TYPES_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/internal/database_keys.h"

namespace tenure::http {

struct Request {
  // The customer that you have authenticated. Each has keys of its own. Empty gives 401. Give a
  // number in decimal, as Python does.
  std::string caller = {};
  std::string key = {};  // the value of Idempotency-Key; empty if there is none
  std::string method = {};
  std::string target = {};  // the path and the query
  std::string body = {};

  // Copies a std::string_view or an absl::string_view into `body`.
  void set_body(TextArg text) { body = std::string(absl::string_view(text)); }
};

struct Response {
  int status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
  absl::Status cause = {};  // what went wrong, for your log; the client does not see it
};

// Takes the result of an AsyncHandler. Call it once, from any thread.
using Finish = absl::AnyInvocable<void(absl::StatusOr<Response>) &&>;
// Starts the work of a request, and does not block.
using AsyncHandler = absl::AnyInvocable<void(Finish) &&>;

struct Options {
  using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;

  // postgres::KeysIn(connection), or a postgres::Driver's keys(): the handler runs in a
  // transaction, which also stores its response. Empty: the cluster stores the response afterwards,
  // so a crash in between repeats the handler.
  //
  // It is a std::function of (scope, key, fingerprint, Operation). One of yours must act as
  // postgres::RunOnce does, and one request can call it twice.
  client_internal::RunOnceFunction database = {};
  bool also_in_cluster = false;  // for as long as some replicas run without `database`
  // The name of your service. It separates services that share a cluster or a database. Without it,
  // each request gets 500, and Tenure logs why. Another scope has other keys, so never change that
  // of a running service.
  std::optional<std::string> scope = {};
  // A replay has these headers of the first response, but never Set-Cookie.
  std::vector<std::string> replayed_headers = {"Content-Type", "Content-Encoding", "Location",
                                               "ETag"};
  std::size_t request_bytes_max = 1 << 20;
  DurationArg retention = absl::Hours(24);  // of responses in the cluster
  // A request without a key runs the handler each time, and needs neither a caller nor the cluster.
  // With `database`, it gets its transaction under a random key.
  bool admit_without_key = false;
  // A stop request ends the wait for the cluster with 503, and the handler does not start. It does
  // not affect a handler that has started, or a request without a key.
  std::stop_token cancel = {};
};

}  // namespace tenure::http

#endif  // TENURE_HTTP_TYPES_H_
