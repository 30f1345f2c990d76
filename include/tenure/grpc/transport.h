// SPDX-License-Identifier: Apache-2.0
// A member's transport on gRPC's library. It works with members and clients of both transports
// (docs/operate/clients.md). Part of tenure::grpc.
//
// Without TLS, anyone who reaches the port can read and change everything. In that case, bind the
// port to a private network.
//
// Once Tenure has used gRPC, it keeps gRPC's threads and descriptors until the process ends. A
// member's port serves none of the services that you add to all gRPC servers, such as reflection.
// Your global client interceptors do run on this transport's channels.
//
// grpc/process.h has settings for the whole process that a program may want.
// docs/start/installing.md (At run time) has more.
#ifndef TENURE_GRPC_TRANSPORT_H_
#define TENURE_GRPC_TRANSPORT_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/grpc/namespace.h"
#include "tenure/network_options.h"
#include "tenure/transport.h"

namespace tenure::over_grpc {

// Creates a transport. Its Loop runs on its own thread until the transport is destroyed, so work
// can be posted before Start(). From Start() to Stop(), a second thread accepts connections. With
// TLS, a third thread reloads the files. Start() fails with kFailedPrecondition in a child of
// fork() whose parent had used gRPC.
std::unique_ptr<Transport> NewTransport(TransportOptions options = {});

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_TRANSPORT_H_
