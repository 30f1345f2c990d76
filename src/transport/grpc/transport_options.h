// Checks a user's TransportOptions, and converts them to the options of the transport's parts.
#ifndef TENURE_TRANSPORT_GRPC_TRANSPORT_OPTIONS_H_
#define TENURE_TRANSPORT_GRPC_TRANSPORT_OPTIONS_H_

#include <memory>

#include "absl/status/status.h"
#include "tenure/grpc/transport.h"
#include "tenure/transport.h"
#include "transport/grpc/peer_link.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_files.h"

namespace tenure::grpc_transport {

// kInvalidArgument if the hello, silence, stall or connect timeout is below a millisecond.
absl::Status CheckTimeouts(const grpc::TransportOptions& options);

// `tls` is null for plain text.
PeerLink::Options PeerLinkOptionsOf(const grpc::TransportOptions& options,
                                    std::shared_ptr<Tls> tls);
TlsFiles TlsFilesOf(const grpc::TransportOptions& options);
TransportSecurity SecurityOf(const grpc::TransportOptions& options);

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_TRANSPORT_OPTIONS_H_
