// SPDX-License-Identifier: Apache-2.0
// A member's transport that speaks gRPC's protocol without gRPC's library: on nghttp2, OpenSSL and
// one epoll loop. It works with members and clients of both transports
// (docs/operate/clients.md). Part of tenure::http2.
//
// Without TLS, anyone who reaches the port can read and change everything. In that case, bind the
// port to a private network.
//
// Each connection may have 4 open streams, and 16 KiB of headers. It may send 2,000 HTTP/2 frames
// without data at once, and then 200 a second.
#ifndef TENURE_HTTP2_TRANSPORT_H_
#define TENURE_HTTP2_TRANSPORT_H_

#include <memory>

#include "tenure/network_options.h"
#include "tenure/transport.h"

namespace tenure::http2 {

// Creates a transport for Member::Start. StartMember does that for TransportKind::kHttp2.
//
// The transport's Loop runs on its own thread until the transport is destroyed, so work can be
// posted before Start(). A lone blocking caller of the member's coordinators runs the Loop on the
// caller's thread. From Start() to Stop(), a second thread accepts connections. With TLS, a third
// thread reloads the files. It works in a child of fork().
//
// Start() reports invalid options and TLS files as kInvalidArgument, and a process that is at its
// limit of threads or open files as kResourceExhausted.
std::unique_ptr<Transport> NewTransport(const TransportOptions& options = {});

}  // namespace tenure::http2

#endif  // TENURE_HTTP2_TRANSPORT_H_
