// Parses gRPC's name for a connection, so that the acceptor can find the socket of a stream.
//
// gRPC has no handle for a connection that it was given, but ServerContext::peer() names it:
//   "fd:12"                                           the socket (before gRPC 1.72)
//   "ipv4:10.0.0.1:5000", "ipv6:%5Bfe80::1%252%5D:5000"   the remote address (since)
// grpc_server_add_channel_from_fd() in gRPC's chttp2_server.cc writes the first form, and
// ResolvedAddressToURI() in its tcp_socket_utils.cc the others. The latter writes ::ffff:10.0.0.1
// as ipv4.
#ifndef TENURE_TRANSPORT_NET_PEER_NAME_H_
#define TENURE_TRANSPORT_NET_PEER_NAME_H_

#include <sys/socket.h>

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace tenure::net {

// The descriptor number in a `name` of the form "fd:12". Nullopt for other forms.
std::optional<int> SocketIn(absl::string_view name);

// The remote IP address and port in `name`, such as "10.0.0.1 5000", without an IPv6 interface.
// Empty if `name` has no address.
std::string RemoteIn(absl::string_view name);

// The socket's remote address as "ADDRESS PORT". Empty if the socket is not connected any more.
std::string RemoteOf(int socket);
// An IPv4 or IPv6 address in that form.
std::string RemoteOf(const sockaddr_storage& remote);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_PEER_NAME_H_
