// Looks up one host again and again, and decides which of its earlier addresses still count.
#ifndef TENURE_TRANSPORT_NET_HOST_LOOKUP_H_
#define TENURE_TRANSPORT_NET_HOST_LOOKUP_H_

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace tenure::net {

// The IP addresses of a name, in the order in which to try them. Never empty. For example,
// "10.0.0.1:7400" and "[fd00::1]:7400" for "alpha:7400".
using Addresses = absl::StatusOr<std::vector<std::string>>;

// The system's ways to resolve a name. The first two block.
struct NameService {
  struct Host {
    std::string canonical_name;
    std::vector<std::string> addresses;
  };
  // The greatest of several verdicts is that of them all.
  enum class Verdict : std::uint8_t { kDenied, kExists, kFailed };

  static NameService OfSystem();

  // Asks all sources of nsswitch.conf(5) for "host:port".
  std::function<absl::StatusOr<Host>(const std::string& address)> find;
  // Asks DNS alone for the A or AAAA records of a full name.
  std::function<Verdict(const std::string& name, bool ipv6)> query;
  std::function<std::vector<std::string>()> search_list;
};

// getaddrinfo hides failures. It goes on to the next domain of the search list, to the next source
// and to the other kind of address, and reports only the last result. So before this class forgets
// an address, it asks DNS for the very name and records that gave it. Thread-safe.
class HostLookup {
 public:
  explicit HostLookup(NameService service = NameService::OfSystem())
      : service_(std::move(service)) {}

  // Blocks. kNotFound: the earlier addresses are deleted. kUnavailable: they may well be right.
  Addresses Run(const std::string& address);

 private:
  NameService::Verdict VerdictOn(const std::string& host, const NameService::Host& lost) const;

  const NameService service_;
  std::mutex mutex_;
  NameService::Host known_;
};

// A single lookup.
inline Addresses LookUp(const std::string& address) { return HostLookup().Run(address); }

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_HOST_LOOKUP_H_
