// Asio with its coroutines. Include it before any other header of Asio.
#ifndef TENURE_TESTS_SUPPORT_ASIO_COROUTINES_H_
#define TENURE_TESTS_SUPPORT_ASIO_COROUTINES_H_

#include <utility>  // Asio 1.22's awaitable.hpp needs it

// With Clang, Asio 1.22 looks only for <experimental/coroutine> (asio/detail/config.hpp).
#define ASIO_HAS_CO_AWAIT 1

#include <asio/awaitable.hpp>
#include <asio/co_spawn.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>

#endif  // TENURE_TESTS_SUPPORT_ASIO_COROUTINES_H_
