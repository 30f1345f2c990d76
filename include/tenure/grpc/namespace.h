// SPDX-License-Identifier: Apache-2.0
// Makes tenure::grpc an alias of gRPC's namespace ::grpc, and makes Tenure's gRPC functions and
// types visible there. So `grpc::Status` stays unambiguous after `using namespace tenure`.
#ifndef TENURE_GRPC_NAMESPACE_H_
#define TENURE_GRPC_NAMESPACE_H_

#include "tenure/internal/toolchain.h"

namespace tenure::over_grpc {}
namespace grpc {
using namespace ::tenure::over_grpc;
}
namespace tenure {
namespace grpc = ::grpc;
}

#endif  // TENURE_GRPC_NAMESPACE_H_
