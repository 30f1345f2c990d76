// Checks a user's TransportOptions, and converts them to the options of the transport's parts.
#ifndef TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_
#define TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_

#include <memory>

#include "absl/status/status.h"
#include "tenure/network_options.h"
#include "transport/streams/peer_link.h"
#include "transport/tls/tls.h"

namespace tenure::net {

// kInvalidArgument if the hello, silence, stall or connect timeout is below a millisecond.
absl::Status CheckTimeouts(const TransportOptions& options);

// `tls` is null for plain text.
PeerLink::Options PeerLinkOptionsOf(const TransportOptions& options, std::shared_ptr<Tls> tls);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_
