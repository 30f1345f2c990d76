#include "transport/net/listening_socket.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/host_port.h"
#include "base/in_use.h"
#include "base/loopback.h"
#include "base/threads/close_on_fork.h"

namespace tenure::net {
namespace {

int BindOne(const addrinfo& info, bool any_host) {
  const int fd = AboveStandardStreams(
      socket(info.ai_family, info.ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd < 0) return -1;
  const int on = 1;
  // Lets a restarted member use the port at once, although old connections may linger.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  // Takes IPv4 connections too, whatever the system's default (ipv6(7)).
  const int off = 0;
  if (any_host && info.ai_family == AF_INET6)
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  if (bind(fd, info.ai_addr, info.ai_addrlen) == 0 && listen(fd, ListeningSocket::kBacklog) == 0)
    return fd;
  const int error = errno;
  close(fd);
  errno = error;
  return -1;
}

int BoundPort(int fd) {
  sockaddr_storage bound = {};
  socklen_t size = sizeof(bound);
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) return 0;
  return ntohs(bound.ss_family == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(&bound)->sin6_port
                                           : reinterpret_cast<sockaddr_in*>(&bound)->sin_port);
}

}  // namespace

absl::Status CannotListen(const std::string& address, int error) {
  std::string what = strerror(error);
  if (error == EADDRINUSE) {
    what =
        "the port is taken by another process; stop it or choose another address. In a deployment, "
        "let the platform stop each old copy before it starts the new one";
  } else if (error == EADDRNOTAVAIL) {
    what = "this machine has no such address; bind one that it has, or 0.0.0.0";
  } else if (error == EACCES) {
    what = "not permitted; choose a port from 1024 up";
  }
  const absl::Status status =
      absl::UnavailableError(absl::StrCat("cannot listen on ", address, ": ", what));
  return error == EADDRINUSE ? WithInUse(status) : status;
}

absl::StatusOr<ListeningSocket> ListeningSocket::Open(const std::string& address,
                                                      absl::string_view flag) {
  const HostPort parts(address);
  if (!parts.PortNumber().has_value() || parts.LacksBrackets()) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", address, "' is not an address to listen on; write host:port"));
  }
  const std::string host(parts.host);  // empty: listen on all addresses
  const std::string port = absl::StrCat(*parts.PortNumber());
  addrinfo hints = {};
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &hints, &found);
  if (error != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", address, ": ", gai_strerror(error),
                     "; listen on an address of this host (`", flag, "`)"));
  }
  ListeningSocket listening;
  std::vector<const addrinfo*> choices;
  for (const addrinfo* info = found; info != nullptr; info = info->ai_next) choices.push_back(info);
  // One socket of IPv6 serves both families. IPv4 alone is for a machine without IPv6.
  std::ranges::stable_partition(choices, [&host](const addrinfo* info) {
    return host.empty() && info->ai_family == AF_INET6;
  });
  for (const addrinfo* info : choices) {
    listening.descriptor_ = OpenCloseOnFork([&] { return BindOne(*info, host.empty()); });
    if (listening.descriptor_ >= 0) break;
  }
  const int bind_error = errno;
  freeaddrinfo(found);
  if (listening.descriptor_ < 0) return CannotListen(address, bind_error);
  listening.address_ = absl::StrCat(parts.host_as_written, ":", BoundPort(listening.descriptor_));
  return listening;
}

ListeningSocket::ListeningSocket(ListeningSocket&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)), address_(std::move(other.address_)) {}

void ListeningSocket::Close() { CloseCloseOnFork(std::exchange(descriptor_, -1)); }

bool ListeningSocket::loopback() const { return IsOnLoopback(descriptor_); }

}  // namespace tenure::net
