#include "base/loopback.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "absl/strings/match.h"
#include "base/host_port.h"

namespace tenure {
namespace {

bool IsLoopbackIp(const in_addr& ip) { return ntohl(ip.s_addr) >> 24 == IN_LOOPBACKNET; }

// A socket for both families reports an IPv4 address as ::ffff:127.0.0.1.
bool IsLoopbackIp(const in6_addr& ip) {
  return IN6_IS_ADDR_V4MAPPED(&ip) ? ip.s6_addr[12] == IN_LOOPBACKNET : IN6_IS_ADDR_LOOPBACK(&ip);
}

}  // namespace

bool IsLoopback(const std::string& address) {
  const std::string host(HostPort(address).host);
  if (in_addr ip = {}; inet_pton(AF_INET, host.c_str(), &ip) == 1) return IsLoopbackIp(ip);
  if (in6_addr ip = {}; inet_pton(AF_INET6, host.c_str(), &ip) == 1) return IsLoopbackIp(ip);
  return absl::EqualsIgnoreCase(host, "localhost");
}

bool IsOnLoopback(int socket) {
  sockaddr_storage own = {};
  socklen_t size = sizeof(own);
  if (getsockname(socket, reinterpret_cast<sockaddr*>(&own), &size) != 0) return false;
  return own.ss_family == AF_INET6
             ? IsLoopbackIp(reinterpret_cast<const sockaddr_in6&>(own).sin6_addr)
             : IsLoopbackIp(reinterpret_cast<const sockaddr_in&>(own).sin_addr);
}

}  // namespace tenure
