// SPDX-License-Identifier: Apache-2.0
// How Attempt::Fail stores a Status. Programs do not include this header.
#ifndef TENURE_INTERNAL_STORED_FAILURE_H_
#define TENURE_INTERNAL_STORED_FAILURE_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::client_internal {

// The longest outcome that a cluster stores by default. Trailers are stored only within it.
inline constexpr std::size_t kOutcomeBytesMax = 64 << 10;

// The only payload that is stored with a failure. grpc/idempotent_handler.h sets it.
inline constexpr char kStoredPayloadUrl[] = "tenure/stored-with-failure";

// Returns "<code><payload> <message>", where <code> is the number of the absl (and gRPC) status
// code. The payload is encoded as white space, four characters for a byte. The payload is left out
// if the result would be too long to store.
std::string EncodeFailure(const absl::Status& failure);

// The reverse of EncodeFailure. Never returns OK. Returns kUnknown if `stored` has another format.
absl::Status DecodeFailure(absl::string_view stored);

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_STORED_FAILURE_H_
