// Bearer tokens, which authenticate clients without a certificate.
#ifndef TENURE_TRANSPORT_TLS_BEARER_TOKEN_H_
#define TENURE_TRANSPORT_TLS_BEARER_TOKEN_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure::net {

// Reads from `file` the token to send to the member at `address`, without a byte-order mark and
// trailing white space. Empty if `file` is empty. kInvalidArgument: the file holds no token in
// UTF-8, or `tls` is false and `address` is not loopback.
// Error messages never contain the token.
absl::StatusOr<std::string> BearerTokenFor(const std::string& address, const std::string& file,
                                           bool tls);

// The SHA-256 of a token, as `sha256sum` prints it for a file without a line end.
std::string DigestOf(absl::string_view token);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_BEARER_TOKEN_H_
