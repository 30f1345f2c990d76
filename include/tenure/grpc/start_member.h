// StartMember with the options of the transport and of the storage. Link tenure::all.
#ifndef TENURE_GRPC_START_MEMBER_H_
#define TENURE_GRPC_START_MEMBER_H_

#include <memory>

#include "absl/status/statusor.h"
#include "tenure/grpc/transport.h"
#include "tenure/member.h"
#include "tenure/member_options.h"

namespace tenure {

namespace sqlite {
struct StorageOptions;  // tenure/sqlite/storage.h, which is installed only with that part
}

// Like StartMember in tenure.h, with its errors:
//
//   tenure::StartMember(std::move(options), {.max_connections = 20'000});
//
// The TLS settings and the directory may stand in either argument. kInvalidArgument if two differ.
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const over_grpc::TransportOptions& transport);
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const over_grpc::TransportOptions& transport,
                                                    const sqlite::StorageOptions& storage);

}  // namespace tenure

#endif  // TENURE_GRPC_START_MEMBER_H_
