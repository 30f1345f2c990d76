// Resolves host names, and has helpers for addresses. A name server may take seconds, so Resolver
// does its lookups on other threads and the loop never waits for them.
#ifndef TENURE_TRANSPORT_NET_RESOLVER_H_
#define TENURE_TRANSPORT_NET_RESOLVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/threads/start_thread.h"
#include "tenure/loop.h"
#include "transport/net/host_lookup.h"

namespace tenure::net {

// True if `host` is an IPv4 or IPv6 address, without a port and without brackets.
bool IsIpAddress(const std::string& host);

// The host of an address, without its port and without the brackets of IPv6.
std::string HostOf(const std::string& address);

// The address to bind if others reach this machine at `address`. That is usually `address` itself.
// But a machine often resolves its own name, `host_name`, to a loopback address: Debian writes
// "127.0.1.1 NAME" into /etc/hosts. No other machine could connect there, so this returns the
// name's first other address in that case. If it has none, this returns 0.0.0.0 with the port.
std::string ListenAddress(const std::string& address, const std::string& host_name,
                          const std::function<Addresses(const std::string&)>& lookup);

// Resolves names asynchronously, and caches the answers. Use and destroy the resolver on its loop,
// or after that loop has stopped. Each lookup runs on a thread of its own, which may outlive the
// resolver.
//
// While lookups fail or hang, the resolver gives a name's last known addresses. RFC 8767 calls them
// stale. An answer that the name has no address deletes them: Kubernetes says so of a deleted pod,
// whose address may pass to a member of another cluster. Unlike in the RFC, stale addresses have no
// maximum age, because a connection can last for months after its lookup.
class Resolver {
 public:
  using Lookup = std::function<Addresses(const std::string& address)>;
  using Spawn = std::function<absl::Status(absl::AnyInvocable<void() &&> main)>;
  using Done = absl::AnyInvocable<void(const Addresses&) &&>;

  static constexpr std::size_t kNamesMax = 256;
  static constexpr std::size_t kThreadsMax = 64;

  // Without a `lookup`, each name has a HostLookup.
  explicit Resolver(Loop* loop, Lookup lookup = nullptr,
                    Spawn spawn = std::bind_front(StartDetachedThread, "dns"));
  ~Resolver() { Stop(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` at once, or later on the loop unless the loop stops first. If the name has known
  // addresses, that takes at most 0.1 s.
  void Resolve(const std::string& address, Done done);
  // Looks up a name that may be needed later. Does nothing within 10 s of its last lookup.
  void Prefetch(const std::string& address);
  // Call after a failure to connect to the IP address `target`. Moves it to the end of the name's
  // list, so that the next connection tries another address first.
  void Skip(const std::string& address, const std::string& target);
  // False if the name has only stale addresses, or none.
  bool IsCurrent(const std::string& address) const;
  // The name's last known IP addresses.
  std::vector<std::string> Known(const std::string& address) const;

  // Keeps the lookups that are under way from calling the loop, and cancels all timers. Call before
  // the loop is destroyed, if that happens first.
  void Stop();

  void SetLookup(Lookup lookup) { lookup_ = std::move(lookup); }  // for tests

 private:
  struct Name {
    std::shared_ptr<HostLookup> host = std::make_shared<HostLookup>();
    std::vector<std::string> known;  // the last known addresses
    absl::Status error;              // of the last lookup that ended
    Instant until;                   // when the result of that lookup expires
    // Calls of Skip since the last lookup; its result expires once every address was skipped.
    std::size_t skipped = 0;
    std::uint64_t last_use = 0;

    // The numbers of the newest lookup that has started, and of the newest that has ended.
    std::uint64_t started = 0;
    std::uint64_t ended = 0;
    int threads = 0;
    Instant started_at;
    Instant retry_at;  // from then on, a lookup that hangs no longer prevents another

    std::vector<Done> waiting;
    TimerHandle wait_timeout;

    bool pending() const { return started > ended; }
  };
  // Lets a lookup thread find out whether the resolver still exists.
  struct Anchor;

  // Finds or adds the entry.
  Name& Use(const std::string& address);
  void EvictLeastRecentlyUsed();
  absl::Status StartLookup(const std::string& address, Name& name);
  void OnFound(const std::string& address, std::uint64_t number, Addresses found);
  // Gives the known addresses to all that wait, or `error` if there are none.
  static void Answer(Name& name, const absl::Status& error);

  Loop* const loop_;
  Lookup lookup_;
  const Spawn spawn_;
  const std::shared_ptr<Anchor> anchor_;
  std::map<std::string, Name> names_;
  std::uint64_t uses_ = 0;
  std::size_t threads_ = 0;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_RESOLVER_H_
