// Part of idempotent_handler.h: reads the trailing metadata that a handler has added. Programs do
// not include it.
#ifndef TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_
#define TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_

#include <grpcpp/server_context.h>

#include "tenure/grpc/internal/stored_answer.h"

namespace tenure::over_grpc::internal {
struct TrailingMetadataAccess;
}

namespace grpc {

// gRPC has no function that returns this metadata, except one for tests of blocking handlers. But
// every ServerReader is a friend of the context (grpcpp/server_context.h), also one for a type of
// ours. If gRPC renames the member, this fails to compile.
template <>
class ServerReader<::tenure::over_grpc::internal::TrailingMetadataAccess> {
 public:
  static const auto& Of(const ::grpc::ServerContextBase& context) {
    return context.trailing_metadata_;
  }
};

}  // namespace grpc

namespace tenure::over_grpc::internal {

inline const Metadata& TrailingMetadataOf(const ::grpc::ServerContextBase& context) {
  return ::grpc::ServerReader<TrailingMetadataAccess>::Of(context);
}

// Metadata only grows, and a multimap puts a new value after the others of its key.
inline Metadata AddedSince(const Metadata& before, Metadata now) {
  for (const auto& entry : before) now.erase(now.lower_bound(entry.first));
  return now;
}

}  // namespace tenure::over_grpc::internal

#endif  // TENURE_GRPC_INTERNAL_TRAILING_METADATA_H_
