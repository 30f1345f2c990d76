#include "transport/tls/tls.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/keep_openssl.h"
#include "transport/tls/pem.h"
#include "transport/tls/tls_verifier.h"

namespace tenure::grpc_transport {
namespace {

// How often gRPC's file watcher checks for a new server certificate and key.
constexpr unsigned kRefreshSeconds = 1;

// The other side's certificate and chain, in PEM.
std::string Presented(const ::grpc::AuthContext& other) {
  std::string pem;
  // The leaf comes first. gRPC's chain property does not always include it.
  for (const char* property :
       {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME}) {
    for (const ::grpc::string_ref& part : other.FindPropertyValues(property)) {
      pem.append(part.data(), part.size());
    }
  }
  return pem;
}

}  // namespace

absl::StatusOr<std::shared_ptr<Tls>> Tls::Load(const TlsFiles& files) {
  if (files.cert.empty() && files.key.empty() && files.ca.empty() && files.crl.empty() &&
      files.member_ca.empty()) {
    if (!files.required) return nullptr;
    return absl::InvalidArgumentError("TLS is required: give tls_cert, tls_key and tls_ca");
  }
  KeepOpenSsl();
  std::shared_ptr<Tls> tls(new Tls(files));
  if (absl::Status read = tls->checked_.Refresh(); !read.ok()) return read;
  return tls;
}

absl::Status Tls::BeginAs(const std::string& member) {
  const Chain own = checked_.content()->own.chain;
  // Finds this member's longest DNS name. Certificates often list n1, n1.tenure and
  // n1.tenure.prod.svc, and only the longest name tells clusters apart.
  std::string full = member;
  bool found = false;
  for (const std::string& name :
       own.empty() ? std::vector<std::string>() : DnsNames(own.front().get())) {
    if (!absl::StartsWithIgnoreCase(name + ".", full + ".")) continue;
    full = name;
    found = true;
  }
  if (!found) {
    return absl::InvalidArgumentError(absl::StrCat(
        "tls_cert: '", files_.cert, "' is not the certificate of member ", member,
        ": it needs the DNS name ", member, ".DOMAIN, with one DOMAIN for the cluster"));
  }
  if (const absl::Status usable = CheckUseByMember(own.front().get()); !usable.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("tls_cert: in '", files_.cert, "' ", usable.message()));
  }
  is_member_ = true;
  domain_ = full.substr(member.size());
  checked_.RenewAs(full);
  return absl::OkStatus();
}

std::string Tls::Warning() const {
  const std::shared_ptr<const TlsContent> content = checked_.content();
  const absl::StatusOr<Chain> own = checked_.VerifyOwn(content->trust, content->own.chain);
  const absl::Time now = absl::Now();  // wall-clock: certificates state their lifetime in dates
  const std::string fault = own.ok() ? ExpiresSoon(*own, now) : std::string(own.status().message());
  std::vector<std::string> warnings;
  if (!fault.empty()) warnings.push_back("needs a new certificate: " + fault);
  if (const std::string overdue = content->trust.OverdueList(); !overdue.empty()) {
    warnings.push_back("needs a new tls_crl: " + overdue);
  }
  return absl::StrJoin(warnings, "; ");
}

std::shared_ptr<::grpc::ServerCredentials> Tls::ForServer() const {
  // No channel may share this provider. When a channel starts to watch the authorities, gRPC stops
  // passing on new certificates (WatchTlsCertificates in grpc_tls_certificate_distributor.cc).
  const std::string copy = checked_.PathOfOwn();
  ::grpc::experimental::TlsServerCredentialsOptions options(
      std::make_shared<::grpc::experimental::FileWatcherCertificateProvider>(
          copy.empty() ? files_.key : copy, copy.empty() ? files_.cert : copy, kRefreshSeconds));
  options.watch_identity_key_cert_pairs();
  // gRPC accepts any certificate. CheckClient and CheckMember verify it after the handshake, so
  // that the other side can be told the reason for a refusal. TLS still proves possession of the
  // key.
  options.set_cert_request_type(GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
  // This verifier accepts everything. It holds a reference to this Tls object, and so keeps the
  // in-memory file `copy` open for as long as gRPC may read it.
  options.set_certificate_verifier(
      ::grpc::experimental::ExternalCertificateVerifier::Create<TlsVerifier>(
          [self = shared_from_this()](const std::string& /*pem*/) { return absl::OkStatus(); }));
  return ::grpc::experimental::TlsServerCredentials(options);
}

bool Tls::HasCertificate(const ::grpc::AuthContext& other) { return !Presented(other).empty(); }

absl::StatusOr<Chain> Tls::CheckClient(const ::grpc::AuthContext& other) const {
  return checked_.content()->trust.Verify(CertificatesIn(Presented(other)).intact, {});
}

absl::StatusOr<Chain> Tls::CheckMember(const ::grpc::AuthContext& other,
                                       absl::string_view name) const {
  return checked_.content()->trust.Verify(CertificatesIn(Presented(other)).intact,
                                          {.member = absl::StrCat(name, domain_)});
}

absl::Status Tls::Recheck(const Chain& chain) const {
  const auto content = checked_.content();
  const absl::Status current = content->trust.Recheck(chain);
  return current.ok() ? content->trust.CheckAuthority(chain) : current;
}

}  // namespace tenure::grpc_transport
