// Remembers the intermediate authorities that clients have presented.
//
// gRPC's server always issues TLS session tickets. A ticket keeps the client's own certificate, but
// not its issuers (SSL_get_peer_cert_chain(3)). Only the process that issued a ticket accepts it,
// so that process has seen those issuers.
#ifndef TENURE_TRANSPORT_GRPC_KNOWN_ISSUERS_H_
#define TENURE_TRANSPORT_GRPC_KNOWN_ISSUERS_H_

#include <algorithm>
#include <cstddef>
#include <mutex>

#include "transport/tls/certificate.h"
#include "transport/tls/tls.h"

namespace tenure::net {

// Thread-safe.
class KnownIssuers {
 public:
  // Keeps the issuers in `presented` if `tls` trusts them. So a stranger cannot push others out.
  void Learn(const Chain& presented, const Tls& tls) {
    if (presented.empty() || !HasNew(presented)) return;
    const absl::StatusOr<Chain> verified = tls.CheckClient(presented);
    if (!verified.ok()) return;
    const std::lock_guard<std::mutex> lock(mutex_);
    for (auto issuer = verified->begin() + 1; issuer != verified->end(); ++issuer) {
      if (!Has(issuer->get())) issuers_.push_back(*issuer);
    }
    if (issuers_.size() > kIssuersMax)
      issuers_.erase(issuers_.begin(), issuers_.end() - kIssuersMax);
  }

  void AppendTo(Chain& chain) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    chain.insert(chain.end(), issuers_.begin(), issuers_.end());
  }

 private:
  static constexpr std::size_t kIssuersMax = 256;

  // gRPC may list the client's own certificate twice.
  bool HasNew(const Chain& presented) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::ranges::any_of(presented, [&](const auto& each) {
      return X509_cmp(each.get(), presented.front().get()) != 0 && !Has(each.get());
    });
  }
  bool Has(const X509* issuer) const {
    return std::ranges::any_of(
        issuers_, [issuer](const auto& each) { return X509_cmp(each.get(), issuer) == 0; });
  }

  mutable std::mutex mutex_;
  Chain issuers_;  // oldest first
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_KNOWN_ISSUERS_H_
