#include "transport/net/resolver.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cmath>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/host_port.h"
#include "base/require_thread.h"
#include "base/start_thread.h"

namespace tenure::net {
namespace {

// How long a successful and a failed lookup are cached. So a caller that timed out on a slow lookup
// gets the result on its retry.
constexpr absl::Duration kAnswerTtl = absl::Seconds(10);
constexpr absl::Duration kErrorTtl = absl::Seconds(1);
// A lookup that hangs must not block its name forever. After this time another lookup starts in
// parallel, and the first answer is used. The time doubles for each lookup that is under way.
constexpr absl::Duration kLookupTimeout = absl::Seconds(10);

// True for a host name. False for IP addresses and gRPC's own forms ("unix:/...", "dns:///...").
bool IsName(const std::string& address) {
  const HostPort parts(address);
  if (parts.host.empty() || !parts.PortNumber().has_value() || absl::StrContains(address, "/"))
    return false;
  return !absl::StrContains(parts.host, ":") && !IsIpAddress(std::string(parts.host));
}

// Removes the brackets from "[127.0.0.1]:7400". gRPC accepts them only around an IPv6 address
// (SplitHostPort in its src/core/lib/gprpp/host_port.cc).
std::string WithoutNeedlessBrackets(const std::string& address) {
  const HostPort parts(address);
  if (!parts.bracketed || absl::StrContains(parts.host, ":")) return address;
  return absl::StrCat(parts.host, ":", parts.port);
}

std::string NumericAddress(const addrinfo& info) {
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (getnameinfo(info.ai_addr, info.ai_addrlen, host, sizeof(host), port, sizeof(port),
                  NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "";
  }
  return info.ai_family == AF_INET6 ? absl::StrCat("[", host, "]:", port)
                                    : absl::StrCat(host, ":", port);
}

absl::string_view FirstLabel(absl::string_view host) { return host.substr(0, host.find('.')); }

}  // namespace

bool IsIpAddress(const std::string& host) {
  unsigned char parsed[sizeof(in6_addr)];
  return inet_pton(AF_INET, host.c_str(), parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), parsed) == 1;
}

std::string HostOf(const std::string& address) { return std::string(HostPort(address).host); }

bool IsLoopback(const std::string& address) {
  const std::string host = HostOf(address);
  in_addr ipv4 = {};
  if (inet_pton(AF_INET, host.c_str(), &ipv4) == 1) return ntohl(ipv4.s_addr) >> 24 == 127;
  in6_addr ipv6 = {};
  if (inet_pton(AF_INET6, host.c_str(), &ipv6) == 1) return IN6_IS_ADDR_LOOPBACK(&ipv6);
  return host == "localhost";
}

Addresses LookUp(const std::string& address) {
  addrinfo hints = {};
  hints.ai_flags = AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* all = nullptr;
  const std::string port(HostPort(address).port);
  const int error = getaddrinfo(HostOf(address).c_str(), port.c_str(), &hints, &all);
  if (error != 0) {
    return absl::NotFoundError(
        absl::StrCat(address, ": no address is known for this host: ", gai_strerror(error)));
  }
  std::vector<std::string> found;
  for (const addrinfo* info = all; info != nullptr; info = info->ai_next) {
    std::string number = NumericAddress(*info);
    if (!number.empty() && std::find(found.begin(), found.end(), number) == found.end())
      found.push_back(std::move(number));
  }
  freeaddrinfo(all);
  if (found.empty())
    return absl::NotFoundError(absl::StrCat(address, ": no address is known for this host"));
  return found;
}

std::string ListenAddress(const std::string& address, const std::string& host_name,
                          const std::function<Addresses(const std::string&)>& lookup) {
  const std::string host = HostOf(address);
  if (!IsName(address) || host == "localhost") return address;
  const Addresses found = lookup(address);
  if (!found.ok() || !IsLoopback(found->front())) return address;
  const auto outer = std::find_if_not(found->begin(), found->end(), IsLoopback);
  if (outer != found->end()) return *outer;
  const bool own = !host_name.empty() && FirstLabel(host) == FirstLabel(host_name);
  const bool debian = absl::StartsWith(found->front(), "127.0.1.1:");
  return own || debian ? absl::StrCat("0.0.0.0:", HostPort(address).port) : address;
}

struct Resolver::Anchor {
  std::mutex mutex;
  Resolver* resolver = nullptr;  // null: the resolver is destroyed, and its loop may be too
};

Resolver::Resolver(Loop* loop, Lookup lookup)
    : loop_(loop), lookup_(std::move(lookup)), anchor_(std::make_shared<Anchor>()) {
  anchor_->resolver = this;
}

void Resolver::IgnoreLookups() {
  const std::lock_guard<std::mutex> lock(anchor_->mutex);
  anchor_->resolver = nullptr;
}

void Resolver::Resolve(const std::string& address, Done done) {
  RequireOnLoop(*loop_);
  if (!IsName(address))
    return std::move(done)(std::vector<std::string>{WithoutNeedlessBrackets(address)});
  Name& name = names_[address];
  const Instant now = loop_->Now();
  if (!now.Reached(name.until)) return std::move(done)(name.found);
  if (name.waiting.empty() || now.Reached(name.retry_at)) {
    if (const absl::Status started = StartLookup(address); !started.ok()) {
      if (name.found.ok() && !name.found->empty()) return std::move(done)(name.found);
      return std::move(done)(
          absl::UnavailableError(absl::StrCat(address, ": ", started.message())));
    }
    name.retry_at = now + kLookupTimeout * std::exp2(name.lookups++);
  }
  name.waiting.push_back(std::move(done));
}

// getaddrinfo cannot be cancelled, so its thread is detached.
absl::Status Resolver::StartLookup(const std::string& address) {
  return StartDetachedThread([anchor = anchor_, lookup = lookup_, address] {
    Addresses found = lookup(address);
    const std::lock_guard<std::mutex> lock(anchor->mutex);
    if (anchor->resolver == nullptr) return;
    anchor->resolver->loop_->Post([anchor, address, found = std::move(found)]() mutable {
      if (anchor->resolver != nullptr) anchor->resolver->OnFound(address, std::move(found));
    });
  });
}

void Resolver::OnFound(const std::string& address, Addresses found) {
  RequireOnLoop(*loop_);
  Name& name = names_[address];
  Require(name.lookups > 0, "each lookup is counted");
  --name.lookups;
  name.skipped = 0;
  name.until = loop_->Now() + (found.ok() ? kAnswerTtl : kErrorTtl);
  name.found = std::move(found);
  // A copy, because a callback may call Resolve or Skip and change the entry.
  const Addresses answer = name.found;
  for (Done& done : std::exchange(name.waiting, {})) std::move(done)(answer);
}

void Resolver::Skip(const std::string& address) {
  const auto at = names_.find(address);
  if (at == names_.end() || !at->second.found.ok() || at->second.found->empty()) return;
  Name& name = at->second;
  std::rotate(name.found->begin(), name.found->begin() + 1, name.found->end());
  // When all addresses were tried, expire the cache entry, because they may have changed.
  if (++name.skipped >= name.found->size()) name.until = loop_->Now();
}

}  // namespace tenure::net
