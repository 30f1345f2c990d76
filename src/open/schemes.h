// Texts about the stores that this library can open.
#ifndef TENURE_OPEN_SCHEMES_H_
#define TENURE_OPEN_SCHEMES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure {

// " or etcd://... or k8s://...", with the schemes that the program has registered.
std::string FormsOfSchemes();
// The error for gRPC or etcd, which only tenure::all can have.
absl::Status NotInLibrary(absl::string_view part, absl::string_view option);

}  // namespace tenure

#endif  // TENURE_OPEN_SCHEMES_H_
