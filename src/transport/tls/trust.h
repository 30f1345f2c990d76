// The authorities that a process trusts, and the certificates that they have revoked.
#ifndef TENURE_TRANSPORT_TLS_TRUST_H_
#define TENURE_TRANSPORT_TLS_TRUST_H_

#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "transport/tls/certificate.h"

namespace tenure::net {

// Requirements on a certificate, beyond a valid chain: the host or the member that it must be valid
// for. Both names are empty when a client's certificate is verified.
struct Requirements {
  std::string host = {};
  std::string member = {};  // with its domain: "n1.DOMAIN"
  bool server = false;      // verify it as a server's certificate
};

// Cheap to copy. The const methods are thread-safe. Refusals are kPermissionDenied.
class Trust {
 public:
  void SetAuthorities(const Chain& authorities);
  // Once set, only these authorities can certify members.
  void SetMemberAuthorities(const Chain& authorities);
  void SetRevocationLists(const std::vector<std::shared_ptr<X509_CRL>>& lists);

  // Verifies the first certificate of `presented`, using the others as intermediates. Returns the
  // chain from that certificate to a trusted authority. Costs one signature check per certificate.
  absl::StatusOr<Chain> Verify(const Chain& presented, const Requirements& required) const;
  // Fails if a chain from Verify has since expired or was revoked. Verifies no signature.
  absl::Status Recheck(const Chain& verified) const;
  // Fails if a chain from Verify no longer contains a trusted authority.
  absl::Status CheckAuthority(const Chain& verified) const;
  const Chain& authorities() const { return authorities_.all; }
  const Chain& member_authorities() const { return member_authorities_.all; }
  // Describes a revocation list whose next update is overdue. Empty if there is none.
  std::string OverdueList() const;

 private:
  struct RevocationList {
    std::shared_ptr<X509_CRL> list;
    std::shared_ptr<AUTHORITY_KEYID> signer;  // null if the list has no authority key id
  };

  struct Authorities {
    std::shared_ptr<X509_STORE> anchors = nullptr;
    // Authorities that another one in `all` has issued, and that are therefore not among the
    // anchors.
    Chain intermediates = {};
    Chain all = {};
  };

  static Authorities SplitAnchors(const Chain& all);
  bool IsRevoked(X509* certificate) const;

  Authorities authorities_;
  Authorities member_authorities_;
  std::vector<RevocationList> revocations_;
};

// kPermissionDenied if the certificate does not allow use by a TLS server, which a member needs.
absl::Status CheckUseByMember(X509* certificate);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TRUST_H_
