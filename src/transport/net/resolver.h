// Resolves host names, and has helpers for addresses. A name server may take seconds, so Resolver
// does its lookups on other threads and the loop never waits for them.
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

namespace tenure::net {

// True if `host` is an IPv4 or IPv6 address, without a port and without brackets.
bool IsIpAddress(const std::string& host);

// The host of an address, without its port and without the brackets of IPv6.
std::string HostOf(const std::string& address);

// True if the host in `address` ("host:port") is a loopback IP address or `localhost`.
bool IsLoopback(const std::string& address);

// The IP addresses of a name, in the order in which to try them. Never empty. For example,
// "10.0.0.1:7400" and "[fd00::1]:7400" for "alpha:7400".
using Addresses = absl::StatusOr<std::vector<std::string>>;

// Resolves `address` with getaddrinfo, which blocks.
Addresses LookUp(const std::string& address);

// The address to bind if others reach this machine at `address`. That is usually `address` itself.
// But a machine often resolves its own name, `host_name`, to a loopback address: Debian writes
// "127.0.1.1 NAME" into /etc/hosts. No other machine could connect there, so this returns the
// name's first other address in that case. If it has none, this returns 0.0.0.0 with the port.
std::string ListenAddress(const std::string& address, const std::string& host_name,
                          const std::function<Addresses(const std::string&)>& lookup);

// Resolves names asynchronously, and caches the answers. Use and destroy the resolver on its loop,
// or after that loop has stopped. Each lookup runs on a thread of its own, which may outlive the
// resolver.
class Resolver {
 public:
  using Lookup = std::function<Addresses(const std::string& address)>;
  using Done = absl::AnyInvocable<void(const Addresses&) &&>;

  explicit Resolver(Loop* loop, Lookup lookup = LookUp);
  ~Resolver() { IgnoreLookups(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` at once for an IP address or a cached answer. Otherwise calls `done` later on the
  // loop, unless the loop stops first. If no thread can start, the answer is the name's last known
  // addresses, or else kUnavailable.
  void Resolve(const std::string& address, Done done);
  // Call after a failure to connect. Moves the name's first cached IP address to the end of the
  // list, so that the next connection tries another address first.
  void Skip(const std::string& address);

  // Keeps the lookups that are under way from calling the loop. Call before the loop is destroyed,
  // if that happens first.
  void IgnoreLookups();

  void SetLookup(Lookup lookup) { lookup_ = std::move(lookup); }  // for tests

 private:
  struct Name {
    int lookups = 0;  // how many lookups are under way
    // If the lookups still hang at this time, Resolve starts another one in parallel.
    Instant retry_at;
    std::vector<Done> waiting;
    Addresses found = std::vector<std::string>();
    Instant until;  // when `found` expires
    // Calls of Skip since the last lookup; the cache entry expires once every address was skipped.
    std::size_t skipped = 0;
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

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_RESOLVER_H_
