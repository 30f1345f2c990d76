// SPDX-License-Identifier: Apache-2.0
// StartMember with the options of the transport and of the storage. Link tenure::all or
// tenure::replica.
#ifndef TENURE_START_MEMBER_H_
#define TENURE_START_MEMBER_H_

#include "tenure/internal/toolchain.h"

#include <memory>

#include "absl/status/statusor.h"
#include "tenure/member_options.h"
#include "tenure/network_options.h"
#include "tenure/running_member.h"

namespace tenure {

namespace sqlite {
struct StorageOptions;  // in tenure/sqlite/storage.h, installed only with tenure::sqlite
}

// Like StartMember in tenure.h, and with the same errors:
//
//   tenure::StartMember(std::move(options), {.max_connections = 20'000});
//
// The TLS options and the data directory can be set in `options` or in the other arguments.
// kInvalidArgument if a setting has different values in two places.
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport);
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options,
                                                    const TransportOptions& transport,
                                                    const sqlite::StorageOptions& storage);

}  // namespace tenure

#endif  // TENURE_START_MEMBER_H_
