// SPDX-License-Identifier: Apache-2.0
// Makes a handler of any HTTP library idempotent, by the header Idempotency-Key. docs/use/http.md
// lists the answers, which follow draft-ietf-httpapi-idempotency-key-header.
#ifndef TENURE_HTTP_IDEMPOTENT_HANDLER_H_
#define TENURE_HTTP_IDEMPOTENT_HANDLER_H_

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "tenure/coordinator.h"
#include "tenure/idempotency.h"

namespace tenure::http {

struct Request {
  // The customer that you have authenticated. Each has keys of its own. Empty gives 401.
  std::string caller;
  std::string key;  // the value of Idempotency-Key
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

struct Options {
  using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;

  // postgres::KeysIn(connection): the handler runs in a transaction, which also stores its answer.
  // Empty: the cluster stores the answer afterwards, so a crash in between repeats the handler.
  std::function<absl::StatusOr<std::string>(const std::string& scope, const std::string& key,
                                            const std::string& fingerprint, Operation)>
      database = {};
  bool also_in_cluster = false;  // for as long as some copies run without `database`
  std::string scope = "http";    // separates services that share a cluster or a database
  // A replay has these headers of the first answer, but never Set-Cookie.
  std::vector<std::string> replayed_headers = {"Content-Type", "Content-Encoding", "Location",
                                               "ETag"};
  std::size_t request_bytes_max = 1 << 20;
  absl::Duration retention = absl::Hours(24);  // of answers in the cluster
};

namespace internal {

// RFC 9457. `title` needs no escaping.
inline Response Problem(int status, absl::string_view title, absl::Status cause = {}) {
  Response problem{status,
                   {{"Content-Type", "application/problem+json"}},
                   absl::StrCat(R"({"status": )", status, R"(, "title": ")", title, "\"}"),
                   std::move(cause)};
  if (status == 409 || status == 503) problem.headers.emplace_back("Retry-After", "1");
  return problem;
}

inline Response Failure(const absl::Status& cause, bool of_handler = false) {
  if (absl::IsAlreadyExists(cause) && !of_handler)
    return Problem(422, "This Idempotency-Key was used for another request", cause);
  return MayRetry(cause)
             ? Problem(503, "Send the request again, with the same Idempotency-Key", cause)
             : Problem(500, "There is no answer, but the request may have taken effect", cause);
}

// After these, the client repeats its request.
inline bool IsTemporary(int status) {
  return status >= 500 || status == 307 || status == 308 || status == 401 || status == 408 ||
         status == 409 || status == 423 || status == 425 || status == 429;
}

// Routers redirect between "/pay/" and "/pay", so these count as one path. Python does the same.
inline std::string FingerprintOf(const Request& request) {
  const absl::string_view target = request.target;
  const absl::string_view path = target.substr(0, target.find('?'));
  return Fingerprint(absl::StrCat(request.method, " ", absl::StripSuffix(path, "/"),
                                  target.substr(path.size()), "\n", request.body));
}

// The status, a line for each header, an empty line, and the body. Python stores the same.
inline std::string Encode(const Response& response, const Options& options) {
  std::string head = absl::StrCat(response.status, "\n");
  for (const auto& header : response.headers) {
    const auto is_named = [&](absl::string_view name) {
      return absl::EqualsIgnoreCase(header.first, name);
    };
    if (std::ranges::any_of(options.replayed_headers, is_named) && !is_named("Set-Cookie") &&
        !absl::StrContains(header.second, '\n'))
      absl::StrAppend(&head, header.first, ":", header.second, "\n");
  }
  return absl::StrCat(head, "\n", response.body);
}

inline Response Replay(const absl::StatusOr<std::string>& stored) {
  if (!stored.ok()) return Failure(stored.status());
  const std::size_t end = stored->find("\n\n");
  const std::vector<absl::string_view> lines =
      absl::StrSplit(absl::string_view(*stored).substr(0, end), '\n');
  Response response;
  if (end == std::string::npos || !absl::SimpleAtoi(lines[0], &response.status) ||
      response.status < 200 || response.status > 599)
    return Failure(absl::InternalError("what is stored is no answer: use another scope"));
  for (std::size_t i = 1; i < lines.size(); ++i) {
    response.headers.push_back(absl::StrSplit(lines[i], absl::MaxSplits(':', 1)));
  }
  response.headers.emplace_back("Idempotent-Replayed", "true");
  response.body = stored->substr(end + 2);
  return response;
}

// The draft puts the key in quotes, and most clients do not. Empty if it is not allowed.
inline absl::string_view KeyIn(absl::string_view value) {
  if (absl::StrContains(value, ',')) return "";  // a proxy has joined repeated headers
  value = absl::StripAsciiWhitespace(value);
  if (value.size() >= 2 && value.front() == '"' && value.back() == '"')
    value = value.substr(1, value.size() - 2);
  return value.size() <= 255 && std::ranges::all_of(value, absl::ascii_isprint) ? value : "";
}

}  // namespace internal

// Returns the answer to send. It runs `handler` on this thread, unless the key has an answer or
// another request runs it. Blocks for up to two round trips to the cluster. Thread-safe.
//
// A failed Status of the handler gives 503 if MayRetry, and otherwise 500. Neither that, nor a
// temporary answer such as 429, nor an exception is stored. With a `database`, they undo the
// handler's writes. The exception passes on.
inline Response RunIdempotent(const Coordinator& coordinator, const Request& request,
                              absl::FunctionRef<absl::StatusOr<Response>()> handler,
                              const Options& options = {}) {
  const std::string key(internal::KeyIn(request.key));
  if (request.caller.empty()) return internal::Problem(401, "The caller is not known");
  if (key.empty())
    return internal::Problem(
        400, "Send one Idempotency-Key of 1 to 255 ASCII characters, without a comma");
  if (request.body.size() > options.request_bytes_max)
    return internal::Problem(413, "The body is too long");

  const bool in_cluster = !options.database || options.also_in_cluster;
  const std::string fingerprint = internal::FingerprintOf(request);
  const std::string scope = options.scope + "/" + Fingerprint(request.caller);
  absl::StatusOr<Begun> begun = coordinator.idempotency(scope).Begin(
      key, fingerprint, {.retention = in_cluster ? options.retention : absl::Seconds(1)});
  // The cluster may have the fingerprint of a request that the database has refused.
  if (options.database && absl::IsAlreadyExists(begun.status()))
    return internal::Replay(
        options.database(scope, key, fingerprint, [&] { return begun.status(); }));
  if (!begun.ok()) return internal::Failure(begun.status());
  if (begun->state == Begun::State::kDone) return internal::Replay(begun->outcome.result);
  if (begun->state == Begun::State::kInProgress)
    return internal::Problem(409, "A request with this Idempotency-Key is under way");

  Response own;
  std::optional<absl::StatusOr<std::string>> offered;
  const auto run = [&] {
    absl::StatusOr<Response> made = handler();
    own = made.ok() ? *std::move(made) : internal::Failure(made.status(), /*of_handler=*/true);
    return internal::IsTemporary(own.status)
               ? offered.emplace(absl::UnavailableError("a temporary answer"))
               : offered.emplace(internal::Encode(own, options));
  };
  const absl::StatusOr<std::string> stored =
      options.database ? options.database(scope, key, fingerprint, run) : run();
  // The client gets its answer even if this fails, because a retry could run the handler again. It
  // waits for the end of the attempt, so that its next request gets no 409.
  own.cause.Update(stored.ok() && in_cluster
                       ? client_internal::StoreResult(begun->attempt, stored, absl::Seconds(5))
                       : begun->attempt.Abandon(absl::Seconds(1)));
  return offered.has_value() && *offered == stored ? own : internal::Replay(stored);
}

}  // namespace tenure::http

#endif  // TENURE_HTTP_IDEMPOTENT_HANDLER_H_
