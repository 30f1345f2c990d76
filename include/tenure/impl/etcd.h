// The implementation of the backend over etcd. It needs grpc.h.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_ETCD_H_
#define TENURE_IMPL_ETCD_H_

#ifndef TENURE_WITH_ETCD
#error "Compile all of Tenure's parts with -DTENURE_WITH_ETCD, so that client.h uses this one"
#endif

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/etcd/etcd_core_sources.inc"
#include "backends/etcd/etcd_grpc_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_ETCD_H_
