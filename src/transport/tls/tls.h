// Mutual TLS: authenticates each connection.
//
// A certificate is valid if a trusted authority issued it, and it is neither weak, expired nor
// revoked.
// - A client needs a valid certificate, or else a bearer token that the member knows.
// - Member n1 needs a valid certificate for n1.DOMAIN, or n1, without a wildcard. Each member takes
//   DOMAIN from its own certificate, so each cluster can have its own domain.
// - A client accepts a member whose certificate is valid for the host that the client called.
// With a secret, the certificates come from that (secret.h). A client then accepts any member,
// because only this cluster has the secret.
// This class checks certificates instead of the handshake, so that both sides learn the reason for
// a refusal.
#ifndef TENURE_TRANSPORT_TLS_TLS_H_
#define TENURE_TRANSPORT_TLS_TLS_H_

#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "transport/tls/certificate.h"
#include "transport/tls/tls_files.h"

namespace tenure::net {

// Thread-safe, except for the Begin calls. Refusals are kPermissionDenied.
class Tls {
 public:
  // Reads and checks the TLS files. Returns null, for plain text, if no file is named.
  // kInvalidArgument: TLS is required but no file is named, a secret is named beside other files,
  // or a file is missing, unreadable, or does not match the others.
  static absl::StatusOr<std::shared_ptr<Tls>> Load(const TlsFiles& files);

  // Reads the TLS files again, and may block. In a member, TlsWatch calls this regularly. In a
  // client, each new connection calls it (TlsDial).
  void Refresh() const { checked_.Refresh().IgnoreError(); }
  std::set<std::string> DrainReplaced() { return checked_.DrainReplaced(); }
  bool DrainReplacedAllSecrets() { return checked_.DrainReplacedAllSecrets(); }
  // An error if one of the files is currently unusable, wholly or in part; it names the file and
  // the cause. OK otherwise.
  absl::Status fault() const { return checked_.content()->fault; }

  // Call once in a member, before its first connection. Derives the cluster's DOMAIN from the DNS
  // name "`member`.DOMAIN" in this process's certificate. kInvalidArgument: the certificate is not
  // valid for this member. With a secret, it issues that certificate, also for the listed `host`.
  absl::Status BeginAs(const std::string& member, const std::string& host = "");
  // The same for a server that dials no member, and whose certificate may have any name.
  absl::Status BeginServer();
  // What an operator must do about a member's certificate or its revocation lists, such as "needs a
  // new certificate: ...". Empty if all is well. Slow, because it verifies signatures.
  std::string Warning() const;

  const TlsFiles& files() const { return files_; }
  std::shared_ptr<const TlsContent> content() const { return checked_.content(); }
  std::string PathOfOwn() const { return checked_.PathOfOwn(); }

  // Authenticate an incoming connection as a client, or as member `name`, by the certificates that
  // it has presented. Both return the verified chain.
  absl::StatusOr<Chain> CheckClient(const Chain& presented) const;
  absl::StatusOr<Chain> CheckMember(const Chain& presented, absl::string_view name) const;
  // Fails if a verified chain has since expired, was revoked, or its authority is no longer
  // trusted. Takes some microseconds.
  absl::Status Recheck(const Chain& chain) const;

 private:
  friend class TlsDial;

  // Trust::Verify, whose error also says if the two sides do not share a secret.
  absl::StatusOr<Chain> Verify(const Trust& trust, const Chain& presented,
                               const Requirements& required) const;

  explicit Tls(const TlsFiles& files) : files_(files), checked_(files) {}

  const TlsFiles files_;
  mutable CheckedFiles checked_;
  bool is_member_ = false;
  std::string domain_;  // ".DOMAIN"; empty if certificates have bare member names
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TLS_H_
