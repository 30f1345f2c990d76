// Checks a user's TransportOptions, and converts them to the options of the transport's parts.
#ifndef TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_
#define TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/tls_settings.h"
#include "tenure/network_options.h"
#include "transport/streams/peer_link.h"
#include "transport/tls/tls.h"

namespace tenure::net {

// kInvalidArgument if the hello, silence, stall or connect timeout is below a millisecond.
absl::Status CheckTimeouts(const TransportOptions& options);

// The address that a member binds: `listen`, or else one at which others reach `address`. May block
// on DNS.
std::string AddressToBind(const std::string& address, const std::string& listen);

// Call it for a member whose address `bound` is no loopback address. kInvalidArgument if the member
// would accept plain text there, although nobody has allowed that.
absl::Status CheckBeyondLoopback(const TlsFiles& files, const std::string& bound);
// The same for the addresses in a member's list, where a proxy may lead to a port on loopback.
absl::Status CheckListed(const TlsFiles& files, const std::vector<std::string>& listed);

// `tls` is null for plain text.
PeerLink::Options PeerLinkOptionsOf(const TransportOptions& options, std::shared_ptr<Tls> tls);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_TRANSPORT_OPTIONS_H_
