// What the log and a tracer call an operation.
#ifndef TENURE_CLIENT_TRACING_CALL_NAMES_H_
#define TENURE_CLIENT_TRACING_CALL_NAMES_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// CallBegin::kind, which is a literal. Empty for an operation that is neither traced nor logged.
absl::string_view KindOfCall(const Operation& operation);

// The lock, election, value or idempotency key that a call is about.
class CallName {
 public:
  explicit CallName(const Operation& operation);

  std::string ForTracer() const;  // CallBegin::name
  // An idempotency key can be enough to fetch its stored outcome. So this name replaces the key by
  // the first digits of its UniqueKey().
  std::string ForLog() const;

 private:
  std::string InScope(absl::string_view name) const;

  std::optional<std::string> scope_;  // only an idempotency key has one
  std::string name_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_TRACING_CALL_NAMES_H_
