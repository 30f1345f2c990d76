// SPDX-License-Identifier: Apache-2.0
// `co_await` for http::RunIdempotentAsync. The rules of tenure/awaitable.h apply.
#ifndef TENURE_HTTP_AWAITABLE_H_
#define TENURE_HTTP_AWAITABLE_H_

#include <stop_token>
#include <type_traits>
#include <utility>

#include "tenure/awaitable.h"
#include "tenure/coordinator.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/http/types.h"

namespace tenure::co {

// Gives the response to send. `request`, `handler` and `options` must be named variables. They are
// copied. Cancelling acts as http::Options::cancel does.
//
// `handler(finish)` typically starts a coroutine on your executor. Via and With do not change where
// `handler` itself runs. It can outlast a destroyed coroutine, so it must own what it uses.
template <typename Request, typename Handler, typename Options>
  requires std::is_same_v<std::remove_const_t<Options>, http::Options>
Awaitable<http::Response> RunIdempotent(Coordinator coordinator, Request& request, Handler& handler,
                                        Options& options) {
  return Awaitable<http::Response>(
      options.cancel, [coordinator = std::move(coordinator), request = request,
                       handler = http::AsyncHandler(handler),
                       options = options](std::stop_token&& cancel, auto done) mutable {
        options.cancel = std::move(cancel);
        http::RunIdempotentAsync(coordinator, request, std::move(handler), std::move(options),
                                 std::move(done));
      });
}

}  // namespace tenure::co

#endif  // TENURE_HTTP_AWAITABLE_H_
