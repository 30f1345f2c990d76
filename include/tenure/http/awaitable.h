// SPDX-License-Identifier: Apache-2.0
// `co_await` for http::RunIdempotentAsync. The rules of tenure/awaitable.h apply.
#ifndef TENURE_HTTP_AWAITABLE_H_
#define TENURE_HTTP_AWAITABLE_H_

#include <utility>

#include "tenure/awaitable.h"
#include "tenure/coordinator.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/http/types.h"

namespace tenure::co {

// Gives the response to send. It keeps copies of its arguments. Cancelling acts as
// http::Options::cancel does.
//
// `handler(finish)` typically starts a coroutine on your executor. Via and With do not change where
// `handler` itself runs. It can outlast a destroyed coroutine, so it must own what it uses.
inline Awaitable<http::Response> RunIdempotent(Coordinator coordinator, http::Request request,
                                               http::AsyncHandler handler, http::Options options) {
  return internal::AwaitWithOptions<http::Response>(
      std::move(options), [coordinator = std::move(coordinator), request = std::move(request),
                           handler = std::move(handler)](http::Options joined, auto done) mutable {
        http::RunIdempotentAsync(coordinator, request, std::move(handler), std::move(joined),
                                 std::move(done));
      });
}

}  // namespace tenure::co

#endif  // TENURE_HTTP_AWAITABLE_H_
