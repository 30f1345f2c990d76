// The implementation of the transport on gRPC's library. It needs cluster.h. Link grpc++.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_GRPC_H_
#define TENURE_IMPL_GRPC_H_

#ifndef TENURE_WITH_GRPC
#error "Compile all of Tenure's parts with -DTENURE_WITH_GRPC, so that client.h uses this one"
#endif

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/grpc/remote_grpc_sources.inc"
#include "transport/grpc/transport_grpc_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_GRPC_H_
