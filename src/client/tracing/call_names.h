// What the log and a tracer call an operation.
#ifndef TENURE_CLIENT_TRACING_CALL_NAMES_H_
#define TENURE_CLIENT_TRACING_CALL_NAMES_H_

#include <string>

#include "absl/strings/string_view.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// CallBegin::kind, which is a literal. Empty for an operation that is neither traced nor logged.
absl::string_view KindOfCall(const Operation& operation);
// CallBegin::name.
std::string NameOfCall(const Operation& operation);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_TRACING_CALL_NAMES_H_
