#include "config/local_member.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/descriptor.h"
#include "base/host_port.h"
#include "base/threads/fork_delay.h"

namespace tenure::config {
namespace {

std::string NumericHost(const sockaddr* address, socklen_t bytes) {
  char host[NI_MAXHOST] = {};
  getnameinfo(address, bytes, host, sizeof(host), nullptr, 0, NI_NUMERICHOST);
  return host;
}

// This also finds a secondary address, which the kernel does not choose as a source. It needs a
// netlink socket, which a sandbox may forbid (getifaddrs(3)).
bool IsOfAnInterface(const addrinfo& address) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return false;
  const std::string host = NumericHost(address.ai_addr, address.ai_addrlen);
  bool found = false;
  for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || (each->ifa_flags & IFF_UP) == 0) continue;
    found |= each->ifa_addr->sa_family == address.ai_family &&
             NumericHost(each->ifa_addr, address.ai_addrlen) == host;
  }
  freeifaddrs(all);
  return found;
}

// Connecting a UDP socket sends nothing (udp(7)), but chooses the source. Empty without a route.
std::string SourceFor(const addrinfo& to) {
  const Descriptor probe(AboveStandardStreams(socket(to.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)));
  sockaddr_storage storage = {};
  auto* const from = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof(storage);
  const bool has_route = connect(probe.get(), to.ai_addr, to.ai_addrlen) == 0 &&
                         getsockname(probe.get(), from, &bytes) == 0;
  return has_route ? NumericHost(from, bytes) : "";
}

// The source is the destination itself if that is this host's (RFC 6724, section 5, rule 1).
// bind(2) would take any address under ip_nonlocal_bind.
bool IsOfThisHost(const addrinfo& to) {
  const std::string host = NumericHost(to.ai_addr, to.ai_addrlen);
  return host.starts_with("127.") || IsOfAnInterface(to) || SourceFor(to) == host;
}

// No host has a route of its own for these addresses of documentation (RFC 5737, RFC 3849).
void AppendSourcesOfDefaultRoutes(std::vector<std::string>& hosts) {
  for (const char* const far : {"203.0.113.1", "2001:db8::1"}) {
    addrinfo hints = {};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* found = nullptr;
    if (getaddrinfo(far, "9", &hints, &found) != 0) continue;
    hosts.push_back(SourceFor(*found));
    freeaddrinfo(found);
  }
}

void AppendAddressesOfInterfaces(std::vector<std::string>& hosts) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return;
  for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || (each->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
      continue;
    const int family = each->ifa_addr->sa_family;
    if (family == AF_INET) hosts.push_back(NumericHost(each->ifa_addr, sizeof(sockaddr_in)));
    if (family == AF_INET6) hosts.push_back(NumericHost(each->ifa_addr, sizeof(sockaddr_in6)));
  }
  freeifaddrs(all);
}

enum class Place : std::uint8_t { kHere, kElsewhere, kUnresolved };

Place PlaceOf(const Peer& member) {
  const ForkDelay delay;  // a replica also asks in the background
  const HostPort parts(member.address);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(std::string(parts.host).c_str(), std::string(parts.port).c_str(), &hints,
                  &found) != 0)
    return Place::kUnresolved;
  bool local = false;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next)
    local |= IsOfThisHost(*each);
  freeaddrinfo(found);
  return local ? Place::kHere : Place::kElsewhere;
}

bool IsOfThisHost(const Peer& member) { return PlaceOf(member) == Place::kHere; }

absl::StatusOr<NameByAddress> LookForName(const std::vector<Peer>& members) {
  NameByAddress found;
  for (const Peer& member : members) {
    const Place place = PlaceOf(member);
    if (place == Place::kUnresolved) found.unresolved.push_back(member.address);
    if (place != Place::kHere) continue;
    if (!found.name.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "id-from-address: the addresses of both ", found.name, " and ", member.name,
          " are this host's: give each member a host of its own, or set the id (TENURE_ID)"));
    }
    found.name = member.name;
  }
  return found;
}

}  // namespace

std::vector<Peer> LocalMembers(std::vector<Peer> members, const std::string& name) {
  const auto named = std::ranges::find(members, name, &Peer::name);
  if (named != members.end() && IsOfThisHost(*named)) return {*named};
  std::erase_if(members,
                [&name](const Peer& each) { return each.name == name || !IsOfThisHost(each); });
  return members;
}

std::optional<std::string> OwnIpAddress() {
  std::vector<std::string> hosts;
  AppendSourcesOfDefaultRoutes(hosts);
  AppendAddressesOfInterfaces(hosts);
  for (const std::string& host : hosts) {
    const bool is_link_local = host.starts_with("169.254.") || host.starts_with("fe80:");
    if (!host.empty() && !is_link_local) return host.contains(':') ? "[" + host + "]" : host;
  }
  return std::nullopt;
}

absl::StatusOr<NameByAddress> FindNameByAddress(const std::vector<Peer>& members,
                                                absl::Duration patience) {
  const auto give_up_at = std::chrono::steady_clock::now() + absl::ToChronoMilliseconds(patience);
  while (true) {
    absl::StatusOr<NameByAddress> found = LookForName(members);
    const bool may_change = found.ok() && found->name.empty();
    if (!may_change || std::chrono::steady_clock::now() >= give_up_at) return found;
    absl::SleepFor(absl::Milliseconds(250));
  }
}

}  // namespace tenure::config
