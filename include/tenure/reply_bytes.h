// SPDX-License-Identifier: Apache-2.0
// Encodes replies, for a Backend that stores them to answer a repeated command. The encoding is
// protobuf's, and later versions of Tenure read it. Both functions are thread-safe.
#ifndef TENURE_REPLY_BYTES_H_
#define TENURE_REPLY_BYTES_H_

#include "tenure/internal/toolchain.h"

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/reply.h"

namespace tenure {

std::string ReplyToBytes(const Reply& reply);
// Fails if `bytes` are malformed.
absl::StatusOr<Reply> ReplyFromBytes(absl::string_view bytes);

}  // namespace tenure

#endif  // TENURE_REPLY_BYTES_H_
