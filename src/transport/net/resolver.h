// Resolves host names. A name server may take seconds, so the loop never waits for it.
#ifndef TENURE_TRANSPORT_NET_RESOLVER_H_
#define TENURE_TRANSPORT_NET_RESOLVER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "tenure/loop.h"

namespace tenure::grpc_transport {

// True if `host` is an IPv4 or IPv6 address, without a port and without brackets.
bool IsIpAddress(const std::string& host);

// The host of an address, without its port and without the brackets of IPv6.
std::string HostOf(const std::string& address);

// True for a loopback IP address and for `localhost`.
bool IsLoopback(const std::string& address);

// The IP addresses of a name, in the order in which to try them. Never empty. For example,
// "10.0.0.1:7400" and "[fd00::1]:7400" for "alpha:7400".
using Addresses = absl::StatusOr<std::vector<std::string>>;

// Resolves `address` with getaddrinfo, which blocks.
Addresses LookUp(const std::string& address);

// The address to bind if others reach this machine at `address`. A machine often resolves its own
// name, `host_name`, to a loopback address: Debian writes "127.0.1.1 NAME" into /etc/hosts. No
// other machine could connect there, so this returns 0.0.0.0 with the port in that case.
std::string ListenAddress(const std::string& address, const std::string& host_name,
                          const std::function<Addresses(const std::string&)>& lookup);

// Belongs to one loop, and is used and destroyed on it, or after it has stopped. Each name is
// resolved on a thread of its own, which may outlive the resolver.
class Resolver {
 public:
  using Lookup = std::function<Addresses(const std::string& address)>;
  using Done = absl::AnyInvocable<void(const Addresses&) &&>;

  explicit Resolver(Loop* loop, Lookup lookup = LookUp);
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` at once for an IP address or a cached answer. Otherwise calls `done` later on the
  // loop, unless the loop stops first. If no thread can start, the answer is the name's last known
  // addresses, or else kUnavailable.
  void Resolve(const std::string& address, Done done);
  // Moves the first cached IP address of this name to the end, after a failure to connect.
  void Skip(const std::string& address);

  void SetLookup(Lookup lookup) { lookup_ = std::move(lookup); }  // for tests

 private:
  struct Name {
    int lookups = 0;   // how many lookups are under way
    Instant retry_at;  // from then on, Resolve starts another lookup in parallel
    std::vector<Done> waiting;
    Addresses found = std::vector<std::string>();
    Instant until;            // when `found` expires
    std::size_t skipped = 0;  // calls of Skip since the lookup
  };
  // Lets a lookup thread find out whether the resolver still exists.
  struct Anchor;

  absl::Status StartLookup(const std::string& address);
  void OnFound(const std::string& address, Addresses found);

  Loop* const loop_;
  Lookup lookup_;
  const std::shared_ptr<Anchor> anchor_;
  std::map<std::string, Name> names_;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_NET_RESOLVER_H_
