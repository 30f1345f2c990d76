// Texts about the stores and transports that this library has.
#ifndef TENURE_OPEN_SCHEMES_H_
#define TENURE_OPEN_SCHEMES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/network_options.h"

namespace tenure {

// " or etcd://... or k8s://...", with the schemes that the program has registered.
std::string FormsOfSchemes();
// The error for gRPC or etcd, which only tenure::all can have.
absl::Status NotInLibrary(absl::string_view part);
// The error for a transport that this library lacks.
absl::Status MissingTransport(TransportKind kind);

}  // namespace tenure

#endif  // TENURE_OPEN_SCHEMES_H_
