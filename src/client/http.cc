// The part of http::RunIdempotent that is not in its headers.
#include <atomic>

#include "absl/status/status.h"
#include "client/core/error_log.h"
#include "tenure/http/internal/exchange.h"

namespace tenure::http::internal {

void WarnOfOmittedScope(const Coordinator& coordinator) {
  static std::atomic<bool> has_warned{false};
  if (has_warned.exchange(true)) return;
  const auto log = client_internal::ErrorLogOf(coordinator, "scope", kDefaultScope);
  if (log == nullptr) return;
  log(absl::FailedPreconditionError(
      "http::Options has no scope, so this service can replay the answers of another. Give a new "
      "service its name, as in {.scope = \"shop\"}. If this one already runs, initialize the "
      "options with "
      "{.scope = \"http\"}, because another scope forgets its keys"));
}

}  // namespace tenure::http::internal
