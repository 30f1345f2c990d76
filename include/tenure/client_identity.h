// SPDX-License-Identifier: Apache-2.0
// Who a client is, as a transport reports it to its member.
#ifndef TENURE_CLIENT_IDENTITY_H_
#define TENURE_CLIENT_IDENTITY_H_

#include "tenure/internal/toolchain.h"

#include <string>
#include <vector>

namespace tenure {

// The identity that a client has proved, and its address.
struct ClientIdentity {
  std::vector<std::string> names = {};  // from its certificate; empty over plain text
  std::string token_digest = {};  // the SHA-256 of its bearer token in hex; empty: it has none
  std::string address = {};       // the client's end of the connection, for logs
};

}  // namespace tenure

#endif  // TENURE_CLIENT_IDENTITY_H_
