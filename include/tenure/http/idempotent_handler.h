// SPDX-License-Identifier: Apache-2.0
// Makes a handler of any HTTP library idempotent, by the header Idempotency-Key. docs/use/http.md
// lists the responses, which follow draft-ietf-httpapi-idempotency-key-header.
#ifndef TENURE_HTTP_IDEMPOTENT_HANDLER_H_
#define TENURE_HTTP_IDEMPOTENT_HANDLER_H_

#include "tenure/internal/toolchain.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tenure/coordinator.h"
#include "tenure/http/internal/answers.h"
#include "tenure/http/internal/exchange.h"
#include "tenure/http/types.h"

namespace tenure::http {

// Returns the response to send. It runs `handler` on this thread, unless the key has a response or
// another request runs it. Blocks for up to two round trips to the cluster. Thread-safe.
//
// A failed Status of the handler gives 503 if MayRetry, and otherwise 500. Neither that, nor a
// temporary response such as 429, nor an exception is stored. With a `database`, they undo the
// handler's writes. The exception passes on. A decline such as 402 is stored also if a failed
// statement has ended the handler's transaction.
//
// Without a `database`, a response above 64 KiB is sent once, and its retries get 500. The client
// gets its response even if the cluster cannot store it, as after a long outage. A
// retry then runs `handler` again, and Response::cause says why.
//
// If the cluster is down, the call blocks for 5 s. A replay from the `database` does not wait,
// unless `also_in_cluster` is set.
//
// In a callback of Tenure, and in a child of fork(), it cannot ask the cluster. It then gives 500,
// logs a warning, and stores nothing.
inline Response RunIdempotent(const Coordinator& coordinator, const Request& request,
                              absl::FunctionRef<absl::StatusOr<Response>()> handler,
                              const Options& options = {}) {
  if (std::optional<Response> refusal = internal::Screen(coordinator, request, options))
    return *std::move(refusal);
  return internal::Exchange(request, options).Run(coordinator, handler);
}

// The key that a handler passes on to another service, as Attempt::unique_key: a digest of the
// scope, the caller and the key. Empty for a request without a key.
inline std::string UniqueKey(const Request& request, const Options& options) {
  const auto key = internal::KeyIn(request.key);
  return key.empty() ? "" : tenure::UniqueKey(internal::ScopeOf(request, options), key);
}

// The form of RunIdempotent that does not block, and occupies no thread. `done` gets the response
// to send. `request` needs to live only during this call. Thread-safe.
//
// `handler(finish)` starts the work, and passes its result to `finish`. `handler` runs at most once
// and `done` exactly once: on the backend's Loop, inside this call, inside `finish`, or on the
// thread that cancels. They must not block. A `finish` that is destroyed without a call counts as
// the failure kUnknown. So does an exception of `handler` before that call.
//
// `handler` can run after this call has returned, so give it its own copy of the body.
//
// Options::database blocks. With it, each request gets 500, and Tenure logs why.
void RunIdempotentAsync(const Coordinator& coordinator, const Request& request,
                        AsyncHandler handler, Options options,
                        absl::AnyInvocable<void(Response) &&> done);

}  // namespace tenure::http

#endif  // TENURE_HTTP_IDEMPOTENT_HANDLER_H_
