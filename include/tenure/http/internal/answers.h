// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: reads keys, and makes, stores and replays answers. Programs do not
// include it.
#ifndef TENURE_HTTP_INTERNAL_ANSWERS_H_
#define TENURE_HTTP_INTERNAL_ANSWERS_H_

#include "tenure/internal/toolchain.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "tenure/http/types.h"
#include "tenure/idempotency.h"

namespace tenure::http::internal {

inline constexpr char kMayHaveTakenEffect[] =
    "There is no answer, but the request may have taken effect";

// RFC 9457. `title` needs no escaping.
inline Response Problem(int status, absl::string_view title, absl::Status cause = {}) {
  Response problem{status,
                   {{"Content-Type", "application/problem+json"}},
                   absl::StrCat(R"({"status": )", status, R"(, "title": ")", title, "\"}"),
                   std::move(cause)};
  if (status == 409 || status == 503) problem.headers.emplace_back("Retry-After", "1");
  if (status == 401)
    problem.headers.emplace_back("WWW-Authenticate", "Bearer");  // RFC 9110, 15.5.2
  return problem;
}

inline Response Failure(const absl::Status& cause) {
  return MayRetry(cause)
             ? Problem(503, "Send the request again, with the same Idempotency-Key", cause)
             : Problem(500, kMayHaveTakenEffect, cause);
}

// After these, the client repeats its request.
inline bool IsTemporary(int status) {
  return status >= 500 || status == 307 || status == 308 || status == 401 || status == 408 ||
         status == 409 || status == 423 || status == 425 || status == 429;
}

// After these, the client concludes that its request has no effect, and will have none.
inline bool IsDecline(int status) { return status >= 400 && !IsTemporary(status); }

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

// The answer for what the cluster or the database has said of a key.
inline Response Replay(const absl::StatusOr<std::string>& stored) {
  if (absl::IsAlreadyExists(stored.status()))
    return Problem(422, "This Idempotency-Key was used for another request", stored.status());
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

}  // namespace tenure::http::internal

#endif  // TENURE_HTTP_INTERNAL_ANSWERS_H_
