#include "transport/net/resolver.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cmath>
#include <mutex>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/host_port.h"
#include "base/loopback.h"
#include "base/threads/fork_delay.h"
#include "base/threads/require_thread.h"
#include "base/threads/start_thread.h"
#include "transport/net/own_stack.h"

namespace tenure::net {
namespace {

// How long a successful and a failed lookup are cached. So a caller that timed out on a slow lookup
// gets the result on its retry.
constexpr absl::Duration kAnswerTtl = absl::Seconds(10);
constexpr absl::Duration kShortTtl = absl::Seconds(1);
// A lookup that hangs must not block its name forever. After this time another lookup starts in
// parallel, and the first answer is used. The time doubles for each lookup that is under way.
constexpr absl::Duration kLookupTimeout = absl::Seconds(10);
// Stale addresses are used once a lookup has taken this long. This is the client response timer of
// RFC 8767. It is short, because a fail-over may need several names in a row.
constexpr absl::Duration kStaleAfter = absl::Milliseconds(100);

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

absl::string_view FirstLabel(absl::string_view host) { return host.substr(0, host.find('.')); }

}  // namespace

bool IsIpAddress(const std::string& host) {
  unsigned char parsed[sizeof(in6_addr)];
  return inet_pton(AF_INET, host.c_str(), parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), parsed) == 1;
}

std::string HostOf(const std::string& address) { return std::string(HostPort(address).host); }

std::string ListenAddress(const std::string& address, const std::string& host_name,
                          const std::function<Addresses(const std::string&)>& lookup) {
  const std::string host = HostOf(address);
  if (!IsName(address) || host == "localhost") return address;
  const Addresses found = lookup(address);
  if (!found.ok() || !IsLoopback(found->front())) return address;
  const auto outer = std::ranges::find_if_not(*found, IsLoopback);
  if (outer != found->end()) return *outer;
  const bool own = !host_name.empty() && FirstLabel(host) == FirstLabel(host_name);
  const bool debian = absl::StartsWith(found->front(), "127.0.1.1:");
  return own || debian ? absl::StrCat("0.0.0.0:", HostPort(address).port) : address;
}

struct Resolver::Anchor {
  std::mutex mutex;
  Resolver* resolver = nullptr;  // null: the resolver is destroyed, and its loop may be too
};

Resolver::Resolver(Loop* loop, Lookup lookup, Spawn spawn)
    : loop_(loop),
      lookup_(std::move(lookup)),
      spawn_(std::move(spawn)),
      anchor_(std::make_shared<Anchor>()) {
  anchor_->resolver = this;
}

void Resolver::Stop() {
  names_.clear();
  const std::lock_guard<std::mutex> lock(anchor_->mutex);
  anchor_->resolver = nullptr;
}

void Resolver::Resolve(const std::string& address, Done done) {
  RequireOnLoop(*loop_);
  if (!IsName(address))
    return std::move(done)(std::vector<std::string>{WithoutNeedlessBrackets(address)});
  Name& name = Use(address);
  name.waiting.push_back(std::move(done));
  const Instant now = loop_->Now();
  if (!now.Reached(name.until)) return Answer(name, name.error);
  if (!name.pending() || now.Reached(name.retry_at)) {
    if (const absl::Status started = StartLookup(address, name); !started.ok())
      return Answer(name, absl::UnavailableError(absl::StrCat(address, ": ", started.message())));
  }
  if (name.waiting.size() > 1) return;
  const Instant limit = name.known.empty() ? now + kLookupTimeout : name.started_at + kStaleAfter;
  name.wait_timeout = loop_->At(limit, [&name, address] {
    Answer(name, absl::UnavailableError(absl::StrCat(address, ": no answer from the name server")));
  });
}

void Resolver::Prefetch(const std::string& address) {
  RequireOnLoop(*loop_);
  // Leaves half of the threads for names that are needed now.
  if (!IsName(address) || threads_ >= kThreadsMax / 2) return;
  Name& name = Use(address);
  if (loop_->Now().Reached(name.retry_at)) StartLookup(address, name).IgnoreError();
}

