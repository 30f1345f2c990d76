#include "backends/etcd/rpc/targets.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "backends/etcd/rpc/signal.h"
#include "base/require.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kLookupInterval = absl::Seconds(30);

void RotateBy(std::uint64_t steps, std::vector<std::string>& queue) {
  if (queue.empty()) return;
  const auto first = queue.begin() + static_cast<std::ptrdiff_t>(steps % queue.size());
  std::ranges::rotate(queue, first);
}

void PutLast(const std::string& entry, std::vector<std::string>& queue) {
  if (std::erase(queue, entry) > 0) queue.push_back(entry);
}

// A network may drop all packets of IPv4 or of IPv6 (RFC 8305, section 4).
void AlternateFamilies(std::vector<std::string>& addresses) {
  for (auto at = addresses.begin(); at != addresses.end(); ++at) {
    const auto other = std::find_if(at, addresses.end(), [at](const std::string& address) {
      return address.starts_with('[') != at->starts_with('[');
    });
    if (other != addresses.end()) std::iter_swap(at + 1, other);
  }
}

// New addresses come first, because they have not failed yet. The others keep their order, whatever
// order the name server gives.
void MergeAddresses(const std::vector<std::string>& found, std::uint64_t seed,
                    std::vector<std::string>& queue) {
  std::vector<std::string> added = found;
  for (const std::string& known : queue) std::erase(added, known);
  RotateBy(seed, added);
  AlternateFamilies(added);
  std::erase_if(queue,
                [&](const std::string& known) { return !std::ranges::contains(found, known); });
  queue.insert(queue.begin(), added.begin(), added.end());
}

}  // namespace

Targets::Targets(Loop& loop, std::vector<std::string> endpoints, Lookup lookup, std::uint64_t seed)
    : loop_(loop), lookup_(std::move(lookup)), seed_(seed), endpoints_(std::move(endpoints)) {
  RotateBy(seed_, endpoints_);
  for (const std::string& endpoint : endpoints_) hosts_[endpoint] = std::make_shared<Host>();
}

Task<absl::StatusOr<Target>> Targets::First(absl::Duration timeout) {
  Require(!endpoints_.empty(), "an endpoint is left");
  const std::string endpoint = endpoints_.front();
  if (lookup_ == nullptr) co_return Target{endpoint, endpoint};
  if (!next_lookups_.has_value()) LookUpAll();
  const std::shared_ptr<Host> host = hosts_.at(endpoint);
  const auto over = std::make_shared<Signal>(loop_);
  // An answer that comes too late for this call serves the next one.
  lookup_(endpoint, [host, over, seed = seed_](const Addresses& found) {
    if (found.ok()) {
      MergeAddresses(*found, seed, host->addresses);
    } else {
      host->addresses.clear();
      host->failure = std::string(found.status().message());
    }
    over->Set();
  });
  const TimerHandle timer = loop_.At(loop_.Now() + timeout, [over] { over->Set(); });
  co_await over->Next();
  if (!host->addresses.empty()) co_return Target{endpoint, host->addresses.front()};
  PutLast(endpoint, endpoints_);
  co_return absl::UnavailableError(
      absl::StrCat("etcd at ", endpoint, ": ", absl::StripPrefix(host->failure, endpoint + ": ")));
}

// The Lookup then has recent addresses, should the name server fail before a member does.
void Targets::LookUpAll() {
  for (const std::string& endpoint : endpoints_) lookup_(endpoint, [](const Addresses&) {});
  next_lookups_ = loop_.At(loop_.Now() + kLookupInterval, [this] { LookUpAll(); });
}

void Targets::MoveToEnd(const Target& failed) {
  PutLast(failed.endpoint, endpoints_);
  PutLast(failed.address, hosts_.at(failed.endpoint)->addresses);
}

std::size_t Targets::count() const {
  std::size_t sum = 0;
  for (const std::string& endpoint : endpoints_)
    sum += std::max<std::size_t>(hosts_.at(endpoint)->addresses.size(), 1);
  return std::max<std::size_t>(sum, 1);
}

}  // namespace tenure::etcd
