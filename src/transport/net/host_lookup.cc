#include "transport/net/host_lookup.h"

#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <set>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/host_port.h"

namespace tenure::net {
namespace {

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

absl::StatusOr<NameService::Host> FindInAllSources(const std::string& address) {
  const HostPort parts(address);
  const std::string unknown = absl::StrCat(address, ": no address is known for this host");
  addrinfo hints = {};
  hints.ai_flags = AI_NUMERICSERV | AI_CANONNAME;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* all = nullptr;
  const int error =
      getaddrinfo(std::string(parts.host).c_str(), std::string(parts.port).c_str(), &hints, &all);
  if (error != 0) return absl::UnavailableError(absl::StrCat(unknown, ": ", gai_strerror(error)));
  NameService::Host host;
  if (all->ai_canonname != nullptr) host.canonical_name = all->ai_canonname;
  for (const addrinfo* info = all; info != nullptr; info = info->ai_next) {
    std::string number = NumericAddress(*info);
    if (!number.empty() && !std::ranges::contains(host.addresses, number))
      host.addresses.push_back(std::move(number));
  }
  freeaddrinfo(all);
  if (host.addresses.empty()) return absl::UnavailableError(unknown);
  return host;
}

// These calls do not use the search list (resolver(3)).
NameService::Verdict QueryDns(const std::string& name, bool ipv6) {
  std::array<unsigned char, NS_PACKETSZ> query = {};
  std::array<unsigned char, NS_PACKETSZ> answer = {};
  const int bytes = res_mkquery(ns_o_query, name.c_str(), ns_c_in, ipv6 ? ns_t_aaaa : ns_t_a,
                                nullptr, 0, nullptr, query.data(), NS_PACKETSZ);
  if (bytes < 0 || res_send(query.data(), bytes, answer.data(), NS_PACKETSZ) < NS_HFIXEDSZ)
    return NameService::Verdict::kFailed;
  HEADER header = {};
  std::memcpy(&header, answer.data(), sizeof(header));
  if (header.rcode == ns_r_nxdomain) return NameService::Verdict::kDenied;
  if (header.rcode != ns_r_noerror) return NameService::Verdict::kFailed;
  if (header.ancount != 0 || header.tc) return NameService::Verdict::kExists;
  // A referral is empty too, and says nothing about the name (RFC 2308, section 2.2).
  return header.aa || header.ra ? NameService::Verdict::kDenied : NameService::Verdict::kFailed;
}

std::vector<std::string> ReadSearchList() {
  std::vector<std::string> domains;
  if (res_init() != 0) return domains;
  for (const char* const domain : _res.dnsrch) {
    if (domain == nullptr) break;
    if (*domain != '\0' && *domain != '.') domains.emplace_back(domain);
  }
  return domains;
}

bool IsIpv6(const std::string& address) { return HostPort(address).bracketed; }

// The addresses of `before` about which `now` says nothing.
NameService::Host Unanswered(NameService::Host before, const NameService::Host& now) {
  if (!absl::EqualsIgnoreCase(before.canonical_name, now.canonical_name)) return before;
  std::erase_if(before.addresses, [&now](const std::string& address) {
    return std::ranges::contains(now.addresses, IsIpv6(address), IsIpv6);
  });
  return before;
}

}  // namespace

NameService NameService::OfSystem() { return {FindInAllSources, QueryDns, ReadSearchList}; }

Addresses HostLookup::Run(const std::string& address) {
  const absl::StatusOr<NameService::Host> found = service_.find(address);
  NameService::Host now = found.value_or(NameService::Host());
  std::unique_lock lock(mutex_);
  const NameService::Host lost = Unanswered(known_, now);
  lock.unlock();
  const NameService::Verdict verdict = VerdictOn(std::string(HostPort(address).host), lost);
  // If the records exist, a query of getaddrinfo may have failed just once.
  if (found.ok() && verdict == NameService::Verdict::kExists) {
    absl::StatusOr<NameService::Host> again = service_.find(address);
    if (!again.ok()) return again.status();
    now = *std::move(again);
  }
  lock.lock();
  if (!found.ok() && verdict != NameService::Verdict::kDenied) return found.status();
  if (verdict != NameService::Verdict::kFailed) {
    known_ = now;
    if (!found.ok()) return absl::NotFoundError(found.status().message());
    return now.addresses;
  }
  // The new addresses may be those of a namesake. But the old zone may also have failed for good.
  std::vector<std::string> both = lost.addresses;
  for (const std::string& each : now.addresses) {
    if (!std::ranges::contains(both, each)) both.push_back(each);
  }
  if (absl::EqualsIgnoreCase(lost.canonical_name, now.canonical_name)) known_.addresses = both;
  return both;
}

NameService::Verdict HostLookup::VerdictOn(const std::string& host,
                                           const NameService::Host& lost) const {
  std::set<bool> kinds;
  for (const std::string& address : lost.addresses) kinds.insert(IsIpv6(address));
  const auto ask = [&](const std::vector<std::string>& names) {
    NameService::Verdict verdict = NameService::Verdict::kDenied;
    for (const std::string& name : names) {
      for (const bool ipv6 : kinds) {
        if (verdict != NameService::Verdict::kFailed)
          verdict = std::max(verdict, service_.query(name, ipv6));
      }
    }
    return verdict;
  };
  const std::string bare(absl::StripSuffix(host, "."));
  const NameService::Verdict of_records = ask({lost.canonical_name});
  const bool is_alias = !absl::StartsWithIgnoreCase(lost.canonical_name + ".", bare + ".");
  if (!is_alias || of_records == NameService::Verdict::kDenied) return of_records;

  // The canonical name of an alias does not show which full name has led to it. systemd-resolved
  // fails each query for a single label (systemd-resolved.service(8), Protocols and routing).
  std::vector<std::string> names;
  if (bare == host) {
    for (const std::string& domain : service_.search_list())
      names.push_back(absl::StrCat(bare, ".", absl::StripSuffix(domain, ".")));
  }
  if (names.empty() || absl::StrContains(bare, ".")) names.push_back(bare);
  return ask(names);
}

}  // namespace tenure::net
