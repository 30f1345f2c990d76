// SPDX-License-Identifier: Apache-2.0
// Settings for the whole process. The library does not change them by itself.
#ifndef TENURE_GRPC_PROCESS_H_
#define TENURE_GRPC_PROCESS_H_

#include "tenure/grpc/namespace.h"

namespace tenure::over_grpc {

// Stops gRPC from writing to standard error. Call it first in main(). From version 1.65 on, gRPC
// writes to Abseil's log. With those versions, this call silences Abseil's log for the whole
// process, except for fatal errors.
void SilenceGrpc();

// Raises the soft limit of open files to the hard limit. A member needs two files for each client,
// and the usual soft limit is 1,024. Child processes inherit the raised limit, which can break
// programs that use select().
void RaiseFileLimit();

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_PROCESS_H_
