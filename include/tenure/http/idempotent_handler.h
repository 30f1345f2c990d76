// SPDX-License-Identifier: Apache-2.0
// Makes a handler of any HTTP library idempotent, by the header Idempotency-Key. docs/use/http.md
// lists the answers, which follow draft-ietf-httpapi-idempotency-key-header.
#ifndef TENURE_HTTP_IDEMPOTENT_HANDLER_H_
#define TENURE_HTTP_IDEMPOTENT_HANDLER_H_

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tenure/coordinator.h"
#include "tenure/http/internal/answers.h"
#include "tenure/http/internal/exchange.h"
#include "tenure/http/types.h"

namespace tenure::http {

// Returns the answer to send. It runs `handler` on this thread, unless the key has an answer or
// another request runs it. Blocks for up to two round trips to the cluster. Thread-safe.
//
// A failed Status of the handler gives 503 if MayRetry, and otherwise 500. Neither that, nor a
// temporary answer such as 429, nor an exception is stored. With a `database`, they undo the
// handler's writes. The exception passes on. A decline such as 402 is stored also if a failed
// statement has ended the handler's transaction.
inline Response RunIdempotent(const Coordinator& coordinator, const Request& request,
                              absl::FunctionRef<absl::StatusOr<Response>()> handler,
                              const Options& options = {}) {
  if (options.scope == internal::kDefaultScope && internal::scope_was_omitted)
    internal::WarnOfOmittedScope(coordinator);
  if (options.admit_without_key && request.key.empty())
    return internal::Exchange(request, handler, options).RunWithoutKey();

  if (request.caller.empty()) return internal::Problem(401, "The caller is not known");
  if (internal::KeyIn(request.key).empty())
    return internal::Problem(
        400, "Send one Idempotency-Key of 1 to 255 ASCII characters, without a comma");
  if (request.body.size() > options.request_bytes_max)
    return internal::Problem(413, "The body is too long");
  return internal::Exchange(request, handler, options).Run(coordinator);
}

}  // namespace tenure::http

#endif  // TENURE_HTTP_IDEMPOTENT_HANDLER_H_
