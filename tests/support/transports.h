// Chooses the transport of the real members that tests start. The environment variable
// TENURE_TEST_TRANSPORT is grpc, http2 or mixed. The default is mixed.
#ifndef TENURE_TESTS_SUPPORT_TRANSPORTS_H_
#define TENURE_TESTS_SUPPORT_TRANSPORTS_H_

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>

#include "base/require.h"
#include "gtest/gtest.h"
#include "tenure/grpc/transport.h"
#include "tenure/http2/transport.h"
#include "tenure/member_options.h"

namespace tenure::for_testing {

#ifdef TENURE_WITH_HTTP2
inline constexpr bool kHasHttp2 = true;
#else
inline constexpr bool kHasHttp2 = false;
#endif

// One bit of a hash (FNV-1a) of the running test's name. It is the same in every run. 0 outside a
// test.
inline int BitOfTestName() {
  const ::testing::TestInfo* const test = ::testing::UnitTest::GetInstance()->current_test_info();
  if (test == nullptr) return 0;
  std::uint32_t hash = 2166136261;
  for (const char letter : std::string(test->test_suite_name()) + test->name())
    hash = (hash ^ static_cast<std::uint8_t>(letter)) * 16777619;
  return static_cast<int>(hash >> 31);
}

// The transport of a cluster's member with this index. With `mixed`, the members alternate, and the
// test's name decides which transport member 0 has.
inline TransportKind TransportOf(int member) {
  const char* const variable = std::getenv("TENURE_TEST_TRANSPORT");
  const std::string chosen = variable == nullptr || *variable == '\0' ? "mixed" : variable;
  Require(chosen == "grpc" || chosen == "mixed" || (kHasHttp2 && chosen == "http2"),
          "TENURE_TEST_TRANSPORT is grpc, mixed, or http2 in a build with that part");
  const bool http2 = chosen == "mixed" ? (BitOfTestName() + member) % 2 == 1 : chosen == "http2";
  return kHasHttp2 && http2 ? TransportKind::kHttp2 : TransportKind::kGrpc;
}

// The value for `serve --transport` and for a URI's transport=.
inline std::string TransportName(TransportKind kind) {
  return kind == TransportKind::kHttp2 ? "http2" : "grpc";
}

inline std::unique_ptr<Transport> NewTransportOf([[maybe_unused]] TransportKind kind,
                                                 const TransportOptions& options = {}) {
  if constexpr (kHasHttp2) {
    if (kind == TransportKind::kHttp2) return http2::NewTransport(options);
  }
  return over_grpc::NewTransport(options);
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_TRANSPORTS_H_