void Resolver::Skip(const std::string& address, const std::string& target) {
  const auto at = names_.find(address);
  if (at == names_.end()) return;
  Name& name = at->second;
  const auto failed = std::ranges::find(name.known, target);
  if (failed == name.known.end()) return;
  std::rotate(failed, failed + 1, name.known.end());
  // When all addresses were tried, they may have changed. A failing name server keeps its pause.
  if (++name.skipped >= name.known.size() && name.error.ok()) name.until = loop_->Now();
}

bool Resolver::IsCurrent(const std::string& address) const {
  const auto at = names_.find(address);
  if (at == names_.end()) return !IsName(address);
  return at->second.error.ok() && !loop_->Now().Reached(at->second.until);
}

std::vector<std::string> Resolver::Known(const std::string& address) const {
  const auto at = names_.find(address);
  return at == names_.end() ? std::vector<std::string>() : at->second.known;
}

Resolver::Name& Resolver::Use(const std::string& address) {
  if (names_.size() >= kNamesMax && !names_.contains(address)) EvictLeastRecentlyUsed();
  Name& name = names_[address];
  name.last_use = ++uses_;
  return name;
}

void Resolver::EvictLeastRecentlyUsed() {
  const auto oldest = absl::c_min_element(names_, [](const auto& a, const auto& b) {
    return std::pair(a.second.threads, a.second.last_use) <
           std::pair(b.second.threads, b.second.last_use);
  });
  Require(oldest->second.threads == 0, "the table has room for more names than threads");
  names_.erase(oldest);
}

// getaddrinfo cannot be cancelled, so its thread is detached.
absl::Status Resolver::StartLookup(const std::string& address, Name& name) {
  if (threads_ >= kThreadsMax)
    return absl::UnavailableError("too many lookups wait for the name server");
  absl::Status spawned = spawn_([anchor = anchor_, lookup = lookup_, host = name.host, address,
                                 number = name.started + 1] {
    Addresses found;
    {
      const ForkDelay delay;
      RunOnOwnStack([&] { found = lookup ? lookup(address) : host->Run(address); });
    }
    const std::lock_guard<std::mutex> lock(anchor->mutex);
    if (anchor->resolver == nullptr) return;
    anchor->resolver->loop_->Post([anchor, address, number, found = std::move(found)]() mutable {
      if (anchor->resolver != nullptr) anchor->resolver->OnFound(address, number, std::move(found));
    });
  });
  if (!spawned.ok()) return spawned;
  name.started_at = loop_->Now();
  name.retry_at = name.started_at + kLookupTimeout * std::exp2(name.threads);
  ++name.started;
  ++name.threads;
  ++threads_;
  return absl::OkStatus();
}

void Resolver::OnFound(const std::string& address, std::uint64_t number, Addresses found) {
  RequireOnLoop(*loop_);
  Name& name = names_[address];
  Require(name.threads > 0, "each lookup is counted");
  --name.threads;
  --threads_;
  if (number < name.ended) return;  // a later lookup has overtaken this one
  name.ended = number;
  name.skipped = 0;
  // An answer that nobody waits for is kept for an outage, and must not hide a move.
  name.until = loop_->Now() + (found.ok() && !name.waiting.empty() ? kAnswerTtl : kShortTtl);
  if (found.ok()) {
    name.known = *std::move(found);
    name.error = absl::OkStatus();
  } else {
    if (absl::IsNotFound(found.status())) name.known.clear();
    // Either error needs an operator, so neither is kUnavailable (Transport::Trouble).
    name.error = absl::NotFoundError(found.status().message());
  }
  Answer(name, name.error);
}

void Resolver::Answer(Name& name, const absl::Status& error) {
  // A copy, because a callback may call Resolve or Skip and change the entry.
  const Addresses answer = name.known.empty() ? Addresses(error) : Addresses(name.known);
  name.wait_timeout.Cancel();
  for (Done& done : std::exchange(name.waiting, {})) std::move(done)(answer);
}

}  // namespace tenure::net
