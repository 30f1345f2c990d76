#include "transport/net/peer_name.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/host_port.h"

namespace tenure::net {

std::optional<int> SocketIn(absl::string_view name) {
  int socket = -1;
  if (!absl::ConsumePrefix(&name, "fd:") || !absl::SimpleAtoi(name, &socket)) return std::nullopt;
  return socket;
}

std::string RemoteIn(absl::string_view name) {
  if (absl::ConsumePrefix(&name, "ipv6:")) {
    if (!absl::ConsumePrefix(&name, "%5B")) absl::ConsumePrefix(&name, "[");
  } else if (!absl::ConsumePrefix(&name, "ipv4:")) {
    return "";
  }
  const HostPort parts(name);
  if (parts.port.empty()) return "";
  // Cuts off the IPv6 interface ("%25...") and the closing bracket ("]" or "%5D") after the
  // address.
  return absl::StrCat(parts.host.substr(0, parts.host.find_first_of("%]")), " ", parts.port);
}

std::string RemoteOf(int socket) {
  sockaddr_storage remote = {};
  socklen_t size = sizeof(remote);
  if (getpeername(socket, reinterpret_cast<sockaddr*>(&remote), &size) != 0) return "";
  return RemoteOf(remote);
}

std::string RemoteOf(const sockaddr_storage& remote) {
  char text[INET6_ADDRSTRLEN] = "";
  if (remote.ss_family == AF_INET) {
    const auto& ipv4 = reinterpret_cast<const sockaddr_in&>(remote);
    inet_ntop(AF_INET, &ipv4.sin_addr, text, sizeof(text));
    return absl::StrCat(text, " ", ntohs(ipv4.sin_port));
  }
  const auto& ipv6 = reinterpret_cast<const sockaddr_in6&>(remote);
  if (IN6_IS_ADDR_V4MAPPED(&ipv6.sin6_addr)) {
    inet_ntop(AF_INET, &ipv6.sin6_addr.s6_addr[12], text, sizeof(text));
  } else {
    inet_ntop(AF_INET6, &ipv6.sin6_addr, text, sizeof(text));
  }
  return absl::StrCat(text, " ", ntohs(ipv6.sin6_port));
}

}  // namespace tenure::net
