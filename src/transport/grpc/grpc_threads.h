// Keeps a limit on threads from hanging gRPC.
//
// gRPC 1.51 ignores that the system refused a thread, and counts it all the same. Its timers then
// never fire, or its shutdown waits for that thread forever (src/core/lib/iomgr/timer_manager.cc,
// src/core/lib/event_engine/thread_pool.cc). It also starts and ends a pool of threads with its
// first and last channel, which would be at each reconnection of a client.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_THREADS_H_
#define TENURE_TRANSPORT_GRPC_GRPC_THREADS_H_

#include "absl/status/status.h"

namespace tenure::grpc_transport {

// Call before using gRPC, if MayUseGrpc(). Starts gRPC's threads, which then stay until the process
// ends. kResourceExhausted if there is no room for all of them; a later call may succeed.
// Thread-safe.
absl::Status StartGrpcThreads();

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_GRPC_THREADS_H_
