// SPDX-License-Identifier: Apache-2.0
// The requests, answers and options of http::RunIdempotent (idempotent_handler.h).
#ifndef TENURE_HTTP_TYPES_H_
#define TENURE_HTTP_TYPES_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure::http {

struct Request {
  // The customer that you have authenticated. Each has keys of its own. Empty gives 401. Give a
  // number in decimal, as Python does.
  std::string caller;
  std::string key;  // the value of Idempotency-Key; empty if there is none
  std::string method;
  std::string target;  // the path and the query
  absl::string_view body;
};

struct Response {
  int status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
  absl::Status cause = {};  // what went wrong, for your log; the client does not see it
};

namespace internal {

using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;
using RunOnce = std::function<absl::StatusOr<std::string>(
    const std::string& scope, const std::string& key, const std::string& fingerprint, Operation)>;

inline constexpr char kDefaultScope[] = "http";
// Whether this process has made Options without a scope. The value alone does not tell.
inline std::atomic<bool> scope_was_omitted{false};

inline std::string OmittedScope() {
  scope_was_omitted = true;
  return kDefaultScope;
}

}  // namespace internal

// Stores answers in the handler's transaction: postgres::KeysIn(connection), or a function of yours
// that acts as postgres::RunOnce does. One request can call it twice.
struct Database : internal::RunOnce {
  Database() = default;
  template <typename Function>
  requires(!std::is_base_of_v<Database, Function> &&
           std::is_constructible_v<internal::RunOnce, Function>) Database(Function run_once)
      : internal::RunOnce(run_once) {
    if constexpr (requires { look_up = std::bind_front(&Function::LookUp, run_once); }) {
      look_up = std::bind_front(&Function::LookUp, run_once);
    }
  }

  // Reads a committed answer, so that its replay need not wait for the cluster. May be empty.
  std::function<absl::StatusOr<std::optional<std::string>>(
      const std::string& scope, const std::string& key, const std::string& fingerprint)>
      look_up;
};

struct Options {
  using Operation = internal::Operation;

  // The handler runs in a transaction, which also stores its answer. Empty: the cluster stores the
  // answer afterwards, so a crash in between repeats the handler.
  Database database = {};
  bool also_in_cluster = false;  // for as long as some copies run without `database`
  // The name of your service. It separates services that share a cluster or a database. Without it,
  // the process warns once and uses "http". Another scope has other keys, so never change that of a
  // running service.
  std::string scope = internal::OmittedScope();
  // A replay has these headers of the first answer, but never Set-Cookie.
  std::vector<std::string> replayed_headers = {"Content-Type", "Content-Encoding", "Location",
                                               "ETag"};
  std::size_t request_bytes_max = 1 << 20;
  absl::Duration retention = absl::Hours(24);  // of answers in the cluster
  // A request without a key runs the handler each time, and needs neither a caller nor the cluster.
  // With `database`, it gets its transaction under a random key.
  bool admit_without_key = false;
};

}  // namespace tenure::http

#endif  // TENURE_HTTP_TYPES_H_
