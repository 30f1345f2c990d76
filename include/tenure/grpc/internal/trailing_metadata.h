// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: reaches the trailing metadata that a handler has added. Programs do
// not include it.
#ifndef TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_
#define TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_

#include "tenure/internal/toolchain.h"

#include <grpcpp/server_context.h>

#include "tenure/grpc/internal/stored_answer.h"

namespace tenure::over_grpc::internal {
struct TrailingMetadataAccess;
}

namespace grpc {

// gRPC has no accessor for a context's trailing metadata, except one for tests of blocking
// handlers. But every ServerReader is a friend of the context (grpcpp/server_context.h), including
// this specialisation. If gRPC renames the member, this code fails to compile.
template <>
class ServerReader<::tenure::over_grpc::internal::TrailingMetadataAccess> {
 public:
  static auto& Of(::grpc::ServerContextBase& context) { return context.trailing_metadata_; }
};

}  // namespace grpc

namespace tenure::over_grpc::internal {

inline Metadata& TrailingMetadataOf(::grpc::ServerContextBase& context) {
  return ::grpc::ServerReader<TrailingMetadataAccess>::Of(context);
}

// Returns the entries that `now` has in addition to `before`. Metadata is never removed, and a
// multimap inserts a new value after the existing values of its key.
inline Metadata AddedSince(const Metadata& before, Metadata now) {
  for (const auto& entry : before) now.erase(now.lower_bound(entry.first));
  return now;
}

}  // namespace tenure::over_grpc::internal

#endif  // TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_
